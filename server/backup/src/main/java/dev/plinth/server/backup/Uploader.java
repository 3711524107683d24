package dev.plinth.server.backup;

import dev.plinth.server.backup.archive.Archive;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Uploads changes from the member's journal to the backup's target while this member leads. Each
 * upload is one object, a <em>delta</em>. A {@link WriterSession} records the target's folder (the
 * <em>segment</em>) that gets the deltas, and how far the uploads have come. One thread.
 *
 * <p>Only committed entries are uploaded. So a deposed leader does no harm: its deltas overlap with
 * those of its successor, and say the same.
 */
final class Uploader {
    /** The key under which failing uploads are listed in {@link BackupProgress#problems}. */
    static final String PROBLEM_KEY = "upload changes";

    private static final long RETRY_PAUSE_NANOS_MAX = TimeUnit.SECONDS.toNanos(2);
    private static final long KEYSPACE_RETRY_PAUSE_NANOS_MAX = TimeUnit.SECONDS.toNanos(10);
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

    private final Archive archive;
    private final SegmentChooser segmentChooser;
    private final BackupContext context;
    private final Journal journal;
    private final BackupProgress progress;
    private final DeltaWriter writer;
    private final RetryBackoff retries;

    /**
     * The log index from which the entries are unique to this cluster. Someone may have cloned the
     * data directories before this process started, and such a clone shares the earlier entries.
     * The index is at or after the entry with which this process has announced itself. It is {@code
     * Long.MAX_VALUE} until {@link #allowUploads}.
     */
    private volatile long firstUniqueIndex = Long.MAX_VALUE;

    private long lastUploadNanos;
    private long lastActivityNanos;
    private CompletableFuture<Void> heartbeat = CompletableFuture.completedFuture(null);

    Uploader(Archive archive, SegmentChooser segmentChooser, BackupContext context) {
        this.archive = archive;
        this.segmentChooser = segmentChooser;
        this.context = context;
        this.journal = context.journal();
        this.progress = context.progress();
        this.writer = new DeltaWriter(archive, context);
        this.retries =
                new RetryBackoff(
                        PROBLEM_KEY,
                        Math.min(
                                context.pace().isForKeyspace()
                                        ? KEYSPACE_RETRY_PAUSE_NANOS_MAX
                                        : RETRY_PAUSE_NANOS_MAX,
                                context.pace().checkIntervalNanos()),
                        context);
    }

    /**
     * Allows uploads. Call this once the member has applied the entry with which it announces its
     * name and URLs after a start. Any thread.
     */
    void allowUploads() {
        // The journal's end is not enough. A member whose attributes have not changed gets here
        // once it has applied the term's empty entry, which the journal leaves out.
        Journal.Place end = journal.awaitEnd();
        long applied = Math.max(journal.appliedIndex(), end == null ? 0 : end.moment().index());
        // A keyspace's replica announces nothing when it restarts, so only its next entry is
        // certainly new.
        firstUniqueIndex = context.pace().isForKeyspace() ? applied + 1 : applied;
    }

    /** The time until the next step, unless an entry or a change of the leader comes first. */
    long pauseNanos() {
        if (!context.leadership().leads() || firstUniqueIndex == Long.MAX_VALUE) {
            return BackupProgress.NEVER;
        }
        WriterSession current = progress.session;
        if (retries.nanosLeft() != BackupProgress.NEVER) {
            return Math.max(POLL_NANOS, retries.nanosLeft());
        }
        if (current == null) {
            return POLL_NANOS;
        }
        return journal.bytesAfter(current.uploadedUpTo) == 0
                ? BackupProgress.NEVER
                : context.nanosLeft(context.schedule().intervalNanos(), lastUploadNanos);
    }

    /** Does one step, if one is due. Returns whether it did. */
    boolean doWork() {
        WriterSession last = progress.session;
        boolean leads =
                last == null
                        ? context.leadership().leads()
                        : last.isStillLeader(context.leadership());
        if (!leads || firstUniqueIndex == Long.MAX_VALUE) {
            flushAndEndSession();
            return false;
        }
        if (last != null && (last.isOwnerInDoubt || last.isMainIdOutdated(context))) {
            flush();
            progress.session = null;
        }
        WriterSession current = dropSessionIfLost();
        updateLag(current);
        return retries.attempt(() -> current == null ? beginSession() : uploadIfDue(current));
    }

