package dev.plinth.server.http2;

import io.netty.handler.codec.http2.Http2Error;
import io.netty.handler.codec.http2.Http2Exception;
import io.netty.util.concurrent.EventExecutor;
import io.netty.util.concurrent.Ticker;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Applies gRPC's keep-alive rules to a connection: the server pings a silent client, and
 * disconnects a client that pings too often. Only the connection's event loop uses this class.
 */
final class PingPolicy {
    /** How many pings may come too early before the connection ends. */
    private static final int STRIKES_MAX = 2;

    /** The least time between two pings of a client that has no streams. */
    private static final long IDLE_PING_INTERVAL_NANOS = TimeUnit.HOURS.toNanos(2);

    /** Like etcd, the server sends at most one ping per second, whatever the settings say. */
    private static final long SILENCE_NANOS_MIN = TimeUnit.SECONDS.toNanos(1);

    private final ConnectionSettings settings;
    private final EventExecutor loop;
    private final Ticker clock;
    private final Runnable sendPing;
    private final Runnable closeConnection;
    private @Nullable Future<?> timer;

    /** When the client last sent anything. */
    private long lastReadNanos;

    private boolean isPingUnanswered;
    private long lastClientPingNanos;

    /**
     * The {@code sendCount} that {@link #onPing} got for the client's previous ping; -1 before its
     * first.
     */
    private long sendCountAtLastPing = -1;

    private int strikes;

    PingPolicy(
            ConnectionSettings settings,
            EventExecutor loop,
            Ticker clock,
            Runnable sendPing,
            Runnable closeConnection) {
        this.settings = settings;
        this.loop = loop;
        this.clock = clock;
        this.sendPing = sendPing;
        this.closeConnection = closeConnection;
        onRead();
        if (settings.keepAliveIntervalNanos() > 0 && settings.keepAliveTimeoutNanos() > 0) {
            checkSilence();
        }
    }

    /** Call this when the client has sent anything. That also counts as the response to a ping. */
    void onRead() {
        lastReadNanos = clock.nanoTime();
        isPingUnanswered = false;
    }

    private void checkSilence() {
        if (isPingUnanswered) {
            closeConnection.run();
            return;
        }
        long silentNanos = clock.nanoTime() - lastReadNanos;
        long delayNanos =
                Math.max(settings.keepAliveIntervalNanos(), SILENCE_NANOS_MIN) - silentNanos;
        if (delayNanos <= 0) {
            isPingUnanswered = true;
            sendPing.run();
            delayNanos = settings.keepAliveTimeoutNanos();
        }
        timer = loop.schedule(this::checkSilence, delayNanos, TimeUnit.NANOSECONDS);
    }

    /**
     * Counts a ping of the client. A client may always send one ping after each part of a response,
     * because clients measure the bandwidth that way.
     *
     * @param sendCount changes whenever the server sends a part of a response
     * @throws Http2Exception if the client pings too often
     */
    void onPing(boolean hasStreams, long sendCount) throws Http2Exception {
        if (settings.minPingIntervalNanos() == 0) {
            return;
        }
        // onRead() was called for the read that contains this ping, so lastReadNanos is its time.
        long intervalNanos = lastReadNanos - lastClientPingNanos;
        lastClientPingNanos = lastReadNanos;
        if (sendCount != sendCountAtLastPing) {
            sendCountAtLastPing = sendCount;
            strikes = 0;
        } else if (intervalNanos
                        < (hasStreams ? settings.minPingIntervalNanos() : IDLE_PING_INTERVAL_NANOS)
                && ++strikes > STRIKES_MAX) {
            throw Http2Exception.connectionError(Http2Error.ENHANCE_YOUR_CALM, "too_many_pings");
        }
    }

    void stop() {
        if (timer != null) {
            timer.cancel(false);
        }
    }
}
