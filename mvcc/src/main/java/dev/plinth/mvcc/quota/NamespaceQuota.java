package dev.plinth.mvcc.quota;

import org.jspecify.annotations.Nullable;

/**
 * The quota of one key prefix, which the code calls a namespace: its limits and its current usage.
 *
 * <p>The apply loop writes it, and any thread may read it. Each of the two counts is exact, but a
 * reader may see one from before a change and the other from after it.
 */
final class NamespaceQuota {
    private final byte[] prefix;
    private volatile QuotaLimits limits;
    private volatile @Nullable NamespaceQuota parent;
    private volatile long usedBytes;
    private volatile long keyCount;

    NamespaceQuota(byte[] prefix, QuotaLimits limits) {
        this.prefix = prefix;
        this.limits = limits;
    }

    /** The key prefix. Do not change the array. */
    byte[] prefix() {
        return prefix;
    }

    /** The quota of the next shorter prefix; null if there is none. */
    @Nullable NamespaceQuota parent() {
        return parent;
    }

    void setParent(@Nullable NamespaceQuota newParent) {
        parent = newParent;
    }

    void setLimits(QuotaLimits newLimits) {
        limits = newLimits;
    }

    /**
     * Adds to the usage; negative numbers reduce it. Only one thread writes, so this need not be
     * atomic.
     */
    void add(long addedBytes, long addedKeys) {
        long bytesNow = usedBytes;
        long keysNow = keyCount;
        usedBytes = bytesNow + addedBytes;
        keyCount = keysNow + addedKeys;
        // This is an assert, which only tests enable. All members count alike, so a failing check
        // in production would stop the whole cluster.
        assert usedBytes >= 0 && keyCount >= 0 : this;
    }

    NamespaceUsage usage() {
        return new NamespaceUsage(prefix, usedBytes, keyCount, limits);
    }

    @Override
    public String toString() {
        return usage().toString();
    }
}
