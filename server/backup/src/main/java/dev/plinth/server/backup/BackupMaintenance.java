package dev.plinth.server.backup;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.server.backup.archive.Archive;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Does the leader's work on the backup other than uploading changes. It checks the target, makes
 * full copies, merges deltas and deletes expired objects. One thread uses it.
 */
final class BackupMaintenance {
    /** The key under which a failing check is listed in {@link BackupProgress#problems}. */
    static final String CHECK = "check the target";

    private static final long PAUSE_NANOS_MAX = TimeUnit.SECONDS.toNanos(10);
    private static final long POLL_NANOS = TimeUnit.SECONDS.toNanos(1);

    /**
     * The objects that do the work for one {@link WriterSession}, which is the time in which this
     * member writes to one folder of the target.
     */
    private final class Duties {
        private final WriterSession session;
        private final BackupVerifier verifier;
        private final Copier copier;
        private final DeltaMerger merger;
        private final Retention retention;

        Duties(WriterSession session) {
            DeltaWriter writer = new DeltaWriter(archive, context);
            this.session = session;
            this.verifier = new BackupVerifier(session, archive, writer, context);
            this.copier = new Copier(session, backend, archive, context, this::copied);
            this.merger = new DeltaMerger(session, archive, writer, context);
            this.retention = new Retention(session, archive, context);
        }

        private void copied() {
            verifier.checkSoon();
            retention.runSoon();
        }

        /**
         * Does one step of each kind of work. Each goes on while another fails, because a deletion
         * may make room for a copy.
         */
        boolean doWork(boolean mayExpire) {
            boolean hasWorked = copying.attempt(copier::doWork);
            hasWorked |= checking.attempt(verifier::doWork);
            hasWorked |= merging.attempt(merger::merge);
            hasWorked |= deletingMerged.attempt(merger::deleteReplaced);
            // Delete nothing before the copier has looked for an unfinished copy to resume, because
            // the parts of that copy may seem abandoned.
            if (mayExpire && !copier.isWaiting() && (!hasWorked || copier.running() != null)) {
                hasWorked |= expiring.attempt(() -> retention.doWork(copier.running()));
            }
            return hasWorked;
        }
    }

    private final Supplier<Backend> backend;
    private final Archive archive;
    private final BackupContext context;
    private final RetryBackoff checking;
    private final RetryBackoff copying;
    private final RetryBackoff merging;
    private final RetryBackoff deletingMerged;
    private final RetryBackoff expiring;
    private @Nullable Duties duties;

    /** The wall clock minus the monotonic clock at the last step. A change shows a jump. */
    private long offsetMillis;

    private long lastJumpNanos;
    private boolean hasJumped;

    BackupMaintenance(Supplier<Backend> backend, Archive archive, BackupContext context) {
        this.backend = backend;
        this.archive = archive;
        this.context = context;
        long pause = Math.min(PAUSE_NANOS_MAX, context.pace().checkNanos());
        this.checking = new RetryBackoff(CHECK, pause, context);
        this.copying = new RetryBackoff("make a full copy", pause, context);
        this.merging = new RetryBackoff("merge changes", pause, context);
        // A bucket with a retention policy may refuse for days, and each request costs money.
        long longPause = Retention.periodNanos(context.pace());
        this.deletingMerged = new RetryBackoff("delete merged changes", longPause, context);
        this.expiring = new RetryBackoff("delete expired objects", longPause, context);
        this.offsetMillis = offsetMillis();
    }

    /** Does one step of each kind of work that is due. Returns whether there was any. */
    boolean doWork() {
        boolean isClockTrusted = checkClock();
        WriterSession current = context.progress().session;
        if (duties != null && !duties.session.equals(current)) {
            stop();
            duties = null;
            List.of(checking, copying, merging, deletingMerged, expiring)
                    .forEach(RetryBackoff::forget);
        }
        if (duties == null && current != null) {
            duties = new Duties(current);
        }
        // If the alarm CORRUPT suspects this member, its keys may have been wrong before the alarm,
        // and so may the newest copies. The older copies must then stay.
        boolean mayExpire = isClockTrusted && !context.member().isSuspect();
        boolean hasWorked = duties != null && !duties.session.isLost && duties.doWork(mayExpire);
        context.progress().copiedParts = duties == null ? -1 : duties.copier.parts();
        return hasWorked;
    }

    /** The time until the next step, unless an upload wakes the maintenance earlier. */
    long pauseNanos() {
        if (duties == null) {
            return BackupProgress.NEVER;
        }
        if (duties.copier.running() != null || duties.copier.isWaiting()) {
            return POLL_NANOS;
        }
        long nanos = duties.verifier.pauseNanos();
        if (duties.merger.hasDeletionsAhead()) {
            nanos = Math.min(nanos, context.pace().checkNanos());
        }
        for (RetryBackoff each : List.of(checking, copying, merging, deletingMerged, expiring)) {
            nanos = Math.min(nanos, each.nanosLeft());
        }
        return Math.max(POLL_NANOS, nanos);
    }

    /** Releases the permit of a copy in progress, so that another keyspace can make a copy. */
    void stop() {
        if (duties != null) {
            duties.copier.releasePermit();
        }
    }

    /**
     * Notes whether the wall clock has jumped ahead by more than a heartbeat interval, and returns
     * false for a while after that. Such a clock would make everything look expired, so it gets
     * time to be corrected.
     */
    private boolean checkClock() {
        long offset = offsetMillis();
        if (offset - offsetMillis > context.pace().beatsMillis(1)) {
            hasJumped = true;
            lastJumpNanos = context.clock().monotonicNanos();
        }
        offsetMillis = offset;
        return !hasJumped
                || context.hasPassed(Retention.periodNanos(context.pace()), lastJumpNanos);
    }

    private long offsetMillis() {
        return context.clock().wallMillis()
                - TimeUnit.NANOSECONDS.toMillis(context.clock().monotonicNanos());
    }
}
