package dev.plinth.keyspaces.catalog;

import com.google.protobuf.ByteString;
import java.util.Map;

/**
 * What an entry of the main store's log does to the catalog. It may be applied long after it was
 * proposed, and more than once, so {@link CatalogRules} checks everything then.
 */
public sealed interface CatalogChange {
    /**
     * Admits a group whose founder has made its files. The founder gets the first assignment.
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

    record Assign(long clusterId, long memberId, long replicaId) implements CatalogChange {}

    /**
     * A replica votes in its group, and no voter there belongs to a member that has left. This
     * confirms its assignment, and drops the assignments of those members.
     */
    record Vote(long clusterId, long memberId, long replicaId) implements CatalogChange {}

    /** Ends a creation, and deletes the keyspace that had the name so far. */
    record Activate(long clusterId, long nowMillis) implements CatalogChange {}

    record Update(String name, Address before, Address after, long quotaBytes)
            implements CatalogChange {}

    /**
     * Stops the replicas, which keep their files.
     *
     * @param isOnlyIfCreating for a member that gives up a creation, which may have ended meanwhile
     */
    record Delete(long clusterId, long keepUntilMillis, boolean isOnlyIfCreating)
            implements CatalogChange {}

    record Undelete(long clusterId) implements CatalogChange {}

    /** Makes a deletion final, unless the keyspace has been deleted anew with another time. */
    record Expire(long clusterId, long keepUntilMillis) implements CatalogChange {}

    /** A member has no files of an expired keyspace. The last one removes its record. */
    record Release(long clusterId, long memberId) implements CatalogChange {}

    record Leave(long memberId, boolean isLeaving) implements CatalogChange {}

    /** A member has this many entries on its disk, and its connections follow them. */
    record Confirm(long memberId, long serial) implements CatalogChange {}

    record Decide(AccessPolicy.Decision decision) implements CatalogChange {
        public static final Decide REFUSAL = new Decide(AccessPolicy.Decision.REFUSE_OLDER_MEMBERS);
    }

    /** Changes nothing, but shows the others how many entries the proposer has applied. */
    record Compare(Wish wish) implements CatalogChange {}

    /** What the proposer wants from members that have applied more. The order is stored. */
    enum Wish {
        NOTHING,
        COMPARISON,
        COPY
    }

    /**
     * The proposer's whole catalog, for members that have missed entries.
     *
     * @param isBest whether all members have missed some, so that they must agree on this one
     */
    record Copy(Map<String, ByteString> rows, boolean isBest) implements CatalogChange {}
}
