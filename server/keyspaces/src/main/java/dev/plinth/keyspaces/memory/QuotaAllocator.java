package dev.plinth.keyspaces.memory;

import dev.plinth.server.memory.MemoryQuota;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;

/**
 * Divides one kind of memory between the main store and the keyspaces, by need.
 *
 * <p>Each store has a guaranteed part: the main store a sixteenth, and the keyspaces an eighth
 * together. The rest is the <em>common part</em>. A store may take seven eighths of what the other
 * stores leave free in it. So a store that asks for more and more is stopped while there is still
 * much left for the next one. Several such stores end up with equal parts, as they free memory and
 * ask for it again.
 *
 * <p>A store may hold its memory for a long time, however. So if a store is refused memory although
 * it has less than an equal share, memory is <em>rationed</em>: for a minute, no store may grow
 * beyond an equal share. If that does not help within a second, the keyspace that holds the most
 * has to give its memory back. A second later the next one follows, if necessary.
 *
 * <p>Any thread may use it. A store within its guarantee writes to no variable that other stores
 * read. Stores that grow at the same moment may exceed the total, by one operation each.
 */
final class QuotaAllocator {
    static final int RATIONED_SECONDS = 60;

    // The total divided by these is guaranteed to the main store, and to all keyspaces together.
    private static final int MAIN_GUARANTEE_DIVISOR = 16;
    private static final int KEYSPACES_GUARANTEE_DIVISOR = 8;

    /**
     * The keyspaces' part is divided into at least this many guarantees, so that the guarantee does
     * not fall with each of the first keyspaces.
     */
    private static final int GUARANTEES_MIN = 8;

    /** Of the memory that the other stores do not use, a store must keep an eighth free. */
    private static final int HEADROOM_DIVISOR = 8;

    /**
     * A store's use is rounded up to a multiple of this, so that few operations change {@link
     * #totalCommonBytesUsed}.
     */
    private static final long STEP_BYTES = 16 << 10;

    private static final long NO_RATION = Long.MAX_VALUE;

    /**
     * The part of a store's use that can be taken from it.
     *
     * @param takeBack asks the store to free all of these bytes soon
     */
    record Reclaimable(LongSupplier bytes, Runnable takeBack) {
        static final Reclaimable NONE = new Reclaimable(() -> 0, () -> {});
    }

    private final MemoryQuota main;
    private final long totalBytes;

    /** The size of the common part. */
    private final long commonBytes;

    private final Executor afterOneSecond;
    private final Account mainAccount;
    private final Map<MemoryQuota, Account> keyspaces = new HashMap<>();

    /** What all stores use beyond their guarantees. */
    private final AtomicLong totalCommonBytesUsed = new AtomicLong();

    private final AtomicBoolean isReviewScheduled = new AtomicBoolean();

    private volatile long keyspaceGuaranteeBytes;

    /** The most that a store may have of the common part. */
    private volatile long rationBytes = NO_RATION;

    /** For how long the ration still holds. Guarded by this. */
    private int rationSecondsLeft;

    /**
     * @param totalBytes the limit for all stores together, which applies while there are keyspaces;
     *     0 for no limit
     */
    QuotaAllocator(MemoryQuota main, long totalBytes, Executor afterOneSecond) {
        this.main = main;
        this.totalBytes = totalBytes;
        this.commonBytes =
                totalBytes
                        - totalBytes / MAIN_GUARANTEE_DIVISOR
                        - totalBytes / KEYSPACES_GUARANTEE_DIVISOR;
        this.afterOneSecond = afterOneSecond;
        this.mainAccount = new Account(main, /* isMain= */ true, Reclaimable.NONE);
    }

    synchronized void add(MemoryQuota keyspace, Reclaimable reclaimable) {
        if (totalBytes == 0) {
            return;
        }
        Account account = new Account(keyspace, /* isMain= */ false, reclaimable);
        keyspaces.put(keyspace, account);
        updateGuarantees();
        main.setAllocation(mainAccount);
        keyspace.setAllocation(account);
        mainAccount.refresh();
        account.refresh();
    }

    /** Removes a keyspace. What it still holds no longer counts. */
    synchronized void remove(MemoryQuota keyspace) {
        Account account = keyspaces.remove(keyspace);
        if (account == null) {
            return;
        }
        account.close();
        updateGuarantees();
        if (keyspaces.isEmpty()) {
            main.setAllocation(null);
        }
    }

    private void updateGuarantees() {
        long before = keyspaceGuaranteeBytes;
        keyspaceGuaranteeBytes = guaranteePerKeyspace(keyspaces.size());
        if (before != keyspaceGuaranteeBytes) {
            keyspaces.values().forEach(Account::refresh);
        }
    }

    private long guaranteePerKeyspace(int keyspaceCount) {
        // Round the count up to a power of two, so that the guarantees seldom change.
        int guarantees = Math.max(GUARANTEES_MIN, Integer.highestOneBit(2 * keyspaceCount - 1));
        return totalBytes / KEYSPACES_GUARANTEE_DIVISOR / guarantees;
    }

    /**
     * Returns how many keyspaces can each be guaranteed {@code leastBytes}, but at least {@link
     * #GUARANTEES_MIN}.
     */
    long keyspacesMax(long leastBytes) {
        return totalBytes == 0
                ? Long.MAX_VALUE
                : Math.max(
                        GUARANTEES_MIN,
                        Long.highestOneBit(totalBytes / KEYSPACES_GUARANTEE_DIVISOR / leastBytes));
    }

