package dev.plinth.mvcc.quota;

/**
 * The quota of one key prefix, which the code calls a namespace: its limits and its current usage.
 *
 * <p>The apply thread writes it, and any thread may read it. Each of the two counts is exact, but a
 * reader may see one from before a change and the other from after it.
 */
final class NamespaceQuota {
    private final byte[] prefix;
    private volatile QuotaLimits limits;
    private volatile long bytes;
    private volatile long keys;

    NamespaceQuota(byte[] prefix, QuotaLimits limits) {
        this.prefix = prefix;
        this.limits = limits;
    }

    /** The key prefix. Do not change the array. */
    byte[] prefix() {
        return prefix;
    }

    void limits(QuotaLimits newLimits) {
        limits = newLimits;
    }

    /**
     * Adds to the usage; negative numbers reduce it. Only one thread writes, so this need not be
     * atomic.
     */
    void add(long bytesMore, long keysMore) {
        long bytesNow = bytes;
        long keysNow = keys;
        bytes = bytesNow + bytesMore;
        keys = keysNow + keysMore;
        // This is an assert, which only tests enable. All members count alike, so a failing check
        // in production would stop the whole cluster.
        assert bytes >= 0 && keys >= 0 : this;
    }

    NamespaceUsage usage() {
        return new NamespaceUsage(prefix, bytes, keys, limits);
    }

    @Override
    public String toString() {
        return usage().toString();
    }
}
