package dev.plinth.keyspaces.catalog;

/**
 * What the cluster has decided about access. It is stored, so that no restriction ends merely
 * because the keyspace that caused it is gone.
 *
 * <p>Release 0.4.0 ignores it, and would drop it when it writes the main store's names. So it takes
 * effect once all members know it, and from then on it keeps members out that do not.
 */
public record AccessPolicy(Main main, OlderMembers olderMembers) {
    /** That of a new cluster, and of every catalog that release 0.4.0 has stored. */
    public static final AccessPolicy NONE =
            new AccessPolicy(Main.UNDECIDED, OlderMembers.UNDECIDED);

    /** Whom the main store admits. The order is stored. */
    public enum Main {
        /** Only its own client names while any keyspace has some, even a deleted one. */
        UNDECIDED,
        /** Only its own client names. */
        LISTED,
        /** Every client that is no tenant, until a keyspace gets a client name again. */
        ALL
    }

    /** Whether etcd, and Plinth up to 0.4.0, may run as a member. The order is stored. */
    public enum OlderMembers {
        /** They may, because no names are in use or because one of them may still be a member. */
        UNDECIDED,
        REFUSED,
        /** An operator has accepted that they admit more clients. */
        ALLOWED
    }

    /** A change of the policy. The order is stored. */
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
