package dev.plinth.server.fair;

import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.DoubleSupplier;
import java.util.function.LongSupplier;

/**
 * Decides which calls of clients run now and which wait, so that a flood from one client does not
 * delay the others. It shares each {@link Resource} of the process by {@linkplain Costs cost}:
 * between keyspaces, then their users, then their connections. Each of these is a {@link Flow}, and
 * each piece of work is a {@link Job}.
 *
 * <p>Everything behind the scheduler serves calls in their order of arrival. So the scheduler keeps
 * those later queues short, with a {@link ConcurrencyLimit} for each resource, and lets the rest
 * wait here in a fair order ({@link FlowState}). A flow that is within its share of the limit
 * starts at once even if the limit is full. So neither a flood nor stuck calls can block such a
 * flow.
 *
 * <p>The limits apply only while some client could be delayed by others ({@link
 * ContentionDetector}). Otherwise, everything starts at once, and only a sample of a busy
 * connection's writes become jobs ({@link Flow#sampleWrite}).
 *
 * <p>Thread-safe. A job's callbacks never run with the lock held.
 */
public final class Scheduler {
    /**
     * How many jobs may wait for one resource. Beyond that, a job is queued only if its flow has
     * less than its share of this number.
     */
    static final int WAITING_MAX = 1 << 14;

    /** How many jobs of one user may run at a time after skipping the queue. */
    static final int EXEMPT_RUNNING_MAX = 4;

    /**
     * This many writes may run however large they are, so that one can be copied while the other is
     * synced. A strict limit may allow fewer; see {@link #refreshedLimit}.
     */
    private static final int WRITES_MIN = 2;

    /** The flow of a user or a connection is removed after it has been idle for this long. */
    private static final long IDLE_NANOS = 60_000_000_000L;

    /**
     * A job may get its turn before its request has arrived. It loses the turn if the request takes
     * longer than this.
     */
    private static final long ARRIVAL_TIMEOUT_NANOS = 500_000_000;

    private static final List<Resource> RESOURCES = List.of(Resource.values());

    /** A timer, with which the scheduler ends the pauses of the {@link WriteThrottle}. */
    public interface Timer {
        /** Runs a short task later. It is called with the lock held, and must not block. */
        void schedule(long nanos, Runnable task);
    }

    private final LongSupplier clock;
    private final long writeWaitNanosMax;
    private final Flow root;
    private final Map<Resource, ConcurrencyLimit> limits = new EnumMap<>(Resource.class);

    private final ContentionDetector contention = new ContentionDetector();
    private final WriteThrottle throttle;
    private final RunningWrites runningWrites = new RunningWrites();
    private final QuickLogDetector quickWrites = new QuickLogDetector();
    private long lastSweepNanos;

    /** The running jobs whose requests have yet to arrive. */
    private final Set<Job> awaitingRequest = new LinkedHashSet<>();

    /**
     * @param clock monotonic nanoseconds
     * @param machineLoad returns the fraction of the time that the processors were busy since the
     *     last call; negative if unknown
     * @param threads how many reads or computations can make progress at a time
     * @param writeWaitNanosMax how long a write may wait
     */
    public Scheduler(
            LongSupplier clock,
            Timer timer,
            DoubleSupplier machineLoad,
            int threads,
            long writeWaitNanosMax) {
        this.clock = clock;
        this.throttle =
                new WriteThrottle(
                        machineLoad,
                        (keyspace, nanos) -> timer.schedule(nanos, () -> resume(keyspace)));
        this.writeWaitNanosMax = writeWaitNanosMax;
        this.lastSweepNanos = clock.getAsLong();
        for (Resource resource : RESOURCES) {
            int callsMin = resource == Resource.WRITES ? WRITES_MIN : Math.max(2, threads);
            limits.put(resource, new ConcurrencyLimit(callsMin, lastSweepNanos));
        }
        this.root = new Flow(this, /* parent= */ null, /* key= */ "");
    }

    /**
     * Returns a resource's limit, after updating whether that limit is strict. A strict limit aims
     * at a shorter delay, and so may let only one large write run at a time.
     */
    private ConcurrencyLimit refreshedLimit(Resource resource) {
        ConcurrencyLimit limit = Objects.requireNonNull(limits.get(resource));
        // A backlog victim is a client that asks for little while large writes pile up.
        boolean limitsLargeWrites = contention.hasBacklogVictim() && quickWrites.isLogQuick();
        limit.isStrict =
                resource == Resource.WRITES
                        && (contention.areSeveralKeyspacesActive() || limitsLargeWrites)
                        && throttle.isMachineBusy();
        return limit;
    }

    long nowNanos() {
        return clock.getAsLong();
    }

