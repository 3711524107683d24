package dev.plinth.client;

import dev.plinth.api.etcdserverpb.RangeRequest;

/**
 * A request to read keys. Immutable: each setter returns a new request.
 *
 * <p>By default it reads all items of the range at the newest revision, linearizably and in key
 * order.
 */
public final class Range implements Op {
    private final KeyRange keys;

    /** The request without its keys. */
    private final RangeRequest settings;

    private Range(KeyRange keys, RangeRequest settings) {
        this.keys = keys;
        this.settings = settings;
    }

    /** Reads a range of keys. */
    public static Range of(KeyRange keys) {
        return new Range(keys, RangeRequest.getDefaultInstance());
    }

    /** Reads one key. */
    public static Range key(Bytes key) {
        return of(KeyRange.single(key));
    }

    /** Reads all keys with a prefix. */
    public static Range prefix(Bytes prefix) {
        return of(KeyRange.prefix(prefix));
    }

    public static Range all() {
        return of(KeyRange.all());
    }

    private Range with(RangeRequest.Builder changed) {
        return new Range(keys, changed.build());
    }

    /** The keys to read. */
    public KeyRange keys() {
        return keys;
    }

    /**
     * Limits the number of items. {@link RangeResult#more} tells whether the limit cut some off.
     *
     * @param items 0 for no limit
     */
    public Range limit(long items) {
        return with(settings.toBuilder().setLimit(items));
    }

    /**
     * Reads the state at an earlier revision.
     *
     * @param revision neither compacted nor in the future; 0 for the newest
     */
    public Range at(long revision) {
        return with(settings.toBuilder().setRevision(revision));
    }

    /** Sorts the items on the server, before the limit is applied. */
    public Range sortBy(SortTarget target, SortOrder order) {
        return with(
                settings.toBuilder()
                        .setSortTarget(
                                switch (target) {
                                    case KEY -> RangeRequest.SortTarget.KEY;
                                    case VERSION -> RangeRequest.SortTarget.VERSION;
                                    case CREATE_REVISION -> RangeRequest.SortTarget.CREATE;
                                    case MOD_REVISION -> RangeRequest.SortTarget.MOD;
                                    case VALUE -> RangeRequest.SortTarget.VALUE;
                                })
                        .setSortOrder(
                                switch (order) {
                                    case ASCENDING -> RangeRequest.SortOrder.ASCEND;
                                    case DESCENDING -> RangeRequest.SortOrder.DESCEND;
                                }));
    }

    /**
     * Lets any member respond from its own state, without a round trip to the others. The result
     * may be stale.
     */
    public Range serializable() {
        return with(settings.toBuilder().setSerializable(true));
    }

    /** Undoes {@link #serializable}. */
    Range linearizable() {
        return with(settings.toBuilder().setSerializable(false));
    }

    /** Omits the values. */
    public Range keysOnly() {
        return with(settings.toBuilder().setKeysOnly(true));
    }

    /** Returns only the number of items. */
    public Range countOnly() {
        return with(settings.toBuilder().setCountOnly(true));
    }

    /**
     * Returns only items last changed at a revision from {@code least} to {@code most}, both
     * inclusive; 0 for no bound.
     */
    public Range modifiedBetween(long least, long most) {
        return with(settings.toBuilder().setMinModRevision(least).setMaxModRevision(most));
    }

    /**
     * Returns only items created at a revision from {@code least} to {@code most}, both inclusive;
     * 0 for no bound.
     */
    public Range createdBetween(long least, long most) {
        return with(settings.toBuilder().setMinCreateRevision(least).setMaxCreateRevision(most));
    }

    /** Returns the same request for other keys. */
    Range withKeys(KeyRange others) {
        return new Range(others, settings);
    }

    RangeRequest toRequest(Namespace namespace) {
        Namespace.Interval interval = namespace.interval(keys);
        return settings.toBuilder().setKey(interval.key()).setRangeEnd(interval.end()).build();
    }

    /** The request without its keys. */
    RangeRequest settings() {
        return settings;
    }

    @Override
    public String toString() {
        return "Range " + keys + " " + settings.toString().replace('\n', ' ').strip();
    }
}
