package dev.plinth.server.observability;

import java.io.IOException;
import java.io.OutputStream;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongFunction;

/**
 * A queue of log lines in front of one output of the log, its <i>target</i>. A thread of its own
 * writes them, so that nobody who logs waits for a pipe that is not read or a disk that hangs. Each
 * write must be one whole line.
 *
 * <p>If more than {@value #WAITING_BYTES_MAX} bytes wait, the older half is dropped, because the
 * newest lines may tell why a process has ended. Lines that the target refuses are dropped too.
 * Once the target works again, it gets a notice that says how many lines were dropped. Thread-safe.
 */
final class LogQueue extends OutputStream {
    static final int WAITING_BYTES_MAX = 2 << 20;

    private final OutputStream target;
    private final LongFunction<byte[]> dropNotice;
    private final Counter dropped;
    private final ThreadFactory threads;
    private final ReentrantLock lock = new ReentrantLock();
    private final Condition hasLines = lock.newCondition();
    private final Condition isIdle = lock.newCondition();

    // Guarded by the lock.
    private final ArrayDeque<byte[]> waitingLines = new ArrayDeque<>();
    private long waitingBytes;
    private long unreportedDrops;
    private boolean isWriting;
    private boolean hasWriter;

    /**
     * Creates an empty queue.
     *
     * @param dropNotice makes the line that reports how many lines were dropped
     * @param threads makes the writing thread when the first line arrives. That thread ends when it
     *     is interrupted
     */
    LogQueue(
            OutputStream target,
            LongFunction<byte[]> dropNotice,
            Counter dropped,
            ThreadFactory threads) {
        this.target = target;
        this.dropNotice = dropNotice;
        this.dropped = dropped;
        this.threads = threads;
    }

    @Override
    public void write(int one) {
        write(new byte[] {(byte) one}, 0, 1);
    }

    @Override
    public void write(byte[] bytes, int offset, int length) {
        byte[] line = Arrays.copyOfRange(bytes, offset, offset + length);
        lock.lock();
        try {
            waitingLines.add(line);
            waitingBytes += length;
            if (waitingBytes > WAITING_BYTES_MAX) {
                keepNewest(WAITING_BYTES_MAX / 2);
            }
            hasLines.signal();
            if (!hasWriter) {
                threads.newThread(this::writeLines).start();
                hasWriter = true;
            }
        } finally {
            lock.unlock();
        }
    }

    /** Drops the oldest lines until at most this many bytes wait. The newest one always stays. */
    void keepNewest(long bytes) {
        lock.lock();
        try {
            while (waitingBytes > bytes && waitingLines.size() > 1) {
                waitingBytes -= waitingLines.remove().length;
                unreportedDrops++;
                dropped.increment();
            }
        } finally {
            lock.unlock();
        }
    }

    /**
     * Waits until the target has taken or refused all lines.
     *
     * @return what remains of {@code nanos}; 0 or less if the wait has timed out
     */
    long awaitWritten(long nanos) throws InterruptedException {
        lock.lock();
        try {
            long left = nanos;
            while (left > 0 && (isWriting || !waitingLines.isEmpty())) {
                left = isIdle.awaitNanos(left);
            }
            return left;
        } finally {
            lock.unlock();
        }
    }

    private void writeLines() {
        try {
            for (long dropsToReport = 0; ; ) {
                byte[] line;
                lock.lock();
                try {
                    isWriting = false;
                    while (waitingLines.isEmpty()) {
                        isIdle.signalAll();
                        hasLines.await();
                    }
                    isWriting = true;
                    line = waitingLines.remove();
                    waitingBytes -= line.length;
                    dropsToReport += unreportedDrops;
                    unreportedDrops = 0;
                } finally {
                    lock.unlock();
                }
                dropsToReport = deliver(line, dropsToReport);
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }

    /**
     * Writes a line, after a notice about dropped lines if there are any to report. Returns how
     * many dropped lines no notice has reported yet.
     */
    private long deliver(byte[] line, long dropsToReport) {
        long stillUnreported =
                dropsToReport > 0 && !tryWrite(dropNotice.apply(dropsToReport)) ? dropsToReport : 0;
        if (tryWrite(line)) {
            return stillUnreported;
        }
        dropped.increment();
        return stillUnreported + 1;
    }

    /** Writes a line to the target. Returns false if that fails. */
    private boolean tryWrite(byte[] line) {
        try {
            target.write(line);
            target.flush();
            return true;
        } catch (IOException | RuntimeException _) {
            // There is no other log in which to report the failure.
            return false;
        }
    }
}
