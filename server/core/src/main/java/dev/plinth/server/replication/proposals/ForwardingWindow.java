package dev.plinth.server.replication.proposals;

import dev.plinth.raft.RawNode;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.function.LongPredicate;
import java.util.function.LongSupplier;

/**
 * Limits the bytes of the proposals that a follower has forwarded to its leader, and that have no
 * result yet. So a burst of writes waits on the follower, which can slow its clients down. The
 * leader cannot do that: it would have to stop reading the stream that also brings the follower's
 * acknowledgements. Only for the raft loop.
 */
public final class ForwardingWindow {
    /**
     * The longest time for which a batch takes up room in the window. If a broken connection has
     * lost it, later proposals must not have to wait for its timeout.
     */
    private static final long COUNTED_NANOS_MAX = 2_000_000_000L;

    /**
     * Proposals that were forwarded together. Their bytes count until the last one has a result.
     */
    private record Batch(long lastRequestId, long bytes, long sentNanos) {}

    private final LongPredicate isWaiting;
    private final LongSupplier bytesMax;
    private final Deque<Batch> batches = new ArrayDeque<>();
    private long bytes;
    private long term;
    private boolean isFollower;

    /**
     * Creates an empty window.
     *
     * @param isWaiting whether the request with this id has no result yet
     */
    public ForwardingWindow(LongPredicate isWaiting, LongSupplier bytesMax) {
        this.isWaiting = isWaiting;
        this.bytesMax = bytesMax;
    }

    /** How many bytes this member may propose now; not positive if its proposals must wait. */
    public long roomBytes(RawNode node, long nowNanos) {
        isFollower = !node.isLeader();
        // A new term empties the window, because the new leader has not received the old batches.
        boolean isNewTerm = term != node.term();
        term = node.term();
        while (!batches.isEmpty()
                && (isNewTerm || isAnsweredOrExpired(batches.element(), nowNanos))) {
            bytes -= batches.remove().bytes();
        }
        return isFollower ? bytesMax.getAsLong() - bytes : Long.MAX_VALUE;
    }

    private boolean isAnsweredOrExpired(Batch batch, long nowNanos) {
        return nowNanos - batch.sentNanos() >= COUNTED_NANOS_MAX
                || !isWaiting.test(batch.lastRequestId());
    }

    /**
     * Counts a batch that was just proposed, if the preceding call of {@link #roomBytes} found this
     * member to be a follower.
     */
    public void proposed(long lastRequestId, long batchBytes, long nowNanos) {
        if (isFollower) {
            batches.add(new Batch(lastRequestId, batchBytes, nowNanos));
            bytes += batchBytes;
        }
    }
}
