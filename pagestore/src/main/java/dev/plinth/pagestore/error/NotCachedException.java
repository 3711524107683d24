package dev.plinth.pagestore.error;

/**
 * A read that must not wait needs a page that is only on the device. Nothing has changed, so a
 * thread that may wait can repeat the read. This is part of normal operation, and so has no stack
 * trace.
 */
public final class NotCachedException extends RuntimeException {
    private static final long serialVersionUID = 1;

    public NotCachedException() {
        super(
                "a page of the database is not in memory",
                /* cause= */ null,
                /* enableSuppression= */ false,
                /* writableStackTrace= */ false);
    }
}
