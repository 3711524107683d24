package dev.plinth.server.replication.peer;

import dev.plinth.server.observability.Counter;
import dev.plinth.server.observability.Gauge;
import dev.plinth.server.observability.Histogram;
import dev.plinth.server.state.cluster.MemberIds;
import java.time.Duration;
import java.util.Map;

/** Metrics about the traffic with one other member. Any thread; updates cost one addition. */
final class PeerMetrics {
    private final Gauge active;
    private final Counter disconnected;
    private final Counter sentBytes;
    private final ReceiveMetrics receive;
    private final Counter sentFailures;
    private final Counter snapshotsSent;
    private final Counter snapshotFailures;
    private final Gauge snapshotsUnderWay;
    private final Histogram snapshotSeconds;
    private final Histogram roundTripSeconds;
    private final Map<String, Double> clockOffsets;
    private final String remote;

    PeerMetrics(NetworkMetrics metrics, long localId, long memberId) {
        String local = MemberIds.text(localId);
        remote = MemberIds.text(memberId);
        clockOffsets = metrics.clockOffsets;
        active = metrics.active.with(local, remote);
        disconnected = metrics.disconnected.with(local, remote);
        sentBytes = metrics.sentBytes.with(remote);
        receive = new ReceiveMetrics(metrics, remote);
        sentFailures = metrics.sentFailures.with(remote);
        snapshotsSent = metrics.snapshotsSent.with(remote);
        snapshotFailures = metrics.snapshotFailures.with(remote);
        snapshotsUnderWay = metrics.snapshotsUnderWay.with(remote);
        snapshotSeconds = metrics.snapshotSeconds.with(remote);
        roundTripSeconds = metrics.roundTripSeconds.with(remote);
    }

    void sent(long bytes) {
        sentBytes.add(bytes);
    }

    ReceiveMetrics receive() {
        return receive;
    }

    void sendFailed() {
        sentFailures.increment();
    }

    void connected() {
        active.set(1);
    }

    void disconnected() {
        active.set(0);
        disconnected.increment();
    }

    /** Call this when the other member was removed, or when this one stops. */
    void forgotten() {
        clockOffsets.remove(remote);
        active.set(0);
    }

    void snapshotBegun() {
        snapshotsUnderWay.add(1);
    }

    void snapshotEnded(boolean isDelivered, long nanos) {
        snapshotsUnderWay.add(-1);
        if (isDelivered) {
            snapshotsSent.increment();
            snapshotSeconds.observeNanos(nanos);
        } else {
            snapshotFailures.increment();
        }
    }

    /**
     * Records how far the other member's clock is ahead of this one's; negative if it is behind.
     */
    void clockIsAhead(Duration ahead) {
        clockOffsets.put(remote, ahead.toMillis() / 1000.0);
    }

    void roundTrip(long nanos) {
        roundTripSeconds.observeNanos(nanos);
    }
}
