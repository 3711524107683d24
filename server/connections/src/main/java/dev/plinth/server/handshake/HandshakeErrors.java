package dev.plinth.server.handshake;

import dev.plinth.server.x509.RefusedCertificate;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.nio.channels.ClosedChannelException;
import java.nio.file.AccessDeniedException;
import java.nio.file.NoSuchFileException;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/**
 * Turns the exceptions of handshakes, connections and certificate files into messages for the
 * operator.
 */
public final class HandshakeErrors {
    private static final String CLOSED = "the connection was closed";

    private HandshakeErrors() {}

    /** Why a file cannot be read, in Go's words for the usual cases. */
    public static String ofFile(IOException failure) {
        return switch (failure) {
            case NoSuchFileException e -> "open " + e.getFile() + ": no such file or directory";
            case AccessDeniedException e -> "open " + e.getFile() + ": permission denied";
            default -> String.valueOf(failure.getMessage());
        };
    }

    /** Why a connection or a request failed, without the names of the exceptions that wrap it. */
    public static String ofConnection(@Nullable Throwable failure) {
        Throwable inner = failure;
        while (inner != null && isWrapper(inner)) {
            inner = inner.getCause();
        }
        return switch (inner) {
            case null -> CLOSED;
            case SSLException e -> ofHandshake(e);
            case Throwable e when e.getMessage() != null -> String.valueOf(e.getMessage());
            // Netty gives these two no message. The first means that a Unix socket is missing.
            case FileNotFoundException _ -> "connect: no such file or directory";
            case ClosedChannelException _ -> CLOSED;
            default -> inner.getClass().getSimpleName();
        };
    }

    private static boolean isWrapper(Throwable failure) {
        Throwable cause = failure.getCause();
        return cause != null
                && (failure.getMessage() == null || failure.getMessage().equals(cause.toString()));
    }

    /**
     * Why a handshake failed. The engines wrap the exception with the reason in several others, so
     * this takes the innermost message, unless a certificate was refused.
     */
    public static String ofHandshake(Throwable failure) {
        RefusedCertificate refused = findCause(failure, RefusedCertificate.class);
        Throwable inner = failure;
        for (Throwable next = failure; next != null; next = next.getCause()) {
            inner = next.getMessage() == null ? inner : next;
        }
        String message = (refused == null ? inner : refused).getMessage();
        if (message != null && message.startsWith("not an SSL/TLS record")) {
            // Netty adds a dump of what was sent, which may be a password.
            return "tls: first record does not look like a TLS handshake";
        }
        return message == null
                ? "the connection was closed during the handshake"
                : Alerts.toGoMessage(message);
    }

    /** The first exception of a type among a failure and its causes; null if there is none. */
    static <T extends Throwable> @Nullable T findCause(Throwable failure, Class<T> type) {
        for (Throwable next = failure; next != null; next = next.getCause()) {
            if (type.isInstance(next)) {
                return type.cast(next);
            }
        }
        return null;
    }
}
