package dev.plinth.keyspaces.controller;

import dev.plinth.keyspaces.catalog.CatalogChange;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.catalog.ReplicaIds;
import dev.plinth.keyspaces.replica.Replica;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.Quorum;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Activates a new keyspace in the catalog, and afterwards confirms its voters there.
 *
 * <p>A keyspace's raft group begins with one voter, on the member that creates it: the
 * <em>founder</em>. Once the other replicas have become voters, this class proposes the activation.
 * If the creation can never finish, it proposes the deletion instead. For an active keyspace, it
 * confirms that this member's replica is a voter. A later undelete relies on that.
 */
final class Activation {
    /**
     * How long the other members wait before they propose the activation. The founder proposes it
     * at once, but may have stopped.
     */
    private static final long NON_FOUNDER_WAIT_NANOS = TimeUnit.SECONDS.toNanos(3);

    /** How long a restore waits for the last voters before it is activated without them. */
    private static final long MISSING_VOTERS_WAIT_NANOS = TimeUnit.SECONDS.toNanos(3);

    /**
     * How long a creation may go on after its founder or most of its voters have left the cluster.
     */
    private static final long ABANDONED_NANOS = TimeUnit.MINUTES.toNanos(1);

    /** How long the members keep the files of a creation that was given up. */
    private static final long KEEP_FILES_MILLIS = TimeUnit.HOURS.toMillis(24);

    private final ControllerContext context;
    private final PendingOperations operations;

    /** Since when the group has had enough voters for the activation; null if it has too few. */
    private @Nullable Long enoughVotersSinceNanos;

    /**
     * Since when the founder or most voters have been gone from the cluster; null if they are not.
     */
    private @Nullable Long abandonedSinceNanos;

    Activation(ControllerContext context, PendingOperations operations) {
        this.context = context;
        this.operations = operations;
    }

    /**
     * Returns the voters of the cluster that are not leaving it, and whose replicas are not yet
     * voters of the group.
     */
    static List<ClusterMember> missingVoters(
            ControllerContext context, Keyspace keyspace, GroupView group) {
        return context.main().members().list().stream()
                .filter(member -> !member.isLearner() && !context.store().isLeaving(member.id()))
                .filter(member ->
                        !group.voters()
                                .contains(keyspace.assignments().getOrDefault(member.id(), 0L)))
                .toList();
    }

    /**
     * Activates a keyspace that is being created, or gives its creation up, if it is time for that.
     * Returns whether it has proposed a change.
     *
     * @param replica null unless this member's replica runs
     * @param isDefective whether this member's replica needs a repair
     */
    boolean activateOrGiveUp(Keyspace keyspace, @Nullable Replica replica, boolean isDefective) {
        if (keyspace.state() != Keyspace.State.CREATING || !context.catalogSync().isCurrent()) {
            return false;
        }
        boolean isFounder = keyspace.founderId() == context.memberId();
        // Null until the replica has caught up and announced itself in its group.
        List<ClusterMember> missing =
                replica != null && replica.isAnnounced()
                        ? missingVoters(context, keyspace, context.state().group(replica))
                        : null;
        if (replica != null
                && missing != null
                && (missing.isEmpty() || mayActivateWithout(missing, keyspace))
                && keepsMajority(replica)) {
            enoughVotersSinceNanos =
                    enoughVotersSinceNanos == null ? operations.nowNanos() : enoughVotersSinceNanos;
            long waitNanos =
                    (isFounder ? 0 : NON_FOUNDER_WAIT_NANOS)
                            + (missing.isEmpty() ? 0 : MISSING_VOTERS_WAIT_NANOS);
            // If the time is not reached yet, this sets a timer, so that the method is called
            // again.
            if (!operations.isDueElseSetTimer(enoughVotersSinceNanos + waitNanos)) {
                return false;
            }
            operations.propose(
                    new CatalogChange.Activate(keyspace.clusterId(), context.clock().wallMillis()));
            return true;
        }
        enoughVotersSinceNanos = null;
        if ((isFounder && isDefective) || isAbandoned(keyspace, replica)) {
            operations.log().warn("giving up a creation, because its first replicas are gone");
            operations.propose(
                    new CatalogChange.Delete(
                            keyspace.clusterId(),
                            context.keepUntilMillis(KEEP_FILES_MILLIS),
                            /* isOnlyIfCreating= */ true));
            return true;
        }
        return false;
    }

