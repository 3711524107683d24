package dev.plinth.keyspaces.catalog;

/**
 * The cluster's two decisions about access: which clients the main store admits, and whether older
 * programs (etcd, and Plinth up to 0.4.0) may be members. The catalog stores the decisions, so a
 * restriction stays even after the keyspace that caused it is gone.
 *
 * <p>A client name is the common name in a client's certificate. A tenant is a client of a
 * keyspace.
 *
 * <p>The policy shares a row of the catalog with the main store's names. Release 0.4.0 ignores the
 * policy, and would drop it when it writes that row. So the policy takes effect only once all
 * members run a later release, and from then on it keeps older members out.
 */
public record AccessPolicy(MainStoreAccess main, OlderMembers olderMembers) {
    /** The policy of a new cluster, and of every catalog that release 0.4.0 has stored. */
    public static final AccessPolicy NONE =
            new AccessPolicy(MainStoreAccess.UNDECIDED, OlderMembers.UNDECIDED);

    /** Which clients the main store admits. The ordinals are stored, so keep the order. */
    public enum MainStoreAccess {
        /**
         * Works like {@code LISTED} while any keyspace has client names, even a deleted one, and
         * otherwise like {@code ALL}.
         */
        UNDECIDED,
        /** Admits only the client names that are listed for the main store. */
        LISTED,
        /** Admits every client that is not a tenant, until a keyspace gets a client name again. */
        ALL
    }

    /**
     * Whether etcd, and Plinth up to 0.4.0, may run as a member. The ordinals are stored, so keep
     * the order.
     */
    public enum OlderMembers {
        /**
         * Older programs may be members, because no client names or server names are in use, or
         * because such a program may still be a member.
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

        /**
         * Whether this decision restricts access. A restriction works only if every member enforces
         * it.
         */
        public boolean restricts() {
            return this == ADMIT_LISTED || this == REFUSE_OLDER_MEMBERS;
        }
    }

    public AccessPolicy after(Decision decision) {
        return switch (decision) {
            case ADMIT_LISTED -> new AccessPolicy(MainStoreAccess.LISTED, olderMembers);
            case ADMIT_ALL -> new AccessPolicy(MainStoreAccess.ALL, olderMembers);
            case REFUSE_OLDER_MEMBERS -> new AccessPolicy(main, OlderMembers.REFUSED);
            case ALLOW_OLDER_MEMBERS -> new AccessPolicy(main, OlderMembers.ALLOWED);
        };
    }

    public boolean refusesOlderMembers() {
        return olderMembers == OlderMembers.REFUSED;
    }
}
