package dev.plinth.server.backup;

import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.LongSupplier;

/**
 * Runs the {@link Backup} of one keyspace's replica on shared threads. Events such as an applied
 * entry or a new leader start its steps. So a follower runs no steps, and an idle leader only a few
 * a day. Any thread.
 */
final class KeyspaceBackup {
    private static final long PAUSE_AFTER_FAILURE_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final Backup backup;
    private final BackupContext context;
    private final BackupProgress progress;
    private final BackupStepRunner uploads;
    private final BackupStepRunner maintenance;

    /** Whether the next upload step must still pass {@link #announced} on to the backup. */
    private final AtomicBoolean isAnnouncementPending = new AtomicBoolean();

    private final CompletableFuture<Void> lastUploadEnded = new CompletableFuture<>();
    private volatile boolean isAnnounced;
    private volatile boolean isStopping;

    KeyspaceBackup(
            Backup backup,
            Executor uploadThreads,
            Executor maintenanceThreads,
            BackupStepRunner.Timers timers) {
        this.backup = backup;
        this.context = backup.context();
        this.progress = context.progress();
        this.uploads =
                new BackupStepRunner(
                        uploadThreads, timers, () -> runAndLogFailure(this::uploadStep));
        this.maintenance =
                new BackupStepRunner(
                        maintenanceThreads, timers, () -> runAndLogFailure(this::maintenanceStep));
        backup.setThreadWaker(() -> {
            uploads.wake();
            maintenance.wake();
        });
    }

    Backup backup() {
        return backup;
    }

    /** Allows uploads. Call this once the replica has started and announced itself. */
    void announced() {
        isAnnouncementPending.set(true);
        isAnnounced = true;
        uploads.wake();
    }

    /** Asks for a check of the target now. An idle keyspace would otherwise wait for hours. */
    void checkSoon() {
        progress.isRecheckWanted.set(true);
        maintenance.wake();
    }

    /** Call this after a change of the leader, or of the main store's history ID. */
    void leaderChanged() {
        if (isAnnounced) {
            uploads.wake();
        }
    }

    /** Call this after each entry. It does not block. */
    void onEntryApplied() {
        WriterSession session = progress.session;
        if (session == null) {
            return;
        }
        // Start the clock for the lag here, so that it also grows while all upload threads hang.
        if (progress.waitingSinceNanos == BackupProgress.NEVER) {
            progress.waitingSinceNanos = context.clock().monotonicNanos();
        }
        if (context.journal()
                .needsEarlyUpload(session.uploadedUpTo, context.schedule().objectBytes())) {
            uploads.wake();
        } else {
            uploads.wakeUnlessScheduled();
        }
    }

    private long runAndLogFailure(LongSupplier step) {
        try {
            return step.getAsLong();
        } catch (RuntimeException | Error e) {
            if (!isStopping) {
                context.metrics().failures.increment();
                context.log().error("a step of the backup has failed", e);
            }
            return PAUSE_AFTER_FAILURE_NANOS;
        }
    }

    /** Does one step of the uploads, and returns the nanoseconds until the next one. */
    private long uploadStep() {
        if (isStopping) {
            backup.stop();
            lastUploadEnded.complete(null);
            return BackupProgress.NEVER;
        }
        if (isAnnouncementPending.getAndSet(false)) {
            backup.onMemberAnnounced();
        }
        WriterSession before = progress.session;
        long failuresBefore = context.metrics().failures.value();
        boolean didWork = backup.upload();
        // While uploads fail, the maintenance must look for expired objects.
        if (didWork
                || !Objects.equals(before, progress.session)
                || context.metrics().failures.value() > failuresBefore) {
            maintenance.wake();
        }
        long pauseNanos = backup.endUploadStep();
        return didWork ? 0 : pauseNanos;
    }

    /** Does one step of the maintenance, and returns the nanoseconds until the next one. */
    private long maintenanceStep() {
        boolean didWork = backup.maintain();
        WriterSession session = progress.session;
        if (didWork
                || (session != null
                        && (session.isSegmentLost
                                || session.isOwnerInDoubt
                                || progress.wantedUploadIndex.get()
                                        > session.uploadedUpTo.moment().index()))) {
            uploads.wake();
        }
        long pauseNanos = backup.endMaintenanceStep();
        return didWork ? 0 : pauseNanos;
    }

    /** Uploads the last changes. The result completes when no step uses the replica any more. */
    CompletableFuture<Void> stop() {
        isStopping = true;
        WriterSession session = progress.session;
        if (session == null || context.journal().bytesAfter(session.uploadedUpTo) == 0) {
            lastUploadEnded.complete(null);
        } else {
            uploads.wake();
        }
        return CompletableFuture.allOf(
                maintenance.close().thenRun(backup::stopMaintenance),
                lastUploadEnded.thenCompose(_ -> uploads.close()));
    }

    /** Stops waiting for the upload of the last changes. Call this after {@link #stop}. */
    void abandon() {
        lastUploadEnded.complete(null);
    }
}
