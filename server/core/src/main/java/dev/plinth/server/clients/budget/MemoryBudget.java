package dev.plinth.server.clients.budget;

import dev.plinth.server.error.EtcdError;
import dev.plinth.server.memory.MemoryPlan;
import dev.plinth.server.memory.MemoryPool;
import dev.plinth.server.memory.MemoryQuota;
import dev.plinth.server.memory.StoreQuotas;
import dev.plinth.server.memory.StoreQuotas.Kind;
import dev.plinth.server.state.result.RefusedException;
import java.util.Collections;
import java.util.EnumMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Limits the memory that the calls of one store's clients use together. A call gets its memory
 * before it allocates it, through a {@link Reservation}, and waits if others have it.
 *
 * <p>Incoming requests and responses have a pool each. A call that holds memory for its request may
 * wait for that of its response, but never the other way round, so calls cannot block each other
 * for ever. Watchers and leases make both pools smaller, as the {@link MemoryPlan} says. So do
 * other stores in the process, through the {@link StoreQuotas}.
 *
 * <p>Two kinds of memory are outside the pools. The <i>backlog</i> is what waits for slow clients,
 * mostly watch events, and takes at most a quarter of the budget from responses. <i>Unreserved</i>
 * bytes have arrived for requests that have no reservation.
 *
 * <p>Charges are estimates of heap and network buffer memory. Any thread. A charge costs two atomic
 * additions, or nothing if there is no budget.
 */
public final class MemoryBudget {
    /** What the memory is used for. */
    public enum Use {
        /** Requests, until they are proposed or answered. */
        REQUESTS("request"),
        /** Responses of ranges, and of writes that return pairs. */
        READS("read"),
        /** Entries between their proposal and their application. */
        WRITES("write"),
        /** Watchers, and events that wait for slow clients. */
        WATCHES("watch");

        private final String label;

        Use(String label) {
            this.label = label;
        }

        /** The name in metrics and error messages. */
        public String label() {
            return label;
        }
    }

    private record Counts(AtomicLong chargedBytes, AtomicLong refusals) {}

    /** Requests and writes get a third of the budget, and responses the rest. */
    private static final int INCOMING_PARTS = 3;

    private static final int BACKLOG_PARTS = 4;

    /**
     * If streams wait this long for {@link #hasBacklogReserve}, the clients that hold the backlog
     * are assumed to have stopped reading.
     */
    private static final int STUCK_SECONDS = 5;

    /** With this budget, hundreds of requests can wait although each has sent 1 MiB. */
    private static final long AMPLE_BYTES = 512L << 20;

    private final long limitBytes;
    private final StoreQuotas quotas;
    private final MemoryQuota forRequests;
    private final MemoryQuota forUnreserved;
    private final MemoryQuota shared;
    private final long incomingBytesMax;
    private final LongSupplier leaseBytes;
    private final MemoryPool incoming = new MemoryPool(this::incomingBytes, this::largestBytes);
    private final MemoryPool outgoing = new MemoryPool(this::outgoingBytes, this::largestBytes);
    private final Set<ArrivingRequest> arriving =
            Collections.synchronizedSet(new LinkedHashSet<>());
    private final PausedClientEvictor paused = new PausedClientEvictor(this);
    private final Set<Runnable> backlogWaiters = ConcurrentHashMap.newKeySet();
    private final AtomicInteger secondsWithoutReserve = new AtomicInteger();
    private final AtomicLong backlog = new AtomicLong();
    private final AtomicLong watchers = new AtomicLong();
    private final AtomicLong unreserved = new AtomicLong();
    private final Map<Use, Counts> counts = new EnumMap<>(Use.class);
    private final AtomicBoolean isSecondPlanned = new AtomicBoolean();
    private volatile @Nullable ScheduledExecutorService timer;

    /** How much of the backlog counts as this store's use when memory is divided between stores. */
    private volatile long seenBacklogBytesMax;

    /**
     * Creates a budget that only watchers make smaller.
     *
     * @param limitBytes 0 for no limit
     */
    public MemoryBudget(long limitBytes) {
        this(limitBytes, limitBytes, limitBytes, () -> 0, new StoreQuotas());
    }

