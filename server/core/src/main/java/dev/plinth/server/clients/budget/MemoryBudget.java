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
 * for ever. The budget is a part of the <i>shared</i> memory of the {@link MemoryPlan}, in which
 * watchers and leases live too. If they need much of it, both pools get smaller. Other stores in
 * the process also make the pools smaller, through the {@link StoreQuotas}.
 *
 * <p>Two kinds of memory are outside the pools. The <i>backlog</i> is data that waits for slow
 * clients, mostly watch events. It makes the pool for responses smaller, by at most a quarter of
 * the budget. <i>Unreserved</i> bytes have arrived for requests that have no reservation.
 *
 * <p>Charges are estimates of heap and network buffer memory. Any thread. A charge costs two atomic
 * additions, or nothing if there is no budget.
 */
public final class MemoryBudget {
    /** What the memory is used for. */
    public enum Use {
        /** Requests, until they are proposed or answered. */
        REQUESTS("request"),
        /** Responses of ranges, and of writes that return key-value pairs. */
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

    /** The backlog takes at most a quarter of the budget from responses. */
    private static final int BACKLOG_PARTS = 4;

    /**
     * If streams wait this long for {@link #hasBacklogReserve}, the clients that hold the backlog
     * are assumed to have stopped reading.
     */
    private static final int STUCK_SECONDS = 5;

    /**
     * A smaller budget {@linkplain #isTight is tight}. With this one, hundreds of requests can wait
     * although each has sent 1 MiB.
     */
    private static final long AMPLE_BYTES = 512L << 20;

    private final long limitBytes;
    private final StoreQuotas quotas;
    private final MemoryQuota requestQuota;
    private final MemoryQuota unreservedQuota;
    private final MemoryQuota sharedQuota;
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
    private final AtomicLong watcherBytes = new AtomicLong();
    private final AtomicLong unreserved = new AtomicLong();
    private final Map<Use, Counts> counts = new EnumMap<>(Use.class);
    private final AtomicBoolean isSecondPlanned = new AtomicBoolean();
    private volatile @Nullable ScheduledExecutorService timer;

    /**
     * At most this much of the backlog counts as this store's use when memory is divided between
     * stores.
     */
    private volatile long countedBacklogBytesMax;

    /**
     * Creates a budget without a memory plan, leases or other stores. Watchers take their memory
     * from the same limit as calls.
     *
     * @param limitBytes 0 for no limit
     */
    public MemoryBudget(long limitBytes) {
        this(
                limitBytes,
                /* sharedBytes= */ limitBytes,
                /* incomingBytesMax= */ limitBytes,
                /* leaseBytes= */ () -> 0,
                new StoreQuotas());
    }

    /**
     * Creates the budget of a member.
     *
     * @param limitBytes 0 for no limit
     * @param leaseBytes how much of the heap the leases take now
     */
    public MemoryBudget(
            long limitBytes, MemoryPlan plan, LongSupplier leaseBytes, StoreQuotas quotas) {
        // The pool for requests is no larger than the queue of proposals, which would refuse the
        // excess writes.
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
        this.countedBacklogBytesMax = limitBytes / BACKLOG_PARTS;
        this.quotas = quotas;
        this.incomingBytesMax = incomingBytesMax;
        this.leaseBytes = leaseBytes;
        for (Use use : Use.values()) {
            counts.put(use, new Counts(new AtomicLong(), new AtomicLong()));
        }
        requestQuota =
                quotas.of(Kind.REQUESTS).withTotal(() -> limitBytes).withUsage(this::heldBytes);
        unreservedQuota =
                quotas.of(Kind.UNRESERVED)
                        .withTotal(() -> limitBytes - limitBytes / INCOMING_PARTS)
                        .withUsage(unreserved::get);
        sharedQuota =
                quotas.of(Kind.SHARED)
                        .withTotal(() -> sharedBytes)
                        .withUsage(() -> heldBytes() + lastingBytes());
    }

