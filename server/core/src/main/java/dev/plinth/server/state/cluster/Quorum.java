package dev.plinth.server.state.cluster;

import java.util.Collection;
import java.util.function.LongPredicate;

/**
 * The quorum rule for all decisions about members and replicas. Each caller says which voters count
 * as available, because each has its own evidence for that: a connection, a report, or a stored
 * entry.
 */
public final class Quorum {
    private Quorum() {}

    /** The smallest majority of this many voters. */
    public static int size(int voters) {
        return voters / 2 + 1;
    }

    /**
     * Whether {@code counted} voters are a majority of {@code voters}. A group without voters never
     * has a majority.
     */
    public static boolean isMajority(long counted, int voters) {
        return counted >= size(voters);
    }

    /** Whether the voters that count are a majority. */
    public static boolean isMajority(Collection<Long> voters, LongPredicate counts) {
        return isMajority(voters.stream().filter(counts::test).count(), voters.size());
    }

    /**
     * Whether there is a majority both before and after a voter's removal. The majority before it
     * commits the removal, so the voter that is being removed may be part of that one.
     *
     * @param voters the number of voters before the removal
     * @param othersCounted how many of the other voters count
     */
    public static boolean survivesRemoval(
            int voters, long othersCounted, boolean removedVoterCounts) {
        return isMajority(othersCounted + (removedVoterCounts ? 1 : 0), voters)
                && isMajority(othersCounted, voters - 1);
    }
}
