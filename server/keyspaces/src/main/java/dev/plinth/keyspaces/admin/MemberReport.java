package dev.plinth.keyspaces.admin;

import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.server.diagnostics.Diagnosis;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * What one member knows about keyspaces: its response to {@code KeyspaceCalls.REPORT}. IDs are
 * hexadecimal.
 *
 * @param isCurrent whether a quorum of the main store has confirmed this copy of the catalog
 * @param main the names that lead to the main store
 * @param access the restrictions in force; null if the member runs release 0.4.0, which does not
 *     report them
 * @param keyspaces the keyspaces, sorted by name, including the deleted ones
 */
public record MemberReport(
        String member,
        boolean isCurrent,
        List<Member> members,
        Address main,
        @Nullable Access access,
        List<KeyspaceEntry> keyspaces,
        List<ReplicaReport> replicas,
        List<Diagnosis> findings) {
    /** A member of the cluster. Its name and URLs are empty if it has never started. */
    public record Member(String id, String name, List<String> clientUrls, boolean isLearner) {}

    /**
     * The restrictions that are in force.
     *
     * @param mainAdmitsOnlyListed whether the main store admits only its own client names
     * @param refusesOlderMembers whether etcd and Plinth up to 0.4.0 are kept out of the cluster
     */
    public record Access(boolean mainAdmitsOnlyListed, boolean refusesOlderMembers) {
        static Access of(Catalog catalog) {
            return new Access(
                    catalog.access().mainAdmitsOnlyListed(),
                    catalog.policy().refusesOlderMembers());
        }
    }

    /** How much a report contains. */
    public enum Detail {
        CATALOG,
        /** The catalog, and the state of this member's replicas. */
        REPLICAS,
        /**
         * Like {@code REPLICAS}, but each replica first tries a linearizable read. That wakes idle
         * raft groups.
         */
        PROOF,
        /** Only the findings for {@code plinth ctl doctor}. */
        FINDINGS
    }

    /**
     * What to report.
     *
     * @param keyspace a name; empty for all keyspaces
     */
    public record Request(String keyspace, Detail detail) {
        public Request {
            keyspace = Objects.requireNonNullElse(keyspace, "");
            detail = Objects.requireNonNullElse(detail, Detail.CATALOG);
        }
    }
}
