package dev.plinth.server.backup;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.Copy;
import dev.plinth.server.backup.archive.Failures;
import dev.plinth.server.backup.archive.Moment;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.Metrics;
import dev.plinth.walio.io.Clock;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The continuous backup of one store on one member. It has no threads, and works in steps. One
 * thread calls {@link #upload}, and another calls {@link #maintain}, so that a long copy does not
 * delay the upload of changes. {@link BackupThreads} does that for the main store, and {@link
 * KeyspaceBackup} for a keyspace.
 */
public final class Backup {
    /**
     * What a backup takes from its member.
     *
     * @param random must be safe for several threads
     */
    public record MemberParts(
            BackupLeadership leadership,
            Supplier<Backend> backend,
            Clock clock,
            RandomGenerator random,
            Metrics metrics,
            Log log) {}

    /**
     * What the backups of a member's keyspaces share.
     *
     * @param main the main store's member
     * @param mainId gives the main store's history ID without waiting; empty while it has none
     * @param mainArchive the backup of the main store, for reading
     * @param copyPermits has one permit for each full copy that may be in progress. The number of
     *     copies is limited because each holds a part of the database in memory
     */
    record Shared(
            BackupLeadership main,
            Supplier<String> mainId,
            Archive mainArchive,
            Semaphore copyPermits) {}

    private final BackupContext context;
    private final BackupProgress progress;
    private final Archive archive;
    private final SegmentChooser segmentChooser;
    private final Uploader uploader;
    private final BackupMaintenance maintenance;
    private final Archive maintenanceArchive;
    private volatile Runnable wakeThreads = () -> {};

    /**
     * @param archives makes a new archive on each call, because each writing thread needs its own
     */
    public Backup(
            Journal journal,
            Supplier<Archive> archives,
            BackupSchedule schedule,
            MemberParts member) {
        this(journal, archives, schedule, member, /* shared= */ null);
    }

    Backup(
            Journal journal,
            Supplier<Archive> archives,
            BackupSchedule schedule,
            MemberParts member,
            @Nullable Shared shared) {
        progress = new BackupProgress(member.leadership(), member.clock(), schedule.pace());
        context =
                new BackupContext(
                        member.leadership(),
                        journal,
                        schedule,
                        member.clock(),
                        member.random(),
                        progress,
                        new BackupMetrics(member.metrics(), member.leadership(), progress),
                        member.log(),
                        shared);
        archive = archives.get();
        segmentChooser = new SegmentChooser(archive, context);
        uploader = new Uploader(archive, segmentChooser, context);
        maintenanceArchive = archives.get();
        maintenance = new BackupMaintenance(member.backend(), maintenanceArchive, context);
    }

    BackupContext context() {
        return context;
    }

    /**
     * Sets the action with which {@link #requestBackupNow} wakes the threads that run the steps.
     */
    void setThreadWaker(Runnable waker) {
        wakeThreads = waker;
    }

    /** Frees the buffers of the uploads, and returns the time until their next step. */
    long endUploadStep() {
        archive.dropBuffer();
        return uploader.pauseNanos();
    }

    /** Frees the buffers of the maintenance, and returns the time until its next step. */
    long endMaintenanceStep() {
        maintenanceArchive.dropBuffer();
        return maintenance.pauseNanos();
    }

    /**
     * Releases the permit of a copy in progress. Call this after the last step of the maintenance.
     */
    void stopMaintenance() {
        maintenance.stop();
    }

    /**
     * Allows uploads. Call this once the member has applied the entry with which it announces its
     * name and URLs after a start. Any thread.
     */
    public void onMemberAnnounced() {
        uploader.allowUploads();
    }

    /**
     * Lists the target, and logs a warning if this member could not use it. So a follower reveals a
     * wrong setting before it becomes the leader. This also loads the classes that a leader needs.
     */
    public void warnIfTargetUnusable() {
        try {
            var _ = archive.segments();
            segmentChooser.requireKeyIfEncrypted();
        } catch (IOException | RuntimeException | LinkageError e) {
            context.log().warn("cannot use the target of the backup", "error", Failures.text(e));
        }
    }

    /** Does a step of the uploads, if one is due. Returns whether it did. */
    public boolean upload() {
        return uploader.doWork();
    }

    /**
     * Does a step of the maintenance, if one is due: it copies, checks, merges or deletes objects.
     * Returns whether it did.
     */
    public boolean maintain() {
        return maintenance.doWork();
    }

    /**
     * Uploads all changes so far, and proposes a last heartbeat. A heartbeat is a log entry without
     * effect, which records until when the cluster had this state. Only for the thread of the
     * uploads.
     */
    public CompletableFuture<Void> beginStop() {
        uploader.flush();
        return progress.session != null && context.leadership().leads()
                ? context.leadership().catchUp()
                : CompletableFuture.completedFuture(null);
    }

    /** Uploads what is left. Only for the thread of the uploads. */
    public void stop() {
        uploader.flushAndEndSession();
    }

    /**
     * Asks for all writes that have been acknowledged so far to be uploaded and checked, without
     * waiting for the intervals. Any thread; it waits for the log, but not for the target.
     *
     * @param withCopy whether to make a full copy too
     * @return the index that the {@link #status} will reach
     * @throws IOException if the cluster commits nothing
     */
    public long requestBackupNow(boolean withCopy) throws IOException {
        // A follower may have acknowledged a write that this member has not applied yet.
        BackupLeadership.await(context.leadership().catchUp());
        Journal.Place end = context.journal().awaitEnd();
        if (end == null) {
            throw new IOException("this member has just received a snapshot; try again");
        }
        long index = end.moment().index();
        if (withCopy) {
            progress.requestedCopyIndex.accumulateAndGet(index, Math::max);
        }
        progress.wantedCheckIndex.accumulateAndGet(index, Math::max);
        progress.wantedUploadIndex.accumulateAndGet(index, Math::max);
        wakeThreads.run();
        return index;
    }

    /** Returns the state for {@code plinth ctl backup status}. Any thread. */
    public BackupStatus status() {
        WriterSession session = progress.session;
        WriterSession.CheckResult lastCheck = progress.lastCheck();
        Moment restorable = progress.newestRestorable();
        Copy copy = lastCheck == null ? null : lastCheck.copy();
        Moment checked = lastCheck == null ? null : lastCheck.restorableUpTo();
        return new BackupStatus(
                context.leadership().leads(),
                session == null ? "" : session.label.history(),
                archive.keyId(),
                restorable == null ? 0 : restorable.revision(),
                restorable == null ? "" : restorable.time(),
                progress.lagSeconds(),
                lastCheck == null ? -1 : progress.secondsSince(lastCheck.startedNanos()),
                checked == null ? 0 : checked.index(),
                copy == null ? "" : copy.end().time(),
                copy == null ? 0 : copy.start().index(),
                progress.copiedParts,
                progress.problems.entrySet().stream()
                        .map(problem -> "cannot " + problem.getKey() + ": " + problem.getValue())
                        .toList(),
                progress.otherHistories());
    }
}
