package dev.plinth.server.backup;

import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.LongSupplier;

/**
 * Drives the backup of one replica by events. A follower has no steps, and an idle leader only a
 * few a day. Any thread.
 */
final class KeyspaceBackup {
    private static final long FAULT_PAUSE_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final Backup backup;
    private final BackupContext context;
    private final Progress progress;
    private final BackupLane uploads;
    private final BackupLane upkeep;
    private final AtomicBoolean isAnnouncementNew = new AtomicBoolean();
    private final CompletableFuture<Void> flushed = new CompletableFuture<>();
    private volatile boolean isAnnounced;
    private volatile boolean isStopping;

    KeyspaceBackup(Backup backup, Executor uploading, Executor keeping, BackupLane.Alarms alarms) {
        this.backup = backup;
        this.context = backup.context();
        this.progress = context.progress();
        this.uploads = new BackupLane(uploading, alarms, () -> guarded(this::upload));
        this.upkeep = new BackupLane(keeping, alarms, () -> guarded(this::keepUp));
        backup.onHurry(() -> {
            uploads.wake();
            upkeep.wake();
        });
    }

    Backup backup() {
        return backup;
    }

    /** Nothing is stored before this. */
    void announced() {
        isAnnouncementNew.set(true);
        isAnnounced = true;
        uploads.wake();
    }

    /** Checks the target without waiting for the end of the quiescence. */
    void checkSoon() {
        progress.isDoubted.set(true);
        upkeep.wake();
    }

    void leaderChanged() {
        if (isAnnounced) {
            uploads.wake();
        }
    }

    /** Call this after each entry. It does not block. */
    void applied() {
        Shift shift = progress.shift;
        if (shift == null) {
            return;
        }
        // The lag must also grow while all threads hang.
        if (progress.waitingSinceNanos == Progress.NEVER) {
            progress.waitingSinceNanos = context.clock().monotonicNanos();
        }
        if (context.journal().isFilling(shift.uploaded, context.schedule().objectBytes())) {
            uploads.wake();
        } else {
            uploads.wakeInTime();
        }
    }

    private long guarded(LongSupplier step) {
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

    private long upload() {
        if (isStopping) {
            backup.stop();
            flushed.complete(null);
            return Progress.NEVER;
        }
        if (isAnnouncementNew.getAndSet(false)) {
            backup.announced();
        }
        Shift before = progress.shift;
        boolean hasWorked = backup.upload();
        if (hasWorked || !Objects.equals(before, progress.shift)) {
            upkeep.wake();
        }
        long pauseNanos = backup.pauseUploads();
        return hasWorked ? 0 : pauseNanos;
    }

    private long keepUp() {
        boolean hasWorked = backup.keepUp();
        Shift shift = progress.shift;
        if (hasWorked
                || (shift != null
                        && (shift.isLost
                                || progress.wantedUpload.get()
                                        > shift.uploaded.moment().index()))) {
            uploads.wake();
        }
        long pauseNanos = backup.pauseUpkeep();
        return hasWorked ? 0 : pauseNanos;
    }

    /** Uploads the last changes. The result completes when no step uses the replica any more. */
    CompletableFuture<Void> stop() {
        isStopping = true;
        Shift shift = progress.shift;
        if (shift == null || context.journal().bytesAfter(shift.uploaded) == 0) {
            flushed.complete(null);
        } else {
            uploads.wake();
        }
        return CompletableFuture.allOf(
                upkeep.close().thenRun(backup::stopUpkeep),
                flushed.thenCompose(_ -> uploads.close()));
    }

    /** Gives up the last changes, after {@link #stop}. */
    void abandon() {
        flushed.complete(null);
    }
}
