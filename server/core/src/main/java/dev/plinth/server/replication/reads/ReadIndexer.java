package dev.plinth.server.replication.reads;

import dev.plinth.raft.RawNode;
import dev.plinth.raft.ReadState;
import dev.plinth.server.replication.member.BarrierCallback;
import dev.plinth.server.replication.member.RequestIds;
import dev.plinth.server.timeline.SpanRing;
import java.util.List;

/**
 * Asks a majority for two kinds of confirmation: the index that a linearizable read must wait for,
 * and that this member still leads. Callers that arrive together share one request, which is called
 * a round. Each kind has its own {@link ReadIndexRounds}, because a read may have to wait for a
 * follower's disk. A leadership check, which the renewal of a lease needs, must not wait for that.
 *
 * <p>Only the raft loop uses this, except where a method says so.
 */
public final class ReadIndexer {
    /** Holds a read whose index is confirmed until this member has applied that index. */
    public interface AppliedIndexWaiter {
        /** Passes the barrier once the entry with this index is applied. */
        void await(long index, long deadlineNanos, BarrierCallback barrier);
    }

    private final ReadIndexRounds readRounds;
    private final ReadIndexRounds leadershipRounds;

    /**
     * @param roundSpans records the duration of each round of reads, for the explanation of slow
     *     calls
     * @param roundsMayOverlap whether a round may begin before the previous one has ended
     */
    public ReadIndexer(
            RawNode node,
            RequestIds ids,
            AppliedIndexWaiter appliedWaiter,
            SpanRing roundSpans,
            boolean roundsMayOverlap) {
        readRounds =
                new ReadIndexRounds(
                        node::readIndex, ids, appliedWaiter, roundSpans, roundsMayOverlap);
        // A check of the leadership waits for no entry, and its durations are not kept.
        leadershipRounds =
                new ReadIndexRounds(
                        node::confirmLeadership,
                        ids,
                        (_, _, barrier) -> barrier.passed(),
                        new SpanRing(/* capacityBits= */ 0),
                        /* overlaps= */ false);
    }

    /** Adds a read to the next round. Any thread. */
    public void addRead(BarrierCallback barrier, long deadlineNanos) {
        readRounds.add(barrier, deadlineNanos);
    }

    /** Adds a caller who only needs to know that there is no later leader. Any thread. */
    public void addLeadershipCheck(BarrierCallback barrier, long deadlineNanos) {
        leadershipRounds.add(barrier, deadlineNanos);
    }

    /** Whether a round that began after this time has confirmed the term's leader. Any thread. */
    public boolean isConfirmedSince(long term, long nanos) {
        return leadershipRounds.isConfirmedSince(term, nanos)
                || readRounds.isConfirmedSince(term, nanos);
    }

    /** How many requests had to be repeated. Any thread. */
    public long slowRounds() {
        return readRounds.slowRounds() + leadershipRounds.slowRounds();
    }

    /** How many reads timed out without a response. Any thread. */
    public long failedReaders() {
        return readRounds.timedOutCallers() + leadershipRounds.timedOutCallers();
    }

    /**
     * Starts and repeats rounds. Returns 0 if there was nothing to do.
     *
     * @param termWithLeader this member's term if it knows a leader, otherwise 0
     * @param committedIndex what this member knows to be committed
     */
    public int doWork(long termWithLeader, long committedIndex, long nowNanos) {
        return readRounds.doWork(termWithLeader, committedIndex, nowNanos)
                + leadershipRounds.doWork(termWithLeader, committedIndex, nowNanos);
    }

    /** Whether a caller waits for a round, or for its result. */
    public boolean hasCallers() {
        return readRounds.hasCallers() || leadershipRounds.hasCallers();
    }

    /** How soon the next round is due; {@link Long#MAX_VALUE} if that does not depend on time. */
    public long delayNanos(long nowNanos) {
        // Rounds for the leadership do not overlap, so they never wait for a time.
        return readRounds.delayNanos(nowNanos);
    }

    /** Handles responses from raft, which arrived in this term. */
    public void confirmed(List<ReadState> states, long term, long nowNanos) {
        for (ReadState state : states) {
            readRounds.handleResponse(state, term, nowNanos);
            leadershipRounds.handleResponse(state, term, nowNanos);
        }
    }

    /**
     * Handles a change of leader: requests to the previous one will get no response. Reads ask the
     * next leader, which can confirm them just as well. Checks of this member's leadership fail.
     */
    public void leaderChanged() {
        readRounds.leaderChanged(/* asksAgain= */ true);
        leadershipRounds.leaderChanged(/* asksAgain= */ false);
    }
}