    /** The bytes that calls have taken from both pools. */
    public long takenBytes() {
        return incoming.takenBytes() + outgoing.takenBytes();
    }

    /**
     * The store's use of the budget, as its quotas report it: both pools, and the counted part of
     * the backlog.
     */
    private long heldBytes() {
        return takenBytes() + Math.min(backlog.get(), countedBacklogBytesMax);
    }

    /**
     * Counts the whole backlog as this store's use, so that other stores leave room for it, and can
     * reclaim it when they lack memory. The store's own calls still lose only a quarter of the
     * budget to it.
     *
     * <p>Call this only for a keyspace, whose streams and long messages are limited. The main store
     * allows any number of streams, and charges an event once for each stream that shares it. Its
     * whole backlog could therefore leave no memory to the keyspaces.
     */
    public void showWholeBacklog() {
        countedBacklogBytesMax = Long.MAX_VALUE;
        refresh();
    }

    /** The memory of leases and watchers, which does not come back by waiting. */
    private long lastingBytes() {
        return leaseBytes.getAsLong() + watcherBytes.get();
    }

    /**
     * Tells the quotas that this store's use has changed, so that the limits of all stores can
     * follow.
     */
    private void refresh() {
        requestQuota.refresh();
        sharedQuota.refresh();
    }

    private void reportShortage() {
        requestQuota.reportShortage();
        unreservedQuota.reportShortage();
        sharedQuota.reportShortage();
    }

    /** The quotas of this budget's store. */
    public StoreQuotas quotas() {
        return quotas;
    }

    private Counts countsOf(Use use) {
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
        return countsOf(use).chargedBytes().get();
    }

    /** How many times a charge for this use was refused. */
    public long refusals(Use use) {
        return countsOf(use).refusals().get();
    }

    public int waitingCalls() {
        return incoming.waiting() + outgoing.waiting();
    }

    /**
     * The most bytes that one call can get now: what leases, watchers and other stores leave of the
     * budget.
     */
    public long largestBytes() {
        return roomOf(sharedQuota.limitBytes(), requestQuota.limitBytes());
    }

    /**
     * The most bytes that one call can get once other stores have given back what they hold. A call
     * may wait for that much.
     */
    long attainableBytes() {
        return roomOf(sharedQuota.maxBytes(), requestQuota.maxBytes());
    }

    /**
     * The bytes that both pools can have together, given the limits of the shared quota and of the
     * quota for requests.
     */
    private long roomOf(long sharedBytes, long requestBytes) {
        return Math.min(
                Math.max(sharedBytes - lastingBytes(), bytesKeptForRequests(sharedBytes)),
                requestBytes);
    }

