package dev.plinth.steward.repair;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.pagestore.PageScrub;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.server.agent.Agent;
import dev.plinth.server.boot.engine.MemberContext;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.config.StewardConfig;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.storage.DamageException;
import dev.plinth.server.state.storage.PageDamage;
import dev.plinth.steward.rules.DiskTurns;
import dev.plinth.text.GoDuration;
import dev.plinth.walio.LogScrub;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.Errno;
import dev.plinth.walio.io.PosixException;
import java.io.IOException;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Periodically reads all of the member's files to find damage: first the pages of the database,
 * then the complete segments of the log. One such run is a <em>pass</em>. Each turn reads a part,
 * and the next one runs when the rate limit allows it.
 */
public final class Scrub implements Agent, AutoCloseable {
    private static final long SECOND = 1_000_000_000L;
    private static final long TURN_BYTES = 1 << 20;

    /** The delay of the first pass, because there is more important work right after the start. */
    private static final long FIRST_PASS_DELAY_NANOS = 60 * SECOND;

    private static final long NEVER_NANOS = Long.MAX_VALUE / 2;

    private final long intervalNanos;
    private final long bytesPerSecond;

    /** The damaged pages that any reader of the database has met. */
    private final PageDamage pageDamage;

    private final Supplier<Backend> backend;
    private final Disk disk;
    private final @Nullable LogScrub logScrub;
    private final Clock clock;
    private final ScrubMetrics metrics;

    /** Where this scrub reports damage, and from where it clears it after a clean pass. */
    private final FoundDamage foundDamage;

    private final Log log;

    /**
     * Acquired for a whole pass, so that only one store of the member is scrubbed at a time; null
     * if passes need not wait.
     */
    private final DiskTurns.@Nullable Turn diskTurn;

    private @Nullable PageScrub pageScrub;

    /**
     * The database that {@link #pageScrub} reads. A leader's snapshot may replace it during a pass.
     */
    private @Nullable Backend scrubbedBackend;

    private boolean isRunning;
    private boolean arePagesDone;

    /**
     * Whether another reader has met damage during this pass, perhaps in a page that the pass had
     * already checked. The pass then does not prove that the files are intact.
     */
    private boolean isPassOutdated;

    private long passStartNanos;
    private long pageBytes;
    private long logBytes;
    private long dueNanos;

    /**
     * Creates a scrub. Even if its interval is 0, which turns passes off, it reports the damage
     * that other readers find.
     */
    public Scrub(OpenedMember member, FoundDamage foundDamage) {
        this(member, foundDamage, /* diskTurn= */ null);
    }

    /** Creates a scrub whose passes wait until no other store of the member is being scrubbed. */
    public Scrub(OpenedMember member, FoundDamage foundDamage, DiskTurns.@Nullable Turn diskTurn) {
        this.diskTurn = diskTurn;
        MemberContext context = member.context();
        StewardConfig settings = context.config().steward();
        this.intervalNanos = settings.scrubIntervalNanos();
        this.bytesPerSecond = settings.scrubBytesPerSecond();
        this.pageDamage = member.pageDamage();
        this.backend = member.backend();
        this.disk = context.disk();
        this.logScrub = member.wal() == null ? null : new LogScrub(disk, member.wal());
        this.clock = context.clock();
        this.metrics = new ScrubMetrics(context.metrics());
        this.foundDamage = foundDamage;
        this.log = context.log();
        // If damage is known already, an early first pass is not needed.
        long firstNanos =
                foundDamage.text() == null
                        ? Math.min(FIRST_PASS_DELAY_NANOS, intervalNanos)
                        : intervalNanos;
        this.dueNanos = clock.monotonicNanos() + (intervalNanos > 0 ? firstNanos : NEVER_NANOS);
    }

    @Override
    public String name() {
        return "scrub";
    }