    /**
     * Adds a keyspace.
     *
     * @param othersCost returns the total cost of what other members have written to its log; must
     *     be quick
     */
    public synchronized Flow openKeyspace(String name, LongSupplier othersCost) {
        Flow keyspace = new Flow(this, root, name);
        keyspace.sharedLog = new LogShareTracker(othersCost, nowNanos());
        root.children.put(name, keyspace);
        return keyspace;
    }

    /**
     * Removes a keyspace, and drops its waiting jobs. Later jobs are refused. Its running jobs no
     * longer count, because the threads that would end them may have stopped.
     */
    public void closeKeyspace(Flow keyspace) {
        long now = nowNanos();
        List<Job> dropped = new ArrayList<>();
        List<Job> started = new ArrayList<>();
        synchronized (this) {
            RESOURCES.forEach(resource -> keyspace.state(resource).collectWaiting(dropped));
            dropped.forEach(this::removeJob);
            runningWrites.removeAllOf(keyspace);
            keyspace.remove();
            root.load -= keyspace.load;
            keyspace.load = 0;
            for (Resource resource : RESOURCES) {
                keyspace.state(resource).forgetRunningJobs();
                startWaiting(root.state(resource), started, now);
            }
        }
        dropped.forEach(job -> job.dropped(/* isTimeout= */ false));
        started.forEach(Job::started);
    }

    /** Whether jobs may have to wait. */
    public boolean isContended() {
        return contention.isContended();
    }

    /** Starts, queues or refuses a job; see {@link Job#requestTurn}. */
    Job.Outcome requestTurn(
            Job job, Flow connection, Resource resource, long cost, boolean isExempt) {
        long now = nowNanos();
        synchronized (this) {
            if (job.flowState != null || cost <= 0 || connection.level != Flow.CONNECTION) {
                throw new IllegalArgumentException("a job in use, no cost, or no connection");
            }
            contention.observe(connection, cost, root.load, now);
            FlowState state = connection.state(resource);
            FlowState rootState = root.state(resource);
            ConcurrencyLimit limit = refreshedLimit(resource);
            detectBacklog(resource, cost, now);
            boolean skipsQueue =
                    isExempt && connection.ancestorAt(Flow.USER).exemptRunning < EXEMPT_RUNNING_MAX;
            boolean starts =
                    skipsQueue
                            || (!contention.isContended() && rootState.waiting == 0)
                            || state.canStartAtOnce(cost, limit)
                            || state.fitsBesideLargeWrites(cost);
            if (connection.ancestorAt(Flow.KEYSPACE).isRemoved()
                    || (!starts && isQueueFullFor(state, rootState))) {
                return Job.Outcome.REFUSED;
            }
            job.flowState = state;
            job.cost = cost;
            job.isExempt = skipsQueue;
            addLoad(connection, job, /* sign= */ 1);
            if (starts) {
                start(job, now);
                return Job.Outcome.STARTED;
            }
            job.sinceNanos = now;
            state.enqueue(job);
            limit.recordWaitingJob();
            return Job.Outcome.QUEUED;
        }
    }

    /** Tells the contention detector if a large write finds no room in the limit. */
    private void detectBacklog(Resource resource, long cost, long now) {
        if (resource == Resource.WRITES
                && cost >= Costs.LARGE
                && !root.state(resource).hasRoom(cost, refreshedLimit(resource))) {
            contention.onLargeWriteBacklog(now);
        }
    }

    /**
     * Whether a job must be refused, because the queue is full and its flow has more than its share
     * of it.
     */
    private static boolean isQueueFullFor(FlowState state, FlowState rootState) {
        // A watch stream has one job at most, and its events cannot be refused.
        return state.resource != Resource.DELIVERIES
                && rootState.waiting >= WAITING_MAX
                && state.waiting + 1 > state.share() * WAITING_MAX;
    }

    private static void addLoad(Flow connection, Job job, int sign) {
        for (Flow flow = connection; flow != null; flow = flow.parent) {
            flow.load += sign * job.cost;
        }
        if (job.isExempt) {
            connection.ancestorAt(Flow.USER).exemptRunning += sign;
        }
    }

    /** Tells the contention detector about a short call that runs without a job. */
    synchronized void observeShortCall(Flow connection, long cost, long nowNanos) {
        contention.observe(connection, cost, root.load, nowNanos);
    }

    private void start(Job job, long now) {
        FlowState state = Objects.requireNonNull(job.flowState);
        FlowState rootState = root.state(state.resource);
        ConcurrencyLimit limit = refreshedLimit(state.resource);
        if (rootState.waiting > 0) {
            state.charge(job.cost, limit);
        }
        // A job is "light" if it starts on an almost idle resource. From its duration, the
        // ConcurrencyLimit learns how long a call takes with nothing ahead of it.
        boolean isLight =
                rootState.runningCost < ConcurrencyLimit.COST_MIN
                        || rootState.running < limit.callsMin;
        state.addRunning(job);
        if (job.isWaiting) {
            state.dequeue(job);
        }
        if (job.isRequestPending) {
            awaitingRequest.add(job);
        } else if (state.resource == Resource.WRITES) {
            runningWrites.add(job);
        }
        job.sinceNanos = now;
        job.lightStartCost = isLight ? rootState.runningCost : 0;
    }

