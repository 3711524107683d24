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
final class KeepAlive {
    /** How many pings may come too early before the connection ends. */
    private static final int STRIKES_MAX = 2;

    /** The least time between two pings of a client that has no streams. */
    private static final long IDLE_PING_PAUSE_NANOS = TimeUnit.HOURS.toNanos(2);

    /** Like etcd, the server sends at most one ping per second, whatever the settings say. */
    private static final long SILENCE_NANOS_MIN = TimeUnit.SECONDS.toNanos(1);

    private final ConnectionSettings settings;
    private final EventExecutor loop;
    private final Ticker clock;
    private final Runnable ping;
    private final Runnable giveUp;
    private @Nullable Future<?> timer;

    /** When the client last sent anything. */
    private long heardNanos;

    private boolean isPingUnanswered;
    private long lastPingNanos;

    /** The value of {@code turnsTaken} at the client's previous ping; -1 before its first. */
    private long turnsAtLastPing = -1;

    private int strikes;

    /**
     * @param ping sends a ping to the client
     * @param giveUp closes the connection
     */
    KeepAlive(
            ConnectionSettings settings,
            EventExecutor loop,
            Ticker clock,
            Runnable ping,
            Runnable giveUp) {
        this.settings = settings;
        this.loop = loop;
        this.clock = clock;
        this.ping = ping;
        this.giveUp = giveUp;
        heard();
        if (settings.silenceNanos() > 0 && settings.pingResponseNanos() > 0) {
            checkSilence();
        }
    }

    /** Call this when the client has sent anything. That also counts as the response to a ping. */
    void heard() {
        heardNanos = clock.nanoTime();
        isPingUnanswered = false;
    }

    private void checkSilence() {
        if (isPingUnanswered) {
            giveUp.run();
            return;
        }
        long silentNanos = clock.nanoTime() - heardNanos;
        long nanos = Math.max(settings.silenceNanos(), SILENCE_NANOS_MIN) - silentNanos;
        if (nanos <= 0) {
            isPingUnanswered = true;
            ping.run();
            nanos = settings.pingResponseNanos();
        }
        timer = loop.schedule(this::checkSilence, nanos, TimeUnit.NANOSECONDS);
    }

    /**
     * Counts a ping of the client. A client may always send one ping after each part of a response,
     * because clients measure the bandwidth that way.
     *
     * @param turnsTaken changes whenever the server sends a part of a response
     * @throws Http2Exception if the client pings too often
     */
    void pinged(boolean hasStreams, long turnsTaken) throws Http2Exception {
        if (settings.pingPauseNanos() == 0) {
            return;
        }
        // heard() was called for the read that contains this ping, so heardNanos is its time.
        long pauseNanos = heardNanos - lastPingNanos;
        lastPingNanos = heardNanos;
        if (turnsTaken != turnsAtLastPing) {
            turnsAtLastPing = turnsTaken;
            strikes = 0;
        } else if (pauseNanos < (hasStreams ? settings.pingPauseNanos() : IDLE_PING_PAUSE_NANOS)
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
