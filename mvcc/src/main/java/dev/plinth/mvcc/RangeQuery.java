package dev.plinth.mvcc;

import org.jspecify.annotations.Nullable;

/**
 * Describes a read of a key or an interval of keys, with the semantics of etcd's RangeRequest.
 *
 * @param key first key of the interval
 * @param end {@code null}: only {@code key}; empty: all keys from {@code key} on (etcd's clients
 *     send a single zero byte for this); otherwise the first key after the interval
 * @param limit maximum number of entries to return; 0 or negative for all
 * @param revision the revision to read at; 0 or negative for the current one
 * @param order sort order of the result
 * @param target the field to sort by
 * @param keys whether and how to omit the values
 * @param countOnly return only the number of keys; ignores limit, order and filters
 * @param filter limits on the revisions of the entries
 */
@SuppressWarnings("ArrayRecordComponent") // a parameter object, never compared
public record RangeQuery(
        byte[] key,
        byte @Nullable [] end,
        long limit,
        long revision,
        SortOrder order,
        SortTarget target,
        KeysOnly keys,
        boolean countOnly,
        RevisionFilter filter) {

    /**
     * A sorting query with a limit repeatedly sorts its entries and drops those beyond the limit.
     * It collects at least this many surplus entries before each sort.
     */
    private static final int SURPLUS_ENTRIES_MIN = 256;

    /** The sort order. The ordinals are the numbers in etcd's protocol. */
    public enum SortOrder {
        NONE,
        ASCEND,
        DESCEND
    }

    /** The field to sort by. The ordinals are the numbers in etcd's protocol. */
    public enum SortTarget {
        KEY,
        VERSION,
        CREATE,
        MOD,
        VALUE
    }

    /** Whether to omit values. */
    public enum KeysOnly {
        /** Return complete pairs. */
        NO,
        /** Like etcd 3.7: respond from the index, so both the value and the lease are missing. */
        FROM_INDEX,
        /** Like etcd 3.5 and 3.6: read the pairs and only clear the value. */
        VALUE_CLEARED
    }

    /** Inclusive limits on the entries' revisions; 0 means no limit. */
    public record RevisionFilter(long minMod, long maxMod, long minCreate, long maxCreate) {
        public static final RevisionFilter NONE = new RevisionFilter(0, 0, 0, 0);

        boolean isNone() {
            return minMod == 0 && maxMod == 0 && minCreate == 0 && maxCreate == 0;
        }

        boolean accepts(long create, long mod) {
            return (maxMod == 0 || mod <= maxMod)
                    && (minMod == 0 || mod >= minMod)
                    && (maxCreate == 0 || create <= maxCreate)
                    && (minCreate == 0 || create >= minCreate);
        }
    }

    /** Creates a query for up to {@code limit} keys in [key, end) at a revision, in key order. */
    public static RangeQuery of(byte[] key, byte @Nullable [] end, long limit, long revision) {
        return new RangeQuery(
                key,
                end,
                limit,
                revision,
                SortOrder.NONE,
                SortTarget.KEY,
                KeysOnly.NO,
                /* countOnly= */ false,
                RevisionFilter.NONE);
    }

    /** Creates a query for a single key at the current revision. */
    public static RangeQuery ofKey(byte[] key) {
        return of(key, /* end= */ null, /* limit= */ 0, /* revision= */ 0);
    }

    /** Creates a query for the number of keys in [key, end) at a revision. */
    public static RangeQuery count(byte[] key, byte @Nullable [] end, long revision) {
        return new RangeQuery(
                key,
                end,
                /* limit= */ 0,
                revision,
                SortOrder.NONE,
                SortTarget.KEY,
                KeysOnly.NO,
                /* countOnly= */ true,
                RevisionFilter.NONE);
    }

    /**
     * The most entries that the query holds in memory at a time, however many keys its interval
     * has; {@link Long#MAX_VALUE} if it may hold all of them.
     */
    public long heldKeysMax() {
        if (countOnly || end == null) {
            return countOnly ? 0 : 1;
        } else if (entriesToCollect() == 0) {
            return Long.MAX_VALUE;
        }
        // A query that cannot stop early also holds a surplus, which it drops after each sort.
        return stopsEarly()
                ? entriesToCollect()
                : (long) entriesToCollect() + Math.max(entriesToCollect(), SURPLUS_ENTRIES_MIN);
    }

    /**
     * How many entries to collect: one more than the limit, which shows whether the limit cuts any
     * off. 0 if there is no limit.
     */
    int entriesToCollect() {
        return limit > 0 && limit < Integer.MAX_VALUE ? (int) limit + 1 : 0;
    }

    /**
     * Whether the scan can stop once it has {@link #entriesToCollect} keys that pass the filter. It
     * can if the result is in ascending key order. It also can for an unfiltered query with a sort
     * target but no order, because etcd applies the limit of such a query before it sorts.
     */
    boolean stopsEarly() {
        return isDefaultOrder() && (target == SortTarget.KEY || filter.isNone());
    }

    private boolean isDefaultOrder() {
        return order == SortOrder.NONE || (target == SortTarget.KEY && order == SortOrder.ASCEND);
    }
}
