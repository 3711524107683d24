package dev.plinth.mvcc;

/**
 * The deprecated name of the exception with which the store rejects a request. The new exception
 * extends it, so that catch clauses written for release 0.1.0 still work.
 *
 * @deprecated use {@link dev.plinth.mvcc.error.MvccException}
 */
@Deprecated(since = "0.2.0")
public abstract sealed class MvccException extends RuntimeException
        permits dev.plinth.mvcc.error.MvccException {
    /** Why the request was rejected. */
    public enum Reason {
        COMPACTED,
        FUTURE_REVISION,
        LEASE_NOT_FOUND,
        LEASE_EXISTS,
        LEASE_TTL_TOO_LARGE,
        NOT_PRIMARY_LESSOR,
        DUPLICATE_WATCH_ID,
        EMPTY_WATCH_RANGE;

        public MvccException exception() {
            return dev.plinth.mvcc.error.MvccException.Reason.valueOf(name()).exception();
        }
    }

    protected MvccException(String message) {
        super(message, null, false, false); // no cause, no suppressed exceptions, no stack trace
    }

    /**
     * The method {@code reason()} of release 0.1.0. Java cannot overload by return type, and the
     * subclass has a {@code reason()} that returns the new enum. So the build step {@code
     * OldMethods} renames this method to {@code reason} in the class file.
     */
    Reason old$reason() {
        return Reason.valueOf(((dev.plinth.mvcc.error.MvccException) this).reason().name());
    }
}
