package dev.plinth.server.error;

import io.grpc.Status;
import io.grpc.Status.Code;

/** Formats a call's status the way Go's gRPC library does, since etcd's users see that text. */
public final class GoStatus {
    private static final String CODE = "rpc error: code = ";
    private static final String DESCRIPTION = " desc = ";

    private GoStatus() {}

    /** Returns a text such as {@code rpc error: code = NotFound desc = ...}. */
    public static String text(Code code, String description) {
        return CODE + name(code) + DESCRIPTION + description;
    }

    public static String text(Status status) {
        String description = status.getDescription();
        return text(status.getCode(), description == null ? "" : description);
    }

    /** Extracts the description from a text in this format. Returns any other text unchanged. */
    public static String description(String text) {
        int at = text.indexOf(DESCRIPTION);
        return text.startsWith(CODE) && at > 0 ? text.substring(at + DESCRIPTION.length()) : text;
    }

    private static String name(Code code) {
        return switch (code) {
            case OK -> "OK";
            case CANCELLED -> "Canceled";
            case UNKNOWN -> "Unknown";
            case INVALID_ARGUMENT -> "InvalidArgument";
            case DEADLINE_EXCEEDED -> "DeadlineExceeded";
            case NOT_FOUND -> "NotFound";
            case ALREADY_EXISTS -> "AlreadyExists";
            case PERMISSION_DENIED -> "PermissionDenied";
            case RESOURCE_EXHAUSTED -> "ResourceExhausted";
            case FAILED_PRECONDITION -> "FailedPrecondition";
            case ABORTED -> "Aborted";
            case OUT_OF_RANGE -> "OutOfRange";
            case UNIMPLEMENTED -> "Unimplemented";
            case INTERNAL -> "Internal";
            case UNAVAILABLE -> "Unavailable";
            case DATA_LOSS -> "DataLoss";
            case UNAUTHENTICATED -> "Unauthenticated";
        };
    }
}