    /**
     * Creates the budget of a member.
     *
     * @param limitBytes 0 for no limit
     * @param leaseBytes how much of the heap the leases take now
     */
    public MemoryBudget(
            long limitBytes, MemoryPlan plan, LongSupplier leaseBytes, StoreQuotas quotas) {
        // More writes than the queue of proposals takes would be refused there.
        this(
                limitBytes,
                Math.max(limitBytes, plan.sharedBytes()),
                plan.proposalBytes(),
                leaseBytes,
                quotas);
    }

    private MemoryBudget(
            long limitBytes,
            long sharedBytes,
            long incomingBytesMax,
            LongSupplier leaseBytes,
            StoreQuotas quotas) {
        if (limitBytes < 0) {
            throw new IllegalArgumentException("budget of " + limitBytes + " bytes");
        }
        this.limitBytes = limitBytes;
        this.seenBacklogBytesMax = limitBytes / BACKLOG_PARTS;
        this.quotas = quotas;
        this.incomingBytesMax = incomingBytesMax;
        this.leaseBytes = leaseBytes;
        for (Use use : Use.values()) {
            counts.put(use, new Counts(new AtomicLong(), new AtomicLong()));
        }
        forRequests =
                quotas.of(Kind.REQUESTS).withTotal(() -> limitBytes).withUsage(this::heldBytes);
        forUnreserved =
                quotas.of(Kind.UNRESERVED)
                        .withTotal(() -> limitBytes - limitBytes / INCOMING_PARTS)
                        .withUsage(unreserved::get);
        shared =
                quotas.of(Kind.SHARED)
                        .withTotal(() -> sharedBytes)
                        .withUsage(() -> heldBytes() + lastingBytes());
    }

    /** What calls have taken from both pools. */
    public long takenBytes() {
        return incoming.takenBytes() + outgoing.takenBytes();
    }

    private long heldBytes() {
        return takenBytes() + Math.min(backlog.get(), seenBacklogBytesMax);
    }

    /**
     * Counts the whole backlog as this store's use, so that other stores leave room for it, and it
     * can be taken back. The store's own calls still lose only a quarter of the budget to it.
     *
     * <p>Only for a keyspace, whose streams and long messages are limited. The main store charges a
     * shared event once for each of any number of streams, which would crowd out all keyspaces.
     */
    public void showWholeBacklog() {
        seenBacklogBytesMax = Long.MAX_VALUE;
        refresh();
    }

    /** The memory of leases and watchers, which does not come back by waiting. */
    private long lastingBytes() {
        return leaseBytes.getAsLong() + watchers.get();
    }

    private void refresh() {
        forRequests.refresh();
        shared.refresh();
    }

    private void reportShortage() {
        forRequests.reportShortage();
        forUnreserved.reportShortage();
        shared.reportShortage();
    }

    /** The quotas of this budget's store. */
    public StoreQuotas quotas() {
        return quotas;
    }

    private Counts of(Use use) {
        return Objects.requireNonNull(counts.get(use));
    }

    public static MemoryBudget unbounded() {
        return new MemoryBudget(0);
    }

    /** Whether there is a limit. Without one, there is no need to estimate sizes. */
    public boolean isBounded() {
        return limitBytes > 0;
    }

    /**
     * Whether the budget is so small that streams should start with a narrow flow-control window. A
     * waiting request then holds little memory, but a large request takes longer to arrive.
     */
    public boolean isTight() {
        return isBounded() && limitBytes < AMPLE_BYTES;
    }

    /** The limit; 0 if there is none. */
    public long limitBytes() {
        return limitBytes;
    }

    public long chargedBytes(Use use) {
        return of(use).chargedBytes().get();
    }

    /** How many times a charge for this use was rejected. */
    public long refusals(Use use) {
        return of(use).refusals().get();
    }

    public int waitingCalls() {
        return incoming.waiting() + outgoing.waiting();
    }

    /** The most that one call can get now: what leases and watchers leave of the budget. */
    public long largestBytes() {
        return roomOf(shared.limitBytes(), forRequests.limitBytes());
    }

    /**
     * The most that one call can get once other stores have given back what they hold. A call may
     * wait for that much.
     */
    long attainableBytes() {
        return roomOf(shared.maxBytes(), forRequests.maxBytes());
    }

    private long roomOf(long sharedBytes, long requestBytes) {
        return Math.min(Math.max(sharedBytes - lastingBytes(), leastOf(sharedBytes)), requestBytes);
    }

