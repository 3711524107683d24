package dev.plinth.keyspaces.catalog;

/**
 * The cluster's decisions on which clients the main store admits, and on whether older programs may
 * be members. The catalog stores them, so that no restriction ends merely because the keyspace that
 * caused it is gone.
 *
 * <p>Release 0.4.0 ignores the policy, and would drop it when it writes the main store's names. So
 * the policy takes effect only once all members know it, and from then on it keeps out members that
 * do not.
 */
public record AccessPolicy(Main main, OlderMembers olderMembers) {
    /** The policy of a new cluster, and of every catalog that release 0.4.0 has stored. */
    public static final AccessPolicy NONE =
            new AccessPolicy(Main.UNDECIDED, OlderMembers.UNDECIDED);

    /** Which clients the main store admits. The ordinals are stored, so keep the order. */
    public enum Main {
        /**
         * As {@code LISTED} while any keyspace has client names, even a deleted one. Otherwise as
         * {@code ALL}.
         */
        UNDECIDED,
        /** Only its own client names. */
        LISTED,
        /** Every client that is no tenant, until a keyspace gets a client name again. */
        ALL
    }

    /**
     * Whether etcd, and Plinth up to 0.4.0, may run as a member. The ordinals are stored, so keep
     * the order.
     */
    public enum OlderMembers {
        /**
         * Older programs may be members, because no names are in use or because such a program may
         * still be a member.
         */
        UNDECIDED,
        REFUSED,
        /** An operator has accepted that older members admit clients which the others refuse. */
        ALLOWED
    }

    /** A change of the policy. The ordinals are stored, so keep the order. */
    public enum Decision {
        ADMIT_LISTED,
        ADMIT_ALL,
        REFUSE_OLDER_MEMBERS,
        ALLOW_OLDER_MEMBERS;

        /** Whether it restricts access, which only holds if every member follows it. */
        public boolean restricts() {
            return this == ADMIT_LISTED || this == REFUSE_OLDER_MEMBERS;
        }
    }

    public AccessPolicy after(Decision decision) {
        return switch (decision) {
            case ADMIT_LISTED -> new AccessPolicy(Main.LISTED, olderMembers);
            case ADMIT_ALL -> new AccessPolicy(Main.ALL, olderMembers);
            case REFUSE_OLDER_MEMBERS -> new AccessPolicy(main, OlderMembers.REFUSED);
            case ALLOW_OLDER_MEMBERS -> new AccessPolicy(main, OlderMembers.ALLOWED);
        };
    }

    public boolean refusesOlderMembers() {
        return olderMembers == OlderMembers.REFUSED;
    }
}
