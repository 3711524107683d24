package dev.plinth.keyspaces.threads;

import dev.plinth.server.agent.Agent;
import dev.plinth.server.agent.AgentRunner;
import dev.plinth.server.agent.AgentThread;
import dev.plinth.server.agent.TimerBudget;
import dev.plinth.server.boot.engine.MemberThreads;
import dev.plinth.server.lifecycle.RunningParts;
import dev.plinth.server.observability.Log;
import dev.plinth.server.threads.CallThreads;
import dev.plinth.server.threads.ThreadPools;
import dev.plinth.server.threads.ThreadScheduling;
import dev.plinth.walio.io.Clock;
import io.netty.util.concurrent.EventExecutor;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.UnaryOperator;

/**
 * The thread pools that all keyspace replicas of a member share. Each kind of work has its own
 * pool. So raft never waits behind work for the disk, and a waiting task never holds a thread that
 * the awaited task needs. The main store has other threads.
 */
public final class SharedThreads implements ReplicaThreads, AutoCloseable {
    private static final long NANOS_PER_MILLI = 1_000_000;
    private static final int UNLIMITED = Integer.MAX_VALUE;

    /** A disk finishes this many syncs in little more time than one. */
    private static final int SYNCS_AT_ONCE = 16;

    /**
     * This many threads of a pool can be stuck in long tasks before the other keyspaces have to
     * wait.
     */
    private static final int SPARE_THREADS = 48;

    /**
     * The pool for transfers has more spare threads. Snapshots wait for their receivers, and these
     * need threads of the same pool.
     */
    private static final int SPARE_TRANSFERS = 240;

    /**
     * A replica runs a turn on an event loop only while fewer tasks than this wait there. The event
     * loops also carry the links and the main store's peers, which must not wait behind the turns
     * of hundreds of replicas. Further turns go to the pools.
     */
    private static final int EVENT_LOOP_TASKS_MAX = 16;

    /**
     * How many timed flushes may begin in a second, for each core. A flush of one change costs more
     * than the call that made it, so with hundreds of keyspaces, each flushes less often and writes
     * more each time.
     */
    private static final int TIMED_FLUSHES_PER_CORE = 25;

    private static final long STOP_NANOS_MAX = TimeUnit.SECONDS.toNanos(30);

    private final Iterable<EventExecutor> eventLoops;
    private final Clock clock;
    private final int cores;
    private final int halfOfCores;
    private final ScheduledThreadPoolExecutor timerThread;
    private final TimerBudget delayableTimerBudget;
    private final List<FairPool> allPools = new ArrayList<>();
    private final Map<AgentRunner.Work, FairPool> agentPools =
            new EnumMap<>(AgentRunner.Work.class);
    private final FairPool reads;
    private final FairPool deliveries;
    private final FairPool timers;
    private final FairPool computations;
    private final FairPool passwords;
    private final FairPool transfers;

    /**
     * Creates the pools. Only the timer thread starts now.
     *
     * @param eventLoops the event loops. One that brings work for raft may run raft's turn itself
     */
    public SharedThreads(Iterable<EventExecutor> eventLoops, int processors, Clock clock) {
        this.eventLoops = eventLoops;
        this.clock = clock;
        cores = Math.max(2, processors);
        halfOfCores = cores / 2;
        timerThread =
                new ScheduledThreadPoolExecutor(
                        1, threadFactory("alarm", ThreadScheduling::withShortSlice));
        timerThread.setRemoveOnCancelPolicy(true);
        timerThread.prestartCoreThread();
        delayableTimerBudget =
                new TimerBudget(
                        TIMED_FLUSHES_PER_CORE * cores,
                        TimeUnit.SECONDS.toNanos(1),
                        PooledAgent.LATE_NANOS_MAX,
                        clock.monotonicNanos());
        int syncs = Math.max(cores, SYNCS_AT_ONCE);
        // Raft never blocks, and the log waits only for the disk. If their turns take long, more
        // threads would harm.
        agentPools.put(
                AgentRunner.Work.RAFT,
                shortSlicePool("raft", cappedLimits(cores, 2 * cores, /* stuckMillis= */ 20)));
        agentPools.put(
                AgentRunner.Work.LOG,
                shortSlicePool(
                        "wal", cappedLimits(syncs, syncs + SPARE_THREADS, /* stuckMillis= */ 50)));
        agentPools.put(
                AgentRunner.Work.APPLY,
                shortSlicePool("apply", growingLimits(cores, SPARE_THREADS, /* stuckMillis= */ 4)));
        agentPools.put(
                AgentRunner.Work.COMMIT,
                backgroundPool(
                        "commit", growingLimits(cores, SPARE_THREADS, /* stuckMillis= */ 25)));
        agentPools.put(
                AgentRunner.Work.UPKEEP,
                longSlicePool(
                        "upkeep", growingLimits(cores, SPARE_THREADS, /* stuckMillis= */ 25)));
        reads = shortSlicePool("read", growingLimits(cores, SPARE_THREADS, /* stuckMillis= */ 4));
        deliveries =
                shortSlicePool("watch", growingLimits(cores, SPARE_THREADS, /* stuckMillis= */ 4));
        timers =
                shortSlicePool(
                        "timer",
                        growingLimits(/* width= */ 1, SPARE_THREADS, /* stuckMillis= */ 4));
        // These tasks only compute, and one can take minutes.
        computations =
                backgroundPool(
                        "compute",
                        growingLimits(
                                halfOfCores, cores + halfOfCores + 4, /* stuckMillis= */ 100));
        // Checking a password takes about a second at most, and then the next keyspace has its
        // turn.
        passwords =
                longSlicePool(
                        "login", cappedLimits(halfOfCores, cores + 1, /* stuckMillis= */ 200));
        transfers =
                backgroundPool(
                        "transfer",
                        growingLimits(SYNCS_AT_ONCE, SPARE_TRANSFERS, /* stuckMillis= */ 5));
    }

