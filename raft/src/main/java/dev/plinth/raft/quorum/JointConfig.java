package dev.plinth.raft.quorum;

import java.util.function.LongFunction;
import java.util.function.LongUnaryOperator;

/**
 * The voters of a raft group. Normally they are one set, whose majority decides. During a joint
 * configuration there are two sets, called halves, and the majorities of both must agree.
 *
 * @param incoming the new voters
 * @param outgoing the old voters; empty unless the configuration is joint
 */
public record JointConfig(IdSet incoming, IdSet outgoing) {
    public static final JointConfig EMPTY = new JointConfig(IdSet.EMPTY, IdSet.EMPTY);

    public boolean isJoint() {
        return !outgoing.isEmpty();
    }

    /** Whether there is only one voter. */
    public boolean isSingleton() {
        return incoming.size() == 1 && outgoing.isEmpty();
    }

    public boolean contains(long id) {
        return incoming.contains(id) || outgoing.contains(id);
    }

    public IdSet ids() {
        return incoming.union(outgoing);
    }

    /** The highest index that a majority of each half has acknowledged. */
    public long committedIndex(LongUnaryOperator acknowledged) {
        long in = Majority.committedIndex(incoming, acknowledged);
        long out = Majority.committedIndex(outgoing, acknowledged);
        return Long.compareUnsigned(in, out) < 0 ? in : out;
    }

    public VoteResult voteResult(LongFunction<Vote> votes) {
        VoteResult in = Majority.voteResult(incoming, votes);
        VoteResult out = Majority.voteResult(outgoing, votes);
        if (in == out) {
            return in;
        }
        return in == VoteResult.LOST || out == VoteResult.LOST
                ? VoteResult.LOST
                : VoteResult.PENDING;
    }

    @Override
    public String toString() {
        return isJoint() ? incoming + "&&" + outgoing : incoming.toString();
    }
}
