package dev.plinth.server.backup;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.server.backup.archive.Archive;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Does the leader's work on the backup other than uploading changes. It checks the <em>target</em>
 * (the directory or bucket with the backup), makes full copies, merges <em>deltas</em> (the objects
 * with changes) and deletes expired objects. One thread uses it.
 */
final class BackupMaintenance {
    /** The key under which a failing check is listed in {@link BackupProgress#problems}. */
    static final String CHECK_PROBLEM_KEY = "check the target";

    private static final String COPY_PROBLEM_KEY = "make a full copy";
    private static final long PAUSE_NANOS_MAX = TimeUnit.SECONDS.toNanos(10);
    private static final long POLL_NANOS = TimeUnit.SECONDS.toNanos(1);

    /**
     * The objects that do the work for one {@link WriterSession}, which is the time in which this
     * member writes to one folder of the target.
     */
    private final class SessionWorkers {
        private final WriterSession session;
        private final BackupVerifier verifier;
        private final Copier copier;
        private final DeltaMerger merger;
        private final Retention retention;
        private final HistorySurvey survey;

        SessionWorkers(WriterSession session) {
            DeltaWriter writer = new DeltaWriter(archive, context);
            this.session = session;
            this.verifier = new BackupVerifier(session, archive, writer, context);
            this.copier = new Copier(session, backend, archive, context, this::onCopyFinished);
            this.merger = new DeltaMerger(session, archive, writer, context);
            this.retention = new Retention(session, archive, context, /* isExpiryOnly= */ false);
            this.survey = new HistorySurvey(session, archive, context, suspectedSegments);
        }

        private void onCopyFinished() {
            verifier.checkSoon();
            retention.runSoon();
        }

        /**
         * Does one step of each kind of work. A failure of one kind does not stop the others: if a
         * copy fails for lack of space, a deletion may make room for it.
         */
        boolean doWork(boolean mayExpire) {
            boolean hasWorked = surveyBackoff.attempt(survey::doWork);
            hasWorked |= copyBackoff.attempt(copier::doWork);
            hasWorked |= checkBackoff.attempt(verifier::doWork);
            hasWorked |= mergeBackoff.attempt(merger::merge);
            hasWorked |= deleteMergedBackoff.attempt(merger::deleteReplaced);
            // Delete nothing before the copier has looked for an unfinished copy to resume, because
            // the parts of that copy may seem abandoned. Expiry also gives way to the other work,
            // except while a copy is in progress.
            if (mayExpire
                    && !copier.isWaitingForPermit()
                    && (!hasWorked || copier.copyInProgress() != null)) {
                hasWorked |=
                        expiryBackoff.attempt(() ->
                                retention.doWork(
                                        copier.copyInProgress(), isShortOfRoom, steadyNanos()));
            }
            return hasWorked;
        }
    }

    private final Supplier<Backend> backend;
    private final Archive archive;
    private final BackupContext context;
    private final RetryBackoff checkBackoff;
    private final RetryBackoff copyBackoff;
    private final RetryBackoff mergeBackoff;
    private final RetryBackoff deleteMergedBackoff;
    private final RetryBackoff expiryBackoff;
    private final RetryBackoff surveyBackoff;
    private final List<RetryBackoff> backoffs;
    private final Set<String> suspectedSegments = new HashSet<>();
    private @Nullable SessionWorkers workers;

    // The expiry in a BackupProgress.expiryOnlySession. Both are null while there is none.
    private @Nullable WriterSession expiryOnlySession;
    private @Nullable Retention retentionWithoutWriter;

    /** Whether uploads or copies failed at the last step. */
    private boolean isShortOfRoom;

    /** The wall clock minus the monotonic clock at the last step. A change shows a jump. */
    private long lastClockOffsetMillis;

    /** When the wall clock has last jumped ahead, or else when this object was created. */
    private long steadySinceNanos;

    private boolean hasJumped;

    BackupMaintenance(Supplier<Backend> backend, Archive archive, BackupContext context) {
        this.backend = backend;
        this.archive = archive;
        this.context = context;
        long pause = Math.min(PAUSE_NANOS_MAX, context.pace().checkIntervalNanos());
        this.checkBackoff = new RetryBackoff(CHECK_PROBLEM_KEY, pause, context);
        this.copyBackoff = new RetryBackoff(COPY_PROBLEM_KEY, pause, context);
        this.mergeBackoff = new RetryBackoff("merge changes", pause, context);
        // A bucket with a retention policy may refuse for days, and each request costs money.
        long longPause = Retention.periodNanos(context.pace());
        this.deleteMergedBackoff = new RetryBackoff("delete merged changes", longPause, context);
        this.expiryBackoff = new RetryBackoff("delete expired objects", longPause, context);
        this.surveyBackoff = new RetryBackoff("look for other histories", pause, context);
        this.backoffs =
                List.of(
                        checkBackoff,
                        copyBackoff,
                        mergeBackoff,
                        deleteMergedBackoff,
                        expiryBackoff,
                        surveyBackoff);
        this.lastClockOffsetMillis = clockOffsetMillis();
        this.steadySinceNanos = context.clock().monotonicNanos();
    }