    /**
     * See {@link Job#tryKeepTurn}. A job whose real cost is more than twice its estimate loses its
     * turn.
     */
    boolean tryKeepTurn(Job job, long realCost) {
        long now = nowNanos();
        synchronized (this) {
            if (job.flowState != null && !job.isWaiting && realCost <= 2 * job.cost) {
                clearRequestPending(job);
                job.sinceNanos = now;
                if (job.flowState.resource == Resource.WRITES
                        && !job.flowState.flow.ancestorAt(Flow.KEYSPACE).isRemoved()) {
                    // Put the job at the end of the list, which is ordered by start time.
                    runningWrites.remove(job);
                    runningWrites.add(job);
                }
                return true;
            }
        }
        endTurn(job, /* isMeasured= */ false);
        return false;
    }

    private void clearRequestPending(Job job) {
        if (job.isRequestPending) {
            job.isRequestPending = false;
            awaitingRequest.remove(job);
        }
    }

    void endTurn(Job job, boolean isMeasured) {
        long now = nowNanos();
        List<Job> started;
        synchronized (this) {
            FlowState state = job.flowState;
            if (state == null) {
                return;
            }
            FlowState rootState = root.state(state.resource);
            boolean ranUnderLimit = !job.isWaiting && !job.isExempt;
            // Tell the throttle even if the write is not measured: a write that was refused or
            // given up has still gone through the log.
            if (ranUnderLimit && !job.isRequestPending && state.resource == Resource.WRITES) {
                FlowState keyspace = state.flow.ancestorAt(Flow.KEYSPACE).state(Resource.WRITES);
                throttle.pauseIfFlooding(
                        keyspace, job, refreshedLimit(Resource.WRITES), contention, now);
            }
            if (ranUnderLimit && isMeasured) {
                measure(job, state, /* hasWaiters= */ rootState.waiting > 0, now);
            }
            removeJob(job);
            contention.clearExpiredFlags(now);
            if (rootState.waiting == 0) {
                return;
            }
            started = new ArrayList<>();
            startWaiting(state, started, now);
            forgetLostWrites(started, now);
        }
        started.forEach(Job::started);
    }

    /**
     * Stops counting writes that have run for too long while others wait, and starts waiting ones
     * instead. A write that was sent to a leader that has died runs until its timeout. It must not
     * block writes that the new leader could accept. If a very slow disk is the cause, the only
     * effect is that more writes run at a time.
     */
    private void forgetLostWrites(List<Job> started, long now) {
        long lostNanos = refreshedLimit(Resource.WRITES).lostAfterNanos();
        for (Job oldest = runningWrites.oldest();
                oldest != null
                        && now - oldest.sinceNanos >= lostNanos
                        && root.state(Resource.WRITES).waiting > 0;
                oldest = runningWrites.oldest()) {
            FlowState state = Objects.requireNonNull(oldest.flowState);
            removeJob(oldest);
            startWaiting(state, started, now);
        }
    }

    private void measure(Job job, FlowState state, boolean hasWaiters, long now) {
        ConcurrencyLimit limit = refreshedLimit(state.resource);
        if (state.resource == Resource.WRITES) {
            LogShareTracker log =
                    Objects.requireNonNull(state.flow.ancestorAt(Flow.KEYSPACE).sharedLog);
            limit.addOthersCost(log.recordOwnWrite(job.cost));
            limit.updateQuickestWrite(
                    job, /* endsAlone= */ root.state(Resource.WRITES).running == 1, now);
            quickWrites.recordWrite(job, now);
            if (log.endPeriodAndCheckCrowding(now)) {
                contention.onOtherMembersCrowdedOut(now);
            }
        }
        limit.recordFinishedJob(job, hasWaiters, now);
    }

    /** Starts a keyspace's waiting writes if its pause is over. The timer calls this. */
    private void resume(FlowState keyspace) {
        long now = nowNanos();
        List<Job> started = new ArrayList<>();
        synchronized (this) {
            if (throttle.tryEndPause(keyspace, now)) {
                startWaiting(keyspace, started, now);
            }
            if (started.size() > 1 && keyspace.runningCost > 2 * ConcurrencyLimit.COST_MIN) {
                // The first of these writes have started on an idle resource, but share a sync with
                // the rest. Measuring them as light calls would overestimate the time that a single
                // write takes.
                started.forEach(job -> job.lightStartCost = 0);
            }
        }
        started.forEach(Job::started);
    }

