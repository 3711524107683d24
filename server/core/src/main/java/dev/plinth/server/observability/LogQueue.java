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
 * <p>If more than {@value #WAITING_BYTES_MAX} bytes wait, the older half is dropped: the last lines
 * tell why a process has ended. Lines that the target refuses are dropped too. Once the target
 * takes a line again, a notice with their number stands in their place. Thread-safe.
 */
final class LogQueue extends OutputStream {
    static final int WAITING_BYTES_MAX = 2 << 20;

    private final OutputStream target;
    private final LongFunction<byte[]> notice;
    private final Counter dropped;
    private final ThreadFactory threads;
    private final ReentrantLock lock = new ReentrantLock();
    private final Condition hasLines = lock.newCondition();
    private final Condition isIdle = lock.newCondition();

    // Guarded by the lock.
    private final ArrayDeque<byte[]> waiting = new ArrayDeque<>();
    private long waitingBytes;
    private long unreported;
    private boolean isWriting;
    private boolean hasWriter;

    /**
     * Creates an empty queue.
     *
     * @param notice makes the line that stands for a number of dropped ones
     * @param threads makes the writing thread when the first line arrives. That thread ends when it
     *     is interrupted
     */
    LogQueue(
            OutputStream target,
            LongFunction<byte[]> notice,
            Counter dropped,
            ThreadFactory threads) {
        this.target = target;
        this.notice = notice;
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
            waiting.add(line);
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
            while (waitingBytes > bytes && waiting.size() > 1) {
                waitingBytes -= waiting.remove().length;
                unreported++;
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
            while (left > 0 && (isWriting || !waiting.isEmpty())) {
                left = isIdle.awaitNanos(left);
            }
            return left;
        } finally {
            lock.unlock();
        }
    }

    private void writeLines() {
        try {
            for (long missing = 0; ; ) {
                byte[] line;
                lock.lock();
                try {
                    isWriting = false;
                    while (waiting.isEmpty()) {
                        isIdle.signalAll();
                        hasLines.await();
                    }
                    isWriting = true;
                    line = waiting.remove();
                    waitingBytes -= line.length;
                    missing += unreported;
                    unreported = 0;
                } finally {
                    lock.unlock();
                }
                missing = deliver(line, missing);
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }

    /**
     * Writes a line, after a notice about the {@code missing} lines if there are any. Returns how
     * many dropped lines no notice has reported yet.
     */
    private long deliver(byte[] line, long missing) {
        long stillMissing = missing > 0 && !tryWrite(notice.apply(missing)) ? missing : 0;
        if (tryWrite(line)) {
            return stillMissing;
        }
        dropped.increment();
        return stillMissing + 1;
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