    /** Does one step of each kind of work that is due. Returns whether there was any. */
    boolean doWork() {
        boolean isClockTrusted = checkClock();
        WriterSession current = context.progress().session;
        if (workers != null && !workers.session.equals(current)) {
            stop();
            workers = null;
            backoffs.forEach(RetryBackoff::reset);
        }
        if (workers == null && current != null) {
            workers = new SessionWorkers(current);
        }
        // If this member's data may be corrupt, the newest copies may be corrupt too, even those
        // from before the alarm. So keep the older copies. The retention of a provisional member
        // may never come into force.
        boolean mayExpire =
                isClockTrusted
                        && !context.leadership().mayHaveCorruptData()
                        && !context.leadership().isProvisional();
        noteFailingWrites();
        boolean hasWorked = expireWithoutWriter(mayExpire);
        hasWorked |= workers != null && !workers.session.isSegmentLost && workers.doWork(mayExpire);
        context.progress().copiedParts = workers == null ? -1 : workers.copier.storedPartCount();
        return hasWorked;
    }

    private void noteFailingWrites() {
        Map<String, String> problems = context.progress().problems;
        boolean wasShortOfRoom = isShortOfRoom;
        isShortOfRoom =
                problems.containsKey(Uploader.PROBLEM_KEY)
                        || problems.containsKey(COPY_PROBLEM_KEY);
        if (wasShortOfRoom && !isShortOfRoom) {
            // Deletions may have failed for the same reason, and their pause can be long.
            expiryBackoff.reset();
        }
    }

    /** Deletes expired objects while the target refuses a label. Returns whether it did a step. */
    private boolean expireWithoutWriter(boolean mayExpire) {
        WriterSession current = context.progress().expiryOnlySession;
        if (!Objects.equals(current, expiryOnlySession)) {
            expiryOnlySession = current;
            retentionWithoutWriter =
                    current == null
                            ? null
                            : new Retention(current, archive, context, /* isExpiryOnly= */ true);
            expiryBackoff.reset();
        }
        Retention retention = retentionWithoutWriter;
        return mayExpire
                && retention != null
                && expiryBackoff.attempt(() ->
                        retention.doWork(
                                /* copyInProgress= */ null,
                                /* isShortOfRoom= */ true,
                                steadyNanos()));
    }

    /** The time until the next step, unless an upload wakes the maintenance earlier. */
    long pauseNanos() {
        if (workers == null) {
            return BackupProgress.NEVER;
        }
        if (workers.copier.copyInProgress() != null || workers.copier.isWaitingForPermit()) {
            return POLL_NANOS;
        }
        long nanos =
                Math.min(workers.verifier.nanosUntilNextCheck(), workers.retention.nanosUntilRun());
        if (isShortOfRoom) {
            nanos = Math.min(nanos, context.pace().settleNanos());
        }
        if (workers.merger.hasPendingDeletions()) {
            nanos = Math.min(nanos, context.pace().checkIntervalNanos());
        }
        for (RetryBackoff each : backoffs) {
            nanos = Math.min(nanos, each.nanosLeft());
        }
        return Math.max(POLL_NANOS, nanos);
    }

    /**
     * Releases the permit of a copy in progress. Permits limit how many keyspaces make a copy at a
     * time.
     */
    void stop() {
        if (workers != null) {
            workers.copier.releasePermit();
        }
    }

    /**
     * Returns whether the wall clock can be trusted. It is distrusted for a while after it has
     * jumped ahead by more than the backup's heartbeat interval. Such a clock would make everything
     * look expired, so it gets time to be corrected.
     */
    private boolean checkClock() {
        long offset = clockOffsetMillis();
        if (offset - lastClockOffsetMillis > context.pace().heartbeatsToMillis(1)) {
            hasJumped = true;
            steadySinceNanos = context.clock().monotonicNanos();
        }
        lastClockOffsetMillis = offset;
        return !hasJumped || steadyNanos() >= Retention.periodNanos(context.pace());
    }

    private long steadyNanos() {
        return context.clock().monotonicNanos() - steadySinceNanos;
    }

    private long clockOffsetMillis() {
        return context.clock().wallMillis()
                - TimeUnit.NANOSECONDS.toMillis(context.clock().monotonicNanos());
    }
}
