package dev.plinth.mvcc.quota;

import java.util.Arrays;
import java.util.Collection;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A sorted table of the key prefixes that have a quota. Each one refers to its <em>parent</em>, its
 * longest proper prefix in the table. Finding all prefixes of a key takes one search and a walk
 * along these references. Adding or removing a prefix takes one search for each of its children.
 *
 * <p>Only the apply loop changes the table. Any thread may read it, but may see a change only in
 * part; {@link NamespaceQuotas#settledRevision} tells whether that can have happened.
 */
final class QuotaTable {
    private final ConcurrentSkipListMap<byte[], NamespaceQuota> quotas =
            new ConcurrentSkipListMap<>(Arrays::compareUnsigned);
    private volatile long heapBytes;

    long heapBytes() {
        return heapBytes;
    }

    boolean isEmpty() {
        return heapBytes == 0;
    }

    /** All quotas, in the order of their prefixes. */
    Collection<NamespaceQuota> all() {
        return quotas.values();
    }

    @Nullable NamespaceQuota get(byte[] prefix) {
        return quotas.get(prefix);
    }

    /** Adds a quota whose prefix is not in the table yet. */
    void add(NamespaceQuota quota) {
        quota.setParent(longestPrefixOf(quota.prefix()));
        quotas.put(quota.prefix(), quota);
        forEachChild(quota.prefix(), child -> child.setParent(quota));
        heapBytes = heapBytes() + heapBytesOf(quota);
    }

    /** Removes a quota that is in the table. */
    void remove(NamespaceQuota quota) {
        forEachChild(quota.prefix(), child -> child.setParent(quota.parent()));
        quotas.remove(quota.prefix());
        heapBytes = heapBytes() - heapBytesOf(quota);
    }

    private static long heapBytesOf(NamespaceQuota quota) {
        return NamespaceQuotas.QUOTA_BYTES + quota.prefix().length;
    }

    private void forEachChild(byte[] prefix, Consumer<NamespaceQuota> visitor) {
        Map.Entry<byte[], NamespaceQuota> child = quotas.higherEntry(prefix);
        while (child != null && startsWith(child.getKey(), prefix)) {
            visitor.accept(child.getValue());
            byte[] end = endOf(child.getKey());
            child = end.length == 0 ? null : quotas.ceilingEntry(end);
        }
    }

    /**
     * The quota of the longest prefix that a key starts with; null if there is none. That is always
     * the greatest entry that is not greater than the key, or one of its ancestors, because all
     * strings between a prefix of the key and the key itself start with that prefix.
     */
    @Nullable NamespaceQuota longestPrefixOf(byte[] key) {
        Map.Entry<byte[], NamespaceQuota> floor = quotas.floorEntry(key);
        NamespaceQuota quota = floor == null ? null : floor.getValue();
        while (quota != null && !startsWith(key, quota.prefix())) {
            quota = quota.parent();
        }
        return quota;
    }

    static boolean startsWith(byte[] key, byte[] prefix) {
        return key.length >= prefix.length
                && Arrays.mismatch(key, 0, prefix.length, prefix, 0, prefix.length) < 0;
    }

    /** The first key after all keys with a prefix; empty if there is none. */
    static byte[] endOf(byte[] prefix) {
        int length = prefix.length;
        while (length > 0 && prefix[length - 1] == (byte) 0xFF) {
            length--;
        }
        byte[] end = Arrays.copyOf(prefix, length);
        if (length > 0) {
            end[length - 1]++;
        }
        return end;
    }
}
