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

    private final long memberId;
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
    private volatile long pauseNanos;

    SnapshotSender(
            long memberId,
            UrlPicker urls,
            PeerStatus status,
            PeerContext peerContext,
            PeerMetrics metrics) {
        this.memberId = memberId;
        this.urls = urls;
        this.status = status;
        this.peerContext = peerContext;
        this.metrics = metrics;
    }

    /**
     * Creates a sender that stands alone, for a caller that has no {@link Peer} for the receiver.
     */
    public static SnapshotSender to(long memberId, List<String> urls, PeerContext peerContext) {
        PeerMetrics metrics =
                new PeerMetrics(peerContext.metrics(), peerContext.self().memberId(), memberId);
        PeerStatus status =
                new PeerStatus(memberId, metrics, peerContext.clock(), peerContext.log());
        return new SnapshotSender(memberId, new UrlPicker(urls), status, peerContext, metrics);
    }

    /** Replaces the receiver's URLs. Any thread. */
    public void update(List<String> newUrls) {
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
                        endAfterPause(isDelivered);
                    }
                });
        return true;
    }

    /**
     * Reports the result to raft, after a pause if this member's own data has made the transfer
     * fail. raft asks for the next transfer as soon as it hears of a failure, and a damaged page, a
     * failing disk or the alarm CORRUPT would end that one too.
     */
    private void endAfterPause(boolean isDelivered) {
        Runnable end =
                () -> {
                    isUnderWay.set(false);
                    peerContext.receiver().snapshotSent(memberId, isDelivered);
                };
        if (pauseNanos == 0) {
            end.run();
            return;
        }
        try {
            var _ = peerContext.dialer().nextLoop().schedule(end, pauseNanos, TimeUnit.NANOSECONDS);
        } catch (RejectedExecutionException _) {
            // This member is stopping.
        }
    }

    /** Call this when the member has reopened its streams. Any thread. */
    public void receiverReturned() {
        SnapshotTransfer open = transfer;
        if (open != null) {
            open.receiverReturned();
        }
    }

    private boolean send(Message message) {
        var log = peerContext.log();
        long start = peerContext.clock().monotonicNanos();
        long lastPauseNanos = pauseNanos;
        pauseNanos = 0;
        try (PinnedSnapshot pinned = peerContext.snapshots().source().pin(message)) {
            var snapshot = pinned.message().snapshot();
            long index = snapshot == null ? 0 : snapshot.index();
            long bytes = pinned.databaseBytes();
            String size = ByteSizes.text(bytes);
            String from = MemberIds.text(peerContext.self().memberId());
            String to = MemberIds.text(memberId);
            // Each transfer is logged twice, with different fields. "Merged snapshot" is etcd's
            // term in its log lines.
            Log database =
                    log.with(
                            "snapshot-index",
                            index,
                            "remote-peer-id",
                            to,
                            "bytes",
                            bytes,
                            "size",
                            size);
            Log merged = log.with("from", from, "to", to, "bytes", bytes, "size", size);
            database.info("sending database snapshot");
            merged.info("sending merged snapshot");
            SnapshotTransfer started = new SnapshotTransfer(memberId, urls, peerContext, pinned);
            transfer = started;
            started.send();
            metrics.sent(pinned.databaseBytes());
            status.activate();
            long nanos = peerContext.clock().monotonicNanos() - start;
            database.info("sent database snapshot", "took-ms", nanos / 1_000_000);
            merged.info("sent merged snapshot", "took", GoDuration.format(nanos));
            return true;
        } catch (DatabaseException.Corrupted
                | DatabaseException.Failed
                | UncheckedIOException
                | SuspectKeysException e) {
            // The receiver is not to blame, so its status stays.
            pauseNanos = Math.clamp(2 * lastPauseNanos, PAUSE_NANOS_MIN, PAUSE_NANOS_MAX);
            metrics.sendFailed();
            log.warn(
                    "failed to send database snapshot",
                    "remote-peer-id",
                    MemberIds.text(memberId),
                    "error",
                    String.valueOf(e.getMessage()),
                    "retry-in",
                    GoDuration.format(pauseNanos));
            return false;
        } catch (IOException | DatabaseException.NotOpen e) {
            metrics.sendFailed();
            status.deactivate("post snapshot", String.valueOf(e.getMessage()));
            peerContext.receiver().unreachable(memberId);
            log.warn(
                    "failed to send database snapshot",
                    "remote-peer-id",
                    MemberIds.text(memberId),
                    "error",
                    String.valueOf(e.getMessage()));
            return false;
        }
    }
}
