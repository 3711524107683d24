package dev.plinth.server.replication.peer;

import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.raft.Message;
import dev.plinth.server.observability.ByteSizes;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.snapshot.SnapshotSource.PinnedSnapshot;
import dev.plinth.server.state.snapshot.SuspectKeysException;
import dev.plinth.text.GoDuration;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * Sends a snapshot of this member's database to a member that is too far behind. It sends the
 * length of raft's message, the message and the database in a single chunked request, and only one
 * such request per member at a time.
 *
 * <p>It runs on a separate thread, as fast as the receiver, the disk and the rate limit allow. It
 * needs no memory beyond the socket's buffer. {@link SnapshotTransfer} resumes after a lost
 * connection.
 */
public final class SnapshotSender {
    private static final long PAUSE_NANOS_MIN = TimeUnit.SECONDS.toNanos(2);
    private static final long PAUSE_NANOS_MAX = TimeUnit.MINUTES.toNanos(1);

    private final long receiverId;
    private final UrlPicker urls;
    private final PeerStatus status;
    private final PeerContext peerContext;
    private final PeerMetrics metrics;
    private final AtomicBoolean isUnderWay = new AtomicBoolean();
    private volatile @Nullable SnapshotTransfer transfer;

    /**
     * How long to wait after the last transfer; 0 unless it failed because of this member's own
     * data.
     */
    private volatile long retryPauseNanos;

    SnapshotSender(
            long receiverId,
            UrlPicker urls,
            PeerStatus status,
            PeerContext peerContext,
            PeerMetrics metrics) {
        this.receiverId = receiverId;
        this.urls = urls;
        this.status = status;
        this.peerContext = peerContext;
        this.metrics = metrics;
    }

    /**
     * Creates a sender that stands alone, for a caller that has no {@link Peer} for the receiver.
     */
    public static SnapshotSender standalone(
            long receiverId, List<String> urls, PeerContext peerContext) {
        PeerMetrics metrics =
                new PeerMetrics(peerContext.metrics(), peerContext.self().memberId(), receiverId);
        PeerStatus status =
                new PeerStatus(receiverId, metrics, peerContext.clock(), peerContext.log());
        return new SnapshotSender(receiverId, new UrlPicker(urls), status, peerContext, metrics);
    }

    /** Replaces the receiver's URLs. Any thread. */
    public void updateUrls(List<String> newUrls) {
        urls.update(newUrls);
    }

    /** Starts sending. Returns false if a transfer is already in progress. Any thread. */
    public boolean offer(Message message) {
        if (!isUnderWay.compareAndSet(false, true)) {
            return false;
        }
        peerContext
                .snapshots()
                .threads()
                .execute(() -> {
                    boolean isDelivered = false;
                    long start = peerContext.clock().monotonicNanos();
                    metrics.snapshotBegun();
                    try {
                        isDelivered = send(message);
                    } finally {
                        transfer = null;
                        metrics.snapshotEnded(
                                isDelivered, peerContext.clock().monotonicNanos() - start);
                        reportResultAfterPause(isDelivered);
                    }
                });
        return true;
    }

    /**
     * Reports the result to raft. If this member's own data has made the transfer fail, the report
     * is delayed. Raft would otherwise ask for the next transfer at once, which would fail for the
     * same reason: a damaged page, a failing disk or the alarm CORRUPT.
     */
    private void reportResultAfterPause(boolean isDelivered) {
        Runnable end =
                () -> {
                    isUnderWay.set(false);
                    peerContext.receiver().snapshotSent(receiverId, isDelivered);
                };
        if (retryPauseNanos == 0) {
            end.run();
            return;
        }
        try {
            var _ =
                    peerContext
                            .dialer()
                            .nextLoop()
                            .schedule(end, retryPauseNanos, TimeUnit.NANOSECONDS);
        } catch (RejectedExecutionException _) {
            // This member is stopping.
        }
    }

    /** Call this when the member has reopened its streams. Any thread. */
    public void receiverReconnected() {
        SnapshotTransfer open = transfer;
        if (open != null) {
            open.receiverReconnected();
        }
    }

    private boolean send(Message message) {
        var log = peerContext.log();
        long start = peerContext.clock().monotonicNanos();
        long lastPauseNanos = retryPauseNanos;
        retryPauseNanos = 0;
        try (PinnedSnapshot pinned = peerContext.snapshots().source().pin(message)) {
            var snapshot = pinned.message().snapshot();
            long index = snapshot == null ? 0 : snapshot.index();
            long bytes = pinned.databaseBytes();
            String size = ByteSizes.text(bytes);
            String from = MemberIds.text(peerContext.self().memberId());
            String to = MemberIds.text(receiverId);
            // Each transfer is logged twice, with different fields. "Merged snapshot" is etcd's
            // term in its log lines.
            Log databaseLog =
                    log.with(
                            "snapshot-index",
                            index,
                            "remote-peer-id",
                            to,
                            "bytes",
                            bytes,
                            "size",
                            size);
            Log mergedLog = log.with("from", from, "to", to, "bytes", bytes, "size", size);
            databaseLog.info("sending database snapshot");
            mergedLog.info("sending merged snapshot");
            SnapshotTransfer started = new SnapshotTransfer(receiverId, urls, peerContext, pinned);
            transfer = started;
            started.send();
            metrics.sent(pinned.databaseBytes());
            status.activate();
            long nanos = peerContext.clock().monotonicNanos() - start;
            databaseLog.info("sent database snapshot", "took-ms", nanos / 1_000_000);
            mergedLog.info("sent merged snapshot", "took", GoDuration.format(nanos));
            return true;
        } catch (DatabaseException.Corrupted
                | DatabaseException.Failed
                | UncheckedIOException
                | SuspectKeysException e) {
            // The failure is local, so the receiver is not marked as inactive.
            retryPauseNanos = Math.clamp(2 * lastPauseNanos, PAUSE_NANOS_MIN, PAUSE_NANOS_MAX);
            metrics.sendFailed();
            log.warn(
                    "failed to send database snapshot",
                    "remote-peer-id",
                    MemberIds.text(receiverId),
                    "error",
                    String.valueOf(e.getMessage()),
                    "retry-in",
                    GoDuration.format(retryPauseNanos));
            return false;
        } catch (IOException | DatabaseException.NotOpen e) {
            metrics.sendFailed();
            status.deactivate("post snapshot", String.valueOf(e.getMessage()));
            peerContext.receiver().unreachable(receiverId);
            log.warn(
                    "failed to send database snapshot",
                    "remote-peer-id",
                    MemberIds.text(receiverId),
                    "error",
                    String.valueOf(e.getMessage()));
            return false;
        }
    }
}
