package dev.plinth.server.state.result;

import dev.plinth.server.error.EtcdError;
import java.util.concurrent.CompletionException;

/**
 * A request was rejected, for a reason that the caller gets to know.
 *
 * <p>It has no stack trace, because this is part of normal operation.
 */
public final class RefusedException extends Exception {
    private static final long serialVersionUID = 1L;
    private final EtcdError error;
    private final boolean isUnavailable;

    private RefusedException(EtcdError error, String text) {
        this(error, text, /* isUnavailable= */ false);
    }

    private RefusedException(EtcdError error, String text, boolean isUnavailable) {
        super(
                text,
                /* cause= */ null,
                /* enableSuppression= */ false,
                /* writableStackTrace= */ false);
        this.isUnavailable = isUnavailable;
        this.error = error;
    }

    /**
     * Creates an exception for an error with a fixed text. The message is only the name of the
     * error.
     */
    public static RefusedException of(EtcdError error) {
        assert error != EtcdError.UNMAPPED : "needs a text";
        return new RefusedException(error, error.name());
    }

    /** Creates an exception for an error whose text depends on the request. */
    public static RefusedException of(EtcdError error, String text) {
        return new RefusedException(error, text);
    }

    /** Creates an exception that clients see as status Unavailable with the error's text. */
    public static RefusedException unavailable(EtcdError error) {
        return new RefusedException(error, error.name(), /* isUnavailable= */ true);
    }

    /** Creates an exception that clients see as status Unknown with exactly this text. */
    public static RefusedException withUnknownStatus(String text) {
        return new RefusedException(EtcdError.UNMAPPED, text);
    }

    /**
     * Converts the failure of a {@code CompletionStage}. If that is or wraps a {@code
     * RefusedException}, returns that exception. Otherwise creates one with the status Unknown.
     */
    public static RefusedException of(Throwable failure) {
        Throwable cause =
                failure instanceof CompletionException wrapped && wrapped.getCause() != null
                        ? wrapped.getCause()
                        : failure;
        return cause instanceof RefusedException refused
                ? refused
                : withUnknownStatus(String.valueOf(cause.getMessage()));
    }

    /** Whether the status is Unavailable, whatever the error's own code is. */
    public boolean isUnavailable() {
        return isUnavailable;
    }

    public EtcdError error() {
        return error;
    }
}
