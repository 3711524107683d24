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
 * watchers, leases, settings and tokens live too. If they need much of it, both pools get smaller.
 * Other stores in the process also make the pools smaller, through the {@link StoreQuotas}.
 *
 * <p>Two kinds of memory are outside the pools. The <i>backlog</i> is data that waits for slow
 * clients, mostly watch events. It makes the pool for responses smaller, by at most a quarter of
 * the budget. Long watch messages may use a second quarter, the <i>backlog reserve</i>.
 * <i>Unreserved</i> bytes are unrelated to that: they have arrived for requests that have no
 * reservation.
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
        WATCHES("watch"),
        /** The main store's open calls, with their headers. */
        CALLS("call");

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
    private static final int INCOMING_DIVISOR = 3;

    /** The backlog takes at most a quarter of the budget from responses. */
    private static final int BACKLOG_DIVISOR = 4;

    /**
     * Watchers leave a sixteenth of their room to leases and settings, and all of these leave
     * another one to tokens. So a flood of one kind stops neither leases nor logins.
     */
    private static final int RESERVE_DIVISOR = 16;

    /**
     * If streams wait this long for {@link #hasBacklogReserve}, the clients that hold the backlog
     * are assumed to have stopped reading.
     */
    private static final int STUCK_SECONDS = 5;

    /**
     * A budget below this size {@linkplain #isTight is tight}. A budget of this size can hold
     * hundreds of waiting requests that have each sent 1 MiB.
     */
    private static final long AMPLE_BYTES = 512L << 20;

    private final long limitBytes;
    private final StoreQuotas quotas;
    private final MemoryQuota requestQuota;
    private final MemoryQuota unreservedQuota;
    private final MemoryQuota sharedQuota;
    private final long incomingBytesMax;
    private final int txnItemsMax;
    private final LongSupplier leaseBytes;
    private final MemoryPool incoming = new MemoryPool(this::incomingCapacity, this::callBytesMax);
    private final MemoryPool outgoing = new MemoryPool(this::outgoingCapacity, this::callBytesMax);
    private final Set<ArrivingRequest> arrivingRequests =
            Collections.synchronizedSet(new LinkedHashSet<>());
    private final PausedClientEvictor evictor = new PausedClientEvictor(this);
    private final Set<Runnable> backlogWaiters = ConcurrentHashMap.newKeySet();
    private final AtomicInteger secondsWithoutReserve = new AtomicInteger();
    private final AtomicLong backlogBytes = new AtomicLong();
    private final AtomicLong watcherBytes = new AtomicLong();
    private final OpenCallMemory openCalls = new OpenCallMemory(this);
    private final ConnectionPool connections = new ConnectionPool(this);
    private final ConnectionBuffers buffers;
    private final AtomicLong unreservedBytes = new AtomicLong();
    private final Map<Use, Counts> counts = new EnumMap<>(Use.class);
    private final AtomicBoolean isCheckScheduled = new AtomicBoolean();
    private volatile @Nullable ScheduledExecutorService timer;
    private volatile LongSupplier settingAndTokenBytes = () -> 0;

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
                /* txnItemsMax= */ Integer.MAX_VALUE,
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
                limitBytes == 0 ? Integer.MAX_VALUE : plan.txnItemsMax(),
                leaseBytes,
                quotas);
        long sharedBytes =
                sharedQuota.totalBytes() - plan.sharedBytes() + plan.withKeyspaces().sharedBytes();
        long requestBytes = Math.min(limitBytes, sharedBytes);
        sharedQuota.setSharedTotalSource(() -> sharedBytes);
        requestQuota.setSharedTotalSource(() -> requestBytes);
        unreservedQuota.setSharedTotalSource(() -> MemoryPlan.unreservedBytes(requestBytes));
    }

    private MemoryBudget(
            long limitBytes,
            long sharedBytes,
            long incomingBytesMax,
            int txnItemsMax,
            LongSupplier leaseBytes,
            StoreQuotas quotas) {
        if (limitBytes < 0) {
            throw new IllegalArgumentException("budget of " + limitBytes + " bytes");
        }
        this.limitBytes = limitBytes;
        this.countedBacklogBytesMax = limitBytes / BACKLOG_DIVISOR;
        this.quotas = quotas;
        this.incomingBytesMax = incomingBytesMax;
        this.txnItemsMax = txnItemsMax;
        this.leaseBytes = leaseBytes;
        for (Use use : Use.values()) {
            counts.put(use, new Counts(new AtomicLong(), new AtomicLong()));
        }
        requestQuota =
                quotas.of(Kind.REQUESTS)
                        .setTotalSource(() -> limitBytes)
                        .setUsageSource(this::heldBytes);
        unreservedQuota =
                quotas.of(Kind.UNRESERVED)
                        .setTotalSource(() -> MemoryPlan.unreservedBytes(limitBytes))
                        .setUsageSource(unreservedBytes::get);
        sharedQuota =
                quotas.of(Kind.SHARED)
                        .setTotalSource(() -> sharedBytes)
                        .setUsageSource(() -> heldBytes() + lastingBytes());
        buffers = new ConnectionBuffers(this, sharedBytes);
    }

    /** The bytes that calls have taken from both pools. */
    public long takenFromPoolsBytes() {
        return incoming.takenBytes() + outgoing.takenBytes();
    }

    /**
     * The store's use of the budget, as its quotas report it: both pools, and the counted part of
     * the backlog.
     */
    private long heldBytes() {
        return takenFromPoolsBytes() + Math.min(backlogBytes.get(), countedBacklogBytesMax);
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
    public void countWholeBacklog() {
        countedBacklogBytesMax = Long.MAX_VALUE;
        refreshQuotas();
    }

    /**
     * The memory of leases, watchers, open calls, connections, settings and tokens. Calls do not
     * wait for it, because it may never be released.
     */
    private long lastingBytes() {
        return leaseBytes.getAsLong()
                + watcherBytes.get()
                + openCalls.usedBytes()
                + buffers.usedBytes()
                + connections.usedBytes()
                + settingAndTokenBytes.getAsLong();
    }

    /**
     * Counts the main store's settings and tokens in the shared memory. Those of keyspaces have
     * pools of their own.
     */
    public void countSettingsAndTokens(LongSupplier bytes) {
        settingAndTokenBytes = bytes;
    }

    /** By how much watchers and large calls may grow. It is negative if they are over that. */
    long roomForWatchers() {
        return room(sharedQuota.limitBytes(), /* reserves= */ 2);
    }

    /**
     * By how much leases and settings may grow. It does not depend on what other stores hold, which
     * the quotas can take back.
     */
    public long roomForLeasesAndSettings() {
        return room(sharedQuota.limitBytesIfAlone(), /* reserves= */ 1);
    }

    /** The same for tokens. */
    public long roomForTokens() {
        return room(sharedQuota.limitBytesIfAlone(), /* reserves= */ 0);
    }

    /**
     * The same for unary calls. They may take half of what is kept for requests, so that they get
     * through whatever has filled the rest.
     */
    long roomForUnaryCalls() {
        return roomForTokens() + bytesKeptForRequests(sharedQuota.limitBytesIfAlone()) / 2;
    }

    /** The most memory for all that {@link #lastingBytes} counts. */
    long lastingBytesMax() {
        long sharedBytes = sharedQuota.limitBytesIfAlone();
        return sharedBytes - bytesKeptForRequests(sharedBytes);
    }

    private long room(long sharedBytes, int reserves) {
        long bytesMax = sharedBytes - bytesKeptForRequests(sharedBytes);
        return bytesMax - reserves * (bytesMax / RESERVE_DIVISOR) - lastingBytes();
    }

    /**
     * Tells the quotas that this store's use has changed, so that the limits of all stores can
     * follow.
     */
    void refreshQuotas() {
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

    /** Creates the budget of a process that has no store, such as a proxy. */
    public static MemoryBudget ofProcess() {
        MemoryPlan plan = MemoryPlan.ofProcess();
        return new MemoryBudget(
                plan.budgetBytes(), plan, /* leaseBytes= */ () -> 0, new StoreQuotas());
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

    /** How many compares and operations a transaction may have, including nested ones. */
    public int txnItemsMax() {
        return txnItemsMax;
    }

    public long chargedBytes(Use use) {
        return countsOf(use).chargedBytes().get();
    }

    /** How many times a charge for this use was refused. */
    public long refusals(Use use) {
        return countsOf(use).refusals().get();
    }

    public int waitingCalls() {
        return incoming.waiterCount() + outgoing.waiterCount();
    }

    /**
     * The most bytes that one call can get now, which is also the size of both pools together. It
     * is the part of the budget that leases, watchers and other stores leave free.
     */
    public long callBytesMax() {
        return bytesForPools(sharedQuota.limitBytes(), requestQuota.limitBytes());
    }

    /**
     * The most bytes that one call can get once other stores have given back what they hold. A call
     * may wait for that much.
     */
    long attainableBytes() {
        return bytesForPools(sharedQuota.limitBytesIfAlone(), requestQuota.limitBytesIfAlone());
    }

    /**
     * The bytes that both pools can have together, given the limits of the shared quota and of the
     * quota for requests.
     */
    private long bytesForPools(long sharedBytes, long requestBytes) {
        long keptBytes = bytesKeptForRequests(sharedBytes);
        long bytesMin =
                keptBytes
                        - Math.min(openCalls.usedBytes(), keptBytes / 2)
                        - Math.min(connections.usedBytes(), keptBytes / 4)
                        - Math.min(buffers.usedBytes(), keptBytes / 8);
        return Math.min(Math.max(sharedBytes - lastingBytes(), bytesMin), requestBytes);
    }

    /** The part of the shared memory that leases and watchers must always leave to requests. */
    private long bytesKeptForRequests(long sharedBytes) {
        return Math.min(MemoryPlan.REQUEST_BYTES_MIN, Math.min(limitBytes, sharedBytes) / 2);
    }

    private long incomingCapacity() {
        return Math.min(callBytesMax() / INCOMING_DIVISOR, incomingBytesMax);
    }

    private long outgoingCapacity() {
        long all = callBytesMax();
        return all - incomingCapacity() - Math.min(backlogBytes.get(), all / BACKLOG_DIVISOR);
    }

    MemoryPool poolOf(Use use) {
        return use == Use.READS ? outgoing : incoming;
    }

    /**
     * Adds {@code bytes}, which may be negative, to {@link #chargedBytes}, and updates the quotas.
     * It takes nothing from a pool.
     */
    void addCharged(Use use, long bytes) {
        countsOf(use).chargedBytes().addAndGet(bytes);
        refreshQuotas();
    }

    void countRefusal(Use use) {
        countsOf(use).refusals().incrementAndGet();
    }

    /** Counts a refusal, and returns its error. */
    public RefusedException refusal(Use use, long bytes, String why) {
        countRefusal(use);
        reportShortage();
        return RefusedException.of(
                EtcdError.MEMORY_BUDGET_EXCEEDED,
                "memory budget exceeded: " + use.label() + " of " + bytes + " bytes, " + why);
    }

    /** The requests that have their memory, but have not arrived completely yet. */
    Set<ArrivingRequest> arrivingRequests() {
        return arrivingRequests;
    }

    /** The evictor that takes memory back from clients that have stopped reading. */
    PausedClientEvictor evictor() {
        return evictor;
    }

    /**
     * Sets the timer that calls {@link #secondPassed}. It does so only while a request is arriving,
     * a call or stream is waiting, a response is unread, or many connections are provisional.
     */
    public void setTimer(ScheduledExecutorService newTimer) {
        timer = newTimer;
    }

    /**
     * Schedules the next {@link #secondPassed}, unless it is scheduled already. Call this when a
     * request begins to arrive, a call begins to wait, or a response is sent.
     */
    void scheduleCheck() {
        ScheduledExecutorService currentTimer = timer;
        if (currentTimer != null
                && !isCheckScheduled.get()
                && isCheckScheduled.compareAndSet(false, true)) {
            try {
                var _ = currentTimer.schedule(this::runScheduledCheck, 1, TimeUnit.SECONDS);
            } catch (RejectedExecutionException _) {
                // The member is stopping.
            }
        }
    }

    private void runScheduledCheck() {
        try {
            secondPassed();
        } finally {
            isCheckScheduled.set(false);
            if (!arrivingRequests.isEmpty()
                    || waitingCalls() > 0
                    || !backlogWaiters.isEmpty()
                    || connections.mayHaveToGiveWay()
                    || evictor.hasHolders()) {
                scheduleCheck();
            }
        }
    }

    /**
     * Takes memory back from clients that have stopped sending or reading, and refuses calls that
     * have waited too long. Call this once a second, so that no call waits for ever. One thread at
     * a time.
     */
    public void secondPassed() {
        for (ArrivingRequest request : List.copyOf(arrivingRequests)) {
            request.checkProgress(incoming.waiterCount() > 0);
        }
        incoming.secondPassed();
        outgoing.secondPassed();
        evictor.secondPassed();
        connections.trim();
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
     * nothing. A refusal is rare, because the write's request has already had to fit into the
     * incoming pool, which is much smaller than this limit.
     *
     * @throws RefusedException if writes alone would exceed the budget
     */
    public void chargeWrite(long bytes) throws RefusedException {
        if (!isBounded()) {
            return;
        }
        long otherWritesBytes = chargedBytes(Use.WRITES);
        // A write that is alone may use the whole budget, whatever other stores hold.
        long bytesMax = otherWritesBytes == 0 ? limitBytes : requestQuota.limitBytes();
        if (bytes > bytesMax - otherWritesBytes) {
            throw refusal(Use.WRITES, bytes, otherWritesBytes + " of " + bytesMax + " in use");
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
            addCharged(Use.WRITES, bytes);
        }
    }

    public void releaseWrite(long bytes) {
        if (isBounded()) {
            incoming.giveBack(bytes);
            addCharged(Use.WRITES, -bytes);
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
        if (bytes > roomForWatchers()) {
            long used = lastingBytes();
            throw refusal(Use.WATCHES, bytes, "but watchers and leases take " + used + " already");
        }
        watcherBytes.addAndGet(bytes);
        addCharged(Use.WATCHES, bytes);
    }

    public void releaseWatcher(long bytes) {
        if (isBounded()) {
            watcherBytes.addAndGet(-bytes);
            addCharged(Use.WATCHES, -bytes);
        }
    }

    /** The memory of the main store's open calls. Those of keyspaces have a pool of their own. */
    public OpenCallMemory openCalls() {
        return openCalls;
    }

    /** The memory of the process's connections, except for those that keyspaces charge. */
    public ConnectionPool connections() {
        return connections;
    }

    /** What the connections of {@link #connections} hold outside of their calls. */
    public ConnectionBuffers buffers() {
        return buffers;
    }

    /**
     * Charges received bytes that no reservation covers, or releases them if negative. They are
     * network buffers, and take no heap.
     *
     * @return whether all such bytes are still within two thirds of the budget
     */
    boolean chargeUnreserved(long bytes) {
        addCharged(Use.REQUESTS, bytes);
        unreservedBytes.addAndGet(bytes);
        unreservedQuota.refresh();
        return fitsUnreserved(/* moreBytes= */ 0);
    }

    /**
     * Whether the unreserved bytes would stay within their limit after adding {@code moreBytes}.
     */
    boolean fitsUnreserved(long moreBytes) {
        return unreservedBytes.get() + moreBytes <= unreservedQuota.limitBytes();
    }

    /**
     * Whether the bytes of a request that has stopped arriving fit into half of the limit for
     * unreserved bytes. The other half is for requests that wait.
     */
    boolean fitsStoppedRequest(long bytes) {
        return unreservedBytes.get() + bytes <= unreservedQuota.limitBytes() / 2;
    }

    /**
     * Adds to the backlog, if that then stays within a quarter of the budget, and within what
     * responses leave free. Returns whether the bytes were charged. Concurrent calls may exceed the
     * quarter.
     */
    public boolean tryChargeBacklog(Use use, long bytes) {
        long all = callBytesMax();
        if (isBounded()
                && backlogBytes.get() + bytes
                        > Math.min(all / BACKLOG_DIVISOR, all - outgoing.takenBytes())) {
            countRefusal(use);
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
        return !isBounded() || backlogBytes.get() + bytes <= callBytesMax() - outgoing.takenBytes();
    }

    /**
     * Adds to the backlog without checking a limit, for data that a client needs to make progress.
     * However large the backlog gets, responses lose only a quarter of the budget to it. The count
     * can be far above the real memory: an event that a thousand streams share is charged a
     * thousand times.
     */
    public void chargeBacklog(Use use, long bytes) {
        if (isBounded()) {
            backlogBytes.addAndGet(bytes);
            addCharged(use, bytes);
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
     * Whether the backlog reserve has room, which means that the backlog is within half of the
     * budget. A keyspace's client may then get a long watch message although the backlog exceeds
     * its usual quarter. The queues of slow clients cannot fill the reserve, because they stop at
     * that quarter.
     *
     * @param waiter after a result of false, runs once when the reserve has room again or {@link
     *     #isReserveStuck} is true; must not take long
     */
    public boolean hasBacklogReserve(Runnable waiter) {
        if (!isBounded() || isBacklogBelowHalf()) {
            return true;
        }
        backlogWaiters.add(waiter);
        scheduleCheck();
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
        return backlogBytes.get() <= callBytesMax() / 2;
    }
}