    /** The part of the shared memory that leases and watchers must always leave to requests. */
    private long bytesKeptForRequests(long sharedBytes) {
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

    /**
     * Adds {@code bytes}, which may be negative, to {@link #chargedBytes}, and updates the quotas.
     * It takes nothing from a pool.
     */
    void count(Use use, long bytes) {
        countsOf(use).chargedBytes().addAndGet(bytes);
        refresh();
    }

    /** Counts a refusal, and returns its error. */
    RefusedException refusal(Use use, long bytes, String why) {
        countsOf(use).refusals().incrementAndGet();
        reportShortage();
        return RefusedException.of(
                EtcdError.MEMORY_BUDGET_EXCEEDED,
                "memory budget exceeded: " + use.label() + " of " + bytes + " bytes, " + why);
    }

    /** The requests that have their memory, and whose clients have not sent all of them yet. */
    Set<ArrivingRequest> arriving() {
        return arriving;
    }

    /** The evictor that takes memory back from clients that have stopped reading. */
    PausedClientEvictor paused() {
        return paused;
    }

    /**
     * Sets the timer that calls {@link #secondPassed}. It does so only while a request is arriving,
     * a call or stream is waiting, or a response is unread.
     */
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
     * Charges a log entry, without waiting: the entry is in memory already, so waiting would save
     * nothing. A refusal is rare, because requests have waited for a much smaller pool before they
     * arrived.
     *
     * @throws RefusedException if writes alone would exceed the budget
     */
    public void chargeWrite(long bytes) throws RefusedException {
        if (!isBounded()) {
            return;
        }
        long others = chargedBytes(Use.WRITES);
        // A write that is alone may use the whole budget, whatever other stores hold.
        long bytesMax = others == 0 ? limitBytes : requestQuota.limitBytes();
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
     * Charges a watcher. It does not wait, because other watchers may never give their memory back.
     *
     * @throws RefusedException if watchers and leases would leave too little for requests
     */
    public void chargeWatcher(long bytes) throws RefusedException {
        if (!isBounded()) {
            return;
        }
        long sharedBytes = sharedQuota.limitBytes();
        long used = lastingBytes();
        if (bytes > sharedBytes - used - bytesKeptForRequests(sharedBytes)) {
            throw refusal(Use.WATCHES, bytes, "but watchers and leases take " + used + " already");
        }
        watcherBytes.addAndGet(bytes);
        count(Use.WATCHES, bytes);
    }

    public void releaseWatcher(long bytes) {
        if (isBounded()) {
            watcherBytes.addAndGet(-bytes);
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
        unreservedQuota.refresh();
        return fitsUnreserved(/* moreBytes= */ 0);
    }

    /**
     * Whether the unreserved bytes would stay within their limit after adding {@code moreBytes}.
     */
    boolean fitsUnreserved(long moreBytes) {
        return unreserved.get() + moreBytes <= unreservedQuota.limitBytes();
    }

    /**
     * Whether the bytes of a request that has stopped arriving fit into half of the limit for
     * unreserved bytes. The other half is for requests that wait.
     */
    boolean fitsStoppedRequest(long bytes) {
        return unreserved.get() + bytes <= unreservedQuota.limitBytes() / 2;
    }

    /**
     * Adds to the backlog, if that then stays within a quarter of the budget, and within what
     * responses leave free. Returns whether the bytes were charged. Concurrent calls may exceed the
     * quarter.
     */
    public boolean tryChargeBacklog(Use use, long bytes) {
        long all = largestBytes();
        if (isBounded()
                && backlog.get() + bytes
                        > Math.min(all / BACKLOG_PARTS, all - outgoing.takenBytes())) {
            countsOf(use).refusals().incrementAndGet();
            return false;
        }
        chargeBacklog(use, bytes);
        return true;
    }

    /**
     * Whether the backlog, after adding {@code bytes}, would stay within what responses leave free
     * of the whole budget.
     */
    public boolean fitsBacklog(long bytes) {
        return !isBounded() || backlog.get() + bytes <= largestBytes() - outgoing.takenBytes();
    }

    /**
     * Adds to the backlog without checking a limit, for data that a client needs to make progress.
     * However large the backlog gets, responses lose only a quarter of the budget to it. The count
     * can be far above the real memory: an event that a thousand streams share is charged a
     * thousand times.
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

    /** Runs the waiters of {@link #hasBacklogReserve}, if the reserve has room again. */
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
     * quarter of the budget. That is so while the backlog is within half of the budget. The
     * <i>reserve</i> is the room between the quarter and the half. The queues of slow clients
     * cannot fill it, because they stop at the quarter.
     *
     * @param waiter after a result of false, runs once when the reserve has room again or {@link
     *     #isReserveStuck} is true; must not take long
     */
    public boolean hasBacklogReserve(Runnable waiter) {
        if (!isBounded() || isBacklogBelowHalf()) {
            return true;
        }
        backlogWaiters.add(waiter);
        planSecond();
        reportShortage();
        // Check again, because another thread may have released backlog before the waiter was
        // added.
        return isBacklogBelowHalf();
    }

    /** Whether streams have waited for the reserve so long that it may never have room again. */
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
