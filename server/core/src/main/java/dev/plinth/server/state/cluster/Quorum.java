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
     * Whether {@code available} voters are a majority of {@code voters}. A group without voters
     * never has a majority.
     */
    public static boolean isMajority(long available, int voters) {
        return available >= size(voters);
    }

    /** Whether the available voters are a majority. */
    public static boolean isMajority(Collection<Long> voters, LongPredicate isAvailable) {
        return isMajority(voters.stream().filter(isAvailable::test).count(), voters.size());
    }

    /**
     * Whether there is a majority both before and after a voter's removal. The old configuration
     * commits the removal, so the removed voter still counts toward the first majority.
     *
     * @param voters the number of voters before the removal
     * @param othersAvailable how many of the other voters are available
     */
    public static boolean survivesRemoval(
            int voters, long othersAvailable, boolean isRemovedVoterAvailable) {
        return isMajority(othersAvailable + (isRemovedVoterAvailable ? 1 : 0), voters)
                && isMajority(othersAvailable, voters - 1);
    }
}
