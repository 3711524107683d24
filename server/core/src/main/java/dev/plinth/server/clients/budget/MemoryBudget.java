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
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;

/**
 * Limits the memory that the calls of one store's clients use together. A call gets its memory
 * before it allocates it, through a {@link Reservation}, and waits if others have it.
 *
 * <p>Incoming requests and responses have a pool each. A call that holds memory for its request may
 * wait for that of its response, but never the other way round, so calls cannot block each other
 * for ever. The budget is a part of the <i>shared</i> memory of the {@link MemoryPlan}, in which
 * the {@link LastingMemory} lives too. If that needs much of it, both pools get smaller. Other
 * stores in the process also make the pools smaller, through the {@link StoreQuotas}. Two kinds of
 * memory are outside the pools: the {@link ClientBacklog} and the {@link UnreservedMemory}.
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

    /**
     * A budget below this size {@linkplain #isTight is tight}. A budget of this size can hold
     * hundreds of waiting requests that have each sent 1 MiB.
     */
    private static final long AMPLE_BYTES = 512L << 20;

    private final long limitBytes;
    private final StoreQuotas quotas;
    private final MemoryQuota requestQuota;
    private final MemoryQuota sharedQuota;
    private final long incomingBytesMax;
    private final int txnItemsMax;
    private final MemoryPool incoming = new MemoryPool(this::incomingCapacity, this::callBytesMax);
    private final MemoryPool outgoing = new MemoryPool(this::outgoingCapacity, this::callBytesMax);
    private final Set<ArrivingRequest> arrivingRequests =
            Collections.synchronizedSet(new LinkedHashSet<>());
    private final PausedClientEvictor evictor = new PausedClientEvictor(this);
    private final ClientBacklog backlog = new ClientBacklog(this);
    private final UnreservedMemory unreserved;
    private final LastingMemory lasting;
    private final OpenCallMemory openCalls = new OpenCallMemory(this);
    private final ConnectionPool connections = new ConnectionPool(this);
    private final ConnectionBuffers buffers;
    private final CheckTimer timer = new CheckTimer(this::secondPassed, this::needsCheck);

    /** The charged bytes here lack the backlog, which counts its bytes itself. */
    private final Map<Use, Counts> counts = new EnumMap<>(Use.class);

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
        quotas.of(Kind.UNRESERVED)
                .setSharedTotalSource(() -> MemoryPlan.unreservedBytes(requestBytes));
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
        this.quotas = quotas;
        this.incomingBytesMax = incomingBytesMax;
        this.txnItemsMax = txnItemsMax;
        for (Use use : Use.values()) {
            counts.put(use, new Counts(new AtomicLong(), new AtomicLong()));
        }
        requestQuota = quotas.of(Kind.REQUESTS).setTotalSource(() -> limitBytes);
        sharedQuota = quotas.of(Kind.SHARED).setTotalSource(() -> sharedBytes);
        MemoryQuota unreservedQuota =
                quotas.of(Kind.UNRESERVED)
                        .setTotalSource(() -> MemoryPlan.unreservedBytes(limitBytes));
        unreserved = new UnreservedMemory(this, unreservedQuota);
        lasting = new LastingMemory(this, sharedQuota, leaseBytes);
        buffers = new ConnectionBuffers(this, sharedBytes);
        requestQuota.setUsageSource(this::heldBytes);
        sharedQuota.setUsageSource(() -> heldBytes() + lasting.usedBytes());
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
        return takenFromPoolsBytes() + backlog.countedBytes();
    }

    /**
     * Tells the quotas that this store's use has changed, so that the limits of all stores can
     * follow.
     */
    void refreshQuotas() {
        requestQuota.refresh();
        sharedQuota.refresh();
    }

    void reportShortage() {
        requestQuota.reportShortage();
        unreserved.reportShortage();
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
        return countsOf(use).chargedBytes().get() + backlog.chargedBytes(use);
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
        return Math.min(
                lasting.bytesLeftToPools(sharedQuota.limitBytes()), requestQuota.limitBytes());
    }

    /**
     * The most bytes that one call can get once other stores have given back what they hold. A call
     * may wait for that much.
     */
    long attainableBytes() {
        return Math.min(
                lasting.bytesLeftToPools(sharedQuota.limitBytesIfAlone()),
                requestQuota.limitBytesIfAlone());
    }

    private long incomingCapacity() {
        return incomingPartOf(callBytesMax());
    }

    private long incomingPartOf(long poolsBytes) {
        return Math.min(poolsBytes / INCOMING_DIVISOR, incomingBytesMax);
    }

    private long outgoingCapacity() {
        long all = callBytesMax();
        return all - incomingPartOf(all) - backlog.bytesTakenFromResponses(all);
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
        timer.setExecutor(newTimer);
    }

    /**
     * Schedules the next {@link #secondPassed}, unless it is scheduled already. Call this when a
     * request begins to arrive, a call begins to wait, or a response is sent.
     */
    void scheduleCheck() {
        timer.schedule();
    }

    private boolean needsCheck() {
        return !arrivingRequests.isEmpty()
                || waitingCalls() > 0
                || backlog.needsCheck()
                || connections.mayHaveToGiveWay()
                || evictor.hasHolders();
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
        backlog.secondPassed();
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

    /** The data that waits for slow clients. */
    public ClientBacklog backlog() {
        return backlog;
    }

    UnreservedMemory unreserved() {
        return unreserved;
    }

    /** The memory of watchers, leases and all else for which calls do not wait. */
    public LastingMemory lasting() {
        return lasting;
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
}
