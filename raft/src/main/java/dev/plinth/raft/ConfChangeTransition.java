package dev.plinth.raft;

/**
 * How a {@link ConfChangeV2} moves raft to its new set of members. In a joint configuration,
 * decisions need a majority of the old voters and a majority of the new ones.
 */
public enum ConfChangeTransition {
    /**
     * Directly if the change concerns a single member. Otherwise through a joint configuration,
     * which the leader leaves automatically.
     */
    AUTO(0, "ConfChangeTransitionAuto"),
    /** Through a joint configuration, which the leader leaves automatically. */
    JOINT_IMPLICIT(1, "ConfChangeTransitionJointImplicit"),
    /** Through a joint configuration, which stays until someone proposes an empty change. */
    JOINT_EXPLICIT(2, "ConfChangeTransitionJointExplicit");

    private static final ConfChangeTransition[] VALUES = values();

    private final int number;
    private final String wireName;

    ConfChangeTransition(int number, String wireName) {
        this.number = number;
        this.wireName = wireName;
    }

    /** The number in the wire format. */
    public int number() {
        return number;
    }

    /**
     * Finds the constant for a number in the wire format.
     *
     * @throws RaftDecodeException if there is none
     */
    public static ConfChangeTransition ofNumber(long number) throws RaftDecodeException {
        if (number < 0 || number >= VALUES.length) {
            throw new RaftDecodeException("unknown conf change transition " + number);
        }
        return VALUES[(int) number];
    }

    @Override
    public String toString() {
        return wireName;
    }
}
