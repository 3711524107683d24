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
 * together. The rest is the <em>common part</em>, of which a store may take seven eighths of what
 * the others leave. So a store that asks for more and more is stopped while there is still much
 * left for the next one. Several such stores end up with equal parts, as they free memory and ask
 * for it again.
 *
 * <p>Some memory is held for long. So when a store is refused memory although it has less than an
 * equal share, no store may grow beyond such a share (the <em>ration</em>) for a minute. If that
 * does not help within a second, the keyspace that holds the most has to give its memory back, and
 * then the next.
 *
 * <p>Any thread may use it. A store within its guarantee writes to no variable that other stores
 * read. Stores that grow at the same moment may exceed the total, by one operation each.
 */
final class QuotaAllocator {
    static final int RATIONED_SECONDS = 60;

    // The total divided by these is guaranteed to the main store, and to all keyspaces together.
    private static final int MAIN_PARTS = 16;
    private static final int KEYSPACES_PARTS = 8;

    /**
     * The keyspaces' part is divided into at least this many guarantees, so that the guarantee does
     * not fall with each of the first keyspaces.
     */
    private static final int PLACES_MIN = 8;

    /** A store must leave an eighth of the memory that the others have left. */
    private static final int LEFT_PARTS = 8;

    /**
     * A store's use is rounded up to a multiple of this, so that few operations change {@link
     * #taken}.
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

    private final Executor inASecond;
    private final Account mainAccount;
    private final Map<MemoryQuota, Account> keyspaces = new HashMap<>();

    /** What all stores use beyond their guarantees. */
    private final AtomicLong taken = new AtomicLong();

    private final AtomicBoolean isReviewPlanned = new AtomicBoolean();

    private volatile long keyspaceGuaranteeBytes;

    /** The most that a store may have of the common part. */
    private volatile long rationBytes = NO_RATION;

    /** For how long the ration still holds. Guarded by this. */
    private int rationSecondsLeft;

    /**
     * @param totalBytes what all stores have while there are keyspaces; 0 for no limit
     */
    QuotaAllocator(MemoryQuota main, long totalBytes, Executor inASecond) {
        this.main = main;
        this.totalBytes = totalBytes;
        this.commonBytes = totalBytes - totalBytes / MAIN_PARTS - totalBytes / KEYSPACES_PARTS;
        this.inASecond = inASecond;
        this.mainAccount = new Account(main, /* isMain= */ true, Reclaimable.NONE);
    }