    /**
     * Whether {@code count} keyspaces could all have their guarantee. When the guarantee falls, the
     * present keyspaces keep what they hold, and the common part must have room for that.
     */
    synchronized boolean canGuarantee(int count) {
        long newGuaranteeBytes = guaranteePerKeyspace(count);
        long bytesBeyondGuarantees =
                keyspaces.keySet().stream()
                        .mapToLong(each -> Math.max(0, each.usedBytes() - newGuaranteeBytes))
                        .sum();
        return newGuaranteeBytes >= keyspaceGuaranteeBytes
                || bytesBeyondGuarantees + mainAccount.commonBytesUsed.get() <= commonBytes;
    }

    private void scheduleReview() {
        if (!isReviewScheduled.get() && isReviewScheduled.compareAndSet(false, true)) {
            afterOneSecond.execute(() -> review().takeBack().run());
        }
    }

    /**
     * Begins, extends or ends the ration, and returns the memory that has to be given back now. It
     * runs each second while memory is short.
     */
    private synchronized Reclaimable review() {
        isReviewScheduled.set(false);
        List<Account> all = new ArrayList<>(keyspaces.values());
        all.add(mainAccount);
        long competingStores =
                all.stream()
                        .filter(each -> each.hasShortage || each.commonBytesUsed.get() > 0)
                        .count();
        long equalShareBytes = withoutHeadroom(commonBytes) / Math.max(1, competingStores);
        boolean wasRationed = rationBytes != NO_RATION;
        Reclaimable largest = wasRationed ? largestReclaimable(equalShareBytes) : Reclaimable.NONE;
        boolean needsRation = isFarOverTotal();
        for (Account each : all) {
            boolean isDeprived = each.hasShortage && each.attainableBytes() < equalShareBytes;
            needsRation |= isDeprived;
            // If this review begins the ration or takes memory back, keep the store marked, so that
            // the next review checks whether that was enough.
            each.hasShortage = isDeprived && (!wasRationed || !largest.equals(Reclaimable.NONE));
        }
        if (needsRation) {
            rationBytes = equalShareBytes;
            rationSecondsLeft = RATIONED_SECONDS;
        } else if (--rationSecondsLeft <= 0) {
            rationBytes = NO_RATION;
            return Reclaimable.NONE;
        }
        scheduleReview();
        return needsRation ? largest : Reclaimable.NONE;
    }

    /**
     * Whether the stores hold far more than the total. That can happen because logins at other
     * members bring tokens that this member cannot refuse.
     */
    private boolean isFarOverTotal() {
        return totalCommonBytesUsed.get() > 2 * totalBytes;
    }

    /**
     * Among the keyspaces above the equal share, chooses the one that can give the most back. It
     * skips a keyspace that mostly holds leases: these cannot be taken back, so its clients would
     * be disconnected for nothing.
     */
    private Reclaimable largestReclaimable(long equalShareBytes) {
        return keyspaces.values().stream()
                .filter(each -> each.commonBytesUsed.get() - STEP_BYTES > equalShareBytes)
                .map(each -> each.reclaimable)
                .filter(reclaimable -> reclaimable.bytes().getAsLong() > equalShareBytes / 2)
                .max(Comparator.comparingLong(reclaimable -> reclaimable.bytes().getAsLong()))
                .orElse(Reclaimable.NONE);
    }

    private static long withoutHeadroom(long leftBytes) {
        return leftBytes - leftBytes / HEADROOM_DIVISOR;
    }

    private final class Account implements MemoryQuota.Allocation {
        private final MemoryQuota quota;
        private final boolean isMain;
        private final Reclaimable reclaimable;

        /** This store's part of {@link #totalCommonBytesUsed}. */
        private final AtomicLong commonBytesUsed = new AtomicLong();

        /** Whether the store has reported a shortage that the next review must look at. */
        private volatile boolean hasShortage;

        private volatile boolean isClosed;

        Account(MemoryQuota quota, boolean isMain, Reclaimable reclaimable) {
            this.quota = quota;
            this.isMain = isMain;
            this.reclaimable = reclaimable;
        }

        private long guarantee() {
            return isMain ? totalBytes / MAIN_GUARANTEE_DIVISOR : keyspaceGuaranteeBytes;
        }

        @Override
        public long limitBytes() {
            return guarantee() + Math.min(attainableBytes(), rationBytes);
        }

        @Override
        public long limitBytesIfAlone() {
            return guarantee() + withoutHeadroom(commonBytes);
        }

        /** How much of the common part this store may have, given what the others use. */
        private long attainableBytes() {
            return withoutHeadroom(
                    Math.clamp(
                            commonBytes - (totalCommonBytesUsed.get() - commonBytesUsed.get()),
                            0,
                            commonBytes));
        }

        @Override
        public void reportShortage() {
            hasShortage = true;
            scheduleReview();
        }

        /**
         * Updates this store's part of the sum. It reads the use again after each update, because
         * another thread may just have seen a later use.
         */
        @Override
        public void refresh() {
            for (long excess = bytesBeyondGuarantee();
                    excess != commonBytesUsed.get();
                    excess = bytesBeyondGuarantee()) {
                totalCommonBytesUsed.addAndGet(excess - commonBytesUsed.getAndSet(excess));
                if (isFarOverTotal()) {
                    scheduleReview();
                }
            }
        }

        private long bytesBeyondGuarantee() {
            long bytes = isClosed ? 0 : quota.usedBytes() - guarantee();
            return bytes <= 0 ? 0 : Math.ceilDiv(bytes, STEP_BYTES) * STEP_BYTES;
        }

        void close() {
            isClosed = true;
            refresh();
        }
    }
}
