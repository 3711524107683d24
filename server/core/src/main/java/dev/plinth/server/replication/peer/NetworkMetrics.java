package dev.plinth.server.replication.peer;

import dev.plinth.server.observability.Buckets;
import dev.plinth.server.observability.Counter;
import dev.plinth.server.observability.Gauge;
import dev.plinth.server.observability.Histogram;
import dev.plinth.server.observability.Labeled;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.state.cluster.MemberIds;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;

/**
 * Metrics about the traffic between members, under etcd's names, with a label for the other member.
 */
public final class NetworkMetrics {
    private static final Buckets ROUND_TRIP_SECONDS = Buckets.doubling(0.0001, 16);
    private static final Buckets SNAPSHOT_SECONDS = Buckets.doubling(0.1, 10);
    private static final String TO = "To";
    private static final String FROM = "From";

    final Labeled<Gauge> knownPeers;
    final Labeled<Gauge> activePeers;
    final Labeled<Counter> disconnected;
    final Labeled<Counter> sentBytes;
    final Labeled<Counter> receivedBytes;
    final Labeled<Counter> sendFailures;
    final Labeled<Counter> receiveFailures;
    final Labeled<Counter> snapshotsSent;
    final Labeled<Counter> snapshotSendFailures;
    final Labeled<Gauge> snapshotSendsUnderWay;
    final Labeled<Histogram> snapshotSendSeconds;
    final Labeled<Counter> snapshotsReceived;
    final Labeled<Counter> snapshotReceiveFailures;
    final Labeled<Gauge> snapshotReceivesUnderWay;
    final Labeled<Histogram> snapshotReceiveSeconds;
    final Labeled<Histogram> roundTripSeconds;

    /** How many seconds the clock of each member is ahead of this one's. */
    final Map<String, Double> clockOffsets = new ConcurrentSkipListMap<>();

    private final ReceiveMetrics unknownSenders;

    /**
     * @param metrics the registry to which the metrics are added
     */
    public NetworkMetrics(Metrics metrics) {
        knownPeers =
                metrics.gauges(
                        "etcd_network_known_peers",
                        "The current number of known peers.",
                        "Local",
                        "Remote");
        activePeers =
                metrics.gauges(
                        "etcd_network_active_peers",
                        "The current number of active peer connections.",
                        "Local",
                        "Remote");
        disconnected =
                metrics.counters(
                        "etcd_network_disconnected_peers_total",
                        "The total number of disconnected peers.",
                        "Local",
                        "Remote");
        sentBytes =
                metrics.counters(
                        "etcd_network_peer_sent_bytes_total",
                        "The total number of bytes sent to peers.",
                        TO);
        receivedBytes =
                metrics.counters(
                        "etcd_network_peer_received_bytes_total",
                        "The total number of bytes received from peers.",
                        FROM);
        receiveFailures =
                metrics.counters(
                        "etcd_network_peer_received_failures_total",
                        "The total number of receive failures from peers.",
                        FROM);
        sendFailures =
                metrics.counters(
                        "etcd_network_peer_sent_failures_total",
                        "The total number of send failures from peers.",
                        TO);
        snapshotsSent =
                metrics.counters(
                        "etcd_network_snapshot_send_success",
                        "Total number of successful snapshot sends",
                        TO);
        snapshotSendFailures =
                metrics.counters(
                        "etcd_network_snapshot_send_failures",
                        "Total number of snapshot send failures",
                        TO);
        snapshotSendsUnderWay =
                metrics.gauges(
                        "etcd_network_snapshot_send_inflights_total",
                        "Total number of inflight snapshot sends",
                        TO);
        snapshotSendSeconds =
                metrics.histograms(
                        "etcd_network_snapshot_send_total_duration_seconds",
                        "Total latency distributions of v3 snapshot sends",
                        SNAPSHOT_SECONDS,
                        TO);
        snapshotsReceived =
                metrics.counters(
                        "etcd_network_snapshot_receive_success",
                        "Total number of successful snapshot receives",
                        FROM);
        snapshotReceiveFailures =
                metrics.counters(
                        "etcd_network_snapshot_receive_failures",
                        "Total number of snapshot receive failures",
                        FROM);
        snapshotReceivesUnderWay =
                metrics.gauges(
                        "etcd_network_snapshot_receive_inflights_total",
                        "Total number of inflight snapshot receives",
                        FROM);
        snapshotReceiveSeconds =
                metrics.histograms(
                        "etcd_network_snapshot_receive_total_duration_seconds",
                        "Total latency distributions of v3 snapshot receives",
                        SNAPSHOT_SECONDS,
                        FROM);
        roundTripSeconds =
                metrics.histograms(
                        "etcd_network_peer_round_trip_time_seconds",
                        "Round-Trip-Time histogram between peers",
                        ROUND_TRIP_SECONDS,
                        TO);
        metrics.gauges(
                "plinth_peer_clock_offset_seconds",
                "How far the clock of another member is ahead of this one's; negative if it is behind.",
                TO,
                () -> clockOffsets);
        unknownSenders = new ReceiveMetrics(this, MemberIds.text(0));
    }

    /**
     * Metrics for all senders that are not members. They share one label, because unknown senders
     * must not be able to create labels.
     */
    public ReceiveMetrics unknownSenders() {
        return unknownSenders;
    }
}
