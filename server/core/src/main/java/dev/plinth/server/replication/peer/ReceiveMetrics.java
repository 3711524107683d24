package dev.plinth.server.replication.peer;

import dev.plinth.server.observability.Counter;
import dev.plinth.server.observability.Gauge;
import dev.plinth.server.observability.Histogram;

/** Metrics about the messages from one sender. Any thread; updates cost one addition. */
public final class ReceiveMetrics {
    private final Counter bytes;
    private final Counter failures;
    private final Counter snapshots;
    private final Counter snapshotFailures;
    private final Gauge snapshotsUnderWay;
    private final Histogram snapshotSeconds;

    ReceiveMetrics(NetworkMetrics metrics, String sender) {
        bytes = metrics.receivedBytes.with(sender);
        failures = metrics.receiveFailures.with(sender);
        snapshots = metrics.snapshotsReceived.with(sender);
        snapshotFailures = metrics.snapshotReceiveFailures.with(sender);
        snapshotsUnderWay = metrics.snapshotReceivesUnderWay.with(sender);
        snapshotSeconds = metrics.snapshotReceiveSeconds.with(sender);
    }

    /** Adds to the number of received bytes. */
    public void received(long byteCount) {
        bytes.add(byteCount);
    }

    /** Counts a message that was invalid, or for which there was no room. */
    public void failed() {
        failures.increment();
    }

    public void snapshotBegun() {
        snapshotsUnderWay.add(1);
    }

    public void snapshotEnded(boolean isAccepted, long nanos) {
        snapshotsUnderWay.add(-1);
        if (isAccepted) {
            snapshots.increment();
            snapshotSeconds.observeNanos(nanos);
        } else {
            snapshotFailures.increment();
        }
    }

    public void snapshotMalformed() {
        failures.increment();
        snapshotFailures.increment();
    }
}
