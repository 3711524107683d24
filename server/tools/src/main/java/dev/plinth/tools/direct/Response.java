package dev.plinth.tools.direct;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.grpc.Status;
import java.net.ProtocolException;
import java.net.URLDecoder;
import java.nio.ByteBuffer;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Collects the response to a unary gRPC call from the HTTP/2 frames of a {@link DirectConnection}.
 * Its failures have the same codes and texts as in grpc-java.
 */
final class Response {
    private final int bytesMax;

    /** The start of a gRPC message: a flag for compression, and the length. */
    private final ByteBuffer prefix = ByteBuffer.allocate(1 + Integer.BYTES);

    private @Nullable ByteBuffer message;
    private @Nullable Status status;
    private boolean isStatusFromServer;
    private boolean hasHeaders;

    Response(int bytesMax) {
        this.bytesMax = bytesMax;
    }

    /** Returns the call's status; null until the call has ended. */
    @Nullable Status status() {
        return status;
    }

    /** Whether the server has sent the status in a {@code grpc-status} header. */
    boolean isStatusFromServer() {
        return isStatusFromServer;
    }

    /** Returns the message; null unless all of it has arrived. */
    byte @Nullable [] message() {
        return message == null || message.hasRemaining() ? null : message.array();
    }

    void fail(Status failure, String text) {
        status = failure.withDescription(text);
    }

    /**
     * Handles a block of headers: those before the message, or the trailers with the call's status.
     */
    void onHeaders(Map<String, String> headers, boolean endsStream) {
        String grpcStatus = headers.get("grpc-status");
        String httpStatus = headers.getOrDefault(":status", "");
        String type = headers.get("content-type");
        if (endsStream && grpcStatus != null) {
            status =
                    Status.fromCodeValue(Integer.parseInt(grpcStatus))
                            .withDescription(unescape(headers.get("grpc-message")));
            isStatusFromServer = true;
        } else if (!hasHeaders && httpStatus.startsWith("1")) {
            // An interim response, after which the real one comes.
            return;
        } else if (!hasHeaders && (type == null || !type.startsWith("application/grpc"))) {
            fail(
                    fromHttpStatus(httpStatus),
                    "HTTP status code " + httpStatus + "\ninvalid content-type: " + type);
        } else if (endsStream) {
            fail(Status.UNKNOWN, "missing GRPC status in response");
        }
        hasHeaders = true;
    }

    /**
     * Converts an HTTP status to a gRPC status, for responses of a proxy that does not speak gRPC.
     */
    private static Status fromHttpStatus(String code) {
        return switch (code) {
            case "400", "431" -> Status.INTERNAL;
            case "401" -> Status.UNAUTHENTICATED;
            case "403" -> Status.PERMISSION_DENIED;
            case "404" -> Status.UNIMPLEMENTED;
            case "429", "502", "503", "504" -> Status.UNAVAILABLE;
            default -> Status.UNKNOWN;
        };
    }

    /**
     * Undoes the percent-encoding of {@code grpc-message}. Unlike in a URL, a plus stays a plus,
     * and a lone % stays as it is.
     */
    private static @Nullable String unescape(@Nullable String text) {
        return text == null || text.indexOf('%') < 0
                ? text
                : URLDecoder.decode(
                        text.replaceAll("%(?!\\p{XDigit}{2})", "%25").replace("+", "%2B"), UTF_8);
    }

    /**
     * Handles the payload of a DATA frame, which may contain any part of the prefix and the
     * message.
     */
    void onData(ByteBuffer data, boolean endsStream) throws ProtocolException {
        move(data, prefix);
        if (message == null && !prefix.hasRemaining()) {
            int size = prefix.getInt(1);
            if (size < 0 || size > bytesMax) {
                fail(
                        Status.RESOURCE_EXHAUSTED,
                        "gRPC message exceeds maximum size " + bytesMax + ": " + size);
                return;
            }
            message = ByteBuffer.allocate(size);
        }
        if (message != null) {
            move(data, message);
        }
        if (!hasHeaders || prefix.get(0) != 0 || data.hasRemaining()) {
            throw new ProtocolException("not one uncompressed message");
        }
        if (endsStream) {
            fail(Status.INTERNAL, "Received unexpected EOS on DATA frame from server");
        }
    }

    private static void move(ByteBuffer from, ByteBuffer to) {
        int count = Math.min(from.remaining(), to.remaining());
        to.put(from.slice(from.position(), count));
        from.position(from.position() + count);
    }
}
