package dev.plinth.server.boot.engine;

import dev.plinth.mvcc.watch.WatchHub;
import dev.plinth.server.agent.Agent;
import dev.plinth.server.agent.AgentAdapter;
import dev.plinth.server.agent.AgentRunner;
import dev.plinth.server.agent.AgentRunner.Driver;
import dev.plinth.server.agent.AgentRunner.Work;
import dev.plinth.server.agent.AgentWaker;
import dev.plinth.server.agent.CallerRunsAgent;
import dev.plinth.server.agent.InlineWaker;
import dev.plinth.server.lifecycle.RunningParts;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.replication.consensus.ApplyLoop;
import dev.plinth.server.replication.consensus.Consensus;
import dev.plinth.server.replication.consensus.PeerTransport;
import dev.plinth.server.replication.consensus.RaftLoop;
import dev.plinth.server.replication.consensus.WalWriter;
import dev.plinth.server.state.storage.CommitterAgent;
import dev.plinth.server.state.storage.CompactorAgent;
import dev.plinth.walio.io.Clock;
import io.netty.util.concurrent.EventExecutor;
import java.util.List;
import java.util.function.IntSupplier;

/**
 * The loops of a member's main work: raft, log, apply, committer, compactor, and watches that have
 * fallen behind. Each is an agent, which does the available work in a <em>turn</em> and then
 * sleeps.
 */
public final class Loops {
    private static final long NANOS_PER_MILLI = 1_000_000L;

    private final Clock clock;
    private final Metrics metrics;
    private final AgentRunner runner;
    private final RunningParts parts;

    public Loops(Clock clock, Metrics metrics, AgentRunner runner, RunningParts parts) {
        this.clock = clock;
        this.metrics = metrics;
        this.runner = runner;
        this.parts = parts;
    }

    /**
     * The agents for a member's main work. They are connected but not started.
     *
     * @param apply applies entries
     * @param committer flushes the database and makes it durable
     * @param compactor deletes old revisions
     * @param watches sends history to watchers that have fallen behind
     */
    public record Agents(
            RaftLoop raft,
            WalWriter wal,
            ApplyLoop apply,
            CommitterAgent committer,
            Agent compactor,
            Agent watches) {
        public static Agents of(
                OpenedStorage engine, Consensus consensus, Clock clock, Metrics metrics) {
            WatchHub hub = engine.store().watchHub();
            return new Agents(
                    consensus.raftLoop(),
                    consensus.walWriter(),
                    consensus.applyLoop(),
                    new CommitterAgent(engine.backend(), clock, consensus.timeline(), metrics),
                    new CompactorAgent(
                            engine.store(), clock, consensus.timeline().compaction(), metrics),
                    new AgentAdapter(
                            "watch-syncer",
                            hub::doWork,
                            clock,
                            /* idleNanos= */ () ->
                                    (hub.slowWatcherCount() > 0 ? 100 : 300_000)
                                            * NANOS_PER_MILLI));
        }
    }

    /**
     * Starts the loops, and adds them to the parts that stop with the member.
     *
     * @param eventLoops Netty's event loops. When one of them has work for the raft loop or the
     *     apply loop, it may run a short turn of that agent itself
     */
    public void start(
            OpenedStorage engine,
            Consensus consensus,
            PeerTransport transport,
            Iterable<EventExecutor> eventLoops) {
        // Parts stop in the reverse order, so this runs when all loops have ended.
        parts.onClose(
                "last checkpoint",
                () -> {
                    if (runner.hasFailed()) {
                        return;
                    }
                    engine.store().compactor().saveIndexForStart();
                    // forceCommit makes the database durable. That may trigger a raft snapshot,
                    // whose mark must be written to the write-ahead log. The log writer's thread
                    // has ended, so this thread calls the log writer's doWork().
                    if (engine.backend().get().damage() == null) {
                        engine.backend().get().forceCommit();
                    }
                    consensus.walWriter().doWork();
                });
        Agents agents = Agents.of(engine, consensus, clock, metrics);
        Driver committer = runner.newDriver(agents.committer(), Work.COMMIT);
        Driver compactor = runner.newDriver(agents.compactor(), Work.COMMIT);
        Driver watches = runner.newDriver(agents.watches(), Work.UPKEEP);
        agents.committer().onWork(committer::wake);
        engine.store().compactor().onWork(compactor::wake);
        engine.store().watchHub().onWork(watches::wake);
        // A thread that has work for one of these three agents may run the agent's turn itself.
        CallerRunsAgent apply = new CallerRunsAgent(agents.apply());
        CallerRunsAgent wal = new CallerRunsAgent(agents.wal());
        CallerRunsAgent raft = new CallerRunsAgent(agents.raft());
        Driver applyDriver = drive(apply, Work.APPLY);
        Driver walDriver = drive(wal, Work.LOG);
        Driver raftDriver = drive(raft, Work.RAFT);
        consensus.connect(
                transport,
                inlineWaker(raft, agents.raft()::doWorkInline, eventLoops),
                wal,
                inlineWaker(apply, agents.apply()::doWorkInline, eventLoops));
        consensus.walWriter().stored().allowWaitingWhile(runner::runsAgentsMeanwhile);
        parts.onClose("apply turns of other threads", apply::stop);
        // They stop in the reverse order: first raft, which gives work to the others.
        for (Driver loop : List.of(committer, compactor, watches, applyDriver)) {
            loop.start();
            parts.onClose("loop", loop);
        }
        // Those loops may be waiting for the log, so it is completed before they stop.
        parts.onClose(
                "end of the log",
                () -> {
                    if (!runner.hasFailed()) {
                        storeRestOfLog(consensus);
                    }
                });
        walDriver.start();
        parts.onClose("loop", walDriver);
        parts.onClose("raft turns of other threads", raft::stop);
        raftDriver.start();
        parts.onClose("loop", raftDriver);
    }

    private void storeRestOfLog(Consensus consensus) {
        try {
            consensus.storeAppliedEntries();
        } catch (RuntimeException e) {
            // This also ends the waits for the log.
            runner.agentFailed(consensus.walWriter().name(), e);
        }
    }

    /** Starts another agent, and returns a task that wakes it. The agent stops with the member. */
    public Runnable startAgent(Agent agent) {
        Driver driver = runner.newDriver(agent, Work.UPKEEP);
        driver.start();
        parts.onClose(agent.name(), driver);
        return driver::wake;
    }

    private Driver drive(CallerRunsAgent agent, Work work) {
        Driver driver = runner.newDriver(agent, work);
        agent.wakeWith(driver::wake);
        return driver;
    }

    private AgentWaker inlineWaker(
            CallerRunsAgent agent, IntSupplier shortTurn, Iterable<EventExecutor> eventLoops) {
        return new InlineWaker(
                agent,
                () -> runner.hasFailed() ? 0 : shortTurn.getAsInt(),
                runner::agentFailed,
                eventLoops,
                runner.socketTasksMax());
    }
}