    /** The part of the shared memory that leases and watchers must always leave to requests. */
    private long leastOf(long sharedBytes) {
        return Math.min(MemoryPlan.REQUEST_BYTES_MIN, Math.min(limitBytes, sharedBytes) / 2);
    }

    private long incomingBytes() {
        return Math.min(largestBytes() / INCOMING_PARTS, incomingBytesMax);
    }

    private long outgoingBytes() {
        long all = largestBytes();
        return all - incomingBytes() - Math.min(backlog.get(), all / BACKLOG_PARTS);
    }

    MemoryPool poolOf(Use use) {
        return use == Use.READS ? outgoing : incoming;
    }

    /** Records a change of what a use holds. */
    void count(Use use, long bytes) {
        of(use).chargedBytes().addAndGet(bytes);
        refresh();
    }

    /** Counts a refusal, and returns its error. */
    RefusedException refusal(Use use, long bytes, String why) {
        of(use).refusals().incrementAndGet();
        reportShortage();
        return RefusedException.of(
                EtcdError.MEMORY_BUDGET_EXCEEDED,
                "memory budget exceeded: " + use.label() + " of " + bytes + " bytes, " + why);
    }

    /** The requests that have their memory, and whose clients have not sent all of them yet. */
    Set<ArrivingRequest> arriving() {
        return arriving;
    }

    PausedClientEvictor paused() {
        return paused;
    }

    /** Has a timer call {@link #secondPassed}, only while something arrives, waits or is unread. */
    public void countSecondsOn(ScheduledExecutorService newTimer) {
        timer = newTimer;
    }

    /**
     * Schedules the next {@link #secondPassed}, unless it is scheduled already. Call this when a
     * request begins to arrive, a call begins to wait, or a response is sent.
     */
    void planSecond() {
        ScheduledExecutorService present = timer;
        if (present != null
                && !isSecondPlanned.get()
                && isSecondPlanned.compareAndSet(false, true)) {
            try {
                var _ = present.schedule(this::plannedSecondPassed, 1, TimeUnit.SECONDS);
            } catch (RejectedExecutionException _) {
                // The member is stopping.
            }
        }
    }

    private void plannedSecondPassed() {
        try {
            secondPassed();
        } finally {
            isSecondPlanned.set(false);
            if (!arriving.isEmpty()
                    || waitingCalls() > 0
                    || !backlogWaiters.isEmpty()
                    || paused.hasHolders()) {
                planSecond();
            }
        }
    }

    /**
     * Takes memory back from clients that have stopped sending or reading, and ends hopeless waits.
     * Call this once a second, so that no call waits for ever. One thread at a time.
     */
    public void secondPassed() {
        for (ArrivingRequest request : List.copyOf(arriving)) {
            request.secondPassed(incoming.waiting() > 0);
        }
        incoming.secondPassed();
        outgoing.secondPassed();
        paused.secondPassed();
        if (waitingCalls() > 0) {
            reportShortage();
        }
        // The limit may have grown without any release.
        wakeBacklogWaiters();
        if (!backlogWaiters.isEmpty() && secondsWithoutReserve.incrementAndGet() >= STUCK_SECONDS) {
            runBacklogWaiters();
        }
    }

    /**
     * Charges a log entry. It is in memory already, so waiting would save nothing. Requests have
     * waited before they arrived, and stay far below this limit.
     *
     * @throws RefusedException if writes alone would exceed the budget
     */
    public void chargeWrite(long bytes) throws RefusedException {
        if (!isBounded()) {
            return;
        }
        long others = chargedBytes(Use.WRITES);
        // One write at a time is possible, whatever other stores hold.
        long bytesMax = others == 0 ? limitBytes : forRequests.limitBytes();
        if (bytes > bytesMax - others) {
            throw refusal(Use.WRITES, bytes, others + " of " + bytesMax + " in use");
        }
        addToWrite(bytes);
    }

    /**
     * Charges more memory for a write that is under way. This never fails, but may make later
     * writes fail.
     */
    public void addToWrite(long bytes) {
        if (isBounded()) {
            incoming.take(bytes);
            count(Use.WRITES, bytes);
        }
    }

    public void releaseWrite(long bytes) {
        if (isBounded()) {
            incoming.give(bytes);
            count(Use.WRITES, -bytes);
        }
    }

