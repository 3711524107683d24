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
 * starts at once even if the limit is full. So neither a flood nor calls that are stuck keep it
 * out.
 *
 * <p>The limits apply only while some client could be delayed by others ({@link
 * ContentionDetector}). Otherwise, everything starts at once, and only a sample of a busy
 * connection's writes become jobs ({@link Flow#sample}).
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
     * This many writes may run however large they are, unless the limit is strict. One can then be
     * copied while the other is synced.
     */
    private static final int WRITES_MIN = 2;

    /** The flow of a user or a connection is removed after it has been idle for this long. */
    private static final long IDLE_NANOS = 60_000_000_000L;

    /** How long a request that has its turn may take to arrive. Later, it needs another turn. */
    private static final long ARRIVAL_NANOS = 500_000_000;

    private static final List<Resource> RESOURCES = List.of(Resource.values());

    /** A timer, with which the scheduler ends the pauses of the {@link WriteThrottle}. */
    public interface Alarm {
        /** Runs a short task later. It is called with the lock held, and must not block. */
        void after(long nanos, Runnable task);
    }

    private final LongSupplier clock;
    private final long patienceNanos;
    private final Flow root;
    private final Map<Resource, ConcurrencyLimit> limits = new EnumMap<>(Resource.class);

    private final ContentionDetector contention = new ContentionDetector();
    private final WriteThrottle throttle;
    private final RunningWrites writes = new RunningWrites();
    private final QuickWrites quickWrites = new QuickWrites();
    private long sweptNanos;

    /** The running jobs whose requests have yet to arrive. */
    private final Set<Job> arriving = new LinkedHashSet<>();

    /**
     * @param clock monotonic nanoseconds
     * @param machineLoad returns the fraction of the time that the processors were busy since the
     *     last call; negative if unknown
     * @param threads how many reads or computations can make progress at a time
     * @param patienceNanos how long a write may wait
     */
    public Scheduler(
            LongSupplier clock,
            Alarm alarm,
            DoubleSupplier machineLoad,
            int threads,
            long patienceNanos) {
        this.clock = clock;
        this.throttle =
                new WriteThrottle(
                        machineLoad,
                        (keyspace, nanos) -> alarm.after(nanos, () -> resume(keyspace)));
        this.patienceNanos = patienceNanos;
        this.sweptNanos = clock.getAsLong();
        for (Resource resource : RESOURCES) {
            int callsMin = resource == Resource.WRITES ? WRITES_MIN : Math.max(2, threads);
            limits.put(resource, new ConcurrencyLimit(callsMin, sweptNanos));
        }
        this.root = new Flow(this, /* parent= */ null, /* key= */ "");
    }

    /**
     * Returns a resource's limit, after updating whether that limit is strict. A strict limit aims
     * at a shorter delay, and so may let only one large write run at a time.
     */
    private ConcurrencyLimit limitOf(Resource resource) {
        ConcurrencyLimit limit = Objects.requireNonNull(limits.get(resource));
        boolean limitsLargeWrites = contention.hasBacklogVictim() && quickWrites.areSeen();
        limit.isStrict =
                resource == Resource.WRITES
                        && (contention.isShared() || limitsLargeWrites)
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
    public synchronized Flow open(String name, LongSupplier othersCost) {
        Flow keyspace = new Flow(this, root, name);
        keyspace.log = new SharedLog(othersCost, nowNanos());
        root.children.put(name, keyspace);
        return keyspace;
    }

    /**
     * Removes a keyspace, and drops its waiting jobs. Later jobs are refused. Its running jobs no
     * longer count, because the threads that would end them may have stopped.
     */
    public void close(Flow keyspace) {
        long now = nowNanos();
        List<Job> dropped = new ArrayList<>();
        List<Job> started = new ArrayList<>();
        synchronized (this) {
            RESOURCES.forEach(resource -> keyspace.state(resource).collectWaiting(dropped));
            dropped.forEach(this::takeOut);
            writes.removeAllOf(keyspace);
            keyspace.remove();
            root.load -= keyspace.load;
            keyspace.load = 0;
            for (Resource resource : RESOURCES) {
                keyspace.state(resource).writeOff();
                startWaiting(root.state(resource), started, now);
            }
        }
        dropped.forEach(job -> job.dropped(/* isTimeout= */ false));
        started.forEach(Job::started);
    }

    /** Whether jobs may have to wait. */
    public boolean isContended() {
        return contention.isOn();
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
            FlowState all = root.state(resource);
            ConcurrencyLimit limit = limitOf(resource);
            lookForBacklog(resource, cost, now);
            boolean skipsQueue =
                    isExempt && connection.above(Flow.USER).exemptRunning < EXEMPT_RUNNING_MAX;
            boolean starts =
                    skipsQueue
                            || (!contention.isOn() && all.waiting == 0)
                            || state.canStartAtOnce(cost, limit)
                            || state.fitsBesideLargeWrites(cost);
            if (connection.above(Flow.KEYSPACE).isGone() || (!starts && isFull(state, all))) {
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
            limit.heldBack();
            return Job.Outcome.QUEUED;
        }
    }

    /** Tells the contention detector if a large write finds no room in the limit. */
    private void lookForBacklog(Resource resource, long cost, long now) {
        if (resource == Resource.WRITES
                && cost >= Costs.LARGE
                && !root.state(resource).hasRoom(cost, limitOf(resource))) {
            contention.largeWritesPileUp(now);
        }
    }

    /**
     * Whether a job must be refused, because the queue is full and its flow has more than its share
     * of it.
     */
    private static boolean isFull(FlowState state, FlowState all) {
        // A watch stream has one job at most, and its events cannot be refused.
        return state.resource != Resource.DELIVERIES
                && all.waiting >= WAITING_MAX
                && state.waiting + 1 > state.share() * WAITING_MAX;
    }

    private static void addLoad(Flow connection, Job job, int sign) {
        for (Flow flow = connection; flow != null; flow = flow.parent) {
            flow.load += sign * job.cost;
        }
        if (job.isExempt) {
            connection.above(Flow.USER).exemptRunning += sign;
        }
    }

    /** Shows the contention detector a short call that runs without a job. */
    synchronized void notice(Flow connection, long cost, long nowNanos) {
        contention.observe(connection, cost, root.load, nowNanos);
    }

    private void start(Job job, long now) {
        FlowState state = Objects.requireNonNull(job.flowState);
        FlowState all = root.state(state.resource);
        ConcurrencyLimit limit = limitOf(state.resource);
        if (all.waiting > 0) {
            state.charge(job.cost, limit);
        }
        // A light job starts on an almost idle resource, so its duration shows the limit how long a
        // call takes with nothing ahead of it.
        boolean isLight =
                all.runningCost < ConcurrencyLimit.COST_MIN || all.running < limit.callsMin;
        state.run(job);
        if (job.isWaiting) {
            state.dequeue(job);
        }
        if (job.isRequestPending) {
            arriving.add(job);
        } else if (state.resource == Resource.WRITES) {
            writes.add(job);
        }
        job.sinceNanos = now;
        job.lightLoad = isLight ? all.runningCost : 0;
    }

    boolean tryKeepTurn(Job job, long realCost) {
        long now = nowNanos();
        synchronized (this) {
            if (job.flowState != null && !job.isWaiting && realCost <= 2 * job.cost) {
                endArrival(job);
                job.sinceNanos = now;
                if (job.flowState.resource == Resource.WRITES
                        && !job.flowState.flow.above(Flow.KEYSPACE).isGone()) {
                    // Put the job at the end of the list, which is ordered by start time.
                    writes.remove(job);
                    writes.add(job);
                }
                return true;
            }
        }
        endTurn(job, /* isMeasured= */ false);
        return false;
    }

    private void endArrival(Job job) {
        if (job.isRequestPending) {
            job.isRequestPending = false;
            arriving.remove(job);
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
            FlowState all = root.state(state.resource);
            boolean hasRun = !job.isWaiting && !job.isExempt;
            // A write that was refused or given up has gone through the log all the same.
            if (hasRun && !job.isRequestPending && state.resource == Resource.WRITES) {
                FlowState keyspace = state.flow.above(Flow.KEYSPACE).state(Resource.WRITES);
                throttle.wrote(keyspace, job, limitOf(Resource.WRITES), contention, now);
            }
            if (hasRun && isMeasured) {
                measure(job, state, /* hasWaiters= */ all.waiting > 0, now);
            }
            takeOut(job);
            contention.review(now);
            if (all.waiting == 0) {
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
        long lostNanos = limitOf(Resource.WRITES).lostNanos();
        for (Job oldest = writes.oldest();
                oldest != null
                        && now - oldest.sinceNanos >= lostNanos
                        && root.state(Resource.WRITES).waiting > 0;
                oldest = writes.oldest()) {
            FlowState state = Objects.requireNonNull(oldest.flowState);
            takeOut(oldest);
            startWaiting(state, started, now);
        }
    }

    private void measure(Job job, FlowState state, boolean hasWaiters, long now) {
        ConcurrencyLimit limit = limitOf(state.resource);
        if (state.resource == Resource.WRITES) {
            SharedLog log = Objects.requireNonNull(state.flow.above(Flow.KEYSPACE).log);
            limit.othersWrote(log.wrote(job.cost));
            limit.wrote(job, /* endsAlone= */ root.state(Resource.WRITES).running == 1, now);
            quickWrites.wrote(job, now);
            if (log.crowdsOthers(now)) {
                contention.crowdsOthers(now);
            }
        }
        limit.done(job, hasWaiters, now);
    }

    /** Starts a keyspace's waiting writes if its pause is over. The alarm calls this. */
    private void resume(FlowState keyspace) {
        long now = nowNanos();
        List<Job> started = new ArrayList<>();
        synchronized (this) {
            if (throttle.ends(keyspace, now)) {
                startWaiting(keyspace, started, now);
            }
            if (started.size() > 1 && keyspace.runningCost > 2 * ConcurrencyLimit.COST_MIN) {
                // The first of these writes have started on an idle resource, but share a sync with
                // the rest. Measuring them as light calls would overestimate the time that a single
                // write takes.
                started.forEach(job -> job.lightLoad = 0);
            }
        }
        started.forEach(Job::started);
    }

    /** Removes a running or waiting job from all counts and queues. */
    private void takeOut(Job job) {
        FlowState state = Objects.requireNonNull(job.flowState);
        endArrival(job);
        writes.remove(job);
        if (!state.flow.above(Flow.KEYSPACE).isGone()) {
            if (job.isWaiting) {
                state.dequeue(job);
            } else {
                state.finish(job);
            }
            addLoad(state.flow, job, /* sign= */ -1);
        }
        job.flowState = null;
    }

    /**
     * Starts waiting jobs while the ancestors of a flow, or the flow itself, have room, and adds
     * them to {@code started}. Afterwards, a keyspace that still has waiting jobs also has a
     * running job or a pause, at whose end this method runs again.
     */
    private void startWaiting(FlowState state, List<Job> started, long now) {
        if (state.parent != null) {
            startWaiting(state.parent, started, now);
        }
        ConcurrencyLimit limit = limitOf(state.resource);
        while (state.waiting > 0) {
            Job next = state.next();
            lookForBacklog(state.resource, next.cost, now);
            Flow keyspace = Objects.requireNonNull(next.flowState).flow.above(Flow.KEYSPACE);
            if (keyspace.state(state.resource).isPausing
                    || (contention.isOn() && !state.hasRoom(next.cost, limit))) {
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
        double load = throttle.readLoad();
        long now = nowNanos();
        List<Job> late = new ArrayList<>();
        List<Job> started = new ArrayList<>();
        synchronized (this) {
            for (Job job : List.copyOf(arriving)) {
                if (now - job.sinceNanos >= ARRIVAL_NANOS) {
                    FlowState state = Objects.requireNonNull(job.flowState);
                    takeOut(job);
                    startWaiting(state, started, now);
                }
            }
            root.state(Resource.WRITES).collectWaiting(late);
            if (!late.isEmpty()) {
                // Only writes can be stuck, if their log has no quorum. All other work ends soon.
                limitOf(Resource.WRITES).raiseIfStuck(now);
            }
            late.removeIf(job -> now - job.sinceNanos < patienceNanos);
            late.forEach(this::takeOut);
            forgetLostWrites(started, now);
            contention.review(now);
            throttle.secondPassed(load, collectOthersWrites());
            for (Resource resource : RESOURCES) {
                startWaiting(root.state(resource), started, now);
            }
            if (now - sweptNanos >= IDLE_NANOS) {
                sweptNanos = now;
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
            long cost = Objects.requireNonNull(keyspace.log).takeOthersCost();
            total += cost;
            if (cost != 0) {
                used.add(keyspace);
            }
        }
        contention.usedElsewhere(used);
        return total;
    }

    private static void forgetIdle(Flow parent, long now) {
        for (Flow child : parent.children.values()) {
            if (child.load == 0 && now - child.lastNanos >= IDLE_NANOS) {
                child.remove();
            } else {
                forgetIdle(child, now);
            }
        }
    }

    /** How many jobs wait, by the names of their keyspace and their user. */
    public synchronized Map<List<String>, Integer> waiting() {
        Map<List<String>, Integer> counts = new HashMap<>();
        for (Resource resource : RESOURCES) {
            for (FlowState keyspace : root.state(resource).waitingBelow()) {
                for (FlowState user : keyspace.waitingBelow()) {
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
