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
import dev.plinth.server.state.storage.CommitTurn;
import dev.plinth.server.state.storage.CompactionTimer;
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
    private static final long MILLI = 1_000_000L;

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
            CommitTurn committer,
            Agent compactor,
            Agent watches) {
        public static Agents of(Engine engine, Consensus consensus, Clock clock, Metrics metrics) {
            WatchHub hub = engine.store().watchHub();
            return new Agents(
                    consensus.raftLoop(),
                    consensus.walWriter(),
                    consensus.applyLoop(),
                    new CommitTurn(engine.backend(), clock, consensus.timeline(), metrics),
                    new CompactionTimer(
                            engine.store(), clock, consensus.timeline().compaction(), metrics),
                    new AgentAdapter(
                            "watch-syncer",
                            hub::doWork,
                            clock,
                            /* idleNanos= */ () ->
                                    (hub.slowWatcherCount() > 0 ? 100 : 300_000) * MILLI));
        }
    }

    /**
     * Starts the loops, and adds them to the parts that stop with the member.
     *
     * @param sockets the event loops, which run short turns of the raft loop and the apply loop
     *     when they bring them work
     */
    public void start(
            Engine engine,
            Consensus consensus,
            PeerTransport transport,
            Iterable<EventExecutor> sockets) {
        // Parts stop in the reverse order, so this runs when all loops have ended.
        parts.onClose(
                "last checkpoint",
                () -> {
                    if (runner.hasFailed()) {
                        return;
                    }
                    engine.store().compactor().saveIndexForStart();
                    // forceCommit makes the database durable. That may cause a snapshot, which must
                    // be noted in the log. The log writer's thread has ended, so this thread runs
                    // its turn.
                    if (engine.backend().get().damage() == null) {
                        engine.backend().get().forceCommit();
                    }
                    consensus.walWriter().doWork();
                });
        Agents agents = Agents.of(engine, consensus, clock, metrics);
        Driver committer = runner.drive(agents.committer(), Work.COMMIT);
        Driver compactor = runner.drive(agents.compactor(), Work.COMMIT);
        Driver watches = runner.drive(agents.watches(), Work.UPKEEP);
        agents.committer().onWork(committer::wake);
        engine.store().compactor().onWork(compactor::wake);
        engine.store().watchHub().onWork(watches::wake);
        // These three also let the threads that bring them work run their turns.
        CallerRunsAgent apply = new CallerRunsAgent(agents.apply());
        CallerRunsAgent wal = new CallerRunsAgent(agents.wal());
        CallerRunsAgent raft = new CallerRunsAgent(agents.raft());
        Driver applyDriver = drive(apply, Work.APPLY);
        Driver walDriver = drive(wal, Work.LOG);
        Driver raftDriver = drive(raft, Work.RAFT);
        consensus.connect(
                transport,
                inlineWaker(raft, agents.raft()::doWorkInline, sockets),
                wal,
                inlineWaker(apply, agents.apply()::doWorkInline, sockets));
        parts.onClose("apply turns of other threads", apply::stop);
        // They stop in the reverse order: first raft, which gives work to the others.
        for (Driver loop : List.of(committer, compactor, watches, applyDriver, walDriver)) {
            loop.start();
            parts.onClose("loop", loop);
        }
        parts.onClose("raft turns of other threads", raft::stop);
        raftDriver.start();
        parts.onClose("loop", raftDriver);
    }

    /** Starts another agent, and returns a task that wakes it. The agent stops with the member. */
    public Runnable startOne(Agent agent) {
        Driver driver = runner.drive(agent, Work.UPKEEP);
        driver.start();
        parts.onClose(agent.name(), driver);
        return driver::wake;
    }

    private Driver drive(CallerRunsAgent agent, Work work) {
        Driver driver = runner.drive(agent, work);
        agent.wakeWith(driver::wake);
        return driver;
    }

    private AgentWaker inlineWaker(
            CallerRunsAgent agent, IntSupplier shortTurn, Iterable<EventExecutor> sockets) {
        return new InlineWaker(
                agent,
                () -> runner.hasFailed() ? 0 : shortTurn.getAsInt(),
                runner::agentFailed,
                sockets,
                runner.socketTasksMax());
    }
}
