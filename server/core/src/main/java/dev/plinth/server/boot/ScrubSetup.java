package dev.plinth.server.boot;

import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.member.LocalMember;
import dev.plinth.server.member.StartException;
import dev.plinth.server.observe.Log;
import dev.plinth.server.observe.Metrics;
import dev.plinth.server.repair.FoundDamage;
import dev.plinth.server.repair.Scrub;
import dev.plinth.server.repair.ScrubMetrics;
import dev.plinth.server.storage.DataDir;
import dev.plinth.server.storage.MarkFile;
import dev.plinth.server.storage.WalEntryLog;
import dev.plinth.server.threads.RunningParts;
import dev.plinth.walio.WriteAheadLog;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/** Starts the scrub of a member with automatic repair. */
final class ScrubSetup {
    private final ServerConfig config;
    private final Disk disk;
    private final DataDir dir;
    private final Clock clock;
    private final Metrics metrics;
    private final Log log;

    ScrubSetup(Surroundings around) {
        this.config = around.config();
        this.disk = around.disk();
        this.dir = around.dir();
        this.clock = around.clock();
        this.metrics = around.metrics();
        this.log = around.log();
    }

    /**
     * Starts the scrub if the flags ask for it. The member stops it.
     *
     * @param isReached whether another member is connected
     * @param startAgain restarts the member
     */
    void start(
            Engine engine,
            Loops loops,
            RunningParts parts,
            LocalMember local,
            LongPredicate isReached,
            Runnable startAgain)
            throws StartException {
        long intervalNanos = config.flags().nanos("scrub-interval");
        if (!config.repairsItself() || intervalNanos <= 0) {
            return;
        }
        MarkFile mark = MarkFile.ofDamage(disk, dir);
        Scrub scrub =
                new Scrub(
                        new Scrub.Schedule(
                                intervalNanos,
                                firstNanos(mark, intervalNanos),
                                config.flags().number("scrub-rate")),
                        engine.backend(),
                        wal(engine),
                        disk,
                        clock,
                        new ScrubMetrics(metrics),
                        new FoundDamage(local, isReached, mark, startAgain, log),
                        log);
        scrub.follow(engine.opener().damage());
        parts.onClose("scrub's files", scrub);
        loops.startOne("scrub", scrub);
    }

    /**
     * Time until the first pass. If the files are still marked as damaged, the other members have
     * just rejected a repair: do not ask them again immediately.
     */
    private static long firstNanos(MarkFile mark, long intervalNanos) throws StartException {
        try {
            return mark.isSet() ? intervalNanos : Math.min(Scrub.FIRST_PASS_NANOS, intervalNanos);
        } catch (IOException e) {
            throw new StartException("cannot access member directory: " + e.getMessage(), e);
        }
    }

    private static @Nullable WriteAheadLog wal(Engine engine) {
        return engine.found().log() instanceof WalEntryLog log ? log.wal() : null;
    }
}
