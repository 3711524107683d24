package dev.plinth.keyspaces.catalog;

import java.util.Collections;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The catalog's record of a keyspace, which is one raft group. A restore replaces it with a new
 * group of the same name.
 *
 * @param clusterId identifies the group for good; it is never used again
 * @param founderId the member that began the group as its only voter
 * @param assignments maps member IDs to the IDs of their current replicas. Once the keyspace has
 *     {@linkplain #isExpired expired}, the keys are the members that have yet to delete its files
 * @param keepUntilMillis the time at which a deleted keyspace loses its files; 0 if it is not
 *     deleted, or has expired
 */
public record Keyspace(
        String name,
        long clusterId,
        State state,
        Address address,
        long quotaBytes,
        long founderId,
        Map<Long, Long> assignments,
        long keepUntilMillis,
        LifecycleFacts lifecycle) {
    /** What operators see in place of the state of a keyspace that {@link #isMissing}. */
    public static final String MISSING = "missing";

    /** Only an active keyspace serves clients. A deleted one has no running replicas. */
    public enum State {
        CREATING,
        ACTIVE,
        DELETED
    }

    /**
     * The facts about a keyspace's past that a restore or an undelete needs.
     *
     * @param wasActive whether the keyspace's creation has succeeded
     * @param keepReplacedMillis if this keyspace replaces another one, how long the other one's
     *     files are kept
     * @param isOrphan whether the main store was restored without this keyspace's replicas
     * @param learners the members with an assignment that were learners when it was last deleted
     * @param unconfirmed the members with an assignment whose replicas may have no vote. A {@link
     *     CatalogChange.ConfirmVoter} takes a member out of this set
     */
    public record LifecycleFacts(
            boolean wasActive,
            long keepReplacedMillis,
            boolean isOrphan,
            Set<Long> learners,
            Set<Long> unconfirmed) {
        public LifecycleFacts {
            learners = Set.copyOf(learners);
            unconfirmed = Set.copyOf(unconfirmed);
        }
    }

    public Keyspace {
        assignments = Map.copyOf(assignments);
    }

    /** Creates the record of a keyspace that is not an orphan, and replaces no other keyspace. */
    public Keyspace(
            String name,
            long clusterId,
            State state,
            Address address,
            long quotaBytes,
            long founderId,
            Map<Long, Long> assignments,
            long keepUntilMillis) {
        this(
                name,
                clusterId,
                state,
                address,
                quotaBytes,
                founderId,
                assignments,
                keepUntilMillis,
                new LifecycleFacts(
                        /* wasActive= */ state != State.CREATING,
                        /* keepReplacedMillis= */ 0,
                        /* isOrphan= */ false,
                        /* learners= */ Set.of(),
                        /* unconfirmed= */ Set.of()));
    }

    /**
     * Whether the main store was restored from a snapshot that lists this keyspace, but without the
     * keyspace's data. No replica of an orphan will ever run in this cluster. An operator can
     * restore or delete it.
     */
    public boolean isOrphan() {
        return lifecycle.isOrphan();
    }

    /** Whether this keyspace should serve but cannot: it is an orphan, and is not deleted. */
    public boolean isMissing() {
        return isOrphan() && state != State.DELETED;
    }

    /** Whether it is deleted for good, and only waits for the members to delete its files. */
    public boolean isExpired() {
        return state == State.DELETED && keepUntilMillis == 0;
    }

    Keyspace withState(State newState, long newKeepUntilMillis) {
        LifecycleFacts newLifecycle =
                new LifecycleFacts(
                        lifecycle.wasActive() || newState == State.ACTIVE,
                        lifecycle.keepReplacedMillis(),
                        lifecycle.isOrphan(),
                        lifecycle.learners(),
                        lifecycle.unconfirmed());
        return new Keyspace(
                name,
                clusterId,
                newState,
                address,
                quotaBytes,
                founderId,
                assignments,
                newKeepUntilMillis,
                newLifecycle);
    }

    Keyspace withLifecycle(boolean isOrphan, Set<Long> learners) {
        return withLifecycle(isOrphan, learners, lifecycle.unconfirmed());
    }

    Keyspace withUnconfirmed(Set<Long> unconfirmed) {
        return withLifecycle(lifecycle.isOrphan(), lifecycle.learners(), unconfirmed);
    }

    private Keyspace withLifecycle(boolean isOrphan, Set<Long> learners, Set<Long> unconfirmed) {
        return new Keyspace(
                name,
                clusterId,
                state,
                address,
                quotaBytes,
                founderId,
                assignments,
                keepUntilMillis,
                new LifecycleFacts(
                        lifecycle.wasActive(),
                        lifecycle.keepReplacedMillis(),
                        isOrphan,
                        learners,
                        unconfirmed));
    }

    Keyspace withSettings(Address newAddress, long newQuotaBytes) {
        return new Keyspace(
                name,
                clusterId,
                state,
                newAddress,
                newQuotaBytes,
                founderId,
                assignments,
                keepUntilMillis,
                lifecycle);
    }

    /**
     * Returns the record of the keyspace that a restore of the whole cluster makes from this one.
     * It is active, has the same settings, and has a replica on each of these members.
     */
    Keyspace restoredAs(long newClusterId, Set<Long> members) {
        return new Keyspace(
                name,
                newClusterId,
                State.ACTIVE,
                address,
                quotaBytes,
                /* founderId= */ Collections.min(members),
                /* assignments= */ members.stream().collect(Collectors.toMap(id -> id, id -> id)),
                /* keepUntilMillis= */ 0);
    }

    Keyspace withAssignments(Map<Long, Long> newAssignments) {
        return new Keyspace(
                name,
                clusterId,
                state,
                address,
                quotaBytes,
                founderId,
                newAssignments,
                keepUntilMillis,
                lifecycle);
    }
}
