package dev.plinth.server.boot.engine;

import dev.plinth.server.agent.Timers;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.replication.consensus.ConsensusMember;
import dev.plinth.server.replication.maintenance.DamageMonitor;
import dev.plinth.server.replication.reconfiguration.CorruptionHandover;
import dev.plinth.server.replication.reconfiguration.DamageHandover;
import dev.plinth.server.replication.reconfiguration.SuccessorFinder;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.server.state.storage.MarkFile;
import dev.plinth.server.state.storage.PageDamage;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Sets up how a member reacts to a damaged page of its database, or to keys that differ from the
 * other members'. Every member does this, even without automatic repair.
 */
public final class DamageSetup {
    private static final long CHECK_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

    private final ServerConfig config;
    private final Disk disk;
    private final DataDir dir;
    private final Clock clock;
    private final Metrics metrics;
    private final Log log;

    public DamageSetup(MemberContext context) {
        this.config = context.config();
        this.disk = context.disk();
        this.dir = context.dir();
        this.clock = context.clock();
        this.metrics = context.metrics();
        this.log = context.log();
    }

    /**
     * Creates the tasks that react to damage, and returns a function that adds them to the member's
     * timers. Call this before the member's loops start.
     *
     * @param restart restarts the member. It is called if the member cannot install a leader's
     *     snapshot without a restart
     */
    public Consumer<Timers> createTasks(
            OpenedStorage engine,
            MemberCore core,
            SuccessorFinder successorFinder,
            Runnable restart)
            throws StartException {
        ConsensusMember member = core.consensus().member();
        PageDamage pageDamage = engine.backendOpener().damage();
        DamageMonitor monitor;
        try {
            monitor =
                    new DamageMonitor(
                            core.consensus(),
                            pageDamage,
                            engine.store().compactor(),
                            MarkFile.ofStall(disk, dir),
                            restart,
                            log);
        } catch (IOException e) {
            throw new StartException("cannot access member directory: " + e.getMessage(), e);
        }
        long electionNanos = TimeUnit.MILLISECONDS.toNanos(config.raft().electionMillis());
        // Both give up the leadership: the first if this member may have wrong keys, the second if
        // a damaged page keeps it from leading.
        CorruptionHandover corruptionHandover =
                new CorruptionHandover(successorFinder, clock, electionNanos, log);
        DamageHandover damageHandover =
                new DamageHandover(
                        successorFinder,
                        core.snapshotSource()::getAndClearDamageFlag,
                        clock,
                        electionNanos,
                        log);
        metrics.gauge(
                "plinth_damaged_pages",
                "Damaged pages that this member has met in its database file since its last clean scrub.",
                pageDamage::pageCount);
        metrics.gauge(
                "plinth_damage_stops_writes",
                "1 if this member takes no writes, because they need a damaged page.",
                () -> member.damage() == null ? 0 : 1);
        return timers -> {
            timers.every(CHECK_INTERVAL_NANOS, monitor::turn);
            timers.every(CHECK_INTERVAL_NANOS, damageHandover::turn);
            timers.every(CHECK_INTERVAL_NANOS, corruptionHandover::turn);
        };
    }
}