    /** Removes a running or waiting job from all counts and queues. */
    private void removeJob(Job job) {
        FlowState state = Objects.requireNonNull(job.flowState);
        clearRequestPending(job);
        runningWrites.remove(job);
        if (!state.flow.ancestorAt(Flow.KEYSPACE).isRemoved()) {
            if (job.isWaiting) {
                state.dequeue(job);
            } else {
                state.removeRunning(job);
            }
            addLoad(state.flow, job, /* sign= */ -1);
        }
        job.flowState = null;
    }

    /**
     * Starts waiting jobs as long as there is room: first within each ancestor of the flow, from
     * the root down, and then within the flow itself. Adds them to {@code started}. If a keyspace
     * still has waiting jobs afterwards, it also has a running job or a pause. This method runs
     * again when that ends.
     */
    private void startWaiting(FlowState state, List<Job> started, long now) {
        if (state.parent != null) {
            startWaiting(state.parent, started, now);
        }
        ConcurrencyLimit limit = refreshedLimit(state.resource);
        while (state.waiting > 0) {
            Job next = state.nextJob();
            detectBacklog(state.resource, next.cost, now);
            Flow keyspace = Objects.requireNonNull(next.flowState).flow.ancestorAt(Flow.KEYSPACE);
            if (keyspace.state(state.resource).isPaused
                    || (contention.isContended() && !state.hasRoom(next.cost, limit))) {
                return;
            }
            start(next, now);
            started.add(next);
        }
    }

    /**
     * Does the periodic work: it ends the turns of requests that have not arrived, drops writes
     * that have waited too long, and removes idle flows. Call this once a second, so that no write
     * waits for ever.
     */
    public void secondPassed() {
        double machineLoad = throttle.readLoad();
        long now = nowNanos();
        List<Job> late = new ArrayList<>();
        List<Job> started = new ArrayList<>();
        synchronized (this) {
            for (Job job : List.copyOf(awaitingRequest)) {
                if (now - job.sinceNanos >= ARRIVAL_TIMEOUT_NANOS) {
                    FlowState state = Objects.requireNonNull(job.flowState);
                    removeJob(job);
                    startWaiting(state, started, now);
                }
            }
            // Collect all waiting writes. The removeIf() below keeps only those that have timed
            // out.
            root.state(Resource.WRITES).collectWaiting(late);
            if (!late.isEmpty()) {
                // Only writes can be stuck, if their log has no quorum. All other work ends soon.
                refreshedLimit(Resource.WRITES).raiseIfStuck(now);
            }
            late.removeIf(job -> now - job.sinceNanos < writeWaitNanosMax);
            late.forEach(this::removeJob);
            forgetLostWrites(started, now);
            contention.clearExpiredFlags(now);
            throttle.secondPassed(machineLoad, collectOthersWrites());
            for (Resource resource : RESOURCES) {
                startWaiting(root.state(resource), started, now);
            }
            if (now - lastSweepNanos >= IDLE_NANOS) {
                lastSweepNanos = now;
                root.children.values().forEach(keyspace -> forgetIdle(keyspace, now));
            }
        }
        late.forEach(job -> job.dropped(/* isTimeout= */ true));
        started.forEach(Job::started);
    }

    /**
     * Tells the contention detector to which keyspaces other members have written since the last
     * call. Returns the total cost of their writes.
     */
    private long collectOthersWrites() {
        List<Flow> used = new ArrayList<>();
        long total = 0;
        for (Flow keyspace : root.children.values()) {
            long cost = Objects.requireNonNull(keyspace.sharedLog).takeOthersCost();
            total += cost;
            if (cost != 0) {
                used.add(keyspace);
            }
        }
        contention.setUsedElsewhere(used);
        return total;
    }

    private static void forgetIdle(Flow parent, long now) {
        for (Flow child : parent.children.values()) {
            if (child.load == 0 && now - child.lastCallNanos >= IDLE_NANOS) {
                child.remove();
            } else {
                forgetIdle(child, now);
            }
        }
    }

    /** How many jobs wait, by the names of their keyspace and their user. */
    public synchronized Map<List<String>, Integer> waitingCounts() {
        Map<List<String>, Integer> counts = new HashMap<>();
        for (Resource resource : RESOURCES) {
            for (FlowState keyspace : root.state(resource).listWaitingChildren()) {
                for (FlowState user : keyspace.listWaitingChildren()) {
                    List<String> names = List.of(keyspace.flow.name(), user.flow.name());
                    counts.merge(names, user.waiting, Integer::sum);
                }
            }
        }
        return counts;
    }

    /** The cost of all jobs that run or wait. */
    public synchronized long load() {
        return root.load;
    }
}
