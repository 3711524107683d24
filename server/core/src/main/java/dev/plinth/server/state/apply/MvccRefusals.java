package dev.plinth.server.state.apply;

import dev.plinth.mvcc.error.MvccException;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.state.result.RefusedException;

/** Translates the store's errors into those that clients get. */
public final class MvccRefusals {
    private MvccRefusals() {}

    /** Returns the error that a client gets for {@code e}. */
    public static RefusedException refusal(MvccException e) {
        return switch (e.reason()) {
            case COMPACTED -> RefusedException.of(EtcdError.COMPACTED);
            case FUTURE_REVISION -> RefusedException.of(EtcdError.FUTURE_REVISION);
            case LEASE_NOT_FOUND -> RefusedException.of(EtcdError.LEASE_NOT_FOUND);
            case LEASE_EXISTS -> RefusedException.of(EtcdError.LEASE_EXISTS);
            case LEASE_TTL_TOO_LARGE -> RefusedException.of(EtcdError.LEASE_TTL_TOO_LARGE);
            case NOT_PRIMARY_LESSOR, DUPLICATE_WATCH_ID, EMPTY_WATCH_RANGE ->
                    RefusedException.withUnknownStatus(String.valueOf(e.getMessage()));
        };
    }
}
