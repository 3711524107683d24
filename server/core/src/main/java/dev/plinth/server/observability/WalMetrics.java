package dev.plinth.server.observability;

import dev.plinth.walio.WalObserver;
import java.nio.file.Path;

/**
 * Metrics about the write-ahead log. The log writer's thread updates them; nothing is allocated.
 *
 * <p>A single system call writes and syncs a batch, so both of etcd's histograms, for writes and
 * for syncs, contain its duration.
 */
public final class WalMetrics implements WalObserver {
    private final Histogram syncSeconds;
    private final Histogram writeSeconds;
    private final Gauge writtenBytes;
    private final Counter records;
    private final Counter segments;
    private final Counter unzeroedSegments;

    public WalMetrics(Metrics metrics) {
        syncSeconds = syncSeconds(metrics);
        writeSeconds =
                metrics.histogram(
                        "etcd_disk_wal_write_duration_seconds",
                        "The latency distributions of write called by WAL.",
                        Buckets.SYNC_SECONDS);
        writtenBytes =
                metrics.gauge(
                        "etcd_disk_wal_write_bytes_total", "Total number of bytes written in WAL.");
        records =
                metrics.counter(
                        "plinth_wal_records_total",
                        "Durable log records. Divide by the number of syncs to get the batch "
                                + "size.");
        segments =
                metrics.counter(
                        "plinth_wal_segments_total",
                        "Log segments started since the " + "member's start.");
        unzeroedSegments =
                metrics.counter(
                        "plinth_wal_reserved_segments_total",
                        "Log segments that were used before they were filled with zeros, which "
                                + "makes commits slower.");
    }

    /** Registers the histogram of the log's syncs, or returns it if it exists already. */
    public static Histogram syncSeconds(Metrics metrics) {
        return metrics.histogram(
                "etcd_disk_wal_fsync_duration_seconds",
                "The latency distributions of fsync called by WAL.",
                Buckets.SYNC_SECONDS);
    }

    @Override
    public void committed(long nanos, int recordCount, long bytes) {
        syncSeconds.observeNanos(nanos);
        writeSeconds.observeNanos(nanos);
        writtenBytes.add(bytes);
        records.add(recordCount);
    }

    /** Called for syncs that are not part of a commit, such as that of a new segment. */
    @Override
    public void synced(long nanos) {
        syncSeconds.observeNanos(nanos);
    }

    /** Called when the log begins a new segment file. */
    @Override
    public void cut(Path segment) {
        segments.increment();
    }

    /**
     * Called when the log uses a segment whose space is reserved, but not filled with zeros yet.
     */
    @Override
    public void fellBackToReservedSpace() {
        unzeroedSegments.increment();
    }
}
