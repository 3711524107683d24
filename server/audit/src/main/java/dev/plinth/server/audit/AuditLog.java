package dev.plinth.server.audit;

import dev.plinth.server.clients.activity.CallObserver;
import dev.plinth.server.clients.activity.CallObservers;
import dev.plinth.server.clients.activity.EndedCall;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.config.LogRotation;
import dev.plinth.server.files.WriteAccess;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.observability.RotatingFile;
import dev.plinth.walio.io.Clock;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import org.jspecify.annotations.Nullable;

/**
 * The audit log of a member and its keyspaces. The thread that ends a call makes its line, and a
 * separate thread writes the lines. No call ever waits for the file: see {@link AuditQueue}.
 */
public final class AuditLog implements AutoCloseable {
    /** Lines collect for this long, so that a busy member writes many with one system call. */
    private static final long BATCH_MILLIS = 10;

    private static final long RETRY_MILLIS = 500;

    /** A disk that hangs must not keep the member from stopping. */
    private static final Duration CLOSE_WAIT = Duration.ofSeconds(2);

    private final Clock clock;
    private final AuditFile file;
    private final AuditQueue queue;
    private final Log log;
    private final Thread writer =
            Thread.ofPlatform().name("audit-log").daemon().unstarted(this::run);

    private AuditLog(Clock clock, AuditFile file, Metrics metrics, Log log) {
        this.clock = clock;
        this.file = file;
        this.queue =
                new AuditQueue(
                        file,
                        (keyspace, lines) ->
                                AuditLineFormatter.formatLostCount(keyspace, lines, clock),
                        clock::monotonicNanos,
                        metrics,
                        log);
        this.log = log;
    }

    /** Throws if {@link #open} would, and creates nothing. */
    static void checkWritable(Path path) throws StartException {
        String obstacle = WriteAccess.obstacleForFile(path);
        if (obstacle != null) {
            throw new StartException("--audit-log: cannot open " + path + ": " + obstacle);
        }
    }

    /**
     * Opens the file.
     *
     * @param rotation when to rename the file and begin a new one; null to leave that to another
     *     program
     * @throws StartException if the file cannot be opened
     */
    static AuditFile open(Path path, @Nullable LogRotation rotation, Clock clock)
            throws StartException {
        try {
            return rotation == null
                    ? new AuditFile(path, /* bytesMax= */ Long.MAX_VALUE, () -> {})
                    : new AuditFile(
                            path, rotation.fileBytesMax(), () -> rotate(path, rotation, clock));
        } catch (IOException e) {
            throw new StartException("--audit-log: cannot open " + path + ": " + reason(e), e);
        }
    }

    /** Starts the thread that writes to the file. The caller closes the file after this log. */
    static AuditLog start(AuditFile file, Metrics metrics, Clock clock, Log log) {
        AuditLog audit = new AuditLog(clock, file, metrics, log);
        audit.writer.start();

        return audit;
    }

    private static String reason(IOException e) {
        return switch (e) {
            case NoSuchFileException _ -> "its folder does not exist";
            case AccessDeniedException _ -> "permission denied";
            case FileSystemException refusal when refusal.getReason() != null ->
                    refusal.getReason();
            default -> String.valueOf(e.getMessage());
        };
    }

    private static void rotate(Path path, LogRotation rotation, Clock clock) throws IOException {
        try (RotatingFile rotating =
                new RotatingFile(
                        path,
                        rotation,
                        () -> Instant.ofEpochMilli(clock.wallMillis()),
                        ZoneId.systemDefault(),
                        task -> Thread.ofVirtual().name("log-rotation").start(task))) {
            rotating.rotate();
        }
    }

    /**
     * Logs the calls of a store from now on.
     *
     * @param keyspace empty for the main store
     */
    public void observe(ServiceContext services, String keyspace) {
        CallObservers observers = services.measurements().observers();
        AuditLineFormatter formatter =
                new AuditLineFormatter(
                        keyspace, observers, services.state().auth()::hasUser, clock);
        observers.add(
                new CallObserver() {
                    @Override
                    public void onCallEnded(EndedCall call) {
                        String line = formatter.format(call);
                        if (line != null) {
                            queue.add(keyspace, line);
                        }
                    }
                });
    }

    private void run() {
        try {
            while (queue.awaitLines()) {
                Thread.sleep(queue.write() ? BATCH_MILLIS : RETRY_MILLIS);
            }
            if (!queue.write()) {
                log.error("the last lines of the audit log are lost");
            }
            file.sync();
        } catch (IOException | InterruptedException e) {
            log.error("failed to stop", e, "part", "audit log");
        }
    }

    /** Writes the remaining lines, and syncs the file. */
    @Override
    public void close() {
        queue.end();
        try {
            if (!writer.join(CLOSE_WAIT)) {
                log.error("the last lines of the audit log are lost, because its disk hangs");
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }
}
