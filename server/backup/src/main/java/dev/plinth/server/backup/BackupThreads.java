package dev.plinth.server.backup;

import dev.plinth.server.observability.Log;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * Runs the main store's {@link Backup} on two threads. One uploads changes. The other does the
 * maintenance: it makes full copies, checks the target, merges deltas and deletes expired objects.
 * The member waits for these threads only when it stops.
 */
public final class BackupThreads implements AutoCloseable {
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

    /**
     * How long a shutdown waits for the last heartbeat, which is a log entry without effect. It
     * records until when the cluster had its final state. It cannot be committed if the other
     * members have stopped.
     */
    private static final long HEARTBEAT_WAIT_SECONDS = 1;

    private final Backup backup;
    private final Log log;
    private final Thread uploadThread = thread("backup-changes", this::uploadChanges);
    private final Thread maintenanceThread = thread("backup-copies", this::runMaintenance);
    private volatile boolean isStopping;

    public BackupThreads(Backup backup, Log log) {
        this.backup = backup;
        this.log = log;
    }

    private static Thread thread(String name, Runnable work) {
        return Thread.ofPlatform().name(name).daemon().unstarted(work);
    }

    /**
     * Starts the threads. They wait until this member has announced itself to the cluster ({@link
     * Backup#onMemberAnnounced}).
     */
    public void start() {
        uploadThread.start();
        maintenanceThread.start();
    }

    private void uploadChanges() {
        while (!isStopping) {
            if (!backup.upload()) {
                LockSupport.parkNanos(POLL_NANOS);
            }
        }
        backup.beginStop()
                .exceptionally(_ -> null)
                .completeOnTimeout(null, HEARTBEAT_WAIT_SECONDS, TimeUnit.SECONDS)
                .join();
        backup.stop();
    }

    private void runMaintenance() {
        // Warn early if this member could not use the target as a leader.
        backup.warnIfTargetUnusable();
        while (!isStopping) {
            boolean hasWorked = backup.maintain();
            if (!hasWorked) {
                LockSupport.parkNanos(POLL_NANOS);
            }
        }
    }

    /**
     * Uploads the last changes, and stops the threads. A thread that hangs in a call to the target
     * is left behind. It holds none of the member's resources.
     */
    @Override
    public void close() {
        stop(BackupExtension.STOP_WAIT);
    }

    /** Like {@link #close}, but waits this long for each thread. */
    void stop(Duration wait) {
        isStopping = true;
        LockSupport.unpark(uploadThread);
        LockSupport.unpark(maintenanceThread);
        try {
            if (!(uploadThread.join(wait) && maintenanceThread.join(wait))) {
                log.warn("the target of the backup does not respond; stopping without it");
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }
}
