package dev.plinth.server.replication.peer;

import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import dev.plinth.server.handshake.HandshakeErrors;
import dev.plinth.server.replication.peer.http.PeerHttp;
import dev.plinth.server.replication.peer.http.PeerUrl;
import dev.plinth.server.state.cluster.MemberIds;
import io.netty.channel.EventLoop;
import io.netty.util.concurrent.ScheduledFuture;
import java.time.Duration;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.format.DateTimeParseException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Sends an HTTP request to another member every four seconds, and measures the round trip and the
 * offset of that member's clock. Warns the operator if the clocks differ or the member does not
 * respond.
 */
final class Prober {
    private static final long PERIOD_NANOS = 4_000_000_000L;
    private static final long WARNING_PAUSE_NANOS = 30_000_000_000L;
    private static final int RESPONSE_BYTES_MAX = 4096;
    private static final Duration DRIFT_MAX = Duration.ofSeconds(1);

    private final long memberId;
    private final UrlPicker urls;
    private final PeerContext peerContext;
    private final PeerMetrics metrics;
    private final PeerHttp http;

    /** The moving average of the round-trip times. */
    private volatile double smoothedRoundTripNanos;

    private long lastWarningNanos;
    private volatile @Nullable ScheduledFuture<?> probeTask;

    Prober(long memberId, UrlPicker urls, PeerContext peerContext, PeerMetrics metrics) {
        this.memberId = memberId;
        this.urls = urls;
        this.peerContext = peerContext;
        this.metrics = metrics;
        this.http = PeerHttp.keepingConnections(peerContext.dialer());
        // The first warning need not wait.
        this.lastWarningNanos = peerContext.clock().monotonicNanos() - WARNING_PAUSE_NANOS;
    }

    void start(EventLoop loop) {
        probeTask =
                loop.scheduleAtFixedRate(
                        this::probe, PERIOD_NANOS, PERIOD_NANOS, TimeUnit.NANOSECONDS);
    }

    void stop() {
        ScheduledFuture<?> started = probeTask;
        if (started != null) {
            started.cancel(/* mayInterruptIfRunning= */ false);
        }
    }

    private void probe() {
        PeerUrl url = urls.pick();
        long start = peerContext.clock().monotonicNanos();
        var _ =
                http.get(url, "/raft/probing", _ -> {}, PERIOD_NANOS, RESPONSE_BYTES_MAX)
                        .whenComplete((response, failure) -> {
                            if (response == null) {
                                reportUnhealthy(url, HandshakeErrors.ofConnection(failure));
                            } else if (response.status() != 200) {
                                reportUnhealthy(url, response.status() + " " + response.text());
                            } else {
                                onResponse(url, start, response.text());
                            }
                        });
    }

    private void onResponse(PeerUrl url, long start, String json) {
        long took = peerContext.clock().monotonicNanos() - start;
        try {
            JsonObject health = JsonParser.parseString(json).getAsJsonObject();
            if (!health.has("OK") || !health.has("Now") || !health.get("OK").getAsBoolean()) {
                reportUnhealthy(url, "not OK");
                return;
            }
            smoothedRoundTripNanos = 0.875 * smoothedRoundTripNanos + 0.125 * took;
            metrics.roundTrip((long) smoothedRoundTripNanos);
            Instant theirs = OffsetDateTime.parse(health.get("Now").getAsString()).toInstant();
            Instant ours = Instant.ofEpochMilli(peerContext.clock().wallMillis());
            // The other member read its clock half a round trip ago. The drift is negative if that
            // clock is ahead. In that case, it is the other member that warns, when it probes this
            // one.
            Duration drift =
                    Duration.between(theirs, ours).minusNanos((long) smoothedRoundTripNanos / 2);
            // The other member may have read its clock at any time during the probe. So only a fast
            // probe gives a useful offset.
            if (took < DRIFT_MAX.toNanos()) {
                metrics.setClockOffset(Duration.between(ours, theirs).plusNanos(took / 2));
            }
            if (drift.compareTo(DRIFT_MAX) > 0 && tryClaimWarning()) {
                peerContext
                        .log()
                        .warn(
                                "prober found high clock drift",
                                "remote-peer-id",
                                MemberIds.text(memberId),
                                "clock-drift",
                                drift.toString());
            }
        } catch (JsonParseException
                | DateTimeParseException
                | IllegalStateException
                | UnsupportedOperationException e) {
            reportUnhealthy(url, "invalid response: " + e.getMessage());
        }
    }

    private void reportUnhealthy(PeerUrl url, String reason) {
        urls.failed(url);
        if (tryClaimWarning()) {
            peerContext
                    .log()
                    .warn(
                            "prober detected unhealthy status",
                            "remote-peer-id",
                            MemberIds.text(memberId),
                            "error",
                            reason);
        }
    }

    /**
     * Returns true at most once per {@link #WARNING_PAUSE_NANOS}, so only call it if there is
     * something to log.
     */
    private synchronized boolean tryClaimWarning() {
        long now = peerContext.clock().monotonicNanos();
        if (now - lastWarningNanos < WARNING_PAUSE_NANOS) {
            return false;
        }
        lastWarningNanos = now;
        return true;
    }
}
