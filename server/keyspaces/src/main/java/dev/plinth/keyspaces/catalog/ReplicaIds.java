package dev.plinth.keyspaces.catalog;

/**
 * Derives the raft IDs of replicas from the IDs of their members. A member's first replica of a
 * keyspace has the member's own ID. A replica that has lost its files has forgotten its votes, and
 * must not vote under that ID again. So its successor differs in the upper 16 bits. The lower 48
 * bits tell the network on which member a replica is.
 */
public final class ReplicaIds {
    private static final int MEMBER_BITS = 48;
    private static final long MEMBER_MASK = (1L << MEMBER_BITS) - 1;

    private ReplicaIds() {}

    /** The ID of the replica that replaces this one on the same member. */
    public static long next(long replicaId) {
        return replicaId + (1L << MEMBER_BITS);
    }

    public static boolean isOnMember(long replicaId, long memberId) {
        return ((replicaId ^ memberId) & MEMBER_MASK) == 0;
    }

    /** How many replicas the member has had before this one. */
    public static int generation(long replicaId, long memberId) {
        return (int) ((replicaId - memberId) >>> MEMBER_BITS);
    }
}
