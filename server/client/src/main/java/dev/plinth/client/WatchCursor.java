package dev.plinth.client;

import dev.plinth.client.engine.ResumableWatch;
import dev.plinth.client.engine.WatchMultiplexer;
import java.time.Duration;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * A watch that you read with {@link #next()}, which blocks. It survives the loss of servers and
 * delivers every change exactly once and in order. One thread at a time may read; any thread may
 * call {@link #close}.
 *
 * <p>Unread changes are buffered up to a limit in bytes. At the limit, the server stops sending to
 * this watch until the reader has caught up. Other watches are not affected.
 */
public final class WatchCursor implements AutoCloseable {
    private final WatchMultiplexer multiplexer;
    private final WatchQueue queue;
    private final ResumableWatch watch;

    WatchCursor(WatchMultiplexer multiplexer, WatchQueue queue, ResumableWatch watch) {
        this.multiplexer = multiplexer;
        this.queue = queue;
        this.watch = watch;
    }

    /**
     * Waits for the next signal: the watch's creation, a batch of changes, or a progress report.
     *
     * @throws EtcdException.Compacted if changes that were not delivered yet have been compacted:
     *     read the keys again and watch from the revision after that read
     * @throws EtcdException.Cancelled if the cursor or the client was closed, or the thread was
     *     interrupted
     * @throws EtcdException if the server rejects the watch
     */
    public WatchSignal next() {
        WatchSignal signal = take(/* nanosMax= */ -1);
        if (signal == null) {
            throw new IllegalStateException("an endless wait ended");
        }
        return signal;
    }

    /**
     * Waits a limited time for the next signal.
     *
     * @param timeout the time limit; a negative one counts as zero
     * @return empty if no signal arrived in time
     * @throws EtcdException like {@link #next()}
     */
    public Optional<WatchSignal> next(Duration timeout) {
        return Optional.ofNullable(take(Math.max(0, timeout.toNanos())));
    }

    /**
     * Returns the next signal, or null if none arrives in time. A negative {@code nanosMax} means
     * no time limit.
     */
    private @Nullable WatchSignal take(long nanosMax) {
        try {
            WatchSignal signal = queue.take(nanosMax);
            // The multiplexer pauses (parks) a watch whose queue is full. Taking a signal may have
            // made room.
            if (watch.isParked()) {
                multiplexer.resumeIfRoom(watch);
            }
            return signal;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw EtcdException.interrupted(e);
        }
    }

    /** Ends the watch and wakes a waiting reader. */
    @Override
    public void close() {
        queue.end(EtcdException.of(Reason.WATCH_CANCELED));
        multiplexer.cancel(watch);
    }
}
