package dev.plinth.keyspaces.catalog;

import com.google.protobuf.ByteString;
import java.util.Map;

/**
 * A change of the catalog, which is one entry in the main store's log. It may be applied long after
 * it was proposed, and more than once, so {@link CatalogRules} checks all conditions when it is
 * applied.
 */
public sealed interface CatalogChange {
    /**
     * Adds a keyspace. Its founder, the member that creates it, has already made the first
     * replica's files, and gets the first assignment (see {@link Assign}).
     *
     * @param replacedId for a restore, the cluster ID of the active keyspace that the new one will
     *     replace, and whose settings it takes; otherwise 0
     * @param keepReplacedMillis how long the replaced keyspace keeps its files
     */
    record Create(
            String name,
            long clusterId,
            Address address,
            long quotaBytes,
            long founderId,
            long replacedId,
            long keepReplacedMillis)
            implements CatalogChange {}

    /** Records an assignment: the ID of the replica that a member runs for a keyspace. */
    record Assign(long clusterId, long memberId, long replicaId) implements CatalogChange {}

    /**
     * Reports that a replica is a voter of its group, and that the group has no voter on a member
     * that has left the cluster. This confirms the replica's assignment, and drops the assignments
     * of the members that have left.
     */
    record ConfirmVoter(long clusterId, long memberId, long replicaId) implements CatalogChange {}

    /**
     * Ends a creation, so that the keyspace serves clients. In a restore, it also marks the
     * replaced keyspace as deleted at {@code nowMillis}.
     */
    record Activate(long clusterId, long nowMillis) implements CatalogChange {}

    /**
     * Sets the address and quota of a keyspace. For the main store, it sets only the server and
     * client names. The change is refused unless the address is still {@code before}.
     */
    record Update(String name, Address before, Address after, long quotaBytes)
            implements CatalogChange {}

    /**
     * Marks a keyspace as deleted. Its replicas stop, and keep their files until {@code
     * keepUntilMillis}.
     *
     * @param isOnlyIfCreating whether to refuse the change unless the keyspace is still being
     *     created. A member that gives up a creation sets it, because the creation may have
     *     succeeded meanwhile
     */
    record Delete(long clusterId, long keepUntilMillis, boolean isOnlyIfCreating)
            implements CatalogChange {}

    record Undelete(long clusterId) implements CatalogChange {}

    /**
     * Makes a deletion final. It is refused if the keyspace now has a different {@code
     * keepUntilMillis}, for example from a later {@link Delete}.
     */
    record Expire(long clusterId, long keepUntilMillis) implements CatalogChange {}

    /**
     * Reports that a member has deleted its files of an expired keyspace. The last such report
     * removes the keyspace's record.
     */
    record FilesDeleted(long clusterId, long memberId) implements CatalogChange {}

    /** Marks a member as leaving the cluster, or withdraws that mark. */
    record Leave(long memberId, boolean isLeaving) implements CatalogChange {}

    /**
     * Reports that a member has stored the first {@code serial} changes of the catalog durably, and
     * routes its connections by them. A {@link RouteFence} waits for this report from every member.
     */
    record ConfirmRoutes(long memberId, long serial) implements CatalogChange {}

    /** Changes the access policy. */
    record Decide(AccessPolicy.Decision decision) implements CatalogChange {
        public static final Decide REFUSE_OLDER_MEMBERS =
                new Decide(AccessPolicy.Decision.REFUSE_OLDER_MEMBERS);
    }

    /**
     * Changes nothing, but shows the others how many changes of the catalog the proposer has
     * applied. Every change is encoded together with that count.
     */
    record Compare(WantedReply wantedReply) implements CatalogChange {}

    /**
     * The reply that the proposer of a {@link Compare} wants from members that have applied more
     * changes: nothing, another {@link Compare}, or a {@link Copy}. The ordinals are stored, so
     * keep the order.
     */
    enum WantedReply {
        NOTHING,
        COMPARISON,
        COPY
    }

    /**
     * The proposer's whole catalog, for members that have missed entries.
     *
     * @param mustAllAdopt true if all members have missed entries and this copy is the most
     *     complete one, so that all must adopt it
     */
    record Copy(Map<String, ByteString> rows, boolean mustAllAdopt) implements CatalogChange {}
}
