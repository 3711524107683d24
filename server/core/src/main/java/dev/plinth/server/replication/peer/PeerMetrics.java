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
    private final Counter disconnections;
    private final Counter sentBytes;
    private final ReceiveMetrics receiveMetrics;
    private final Counter sentFailures;
    private final Counter snapshotsSent;
    private final Counter snapshotFailures;
    private final Gauge snapshotsUnderWay;
    private final Histogram snapshotSeconds;
    private final Histogram roundTripSeconds;
    private final Map<String, Double> clockOffsets;
    private final String remoteLabel;

    PeerMetrics(NetworkMetrics metrics, long localId, long memberId) {
        String localLabel = MemberIds.text(localId);
        remoteLabel = MemberIds.text(memberId);
        clockOffsets = metrics.clockOffsets;
        active = metrics.activePeers.with(localLabel, remoteLabel);
        disconnections = metrics.disconnected.with(localLabel, remoteLabel);
        sentBytes = metrics.sentBytes.with(remoteLabel);
        receiveMetrics = new ReceiveMetrics(metrics, remoteLabel);
        sentFailures = metrics.sendFailures.with(remoteLabel);
        snapshotsSent = metrics.snapshotsSent.with(remoteLabel);
        snapshotFailures = metrics.snapshotSendFailures.with(remoteLabel);
        snapshotsUnderWay = metrics.snapshotSendsUnderWay.with(remoteLabel);
        snapshotSeconds = metrics.snapshotSendSeconds.with(remoteLabel);
        roundTripSeconds = metrics.roundTripSeconds.with(remoteLabel);
    }

    void sent(long bytes) {
        sentBytes.add(bytes);
    }

    ReceiveMetrics receiveMetrics() {
        return receiveMetrics;
    }

    void sendFailed() {
        sentFailures.increment();
    }

    void connected() {
        active.set(1);
    }

    void disconnected() {
        active.set(0);
        disconnections.increment();
    }

    /** Call this when the other member was removed, or when this one stops. */
    void peerStopped() {
        clockOffsets.remove(remoteLabel);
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
    void setClockOffset(Duration ahead) {
        clockOffsets.put(remoteLabel, ahead.toMillis() / 1000.0);
    }

    void roundTrip(long nanos) {
        roundTripSeconds.observeNanos(nanos);
    }
}
