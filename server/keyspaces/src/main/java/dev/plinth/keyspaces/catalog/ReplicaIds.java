package dev.plinth.keyspaces.catalog;

/**
 * The raft IDs of replicas. A member's first replica of a keyspace has the member's own ID. One
 * that has lost its files must not vote under that ID again, so its successor differs in the upper
 * bits. The lower bits tell the network where a replica is.
 */
public final class ReplicaIds {
    private static final int MEMBER_BITS = 48;
    private static final long MEMBER_MASK = (1L << MEMBER_BITS) - 1;

    private ReplicaIds() {}

    /** The ID of the replica that replaces this one on the same member. */
    public static long next(long replicaId) {
        return replicaId + (1L << MEMBER_BITS);
    }

    public static boolean isOn(long replicaId, long memberId) {
        return ((replicaId ^ memberId) & MEMBER_MASK) == 0;
    }

    /** How many replicas the member has had before this one. */
    public static int generation(long replicaId, long memberId) {
        return (int) ((replicaId - memberId) >>> MEMBER_BITS);
    }
}
