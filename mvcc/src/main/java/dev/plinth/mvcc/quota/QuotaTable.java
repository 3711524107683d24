package dev.plinth.mvcc.quota;

import java.util.Arrays;
import java.util.List;

/**
 * A sorted, immutable table of the key prefixes that have a quota. Each one refers to its
 * <em>parent</em>, its longest proper prefix in the table. Finding all prefixes of a key takes one
 * binary search and a walk along these references.
 */
final class QuotaTable {
    /** The position that stands for "no such prefix". */
    static final int NONE = -1;

    static final QuotaTable EMPTY = new QuotaTable(List.of());

    private final NamespaceQuota[] quotas;
    private final int[] parents;
    private final long heapBytes;

    QuotaTable(List<NamespaceQuota> unordered) {
        quotas = unordered.toArray(new NamespaceQuota[0]);
        Arrays.sort(quotas, (a, b) -> Arrays.compareUnsigned(a.prefix(), b.prefix()));
        heapBytes =
                unordered.stream()
                        .mapToLong(quota -> NamespaceQuotas.QUOTA_BYTES + quota.prefix().length)
                        .sum();
        parents = new int[quotas.length];
        for (int i = 0; i < quotas.length; i++) {
            parents[i] = longestPrefixFrom(i - 1, quotas[i].prefix());
        }
    }

    long heapBytes() {
        return heapBytes;
    }

    boolean isEmpty() {
        return quotas.length == 0;
    }

    List<NamespaceQuota> all() {
        return List.of(quotas);
    }

    NamespaceQuota at(int i) {
        return quotas[i];
    }

    /** Position of the longest prefix that a key starts with; {@link #NONE} if there is none. */
    int longestPrefixOf(byte[] key) {
        int low = 0;
        int high = quotas.length;
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (Arrays.compareUnsigned(quotas[middle].prefix(), key) <= 0) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return longestPrefixFrom(low - 1, key);
    }

    /**
     * Position of the parent of the prefix at position {@code i}; {@link #NONE} if there is none.
     */
    int parent(int i) {
        return parents[i];
    }

    /**
     * Finds the longest prefix of the key, given {@code floor}, the position of the greatest table
     * entry that is not greater than the key. The result is always that entry or one of its
     * ancestors, because all strings between a prefix of the key and the key itself start with that
     * prefix.
     */
    private int longestPrefixFrom(int floor, byte[] key) {
        int i = floor;
        while (i >= 0 && !startsWith(key, quotas[i].prefix())) {
            i = parents[i];
        }
        return i;
    }

    static boolean startsWith(byte[] key, byte[] prefix) {
        return key.length >= prefix.length
                && Arrays.mismatch(key, 0, prefix.length, prefix, 0, prefix.length) < 0;
    }
}
