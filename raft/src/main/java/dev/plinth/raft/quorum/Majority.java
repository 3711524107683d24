package dev.plinth.raft.quorum;

import java.util.function.LongFunction;
import java.util.function.LongUnaryOperator;

/**
 * Computes what a majority of one set of members has acknowledged or decided. While the members
 * change, a <em>joint configuration</em> has two such sets, its halves.
 *
 * <p>Takes a quadratic number of comparisons and allocates nothing. Sorting would only be faster
 * with more than about a dozen members.
 */
public final class Majority {
    /**
     * The committed index of an empty set: the highest unsigned number, so that an empty half never
     * holds back a joint configuration.
     */
    public static final long INFINITY = -1L;

    private Majority() {}

    /** How many members form a majority. */
    static int quorum(IdSet members) {
        return members.size() / 2 + 1;
    }

    /**
     * The highest index that a majority has acknowledged.
     *
     * @param acknowledged returns a member's highest acknowledged index, 0 if there is none
     */
    public static long committedIndex(IdSet members, LongUnaryOperator acknowledged) {
        if (members.isEmpty()) {
            return INFINITY;
        }
        int quorum = quorum(members);
        long committed = 0;
        for (int i = 0; i < members.size(); i++) {
            long candidate = acknowledged.applyAsLong(members.get(i));
            if (Long.compareUnsigned(candidate, committed) > 0
                    && countAtLeast(members, acknowledged, candidate) >= quorum) {
                committed = candidate;
            }
        }
        return committed;
    }

    private static int countAtLeast(IdSet members, LongUnaryOperator acknowledged, long index) {
        int count = 0;
        for (int i = 0; i < members.size(); i++) {
            if (Long.compareUnsigned(acknowledged.applyAsLong(members.get(i)), index) >= 0) {
                count++;
            }
        }
        return count;
    }

    /** The result of a vote. An empty set has always won. */
    public static VoteResult voteResult(IdSet members, LongFunction<Vote> votes) {
        if (members.isEmpty()) {
            return VoteResult.WON;
        }
        int yes = 0;
        int missing = 0;
        for (int i = 0; i < members.size(); i++) {
            switch (votes.apply(members.get(i))) {
                case YES -> yes++;
                case MISSING -> missing++;
                case NO -> {}
            }
        }
        int quorum = quorum(members);
        if (yes >= quorum) {
            return VoteResult.WON;
        }
        return yes + missing >= quorum ? VoteResult.PENDING : VoteResult.LOST;
    }
}
