package dev.plinth.mvcc.error;

import java.util.Arrays;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;

/**
 * Thrown when the store rejects a request. The store's state is unchanged.
 *
 * <p>This is part of normal operation, so each {@link Reason} has a single preallocated exception
 * without a stack trace. The texts are etcd's internal ones; the server translates them for
 * clients.
 */
@SuppressWarnings("deprecation") // extends its old name, so that catch clauses for that still work
public final class MvccException extends dev.plinth.mvcc.MvccException {

    /** Why the request was rejected. */
    public enum Reason {
        COMPACTED("mvcc: required revision has been compacted"),
        FUTURE_REVISION("mvcc: required revision is a future revision"),
        LEASE_NOT_FOUND("lease not found"),
        LEASE_EXISTS("lease already exists"),
        LEASE_TTL_TOO_LARGE("too large lease TTL"),
        NOT_PRIMARY_LESSOR("not a primary lessor"),
        DUPLICATE_WATCH_ID("mvcc: duplicate watch ID provided on the WatchStream"),
        EMPTY_WATCH_RANGE("mvcc: watcher range is empty");

        private final String message;

        Reason(String message) {
            this.message = message;
        }

        /** The exception for this reason; always the same object. */
        public MvccException exception() {
            return Objects.requireNonNull(INSTANCES.get(this));
        }
    }

    private static final Map<Reason, MvccException> INSTANCES =
            Arrays.stream(Reason.values())
                    .collect(Collectors.toUnmodifiableMap(r -> r, MvccException::new));

    private final Reason reason;

    private MvccException(Reason reason) {
        super(reason.message);
        this.reason = reason;
    }

    public Reason reason() {
        return reason;
    }
}
