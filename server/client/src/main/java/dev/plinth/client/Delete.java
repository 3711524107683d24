package dev.plinth.client;

import dev.plinth.api.etcdserverpb.DeleteRangeRequest;

/** A request to delete keys. Immutable: each setter returns a new request. */
public final class Delete implements Op {
    private final KeyRange keys;
    private final boolean wantsPrevious;

    private Delete(KeyRange keys, boolean wantsPrevious) {
        this.keys = keys;
        this.wantsPrevious = wantsPrevious;
    }

    /** Deletes a range of keys. */
    public static Delete of(KeyRange keys) {
        return new Delete(keys, /* wantsPrevious= */ false);
    }

    /** Deletes one key. */
    public static Delete key(Bytes key) {
        return of(KeyRange.single(key));
    }

    /** Deletes all keys with a prefix. */
    public static Delete prefix(Bytes prefix) {
        return of(KeyRange.prefix(prefix));
    }

    /** Includes the deleted items in the result. */
    public Delete withPrevious() {
        return new Delete(keys, /* wantsPrevious= */ true);
    }

    DeleteRangeRequest toRequest(Namespace namespace) {
        Namespace.Interval interval = namespace.interval(keys);
        return DeleteRangeRequest.newBuilder()
                .setKey(interval.key())
                .setRangeEnd(interval.end())
                .setPrevKv(wantsPrevious)
                .build();
    }

    @Override
    public String toString() {
        return "Delete " + keys;
    }
}
