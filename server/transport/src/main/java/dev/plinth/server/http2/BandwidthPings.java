package dev.plinth.server.http2;

import io.netty.util.concurrent.EventExecutor;
import io.netty.util.concurrent.Ticker;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Paces the pings with which grpc-go, and so etcd's client, measures the bandwidth. The client
 * sends a ping whenever data arrives, unless its last ping is unanswered. If the server answered at
 * once, each response and each watch event of a light load would cost both sides another wake-up,
 * read and write.
 *
 * <p>The client uses the result only to widen its windows: the more data arrives before the answer,
 * the wider they become. So delaying the answer does not slow down a long transfer. Only the
 * connection's event loop uses this class.
 */
final class BandwidthPings {
    /**
     * The payload that grpc-go puts into its bandwidth pings. Its keep-alive pings have zeros
     * instead.
     */
    static final long PAYLOAD = 0x0204_1010_090e_0707L;

    /**
     * The server answers a ping once it has sent this much data since its last answer, or once
     * {@link #ANSWER_AFTER_NANOS} have passed.
     */
    static final int ANSWER_AFTER_BYTES = 128 << 10;

    static final long ANSWER_AFTER_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final EventExecutor loop;
    private final Ticker clock;
    private final Runnable sendAnswer;

    /** Sends the delayed answer. Null unless a ping is waiting for its answer. */
    private @Nullable Future<?> timer;

    private long lastAnswerNanos;

    /**
     * The data sent since the last answer. It starts at the limit, so that the first ping is
     * answered at once.
     */
    private long sentBytes = ANSWER_AFTER_BYTES;

    /**
     * @param sendAnswer sends the answer to a bandwidth ping
     */
    BandwidthPings(EventExecutor loop, Ticker clock, Runnable sendAnswer) {
        this.loop = loop;
        this.clock = clock;
        this.sendAnswer = sendAnswer;
    }

    /** Answers a bandwidth ping, now or later. Returns false if the caller must answer the ping. */
    boolean tryHandle(long payload) {
        if (payload != PAYLOAD || timer != null) {
            return false;
        }
        long leftNanos = ANSWER_AFTER_NANOS - (clock.nanoTime() - lastAnswerNanos);
        if (sentBytes >= ANSWER_AFTER_BYTES || leftNanos <= 0) {
            answer();
        } else {
            timer = loop.schedule(this::answer, leftNanos, TimeUnit.NANOSECONDS);
        }
        return true;
    }

    /**
     * Counts response data that has been written, and answers a waiting ping once there is enough.
     * Call this only between two frames.
     */
    void onDataSent(int bytes) {
        sentBytes += bytes;
        if (timer != null && sentBytes >= ANSWER_AFTER_BYTES) {
            answer();
        }
    }

    private void answer() {
        cancelTimer();
        sentBytes = 0;
        lastAnswerNanos = clock.nanoTime();
        sendAnswer.run();
    }

    /** Cancels the delayed answer, if there is one. */
    void cancelTimer() {
        if (timer != null) {
            timer.cancel(false);
            timer = null;
        }
    }
}
