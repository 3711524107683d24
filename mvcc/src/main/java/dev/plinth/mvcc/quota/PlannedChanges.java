package dev.plinth.mvcc.quota;

import java.util.Arrays;
import java.util.Comparator;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Computes the effect of a transaction on the prefix quotas, so that it can be rejected beforehand,
 * without changing anything. Deletions make room for puts in the same transaction. Only one thread
 * may use it, and the view of the store that it reads must stay open meanwhile.
 */
public final class PlannedChanges {
    /** How the usage of one quota changes. */
    private record Delta(long bytes, long keys) {
        Delta plus(Delta other) {
            return new Delta(bytes + other.bytes, keys + other.keys);
        }
    }

    private static final Comparator<NamespaceQuota> BY_PREFIX =
            Comparator.comparing(NamespaceQuota::prefix, Arrays::compareUnsigned);

    private final QuotaTable table;
    private final LiveKeys state;

    /** New sizes of the keys that were put, and not deleted afterwards. */
    private final TreeMap<byte[], Long> putSizes = new TreeMap<>(Arrays::compareUnsigned);

    /**
     * Maps the start of each deleted interval to its end. The intervals do not overlap. An empty
     * end means no upper bound. Only the intervals are kept, because their keys may be too many for
     * the heap.
     */
    private final TreeMap<byte[], byte[]> deletedIntervals = new TreeMap<>(Arrays::compareUnsigned);

    /** How deleting the stored keys in these intervals changes the quotas that cover them. */
    private final SortedMap<NamespaceQuota, Delta> deletionDeltas = new TreeMap<>(BY_PREFIX);

    PlannedChanges(QuotaTable table, LiveKeys state) {
        this.table = table;
        this.state = state;
    }

    /** Plans a put. */
    public void put(byte[] key, int valueLength) {
        if (table.longestPrefixOf(key) != null) {
            putSizes.put(key, (long) key.length + valueLength);
        }
    }

    /**
     * Plans a deletion.
     *
     * @param end null for only {@code key}; empty for all keys from {@code key} on; otherwise the
     *     first key after the interval
     */
    public void delete(byte[] key, byte @Nullable [] end) {
        state.visit(
                key,
                end,
                (found, size) -> {
                    if (!isDeleted(found)) {
                        addChange(found, size, LiveKeys.ABSENT, deletionDeltas);
                    }
                });
        // Forget the earlier puts of this transaction that the deletion covers.
        putsIn(key, end).clear();
        // The interval of a single key ends at that key followed by a zero byte.
        addDeleted(key, end == null ? Arrays.copyOf(key, key.length + 1) : end);
    }

    /**
     * Adds an interval to {@link #deletedIntervals}, merged with the intervals that it overlaps.
     */
    private void addDeleted(byte[] key, byte[] end) {
        if (!isBefore(key, end)) {
            return;
        }
        byte[] start = isDeleted(key) ? deletedIntervals.floorEntry(key).getKey() : key;
        byte[] mergedEnd = end;
        for (Map.Entry<byte[], byte[]> next = deletedIntervals.ceilingEntry(start);
                next != null && isBefore(next.getKey(), mergedEnd);
                next = deletedIntervals.ceilingEntry(start)) {
            if (mergedEnd.length > 0 && isBefore(mergedEnd, next.getValue())) {
                mergedEnd = next.getValue();
            }
            deletedIntervals.remove(next.getKey());
        }
        deletedIntervals.put(start, mergedEnd);
    }

    private boolean isDeleted(byte[] key) {
        Map.Entry<byte[], byte[]> interval = deletedIntervals.floorEntry(key);
        return interval != null && isBefore(key, interval.getValue());
    }

    private static boolean isBefore(byte[] key, byte[] end) {
        return end.length == 0 || Arrays.compareUnsigned(key, end) < 0;
    }

    /**
     * Adds the change of one key to the delta of each quota that covers it. A negative size means
     * that the key does not exist.
     */
    private void addChange(
            byte[] key, long oldSize, long newSize, Map<NamespaceQuota, Delta> deltas) {
        // The keys that define the quotas do not count against them.
        if (NamespaceQuotas.isQuotaKey(key)) {
            return;
        }
        Delta delta =
                new Delta(
                        Math.max(0, newSize) - Math.max(0, oldSize),
                        (newSize < 0 ? 0 : 1) - (oldSize < 0 ? 0 : 1));
        for (NamespaceQuota quota = table.longestPrefixOf(key);
                quota != null;
                quota = quota.parent()) {
            deltas.merge(quota, delta, Delta::plus);
        }
    }

    private SortedMap<byte[], Long> putsIn(byte[] key, byte @Nullable [] end) {
        if (end == null) {
            return putSizes.subMap(key, true, key, true);
        } else if (end.length == 0) {
            return putSizes.tailMap(key);
        }
        // An interval that ends before it starts is empty, but subMap would reject it.
        return putSizes.subMap(key, Arrays.compareUnsigned(key, end) < 0 ? end : key);
    }

    /**
     * Finds the first prefix in key order whose limit the planned changes would exceed; null if
     * there is none.
     */
    public @Nullable QuotaExcess excess() {
        SortedMap<NamespaceQuota, Delta> deltas = new TreeMap<>(deletionDeltas);
        putSizes.forEach((key, after) -> {
            long before = isDeleted(key) ? LiveKeys.ABSENT : state.sizeOf(key);
            addChange(key, before, after, deltas);
        });
        for (Map.Entry<NamespaceQuota, Delta> changed : deltas.entrySet()) {
            NamespaceUsage usage = changed.getKey().usage();
            Delta delta = changed.getValue();
            if (usage.exceededBy(delta.bytes(), delta.keys())) {
                return new QuotaExcess(usage, delta.bytes(), delta.keys());
            }
        }
        return null;
    }
}
