package dev.plinth.server.backup;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.server.backup.archive.Archive;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** All that a leader does besides uploading changes: check, copy, merge and delete. One thread. */
final class Upkeep {
    /** The name of the checks among the {@link Progress#problems}. */
    static final String CHECK = "check the target";

    private static final long PAUSE_NANOS_MAX = TimeUnit.SECONDS.toNanos(10);
    private static final long POLL_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** The work for one shift. */
    private final class Duties {
        private final Shift shift;
        private final Auditor auditor;
        private final Copier copier;
        private final Merger merger;
        private final Retention retention;

        Duties(Shift shift) {
            PieceWriter writer = new PieceWriter(archive, context);
            this.shift = shift;
            this.auditor = new Auditor(shift, archive, writer, context);
            this.copier = new Copier(shift, backend, archive, context, this::copied);
            this.merger = new Merger(shift, archive, writer, context);
            this.retention = new Retention(shift, archive, context);
        }

        private void copied() {
            auditor.checkSoon();
            retention.runSoon();
        }

        /** Each goes on while another fails: deleting may be what makes room for a copy. */
        boolean doWork(boolean mayExpire) {
            boolean hasWorked = copying.attempt(copier::doWork);
            hasWorked |= checking.attempt(auditor::doWork);
            hasWorked |= merging.attempt(merger::merge);
            hasWorked |= replacing.attempt(merger::deleteReplaced);
            // Not before the copier has looked for parts to resume, which may seem abandoned.
            if (mayExpire && !copier.isWaiting() && (!hasWorked || copier.running() != null)) {
                hasWorked |= expiring.attempt(() -> retention.doWork(copier.running()));
            }
            return hasWorked;
        }
    }

    private final Supplier<Backend> backend;
    private final Archive archive;
    private final BackupContext context;
    private final Retries checking;
    private final Retries copying;
    private final Retries merging;
    private final Retries replacing;
    private final Retries expiring;
    private @Nullable Duties duties;

    /** The wall clock less the monotonic one. */
    private long offsetMillis;

    private long jumpNanos;
    private boolean hasJumped;

    Upkeep(Supplier<Backend> backend, Archive archive, BackupContext context) {
        this.backend = backend;
        this.archive = archive;
        this.context = context;
        long pause = Math.min(PAUSE_NANOS_MAX, context.pace().checkNanos());
        this.checking = new Retries(CHECK, pause, context);
        this.copying = new Retries("make a full copy", pause, context);
        this.merging = new Retries("merge changes", pause, context);
        // A bucket with a retention policy may refuse for days, and each request costs money.
        long longPause = Retention.periodNanos(context.pace());
        this.replacing = new Retries("delete merged changes", longPause, context);
        this.expiring = new Retries("delete expired objects", longPause, context);
        this.offsetMillis = offsetMillis();
    }

    /** Does one step of each kind of work that is due. Returns whether there was any. */
    boolean doWork() {
        boolean isClockTrusted = watchClock();
        Shift current = context.progress().shift;
        if (duties != null && !duties.shift.equals(current)) {
            stop();
            duties = null;
            List.of(checking, copying, merging, replacing, expiring).forEach(Retries::forget);
        }
        if (duties == null && current != null) {
            duties = new Duties(current);
        }
        boolean hasWorked = duties != null && !duties.shift.isLost && duties.doWork(isClockTrusted);
        context.progress().copiedParts = duties == null ? -1 : duties.copier.parts();
        return hasWorked;
    }

    /** The time until the next step, unless the uploads move first. */
    long pauseNanos() {
        if (duties == null) {
            return Progress.NEVER;
        }
        if (duties.copier.running() != null || duties.copier.isWaiting()) {
            return POLL_NANOS;
        }
        long nanos = duties.auditor.pauseNanos();
        if (duties.merger.hasDeletionsAhead()) {
            nanos = Math.min(nanos, context.pace().checkNanos());
        }
        for (Retries each : List.of(checking, copying, merging, replacing, expiring)) {
            nanos = Math.min(nanos, each.nanosLeft());
        }
        return Math.max(POLL_NANOS, nanos);
    }

    /** Gives back what a copy in progress has taken from the member. */
    void stop() {
        if (duties != null) {
            duties.copier.leavePlace();
        }
    }

    /**
     * A clock that has jumped ahead would make everything look expired, so give it time to return.
     */
    private boolean watchClock() {
        long offset = offsetMillis();
        if (offset - offsetMillis > context.pace().beatsMillis(1)) {
            hasJumped = true;
            jumpNanos = context.clock().monotonicNanos();
        }
        offsetMillis = offset;
        return !hasJumped || context.hasPassed(Retention.periodNanos(context.pace()), jumpNanos);
    }

    private long offsetMillis() {
        return context.clock().wallMillis()
                - TimeUnit.NANOSECONDS.toMillis(context.clock().monotonicNanos());
    }
}
