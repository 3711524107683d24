package dev.plinth.keyspaces.membership;

import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.local.LocalKeyspaces;
import dev.plinth.server.agent.Agent;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.member.ClusterCalls;
import dev.plinth.server.replication.member.DependentGroups;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.walio.io.Clock;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The agent (a loop that is run by {@link #doWork}) that keeps the membership of each keyspace's
 * raft group in line with the cluster's members. Each member runs one. It has neither sockets nor
 * threads, and never blocks.
 *
 * <p>No member commands another. The catalog and the main store's members say what should be, and
 * each group's leader moves toward that ({@link GroupReconciler}). A change of the cluster's
 * members waits until the members' reports show that all groups allow it ({@link MembershipGuard}).
 * {@link LeaderBalancer} evens out the leaders.
 */
public final class MembershipController implements Agent {
    private static final long IDLE_NANOS_MAX = TimeUnit.HOURS.toNanos(1);

    /**
     * Gives access to the other members. Any thread may call these methods, and none of them
     * blocks.
     */
    public interface Peers {
        boolean isConnected(long memberId);

        /** Whether a member's process is still warming up. */
        boolean isCold(long memberId);

        /**
         * Completes with the member's {@link MembershipController#report}. Fails if there is none
         * in time.
         */
        CompletionStage<String> fetchReport(ClusterMember member, long timeoutNanos);
    }

    private final MembershipContext context;
    private final Mailbox mailbox;
    private final GroupReconciler reconciler;
    private final MembershipSurveyor surveyor;
    private final MemberRemovals removals;
    private final LeaderBalancer balancer;
    private final Set<Long> changedReplicas = ConcurrentHashMap.newKeySet();

    // What the last turn has seen.
    private Catalog catalog = Catalog.EMPTY;
    private @Nullable ClusterView cluster;
    private Map<Long, Keyspace> keyspaces = Map.of();

    MembershipController(MembershipContext context, Clock clock, Log log) {
        this.context = context;
        this.mailbox = new Mailbox(clock);
        this.reconciler = new GroupReconciler(context, this::keyspace, mailbox, log);
        this.surveyor = new MembershipSurveyor(context, mailbox, reconciler::isChanging);
        this.removals = new MemberRemovals(context, surveyor, mailbox, log);
        this.balancer = new LeaderBalancer(context, surveyor, mailbox, log);
    }

    /**
     * Creates the agent, which listens to the keyspaces and checks each change of the cluster's
     * members from now on.
     *
     * @param cluster changes the members of the main store
     */
    public static MembershipController attach(
            LocalKeyspaces keyspaces, OpenedMember main, ClusterCalls cluster, Peers peers) {
        MembershipController controller =
                new MembershipController(
                        new LocalMembershipContext(
                                keyspaces, main.consensus().member(), cluster, peers),
                        main.context().clock(),
                        main.context().log());
        keyspaces.onChange(controller.mailbox::wake);
        keyspaces.onReplicaChange(controller::replicaChanged);
        cluster.guardWith(controller.preconditions());
        return controller;
    }

    /** Sets the action that asks for the agent's next turn, and runs it once. */
    public void wakeWith(Runnable waker) {
        mailbox.setWaker(waker);
        waker.run();
    }

    /** Returns this member's {@link MembershipReport} as JSON. Any thread may call this. */
    public String report() {
        return surveyor.ownReportJson();
    }

    /**
     * Gives up all leaderships, and takes no more. Call this when the member stops, while its
     * replicas still run. Any thread.
     *
     * @return completes when the transfers have ended, which may be never if a new leader fails
     */
    public CompletableFuture<?> handOverAll() {
        return new ShutdownLeaderTransfer(context, surveyor).run();
    }

    DependentGroups preconditions() {
        return new MembershipGuard(context, surveyor, removals);
    }

    void replicaChanged(long clusterId) {
        changedReplicas.add(clusterId);
        mailbox.wake();
    }

    @Override
    public String name() {
        return "keyspace-members";
    }

    @Override
    public long idleNanosMax() {
        long due = Math.min(reconciler.dueAt(), Math.min(removals.dueAt(), balancer.dueAt()));
        return Math.clamp(due - mailbox.now(), 0, IDLE_NANOS_MAX);
    }

    @Override
    public int doWork() {
        handleMainStoreChanges();
        int done = 0;
        for (long clusterId : List.copyOf(changedReplicas)) {
            changedReplicas.remove(clusterId);
            groupMayHaveChanged(clusterId);
            done++;
        }
        done += mailbox.runAll() + reconciler.runTurn();
        removals.runTurn();
        balancer.runTurn();
        return done;
    }

    /**
     * Looks at the groups that a change of the catalog or of the members affects. Only a change of
     * the members, or of those marked as leaving, affects all groups.
     */
    private void handleMainStoreChanges() {
        Catalog newCatalog = context.catalog();
        ClusterView newCluster = context.members();
        boolean affectsAllGroups =
                !newCluster.equals(cluster)
                        || !newCatalog.leavingMembers().equals(catalog.leavingMembers());
        boolean isSame = !affectsAllGroups && newCatalog.equals(catalog);
        catalog = newCatalog;
        cluster = newCluster;
        if (isSame) {
            return;
        }
        Map<Long, Keyspace> before = keyspaces;
        keyspaces = new LinkedHashMap<>();
        for (Keyspace keyspace : catalog.keyspaces()) {
            if (keyspace.state() != Keyspace.State.DELETED) {
                keyspaces.put(keyspace.clusterId(), keyspace);
                if (affectsAllGroups || !keyspace.equals(before.get(keyspace.clusterId()))) {
                    groupMayHaveChanged(keyspace.clusterId());
                }
            }
        }
    }

    private void groupMayHaveChanged(long clusterId) {
        reconciler.scheduleIfNeeded(clusterId);
        balancer.noteLeader(clusterId);
    }

    private @Nullable Keyspace keyspace(long clusterId) {
        return keyspaces.get(clusterId);
    }
}