    /**
     * Charges a watcher. It does not wait, because the others may never end.
     *
     * @throws RefusedException if watchers and leases would leave too little for requests
     */
    public void chargeWatcher(long bytes) throws RefusedException {
        if (!isBounded()) {
            return;
        }
        long sharedBytes = shared.limitBytes();
        long used = lastingBytes();
        if (bytes > sharedBytes - used - leastOf(sharedBytes)) {
            throw refusal(Use.WATCHES, bytes, "but watchers and leases take " + used + " already");
        }
        watchers.addAndGet(bytes);
        count(Use.WATCHES, bytes);
    }

    public void releaseWatcher(long bytes) {
        if (isBounded()) {
            watchers.addAndGet(-bytes);
            count(Use.WATCHES, -bytes);
        }
    }

    /**
     * Charges received bytes that no reservation covers, or releases them if negative. They are
     * network buffers, and take no heap.
     *
     * @return whether all such bytes are still within two thirds of the budget
     */
    boolean chargeUnreserved(long bytes) {
        count(Use.REQUESTS, bytes);
        unreserved.addAndGet(bytes);
        forUnreserved.refresh();
        return fitsUnreserved(0);
    }

    /** Whether so many more unreserved bytes would stay within their limit. */
    boolean fitsUnreserved(long bytes) {
        return unreserved.get() + bytes <= forUnreserved.limitBytes();
    }

    /**
     * Whether the bytes of a request that has stopped arriving fit into half of the limit for
     * unreserved bytes. The other half is for requests that wait.
     */
    boolean fitsStoppedRequest(long bytes) {
        return unreserved.get() + bytes <= forUnreserved.limitBytes() / 2;
    }

    /**
     * Charges what waits for a slow client, if all of that stays within its quarter of the budget.
     * Returns whether it was charged. Concurrent calls may exceed the quarter.
     */
    public boolean tryChargeBacklog(Use use, long bytes) {
        long all = largestBytes();
        if (isBounded()
                && backlog.get() + bytes
                        > Math.min(all / BACKLOG_PARTS, all - outgoing.takenBytes())) {
            of(use).refusals().incrementAndGet();
            return false;
        }
        chargeBacklog(use, bytes);
        return true;
    }

    /** Whether so much more backlog would stay within what responses leave of the whole budget. */
    public boolean fitsBacklog(long bytes) {
        return !isBounded() || backlog.get() + bytes <= largestBytes() - outgoing.takenBytes();
    }

    /**
     * Adds to the backlog without checking a limit, for data that a client needs to make progress.
     * Other requests lose no more than a quarter of the budget to the backlog, since an event that
     * a thousand streams share is charged a thousand times.
     */
    public void chargeBacklog(Use use, long bytes) {
        if (isBounded()) {
            backlog.addAndGet(bytes);
            count(use, bytes);
        }
    }

    public void releaseBacklog(Use use, long bytes) {
        chargeBacklog(use, -bytes);
        wakeBacklogWaiters();
    }

    private void wakeBacklogWaiters() {
        if ((!backlogWaiters.isEmpty() || secondsWithoutReserve.get() > 0)
                && isBacklogBelowHalf()) {
            secondsWithoutReserve.set(0);
            runBacklogWaiters();
        }
    }

    private void runBacklogWaiters() {
        for (Runnable waiter : List.copyOf(backlogWaiters)) {
            if (backlogWaiters.remove(waiter)) {
                waiter.run();
            }
        }
    }

    /**
     * Whether a keyspace's client may get a long watch message although the backlog exceeds its
     * quarter of the budget. That is so while the backlog is within half of the budget. The queues
     * of slow clients cannot fill this <i>reserve</i>, because they stop at the quarter.
     *
     * @param waiter if not, runs once when that has changed or {@link #isReserveStuck}; must not
     *     take long
     */
    public boolean hasBacklogReserve(Runnable waiter) {
        if (!isBounded() || isBacklogBelowHalf()) {
            return true;
        }
        backlogWaiters.add(waiter);
        planSecond();
        reportShortage();
        // A release may have missed the waiter.
        return isBacklogBelowHalf();
    }

    /** Whether streams have waited for the reserve so long that it may never come back. */
    public boolean isReserveStuck() {
        return secondsWithoutReserve.get() >= STUCK_SECONDS;
    }

    public void forgetBacklogWaiter(Runnable waiter) {
        backlogWaiters.remove(waiter);
    }

    private boolean isBacklogBelowHalf() {
        return backlog.get() <= largestBytes() / 2;
    }
}