    /**
     * Ends the session if its segment has vanished from the target. Returns the session that
     * remains; null if there is none.
     */
    private @Nullable WriterSession dropSessionIfLost() {
        WriterSession current = progress.session;
        if (current == null || !current.isSegmentLost) {
            return current;
        }
        context.metrics().losses.increment();
        segmentChooser.onSegmentLost(current);
        progress.session = null;
        return null;
    }

    /** Uploads all changes so far, unless the target fails. */
    void flush() {
        WriterSession current = progress.session;
        Journal.Place end = current == null || current.isSegmentLost ? null : journal.awaitEnd();
        if (current != null && end != null) {
            boolean hasUploaded = true;
            while (hasUploaded && current.uploadedUpTo.position() < end.position()) {
                hasUploaded = retries.attempt(() -> upload(current));
            }
        }
    }

    /** Uploads what is left, because there may be no successor, and ends the session. */
    void flushAndEndSession() {
        flush();
        segmentChooser.cancel();
        retries.reset();
        progress.session = null;
        progress.waitingSinceNanos = BackupProgress.NEVER;
        progress.unverifiedSinceNanos = BackupProgress.NEVER;
    }

    /**
     * Records since when changes have waited for their upload, and since when the uploads have not
     * been known to be restorable.
     */
    private void updateLag(@Nullable WriterSession current) {
        long now = context.clock().monotonicNanos();
        if (current != null) {
            progress.waitingSinceNanos =
                    journal.bytesAfter(current.uploadedUpTo) == 0
                            ? BackupProgress.NEVER
                            : Math.min(progress.waitingSinceNanos, now);
        }
        if (progress.areUploadsRestorable()) {
            progress.unverifiedSinceNanos = BackupProgress.NEVER;
        } else if (progress.unverifiedSinceNanos == BackupProgress.NEVER) {
            progress.unverifiedSinceNanos = Math.min(progress.waitingSinceNanos, now);
        }
    }

    private boolean beginSession() throws IOException {
        WriterSession newSession = segmentChooser.step(firstUniqueIndex);
        lastActivityNanos = context.clock().monotonicNanos();
        // The first upload need not wait for the interval.
        lastUploadNanos = lastActivityNanos - context.schedule().intervalNanos();
        progress.session = newSession;
        return newSession != null;
    }

    private boolean uploadIfDue(WriterSession current) throws IOException {
        BackupSchedule schedule = context.schedule();
        if (journal.bytesAfter(current.uploadedUpTo) == 0) {
            proposeHeartbeatIfDue();
            return false;
        }
        boolean isDue =
                context.hasPassed(schedule.intervalNanos(), lastUploadNanos)
                        || journal.needsEarlyUpload(current.uploadedUpTo, schedule.objectBytes())
                        || progress.wantedUploadIndex.get() > current.uploadedUpTo.moment().index();
        return isDue && upload(current);
    }

    /**
     * Proposes a log entry without effect if the cluster has been idle. Without an entry now and
     * then, an idle cluster's backup would look like one that stopped.
     */
    private void proposeHeartbeatIfDue() {
        long pause = Math.max(context.pace().heartbeatNanos(), context.schedule().intervalNanos());
        if (!context.pace().isForKeyspace()
                && heartbeat.isDone()
                && context.hasPassed(pause, lastActivityNanos)) {
            lastActivityNanos = context.clock().monotonicNanos();
            heartbeat = context.leadership().catchUp();
        }
    }

    private boolean upload(WriterSession current) throws IOException {
        long startNanos = context.clock().monotonicNanos();
        Journal.Place from = current.uploadedUpTo;
        long bytes = journal.bytesAfter(from);
        DeltaWriter.Written written = writer.write(current.segment, from, bytes);
        if (written == null) {
            context.log()
                    .warn(
                            "the backup has a gap, because changes did not fit into --backup-buffer-bytes",
                            "history",
                            current.label.history(),
                            "last-revision",
                            from.moment().revision());
            progress.session = null;
            return false;
        }
        if (context.pace().checksEachUpload()) {
            current.requireSegmentStillExists(archive);
        }
        current.uploadedUpTo = written.end();
        current.deltaCount.incrementAndGet();
        lastActivityNanos = startNanos;
        if (written.end().position() == from.position() + bytes) {
            lastUploadNanos = startNanos;
            // The delta had all waiting changes, so any that wait now have come during this upload.
            progress.waitingSinceNanos = startNanos;
        }
        updateLag(current);
        return true;
    }
}
