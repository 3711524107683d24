package dev.plinth.server.http2;

import io.netty.handler.codec.http2.Http2Error;
import io.netty.handler.codec.http2.Http2Exception;
import io.netty.util.concurrent.Ticker;
import java.util.concurrent.TimeUnit;

/**
 * Ends a connection whose client floods the server with useless frames. These are settings, empty
 * frames, requests for new streams beyond the limit of concurrent streams, and frames that violate
 * the protocol, so that the server must reset their stream. A flood would slow down the other
 * clients of the same event loop.
 *
 * <p>It also limits the control frames that wait for a client that does not read, and the bytes
 * that the server discards after it has ended a connection.
 */
final class FloodGuard {
    /**
     * The maximum number of useless frames that a client may send on a connection within a second.
     */
    static final int USELESS_FRAMES_MAX = 1000;

    /**
     * A frame that violates the protocol counts as this many useless frames, because a correct
     * client sends no such frame.
     */
    static final int VIOLATION_WEIGHT = 10;

    /**
     * The maximum number of control frames that may wait while the client does not read from its
     * socket. These are resets, window updates, and the responses to pings and settings.
     */
    static final int UNREAD_CONTROL_FRAMES_MAX = 10_000;

    /**
     * How many bytes the server reads and discards after it has ended a connection. If it read
     * nothing, the kernel would spend much time on a receive buffer full of small packets. Only a
     * client that sends large packets reaches this limit, and a buffer full of those costs the
     * kernel little.
     */
    static final long DISCARDED_BYTES_MAX = 16 << 20;

    static final long PERIOD_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** The reason that the client is given. */
    static final String TOO_MANY_FRAMES = "too_many_frames";

    private final Ticker clock;
    private int uselessFrames;
    private long periodStartNanos;
    private long discardedBytes;
    private int unreadControlFrames;

    FloodGuard(Ticker clock) {
        this.clock = clock;
        this.periodStartNanos = clock.nanoTime();
    }

    /**
     * Counts {@code weight} useless frames.
     *
     * @throws Http2Exception if the limit was exceeded within a second
     */
    void countUselessFrames(int weight) throws Http2Exception {
        uselessFrames += weight;
        if (uselessFrames <= USELESS_FRAMES_MAX) {
            return;
        }
        long now = clock.nanoTime();
        if (now - periodStartNanos < PERIOD_NANOS) {
            throw flood();
        }
        periodStartNanos = now;
        uselessFrames = weight;
    }

    /**
     * Records that the server writes a control frame. The frame counts toward {@link
     * #UNREAD_CONTROL_FRAMES_MAX} only if the socket is full.
     */
    void countControlFrame(boolean isSocketWritable) {
        if (!isSocketWritable) {
            unreadControlFrames++;
        }
    }

    /**
     * Resets the count of waiting control frames. Call this when the socket becomes writable again,
     * which shows that the client reads.
     */
    void resetControlFrameCount() {
        unreadControlFrames = 0;
    }

    /**
     * Checks the count of waiting control frames. Call this after each read.
     *
     * @throws Http2Exception if too many control frames wait in memory
     */
    void checkControlFrameCount() throws Http2Exception {
        if (unreadControlFrames > UNREAD_CONTROL_FRAMES_MAX) {
            throw flood();
        }
    }

    /**
     * Counts bytes that have arrived after the server ended the connection. Returns whether to go
     * on reading and discarding them.
     */
    boolean mayDiscard(int bytes) {
        discardedBytes += bytes;
        return discardedBytes < DISCARDED_BYTES_MAX;
    }

    private static Http2Exception flood() {
        return Http2Exception.connectionError(Http2Error.ENHANCE_YOUR_CALM, TOO_MANY_FRAMES);
    }
}
