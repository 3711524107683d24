package dev.plinth.mvcc.quota;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a store's quotas on key prefixes, which the code calls namespaces, counts their usage, and
 * tells whether a change would exceed them.
 *
 * <p><b>How to set them.</b> A key {@code /plinth/quota/P}, with a value in the format of {@link
 * QuotaLimits}, limits the keys that start with the bytes {@code P}. So quotas are replicated,
 * watched, protected and backed up like any other key. An invalid value sets no limit. Keys below
 * {@code /plinth/quota/} never count, so it is always possible to raise a limit. A changed quota
 * applies from the next transaction on.
 *
 * <p><b>What counts.</b> A quota counts the live keys, and the size of their key and current value.
 * With nested prefixes, a key counts for each of them. History does not count, so compactions have
 * no effect. This means that the counts depend only on the live keys. Every member gets the same
 * counts, and computes them again after a start or a snapshot from the leader.
 *
 * <p><b>Cost.</b> Without quotas, each change reads one volatile field. With quotas, a change below
 * a limited prefix looks up the size of the old value. Counting visits every live key below the
 * prefixes once: at start, and in the apply loop when a prefix gets its first quota.
 *
 * <p>The apply loop makes all changes. Any thread may call the methods that only read.
 */
public final class NamespaceQuotas {
    /** The prefix of quota keys, in ASCII. */
    public static final String SPACE = "/plinth/quota/";

    /**
     * An estimate of the heap bytes of one quota's objects, without its prefix. This is not a
     * limit.
     */
    public static final long QUOTA_BYTES = 160;

    private static final byte[] QUOTA_KEY_PREFIX = SPACE.getBytes(StandardCharsets.US_ASCII);

    /** The value of {@link #settledRevision} while a transaction changes the counts. */
    private static final long UNSETTLED = -1;

    /** The quota keys that the current transaction has written or deleted. */
    private final List<byte[]> changedQuotaKeys = new ArrayList<>();

    private final LongAdder refusals = new LongAdder();
    private volatile QuotaTable table = new QuotaTable();
    private volatile long settledRevision = UNSETTLED;

    /** Creates an instance without quotas. */
    public NamespaceQuotas() {}

    /** Whether a key defines a quota. */
    public static boolean isQuotaKey(byte[] key) {
        return QuotaTable.startsWith(key, QUOTA_KEY_PREFIX);
    }

    /** Whether there are no quotas. */
    public boolean isEmpty() {
        return table.isEmpty();
    }

    /** An estimate of the heap that all quotas take. */
    public long heapBytes() {
        return table.heapBytes();
    }

    /** The usage of all prefixes with a quota, in order. */
    public List<NamespaceUsage> usages() {
        return table.all().stream().map(NamespaceQuota::usage).toList();
    }

    /**
     * The revision that the counts belong to, or -1 while a transaction changes them. It is only
     * maintained while there are quotas. A reader calls this before and after it reads the counts.
     * If it gets the same revision twice, the counts are consistent.
     */
    public long settledRevision() {
        return settledRevision;
    }

    /** Number of writes rejected on this member so far. */
    public long refusals() {
        return refusals.sum();
    }

    /** Counts a rejected write. */
    public void refused() {
        refusals.increment();
    }

    /** Whether a key counts for any quota. */
    public boolean concerns(byte[] key) {
        QuotaTable currentTable = table;
        return !currentTable.isEmpty() && longestPrefixOf(currentTable, key) != null;
    }

    /** The quota of the longest prefix for which a key counts. Its parents are the others. */
    private static @Nullable NamespaceQuota longestPrefixOf(QuotaTable quotaTable, byte[] key) {
        return isQuotaKey(key) ? null : quotaTable.longestPrefixOf(key);
    }

    /**
     * Finds the longest prefix whose limit would be exceeded if the size of a key changed. Returns
     * null if there is none.
     *
     * @param oldSize its current size in bytes; {@link LiveKeys#ABSENT} if it does not exist
     * @param newSize its new size
     */
    public @Nullable QuotaExcess excess(byte[] key, long oldSize, long newSize) {
        long addedBytes = newSize - Math.max(0, oldSize);
        long addedKeys = oldSize == LiveKeys.ABSENT ? 1 : 0;
        for (NamespaceQuota quota = longestPrefixOf(table, key);
                quota != null;
                quota = quota.parent()) {
            NamespaceUsage usage = quota.usage();
            if (usage.exceededBy(addedBytes, addedKeys)) {
                return new QuotaExcess(usage, addedBytes, addedKeys);
            }
        }
        return null;
    }

