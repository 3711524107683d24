package dev.plinth.server.http2;

import io.netty.util.concurrent.EventExecutor;
import io.netty.util.concurrent.Ticker;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Paces the pings with which grpc-go, and so etcd's client, measures the bandwidth. It sends one
 * when data arrives, unless the last one is still open. At a light load, each response and each
 * watch event would so cost both sides another wake-up, read and write.
 *
 * <p>The client uses the result only to widen its windows: the more data arrives before the
 * response, the wider. So a long transfer loses nothing. For the connection's event loop.
 */
final class BandwidthPings {
    /** What grpc-go puts into these pings. Those that check the connection are empty. */
    static final long CONTENT = 0x0204_1010_090e_0707L;

    /** A response waits until this much data has followed the last one, or this much time. */
    static final int PAUSE_BYTES = 128 << 10;

    static final long PAUSE_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final EventExecutor loop;
    private final Ticker clock;
    private final Runnable response;

    /** Set while a ping waits. */
    private @Nullable Future<?> timer;

    private long respondedNanos;
    private long sentBytes = PAUSE_BYTES;

    /**
     * @param response sends the response to such a ping
     */
    BandwidthPings(EventExecutor loop, Ticker clock, Runnable response) {
        this.loop = loop;
        this.clock = clock;
        this.response = response;
    }

    /** Takes over the response to a ping, or returns false. */
    boolean take(long content) {
        if (content != CONTENT || timer != null) {
            return false;
        }
        long leftNanos = PAUSE_NANOS - (clock.nanoTime() - respondedNanos);
        if (sentBytes >= PAUSE_BYTES || leftNanos <= 0) {
            respond();
        } else {
            timer = loop.schedule(this::respond, leftNanos, TimeUnit.NANOSECONDS);
        }
        return true;
    }

    /** Call this between two frames, when data has been written. */
    void sent(int bytes) {
        sentBytes += bytes;
        if (timer != null && sentBytes >= PAUSE_BYTES) {
            respond();
        }
    }

    private void respond() {
        stop();
        sentBytes = 0;
        respondedNanos = clock.nanoTime();
        response.run();
    }

    void stop() {
        if (timer != null) {
            timer.cancel(false);
            timer = null;
        }
    }
}
