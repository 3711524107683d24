package dev.plinth.server.backup;

import dev.plinth.server.observability.Log;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/** The two threads of a backup. Nothing else in the member ever waits for them, except its stop. */
public final class BackupThreads implements AutoCloseable {
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

    /** How long a shutdown waits for the last upload. */
    private static final Duration STOP_WAIT = Duration.ofSeconds(4);

    /** How much of that may go to the last heartbeat. The other members may have stopped. */
    private static final long HEARTBEAT_WAIT_SECONDS = 1;

    private final Backup backup;
    private final Log log;
    private final Thread changes = thread("backup-changes", this::uploadChanges);
    private final Thread copies = thread("backup-copies", this::keepUp);
    private volatile boolean isStopping;

    public BackupThreads(Backup backup, Log log) {
        this.backup = backup;
        this.log = log;
    }

    private static Thread thread(String name, Runnable work) {
        return Thread.ofPlatform().name(name).daemon().unstarted(work);
    }

    /** Starts the threads. They wait for {@link Backup#announced}. */
    public void start() {
        changes.start();
        copies.start();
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

    private void keepUp() {
        backup.probe();
        while (!isStopping) {
            if (!backup.keepUp()) {
                LockSupport.parkNanos(POLL_NANOS);
            }
        }
    }

    /**
     * A thread that hangs in a call to the target is left behind. It holds nothing of the member.
     */
    @Override
    public void close() {
        isStopping = true;
        LockSupport.unpark(changes);
        LockSupport.unpark(copies);
        try {
            if (!(changes.join(STOP_WAIT) && copies.join(STOP_WAIT))) {
                log.warn("the target of the backup does not respond; stopping without it");
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }
}