    /**
     * Returns an empty plan, with which several changes to this state can be checked against the
     * quotas together.
     */
    public PlannedChanges plan(LiveKeys state) {
        return new PlannedChanges(table, state);
    }

    // --- the apply loop ---

    /**
     * Records that the size of a key has changed.
     *
     * @param oldSize {@link LiveKeys#ABSENT} if it did not exist
     * @param newSize {@link LiveKeys#ABSENT} if it no longer exists
     */
    public void changed(byte[] key, long oldSize, long newSize) {
        settledRevision = UNSETTLED;
        long addedBytes = Math.max(0, newSize) - Math.max(0, oldSize);
        int addedKeys = (newSize == LiveKeys.ABSENT ? 0 : 1) - (oldSize == LiveKeys.ABSENT ? 0 : 1);
        for (NamespaceQuota quota = longestPrefixOf(table, key);
                quota != null;
                quota = quota.parent()) {
            quota.add(addedBytes, addedKeys);
        }
    }

    /** Records that a quota key was written or deleted. {@link #settle} will handle it. */
    public void touched(byte[] quotaKey) {
        settledRevision = UNSETTLED;
        changedQuotaKeys.add(quotaKey);
    }

    /** Whether the transaction has written or deleted quota keys. */
    public boolean isTouched() {
        return !changedQuotaKeys.isEmpty();
    }

    /**
     * Puts the changed quota keys into effect. Call this at the end of a transaction for which
     * {@link #isTouched} is true, before it becomes visible.
     */
    public void settle(LiveKeys state) {
        for (byte[] key : changedQuotaKeys) {
            setQuota(prefixOf(key), limitsOf(key, state), state);
        }
        changedQuotaKeys.clear();
    }

    /** Records that a transaction has ended and its revision is visible. */
    public void published(long revision) {
        if (!isEmpty()) {
            settledRevision = revision;
        }
    }

    private static @Nullable QuotaLimits limitsOf(byte[] quotaKey, LiveKeys state) {
        byte[] value = state.valueOf(quotaKey);
        return value == null ? null : QuotaLimits.parse(value);
    }

    /** Creates or changes the quota of a prefix, or removes it if {@code limits} is null. */
    private void setQuota(byte[] prefix, @Nullable QuotaLimits limits, LiveKeys state) {
        NamespaceQuota existing = table.get(prefix);
        if (existing != null && limits != null) {
            existing.setLimits(limits);
        } else if (existing != null) {
            table.remove(existing);
        } else if (limits != null) {
            NamespaceQuota quota = new NamespaceQuota(prefix, limits);
            visitCountedKeys(prefix, state, (_, size) -> quota.add(size, /* addedKeys= */ 1));
            table.add(quota);
        }
    }

    /** Reads the quotas of a store and counts their usage, after a start or a snapshot. */
    public void restore(LiveKeys state) {
        settledRevision = UNSETTLED;
        changedQuotaKeys.clear();
        List<byte[]> quotaKeys = new ArrayList<>();
        state.visit(
                QUOTA_KEY_PREFIX,
                QuotaTable.endOf(QUOTA_KEY_PREFIX),
                (key, _) -> quotaKeys.add(key));
        QuotaTable restored = new QuotaTable();
        for (byte[] key : quotaKeys) {
            QuotaLimits limits = limitsOf(key, state);
            if (limits != null) {
                restored.add(new NamespaceQuota(prefixOf(key), limits));
            }
        }
        for (NamespaceQuota quota : restored.all()) {
            // Visit only the outermost prefixes. That also counts their keys for the nested ones.
            if (quota.parent() == null) {
                visitCountedKeys(
                        quota.prefix(), state, (key, size) -> countKey(restored, key, size));
            }
        }
        table = restored;
    }

    private static void countKey(QuotaTable quotaTable, byte[] key, long size) {
        for (NamespaceQuota quota = longestPrefixOf(quotaTable, key);
                quota != null;
                quota = quota.parent()) {
            quota.add(size, /* addedKeys= */ 1);
        }
    }

    private static void visitCountedKeys(byte[] prefix, LiveKeys state, LiveKeys.Visitor visitor) {
        state.visit(
                prefix,
                QuotaTable.endOf(prefix),
                (key, size) -> {
                    if (!isQuotaKey(key)) {
                        visitor.visit(key, size);
                    }
                });
    }

    private static byte[] prefixOf(byte[] quotaKey) {
        return Arrays.copyOfRange(quotaKey, QUOTA_KEY_PREFIX.length, quotaKey.length);
    }
}
