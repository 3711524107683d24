package dev.plinth.server.audit;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.plinth.server.observability.Counter;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.Metrics;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * The lines of the audit log that wait to be written. Any thread adds them, and never waits for the
 * disk. One thread writes them.
 *
 * <p>If the disk is slow or full, up to {@value #WAITING_BYTES_MAX} bytes wait, besides the batch
 * that is being written. Further lines are dropped, and a single line reports their number.
 *
 * <p>That limit is for the main store. All keyspaces share a second limit, which is twice as high.
 * A keyspace may add lines until its own backlog equals the space that is still free, so one
 * keyspace alone can fill at most half of the shared limit. In each batch, a keyspace's first few
 * KiB are always accepted. So a keyspace that floods the log loses only its own lines.
 */
final class AuditQueue {
    static final int WAITING_BYTES_MAX = 4 << 20;

    /** Stands for the main store where the name of a keyspace is expected. */
    static final String MAIN = "";

    /** Each store may have this many bytes waiting, even if the shared limit is reached. */
    private static final int ASSURED_BYTES = 8 << 10;

    /**
     * A write that lasts longer than this counts as failing, because a pipe that nobody reads
     * blocks instead of reporting an error.
     */
    static final long HANG_NANOS = TimeUnit.SECONDS.toNanos(2);

    /** Makes the line that says how many of a store's lines were dropped. */
    interface LostCountFormatter {
        String format(String keyspace, long lines);
    }

    /** How many bytes one store has added since the last batch, and how many lines it has lost. */
    private static final class Backlog {
        private long bytes;
        private long lostLines;
    }

    /** Where the lines go. */
    interface Target {
        /** Writes all bytes. After a failure, the buffer has those that were not written. */
        void write(ByteBuffer bytes) throws IOException;
    }

    private final Target target;
    private final LostCountFormatter lostCountFormatter;
    private final LongSupplier nanoClock;
    private final Counter lostLines;
    private final Log log;

    // Guarded by this object's lock.
    private List<byte[]> waiting = new ArrayList<>();
    private Map<String, Backlog> backlogs = new HashMap<>();
    private long allKeyspacesBytes;
    private boolean isEnding;

    // Only for the thread that writes.
    private ByteBuffer unwritten = ByteBuffer.allocate(0);

    private volatile boolean isFailing;
    private volatile boolean isWriting;
    private volatile long writeBeganNanos;

    AuditQueue(
            Target target,
            LostCountFormatter lostCountFormatter,
            LongSupplier nanoClock,
            Metrics metrics,
            Log log) {
        this.nanoClock = nanoClock;
        this.target = target;
        this.lostCountFormatter = lostCountFormatter;
        this.log = log;
        this.lostLines =
                metrics.counter(
                        "plinth_audit_lost_lines_total",
                        "Lines that the audit log has dropped, because its disk was slow or full.");
        metrics.gauge(
                "plinth_audit_failing",
                "1 if the last write to the audit log has failed, or hangs.",
                () -> isFailing || hangs() ? 1 : 0);
    }

    private boolean hangs() {
        return isWriting && nanoClock.getAsLong() - writeBeganNanos > HANG_NANOS;
    }

    void add(String keyspace, String line) {
        byte[] bytes = line.getBytes(UTF_8);
        synchronized (this) {
            Backlog backlog = backlogs.computeIfAbsent(keyspace, _ -> new Backlog());
            boolean isMain = keyspace.equals(MAIN);
            long bytesMax = isMain ? WAITING_BYTES_MAX : 2L * WAITING_BYTES_MAX - allKeyspacesBytes;
            // The line that counts the lost lines comes last in its batch. To keep the order, a
            // store that has lost a line loses all further lines of the batch.
            if (backlog.lostLines > 0
                    || (backlog.bytes >= bytesMax
                            && backlog.bytes + bytes.length > ASSURED_BYTES)) {
                backlog.lostLines++;
                lostLines.increment();
                return;
            }
            if (waiting.isEmpty()) {
                notifyAll();
            }
            waiting.add(bytes);
            backlog.bytes += bytes.length;
            allKeyspacesBytes += isMain ? 0 : bytes.length;
        }
    }

    /**
     * Writes the waiting lines, beginning with the rest of a write that has failed.
     *
     * @return false if the target has failed; call this again later
     */
    boolean write() {
        writeBeganNanos = nanoClock.getAsLong();
        isWriting = true;
        try {
            if (unwritten.hasRemaining()) {
                target.write(unwritten);
            }
            unwritten = takeBatch();
            if (unwritten.hasRemaining()) {
                target.write(unwritten);
            }
        } catch (IOException e) {
            if (!isFailing) {
                log.error(
                        "cannot write the audit log; trying again",
                        "error",
                        String.valueOf(e.getMessage()));
            }
            isFailing = true;
            return false;
        } finally {
            isWriting = false;
        }
        if (isFailing) {
            log.info("the audit log can be written again");
        }
        isFailing = false;
        return true;
    }

    /**
     * Removes the waiting lines and returns them as one batch, which ends with the lines that count
     * the dropped ones.
     */
    private ByteBuffer takeBatch() {
        List<byte[]> taken;
        Map<String, Backlog> takenBacklogs;
        synchronized (this) {
            taken = waiting;
            takenBacklogs = backlogs;
            waiting = new ArrayList<>();
            backlogs = new HashMap<>();
            allKeyspacesBytes = 0;
        }
        long dropped = 0;
        for (Map.Entry<String, Backlog> each : takenBacklogs.entrySet()) {
            long lost = each.getValue().lostLines;
            if (lost > 0) {
                dropped += lost;
                taken.add(lostCountFormatter.format(each.getKey(), lost).getBytes(UTF_8));
            }
        }
        if (dropped > 0) {
            log.warn(
                    "the audit log has dropped lines, because its disk was slow or full",
                    "lines",
                    dropped);
        }
        ByteBuffer batch = ByteBuffer.allocate(taken.stream().mapToInt(line -> line.length).sum());
        taken.forEach(batch::put);
        return batch.flip();
    }

    /** Waits until there is something to write. Returns false after {@link #end}. */
    synchronized boolean awaitLines() throws InterruptedException {
        while (!isEnding && waiting.isEmpty() && !unwritten.hasRemaining()) {
            wait();
        }
        return !isEnding;
    }

    /** Makes {@link #awaitLines} return false. */
    synchronized void end() {
        isEnding = true;
        notifyAll();
    }
}