    /**
     * Returns limits with a fixed maximum of threads. {@code width} tasks run at a time, not
     * counting those that have run for {@code stuckMillis}.
     */
    private static FairPool.Limits cappedLimits(int width, int threadsMax, long stuckMillis) {
        return new FairPool.Limits(
                width, threadsMax, stuckMillis * NANOS_PER_MILLI, /* servesEveryShare= */ false);
    }

    /**
     * Returns limits under which every keyspace gets a thread, for tasks that a tenant can make as
     * long as it likes.
     */
    private static FairPool.Limits growingLimits(int width, int spare, long stuckMillis) {
        return new FairPool.Limits(
                width, width + spare, stuckMillis * NANOS_PER_MILLI, /* servesEveryShare= */ true);
    }

    /**
     * Creates a pool for work that calls wait for. Its threads ask Linux for short time slices, so
     * that they interrupt other work.
     */
    private FairPool shortSlicePool(String name, FairPool.Limits limits) {
        return pool(limits, threadFactory(name, ThreadScheduling::withShortSlice));
    }

    private FairPool longSlicePool(String name, FairPool.Limits limits) {
        return pool(limits, threadFactory(name, ThreadScheduling::withLongSlice));
    }

    /**
     * Creates a pool with a low priority. One keyspace's flushes, compactions and snapshots must
     * give way to the others' calls.
     */
    private FairPool backgroundPool(String name, FairPool.Limits limits) {
        return pool(limits, threadFactory(name, ThreadScheduling::inBackground));
    }

    private FairPool pool(FairPool.Limits limits, ThreadFactory threads) {
        FairPool pool = new FairPool(limits, threads, timerThread, clock);
        allPools.add(pool);
        return pool;
    }

    private static ThreadFactory threadFactory(String name, UnaryOperator<Runnable> withPriority) {
        ThreadFactory named =
                Thread.ofPlatform().daemon().name("shared-" + name + "-", 0).factory();
        return work -> named.newThread(withPriority.apply(work));
    }

    @Override
    public MemberThreads open(RunningParts parts, AgentThread.FailureHandler onFailure, Log log) {
        ReplicaShares replica = new ReplicaShares(onFailure, log);
        parts.onClose("tasks", replica::stop);
        CallThreads calls =
                new CallThreads(
                        replica.share(reads, cores, UNLIMITED),
                        replica.share(deliveries, cores, UNLIMITED),
                        new Semaphore(halfOfCores, true),
                        replica.background,
                        replica.share(computations, Math.max(2, halfOfCores), UNLIMITED),
                        replica.timer);
        return new MemberThreads(
                replica.share(passwords, halfOfCores, ThreadPools.PASSWORDS_WAITING_MAX),
                replica.share(transfers, SYNCS_AT_ONCE, UNLIMITED),
                () -> calls,
                replica,
                eventLoops);
    }

    /** One replica's shares of the pools. */
    private final class ReplicaShares implements AgentRunner {
        private final AgentThread.FailureHandler onFailure;
        private final Log log;
        private final List<FairPool.Share> shares = new ArrayList<>();
        private final Map<Work, FairPool.Share> agentShares = new EnumMap<>(Work.class);
        private final ExecutorService background = Executors.newVirtualThreadPerTaskExecutor();
        private final KeyspaceTimer timer;
        private volatile boolean hasFailed;

        ReplicaShares(AgentThread.FailureHandler onFailure, Log log) {
            this.onFailure = onFailure;
            this.log = log;
            agentPools.forEach(
                    (work, pool) -> agentShares.put(work, share(pool, UNLIMITED, UNLIMITED)));
            timer =
                    new KeyspaceTimer(
                            share(timers, /* runningMax= */ 1, UNLIMITED), timerThread, clock);
        }

        FairPool.Share share(FairPool pool, int runningMax, int waitingMax) {
            FairPool.Share share =
                    pool.new Share(runningMax, waitingMax, e -> log.error("task failed", e));
            shares.add(share);
            return share;
        }

        @Override
        public Driver newDriver(Agent agent, Work work) {
            return new PooledAgent(
                    agent,
                    this,
                    Objects.requireNonNull(agentShares.get(work)),
                    Objects.requireNonNull(agentShares.get(Work.COMMIT)),
                    timerThread,
                    delayableTimerBudget,
                    clock);
        }

        @Override
        public int socketTasksMax() {
            return EVENT_LOOP_TASKS_MAX;
        }

        @Override
        public void agentFailed(String name, Throwable cause) {
            hasFailed = true;
            onFailure.agentFailed(name, cause);
        }

        @Override
        public boolean hasFailed() {
            return hasFailed;
        }

        /**
         * Cancels the replica's tasks and timers, and waits for those that run. The replica closes
         * its files after this.
         */
        void stop() throws InterruptedException, TimeoutException {
            timer.shutdown();
            background.shutdownNow();
            shares.forEach(FairPool.Share::cancel);
            long endNanos = clock.monotonicNanos() + STOP_NANOS_MAX;
            boolean hasEnded = background.awaitTermination(STOP_NANOS_MAX, TimeUnit.NANOSECONDS);
            for (FairPool.Share share : shares) {
                hasEnded &= share.awaitEnd(endNanos - clock.monotonicNanos());
            }
            if (!hasEnded) {
                throw new TimeoutException("a task has not ended; it fails if it uses the files");
            }
        }
    }

    /** Shuts the pools down. The caller must have closed the replicas. */
    @Override
    public void close() {
        allPools.forEach(FairPool::close);
        timerThread.shutdownNow();
    }
}