    @Override
    public int doWork() {
        String newDamage = pageDamage.takeUnreportedDamage();
        if (newDamage != null) {
            report(newDamage);
            isPassOutdated = true;
        }

        long now = clock.monotonicNanos();
        if (now - dueNanos < 0) {
            return 0;
        }
        if (!isRunning) {
            if (diskTurn != null && !diskTurn.tryAcquire()) {
                return 0;
            }
            beginPass(now);
        }
        try {
            long read = arePagesDone ? readLog() : readPages();
            metrics.addReadBytes(read);
            if (isRunning) {
                // Nothing is read if a file was just replaced or released. Try again soon.
                dueNanos = now + (read > 0 ? nanosFor(read) : SECOND / 10);
            }
        } catch (DatabaseException.NotOpen _) {
            // A leader's snapshot is replacing the file. The next turn will find the new one.
            dueNanos = now + SECOND;
        } catch (DatabaseException.Corrupted | IOException e) {
            fail(e);
        }
        return 1;
    }

    /** Whether a pass is under way. */
    public boolean isRunning() {
        return isRunning;
    }

    private void releaseDiskTurn() {
        if (diskTurn != null) {
            diskTurn.release();
        }
    }

    private long nanosFor(long bytes) {
        return bytesPerSecond == 0 ? 0 : (long) (bytes * ((double) SECOND / bytesPerSecond));
    }

    /**
     * Returns at most a second, because each turn also checks whether other readers have found
     * damage.
     */
    @Override
    public long idleNanosMax() {
        return Math.min(SECOND, dueNanos - clock.monotonicNanos());
    }

    private void beginPass(long now) {
        isRunning = true;
        arePagesDone = false;
        isPassOutdated = false;
        passStartNanos = now;
        pageBytes = 0;
        logBytes = 0;
        metrics.beginPass();
    }

    private long readPages() throws IOException {
        Backend current = backend.get();
        PageScrub scrub = pageScrub;
        if (scrub == null || scrubbedBackend != current) {
            scrub = current.pageScrub(disk);
            pageScrub = scrub;
            scrubbedBackend = current;
        }
        PageScrub.Turn turn = scrub.turn(TURN_BYTES);
        pageBytes += turn.readBytes();
        arePagesDone = turn.isComplete();
        return turn.readBytes();
    }

    private long readLog() throws IOException {
        LogScrub.Turn turn =
                logScrub == null
                        ? new LogScrub.Turn(/* readBytes= */ 0, /* isComplete= */ true)
                        : logScrub.turn(TURN_BYTES);
        logBytes += turn.readBytes();
        if (turn.isComplete() && isPassOutdated) {
            endPass();
        } else if (turn.isComplete()) {
            endPass();
            metrics.countCleanPass(clock.wallMillis());
            // The files are intact, so forget earlier damage. Otherwise the other members would
            // treat this one as damaged for ever, and nothing would repair it.
            pageDamage.forget();
            foundDamage.clear();
            log.info(
                    "scrub found no damage",
                    "database-bytes",
                    pageBytes,
                    "log-bytes",
                    logBytes,
                    "took",
                    GoDuration.format(clock.monotonicNanos() - passStartNanos));
        }
        return turn.readBytes();
    }

    private void endPass() {
        releaseDiskTurn();
        isRunning = false;
        dueNanos = passStartNanos + intervalNanos;
        pageScrub = null;
        scrubbedBackend = null;
    }

    private void fail(Exception failure) {
        endPass();
        dueNanos = clock.monotonicNanos() + intervalNanos;
        if (isDamage(failure)) {
            // The scrub is a reader too. Discard its own finding, so that it is not reported twice.
            var _ = pageDamage.takeUnreportedDamage();
            report(String.valueOf(failure.getMessage()));
        } else {
            log.warn("scrub ended early", "error", String.valueOf(failure.getMessage()));
        }
    }

    private void report(String damage) {
        metrics.countDamage();
        foundDamage.record(damage);
    }

    private static boolean isDamage(Exception failure) {
        return DamageException.isDamage(failure)
                || (failure instanceof PosixException e && e.errno() == Errno.EIO);
    }

    @Override
    public void close() throws IOException {
        releaseDiskTurn();
        if (logScrub != null) {
            logScrub.close();
        }
    }
}
