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
    private static final long FAULT_PAUSE_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final Backup backup;
    private final BackupContext context;
    private final BackupProgress progress;
    private final BackupStepRunner uploads;
    private final BackupStepRunner maintenance;
    private final AtomicBoolean isAnnouncementNew = new AtomicBoolean();
    private final CompletableFuture<Void> flushed = new CompletableFuture<>();
    private volatile boolean isAnnounced;
    private volatile boolean isStopping;

    KeyspaceBackup(
            Backup backup,
            Executor uploadThreads,
            Executor maintenanceThreads,
            BackupStepRunner.Alarms alarms) {
        this.backup = backup;
        this.context = backup.context();
        this.progress = context.progress();
        this.uploads =
                new BackupStepRunner(
                        uploadThreads, alarms, () -> runAndLogFailure(this::uploadStep));
        this.maintenance =
                new BackupStepRunner(
                        maintenanceThreads, alarms, () -> runAndLogFailure(this::maintenanceStep));
        backup.onHurry(() -> {
            uploads.wake();
            maintenance.wake();
        });
    }

    Backup backup() {
        return backup;
    }

    /** Allows uploads. Call this once the replica has started and announced itself. */
    void announced() {
        isAnnouncementNew.set(true);
        isAnnounced = true;
        uploads.wake();
    }

    /** Asks for a check of the target now. An idle keyspace would otherwise wait for hours. */
    void checkSoon() {
        progress.isRecheckWanted.set(true);
        maintenance.wake();
    }

    void leaderChanged() {
        if (isAnnounced) {
            uploads.wake();
        }
    }

    /** Call this after each entry. It does not block. */
    void applied() {
        WriterSession session = progress.session;
        if (session == null) {
            return;
        }
        // Start the clock for the lag here, so that it also grows while all upload threads hang.
        if (progress.waitingSinceNanos == BackupProgress.NEVER) {
            progress.waitingSinceNanos = context.clock().monotonicNanos();
        }
        if (context.journal().isFilling(session.uploaded, context.schedule().objectBytes())) {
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
            return FAULT_PAUSE_NANOS;
        }
    }

    /** Does one step of the uploads, and returns the nanoseconds until the next one. */
    private long uploadStep() {
        if (isStopping) {
            backup.stop();
            flushed.complete(null);
            return BackupProgress.NEVER;
        }
        if (isAnnouncementNew.getAndSet(false)) {
            backup.announced();
        }
        WriterSession before = progress.session;
        boolean hasWorked = backup.upload();
        if (hasWorked || !Objects.equals(before, progress.session)) {
            maintenance.wake();
        }
        long pauseNanos = backup.pauseUploads();
        return hasWorked ? 0 : pauseNanos;
    }

    /** Does one step of the maintenance, and returns the nanoseconds until the next one. */
    private long maintenanceStep() {
        boolean hasWorked = backup.keepUp();
        WriterSession session = progress.session;
        if (hasWorked
                || (session != null
                        && (session.isLost
                                || progress.wantedUpload.get()
                                        > session.uploaded.moment().index()))) {
            uploads.wake();
        }
        long pauseNanos = backup.pauseMaintenance();
        return hasWorked ? 0 : pauseNanos;
    }

    /** Uploads the last changes. The result completes when no step uses the replica any more. */
    CompletableFuture<Void> stop() {
        isStopping = true;
        WriterSession session = progress.session;
        if (session == null || context.journal().bytesAfter(session.uploaded) == 0) {
            flushed.complete(null);
        } else {
            uploads.wake();
        }
        return CompletableFuture.allOf(
                maintenance.close().thenRun(backup::stopMaintenance),
                flushed.thenCompose(_ -> uploads.close()));
    }

    /** Stops waiting for the upload of the last changes. Call this after {@link #stop}. */
    void abandon() {
        flushed.complete(null);
    }
}
