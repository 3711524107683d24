package dev.plinth.server.replication.proposals;

import dev.plinth.raft.RawNode;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.function.LongPredicate;
import java.util.function.LongSupplier;

/**
 * Limits how much a follower has forwarded to its leader without a result. So a burst waits on the
 * member whose clients sent it, which can slow them down. The leader cannot slow them down: it
 * would have to stop reading the stream that also brings the follower's confirmations. Only for the
 * raft loop.
 */
public final class ForwardingWindow {
    /**
     * How long a batch counts at most. Proposals that a broken connection has lost must not hold up
     * others until they time out.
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
    public long room(RawNode node, long nowNanos) {
        isFollower = !node.isLeader();
        // A new term empties the window, because the new leader has not received the old batches.
        boolean isNewTerm = term != node.term();
        term = node.term();
        while (!batches.isEmpty() && (isNewTerm || isOver(batches.element(), nowNanos))) {
            bytes -= batches.remove().bytes();
        }
        return isFollower ? bytesMax.getAsLong() - bytes : Long.MAX_VALUE;
    }

    private boolean isOver(Batch batch, long nowNanos) {
        return nowNanos - batch.sentNanos() >= COUNTED_NANOS_MAX
                || !isWaiting.test(batch.lastRequestId());
    }

    /**
     * Counts a batch that was just proposed, if the preceding call of {@link #room} found this
     * member to be a follower.
     */
    public void proposed(long lastRequestId, long batchBytes, long nowNanos) {
        if (isFollower) {
            batches.add(new Batch(lastRequestId, batchBytes, nowNanos));
            bytes += batchBytes;
        }
    }
}
