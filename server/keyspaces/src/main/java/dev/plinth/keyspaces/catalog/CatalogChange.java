package dev.plinth.keyspaces.catalog;

import com.google.protobuf.ByteString;
import java.util.Map;

/**
 * What an entry of the main store's log does to the catalog. It may be applied long after it was
 * proposed, and more than once, so {@link CatalogRules} checks all conditions when it is applied.
 */
public sealed interface CatalogChange {
    /**
     * Adds a keyspace, after its founder has made the first replica's files. The founder gets the
     * first assignment.
     *
     * @param replacedId the active keyspace that it restores, and whose settings it takes; 0 for
     *     none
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

    /** Records the ID of the replica that a member runs for a keyspace. */
    record Assign(long clusterId, long memberId, long replicaId) implements CatalogChange {}

    /**
     * Reports that a replica is a voter of its group, and that no voter there belongs to a member
     * that has left. This confirms its assignment, and drops the assignments of those members.
     */
    record Vote(long clusterId, long memberId, long replicaId) implements CatalogChange {}

    /** Ends a creation, and deletes the keyspace that had the name so far. */
    record Activate(long clusterId, long nowMillis) implements CatalogChange {}

    /**
     * Sets the address and quota of a keyspace, or the names of the main store. It is refused
     * unless the address is still {@code before}.
     */
    record Update(String name, Address before, Address after, long quotaBytes)
            implements CatalogChange {}

    /**
     * Marks a keyspace as deleted. Its replicas stop, and keep their files until {@code
     * keepUntilMillis}.
     *
     * @param isOnlyIfCreating for a member that gives up a creation, which may have ended meanwhile
     */
    record Delete(long clusterId, long keepUntilMillis, boolean isOnlyIfCreating)
            implements CatalogChange {}

    record Undelete(long clusterId) implements CatalogChange {}

    /** Makes a deletion final, unless the keyspace has been deleted anew with another time. */
    record Expire(long clusterId, long keepUntilMillis) implements CatalogChange {}

    /**
     * Reports that a member has deleted its files of an expired keyspace. The last such report
     * removes the keyspace's record.
     */
    record Release(long clusterId, long memberId) implements CatalogChange {}

    /** Marks a member as leaving the cluster, or withdraws that mark. */
    record Leave(long memberId, boolean isLeaving) implements CatalogChange {}

    /**
     * Confirms route fences: a member has stored the catalog's entries up to {@code serial}
     * durably, and routes its connections by them.
     */
    record Confirm(long memberId, long serial) implements CatalogChange {}

    /** Changes the access policy. */
    record Decide(AccessPolicy.Decision decision) implements CatalogChange {
        public static final Decide REFUSAL = new Decide(AccessPolicy.Decision.REFUSE_OLDER_MEMBERS);
    }

    /** Changes nothing, but shows the others how many entries the proposer has applied. */
    record Compare(Wish wish) implements CatalogChange {}

    /**
     * What the proposer wants from members that have applied more entries: nothing, a {@link
     * Compare} or a {@link Copy}. The ordinals are stored, so keep the order.
     */
    enum Wish {
        NOTHING,
        COMPARISON,
        COPY
    }

    /**
     * The proposer's whole catalog, for members that have missed entries.
     *
     * @param isBest whether all members have missed entries, so that they must agree on this copy,
     *     which is the most complete one
     */
    record Copy(Map<String, ByteString> rows, boolean isBest) implements CatalogChange {}
}