    /**
     * Whether most of the group's voters are on members that stay in the cluster. This can be
     * false: while a new group has no leader, members are removed without waiting for that group.
     */
    private boolean keepsMajority(Replica replica) {
        return hasMajority(context.state().group(replica), stayingMemberIds());
    }

    private Set<Long> stayingMemberIds() {
        return context.main().members().members().keySet().stream()
                .filter(id -> !context.store().isLeaving(id))
                .collect(Collectors.toSet());
    }

    /**
     * Whether this is a restore that may be activated without the missing members. A restore needs
     * only most voters, and the others join its group when they are back. But it waits for a member
     * that has an assignment (a replica ID in the catalog), because the catalog then counts on that
     * member's vote.
     */
    private boolean mayActivateWithout(List<ClusterMember> missing, Keyspace keyspace) {
        // This is a restore if an active keyspace already has the same name.
        Keyspace serving = context.store().catalog().byName(keyspace.name());
        int stayingVoterCount =
                (int)
                        context.main().members().confState().voters().stream()
                                .filter(id -> !context.store().isLeaving(id))
                                .count();
        return serving != null
                && serving.state() == Keyspace.State.ACTIVE
                && Quorum.isMajority(stayingVoterCount - missing.size(), stayingVoterCount)
                && missing.stream()
                        .noneMatch(member -> keyspace.assignments().containsKey(member.id()));
    }

    /**
     * Proposes a {@link CatalogChange.ConfirmVoter} if the catalog needs one. A new voter reports
     * that it is a voter, and the leader reports that former members no longer are. This only reads
     * what the replica knows, so a quiescent group does not wake.
     */
    void confirmVoterIfNeeded(Keyspace keyspace, Replica replica) {
        Set<Long> members = context.main().members().members().keySet();
        boolean isUnconfirmed = keyspace.lifecycle().unconfirmed().contains(context.memberId());
        // A ConfirmVoter is needed only if this member's vote is unconfirmed, or a former member
        // still has an assignment.
        if ((!isUnconfirmed && members.containsAll(keyspace.assignments().keySet()))
                || !replica.isAnnounced()) {
            return;
        }
        GroupView group = context.state().group(replica);
        Set<Long> staying = stayingMemberIds();
        if ((isUnconfirmed || group.leaderId() == replica.id())
                && group.voters().contains(replica.id())
                && group.voters().stream().allMatch(id -> isOnAny(id, staying))) {
            operations.propose(
                    new CatalogChange.ConfirmVoter(
                            keyspace.clusterId(), context.memberId(), replica.id()));
        }
    }

    private static boolean isOnAny(long replicaId, Collection<Long> members) {
        return members.stream().anyMatch(member -> ReplicaIds.isOnMember(replicaId, member));
    }

    /**
     * Whether the founder or most voters of the group have been gone from the cluster for {@link
     * #ABANDONED_NANOS}. That can happen because a keyspace that is being created does not keep the
     * cluster from removing members.
     */
    private boolean isAbandoned(Keyspace keyspace, @Nullable Replica replica) {
        Set<Long> members = context.main().members().members().keySet();
        if (members.contains(keyspace.founderId())
                && (replica == null || hasMajority(context.state().group(replica), members))) {
            abandonedSinceNanos = null;
            return false;
        }
        abandonedSinceNanos =
                abandonedSinceNanos == null ? operations.nowNanos() : abandonedSinceNanos;
        return operations.isDueElseSetTimer(abandonedSinceNanos + ABANDONED_NANOS);
    }

    /**
     * Whether most voters are on these members. Also true if the replica knows no voters yet,
     * because it waits for its first snapshot.
     */
    private static boolean hasMajority(GroupView group, Set<Long> members) {
        return group.voters().isEmpty()
                || Quorum.isMajority(group.voters(), id -> isOnAny(id, members));
    }
}