    synchronized void add(MemoryQuota keyspace, Reclaimable reclaimable) {
        if (totalBytes == 0) {
            return;
        }
        Account account = new Account(keyspace, /* isMain= */ false, reclaimable);
        keyspaces.put(keyspace, account);
        updateGuarantees();
        main.shareThrough(mainAccount);
        keyspace.shareThrough(account);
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
            main.shareThrough(null);
        }
    }

    private void updateGuarantees() {
        long before = keyspaceGuaranteeBytes;
        keyspaceGuaranteeBytes = guaranteeOf(keyspaces.size());
        if (before != keyspaceGuaranteeBytes) {
            keyspaces.values().forEach(Account::refresh);
        }
    }

    private long guaranteeOf(int count) {
        // Round the count up to a power of two, so that the guarantees seldom change.
        int places = Math.max(PLACES_MIN, Integer.highestOneBit(2 * count - 1));
        return totalBytes / KEYSPACES_PARTS / places;
    }

    /**
     * Returns how many keyspaces can each be guaranteed {@code leastBytes}, but at least {@link
     * #PLACES_MIN}.
     */
    long keyspacesMax(long leastBytes) {
        return totalBytes == 0
                ? Long.MAX_VALUE
                : Math.max(
                        PLACES_MIN, Long.highestOneBit(totalBytes / KEYSPACES_PARTS / leastBytes));
    }

    /**
     * Whether {@code count} keyspaces could all have their guarantee. When the guarantee falls, the
     * present keyspaces keep what they hold, and the common part must have room for that.
     */
    synchronized boolean canGuarantee(int count) {
        long bytes = guaranteeOf(count);
        long beyond =
                keyspaces.keySet().stream()
                        .mapToLong(each -> Math.max(0, each.usedBytes() - bytes))
                        .sum();
        return bytes >= keyspaceGuaranteeBytes
                || beyond + mainAccount.commonBytesUsed.get() <= commonBytes;
    }

    private void planReview() {
        if (!isReviewPlanned.get() && isReviewPlanned.compareAndSet(false, true)) {
            inASecond.execute(() -> review().takeBack().run());
        }
    }

    /**
     * Begins, extends or ends the ration, and returns the memory that has to be given back now. It
     * runs each second while memory is short.
     */
    private synchronized Reclaimable review() {
        isReviewPlanned.set(false);
        List<Account> all = new ArrayList<>(keyspaces.values());
        all.add(mainAccount);
        long rivals =
                all.stream().filter(each -> each.isShort || each.commonBytesUsed.get() > 0).count();
        long equalBytes = allowedPartOf(commonBytes) / Math.max(1, rivals);
        boolean wasRationed = rationBytes != NO_RATION;
        Reclaimable largest = wasRationed ? largestReclaimable(equalBytes) : Reclaimable.NONE;
        boolean isUnfair = isOverrun();
        for (Account each : all) {
            boolean isDeprived = each.isShort && each.attainableBytes() < equalBytes;
            isUnfair |= isDeprived;
            // If this review begins the ration or takes memory back, keep the store marked, so that
            // the next review checks whether that was enough.
            each.isShort = isDeprived && (!wasRationed || !largest.equals(Reclaimable.NONE));
        }
        if (isUnfair) {
            rationBytes = equalBytes;
            rationSecondsLeft = RATIONED_SECONDS;
        } else if (--rationSecondsLeft <= 0) {
            rationBytes = NO_RATION;
            return Reclaimable.NONE;
        }
        planReview();
        return isUnfair ? largest : Reclaimable.NONE;
    }

    /**
     * Whether the stores hold far more than the total. That can happen because logins at other
     * members bring tokens that this member cannot refuse.
     */
    private boolean isOverrun() {
        return taken.get() > 2 * totalBytes;
    }

    /**
     * Among the keyspaces above the equal share, chooses the one that can give the most back. It
     * skips a keyspace that mostly holds leases: these cannot be taken back, so its clients would
     * be disconnected for nothing.
     */
    private Reclaimable largestReclaimable(long equalBytes) {
        return keyspaces.values().stream()
                .filter(each -> each.commonBytesUsed.get() - STEP_BYTES > equalBytes)
                .map(each -> each.reclaimable)
                .filter(reclaimable -> reclaimable.bytes().getAsLong() > equalBytes / 2)
                .max(Comparator.comparingLong(reclaimable -> reclaimable.bytes().getAsLong()))
                .orElse(Reclaimable.NONE);
    }

    private static long allowedPartOf(long leftBytes) {
        return leftBytes - leftBytes / LEFT_PARTS;
    }

    private final class Account implements MemoryQuota.Allocation {
        private final MemoryQuota quota;
        private final boolean isMain;
        private final Reclaimable reclaimable;

        /** This store's part of {@link #taken}. */
        private final AtomicLong commonBytesUsed = new AtomicLong();

        /** Whether the store has reported a shortage that the next review must look at. */
        private volatile boolean isShort;

        private volatile boolean isClosed;

        Account(MemoryQuota quota, boolean isMain, Reclaimable reclaimable) {
            this.quota = quota;
            this.isMain = isMain;
            this.reclaimable = reclaimable;
        }

        private long guarantee() {
            return isMain ? totalBytes / MAIN_PARTS : keyspaceGuaranteeBytes;
        }

        @Override
        public long limitBytes() {
            return guarantee() + Math.min(attainableBytes(), rationBytes);
        }

        @Override
        public long maxBytes() {
            return guarantee() + allowedPartOf(commonBytes);
        }

        /** How much of the common part this store may have, given what the others use. */
        private long attainableBytes() {
            return allowedPartOf(
                    Math.clamp(
                            commonBytes - (taken.get() - commonBytesUsed.get()), 0, commonBytes));
        }

        @Override
        public void reportShortage() {
            isShort = true;
            planReview();
        }

        /**
         * Updates this store's part of the sum. It reads the use again after each update, because
         * another thread may just have seen a later use.
         */
        @Override
        public void refresh() {
            for (long excess = excess(); excess != commonBytesUsed.get(); excess = excess()) {
                taken.addAndGet(excess - commonBytesUsed.getAndSet(excess));
                if (isOverrun()) {
                    planReview();
                }
            }
        }

        private long excess() {
            long bytes = isClosed ? 0 : quota.usedBytes() - guarantee();
            return bytes <= 0 ? 0 : Math.ceilDiv(bytes, STEP_BYTES) * STEP_BYTES;
        }

        void close() {
            isClosed = true;
            refresh();
        }
    }
}
