package dev.plinth.server.replication.reconfiguration;

import dev.plinth.raft.Bytes;
import dev.plinth.raft.ConfChange;
import dev.plinth.raft.ConfChangeType;
import dev.plinth.raft.ProgressStatus;
import dev.plinth.raft.Status;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.replication.consensus.ConsensusMember;
import dev.plinth.server.replication.consensus.MemberChanges;
import dev.plinth.server.replication.consensus.PeerTransport;
import dev.plinth.server.replication.member.BarrierCallback;
import dev.plinth.server.replication.member.ClusterCalls;
import dev.plinth.server.replication.member.DependentGroups;
import dev.plinth.server.replication.member.PeerPrograms;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.cluster.MemberJson;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.walio.io.Clock;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Changes the membership, and transfers the leadership. For a change of the membership, this member
 * first does checks that depend on connections and progress. Then the change goes through the log.
 * When applying it, every member checks it again, but only against the member list and the limit in
 * the change itself, so that all come to the same result.
 */
public final class ClusterOperations implements ClusterCalls {
    /** A learner can only become a voter if it has at least this fraction of the log. */
    private static final double READY_LOG_FRACTION = 0.9;

    /** Asks the leader to promote a learner, if this member is not the leader. */
    public interface LeaderPromotions {
        /** Returns the new members. Fails with the leader's error. */
        CompletionStage<List<ClusterMember>> promote(long id, String token);
    }

    /**
     * Receives the result of each promotion that this member has handled as the leader. Any thread.
     */
    public interface PromotionListener {
        void promoted();

        /** The leader has refused. */
        void refused(RefusedException reason);
    }

    /**
     * The settings.
     *
     * @param isStrict whether to reject changes that might lose the quorum
     * @param clock for time limits, and for the ids of new members
     */
    public record Settings(boolean isStrict, Clock clock) {}

    private final ConsensusMember member;
    private final Supplier<ClusterView> cluster;
    private final PeerTransport peers;
    private final LeaderPromotions leaderPromotions;
    private final PromotionListener promotionListener;
    private final Settings settings;

    /** The raft groups of keyspaces, which may refuse a change. */
    private volatile DependentGroups dependents = DependentGroups.NONE;

    /**
     * @param member sends changes through the log
     * @param cluster the current members, as applied on this member
     * @param peers knows which members are connected
     * @param leaderPromotions asks the leader
     */
    public ClusterOperations(
            ConsensusMember member,
            Supplier<ClusterView> cluster,
            PeerTransport peers,
            LeaderPromotions leaderPromotions,
            PromotionListener promotionListener,
            Settings settings) {
        this.member = member;
        this.cluster = cluster;
        this.peers = peers;
        this.leaderPromotions = leaderPromotions;
        this.promotionListener = promotionListener;
        this.settings = settings;
    }

    @Override
    public void guardWith(DependentGroups newDependents) {
        dependents = newDependents;
    }

    @Override
    public DependentGroups dependents() {
        return dependents;
    }

    @Override
    public CompletionStage<AddResult> add(List<String> peerUrls, boolean isLearner) {
        List<String> urls = peerUrls.stream().sorted().toList();
        long id = MemberIds.ofAddedMember(urls, settings.clock().wallMillis() / 1000);
        return add(id, urls, isLearner);
    }

    @Override
    public CompletionStage<AddResult> addLearner(long id, List<String> peerUrls) {
        return add(id, peerUrls, /* isLearner= */ true);
    }

    private CompletionStage<AddResult> add(long id, List<String> urls, boolean isLearner) {
        ClusterMember added =
                new ClusterMember(id, /* name= */ "", urls, /* clientUrls= */ List.of(), isLearner);
        ConfChangeType type = isLearner ? ConfChangeType.ADD_LEARNER_NODE : ConfChangeType.ADD_NODE;
        String context =
                isLearner
                        ? MemberJson.writeLearnerAddition(added, learnersMax())
                        : MemberJson.write(added);
        return checkIfStrict(checks -> checks.checkAdd(isLearner))
                .thenCompose(_ -> isLearner ? checkRoomFor(added) : dependents.checkNewVoter())
                .thenCompose(_ -> proposeChange(type, id, context))
                .thenApply(members -> new AddResult(added, members));
    }

    /**
     * etcd judges a learner by its own limit whatever the entry says, and exits when one that it
     * has refused starts. That limit is 1 in etcd 3.5 and by default, and no other member learns
     * it.
     */
    private long learnersMax() {
        boolean hasEtcd =
                cluster.get().members().keySet().stream()
                        .anyMatch(id -> peers.programs().of(id) == PeerPrograms.Program.ETCD);
        return hasEtcd ? Math.min(1, member.learnersMax()) : member.learnersMax();
    }

    /**
     * Keeps an addition that exceeds the limit out of the log, where an etcd or an older Plinth
     * with a higher limit would accept it. The refusal waits until this member has caught up,
     * because it may not have applied the last promotion yet.
     */
    private CompletionStage<Void> checkRoomFor(ClusterMember learner) {
        if (!exceedsLimit(learner)) {
            return passed();
        }
        CompletableFuture<Void> caughtUp = new CompletableFuture<>();
        member.readBarrier(
                BarrierCallback.of(() -> caughtUp.complete(null), caughtUp::completeExceptionally));
        return caughtUp.thenCompose(_ ->
                exceedsLimit(learner)
                        ? CompletableFuture.failedStage(
                                RefusedException.of(EtcdError.TOO_MANY_LEARNERS))
                        : passed());
    }

    /**
     * A learner whose URL is taken does not count, so that the caller gets etcd's error for that.
     */
    private boolean exceedsLimit(ClusterMember learner) {
        ClusterView view = cluster.get();
        return view.learnerCount() >= learnersMax()
                && view.list().stream()
                        .flatMap(other -> other.peerUrls().stream())
                        .noneMatch(learner.peerUrls()::contains);
    }

    @Override
    public CompletionStage<List<ClusterMember>> remove(long id) {
        // Removing the member from the keyspaces may take long, so the checks run before and after
        // that.
        return checkIfStrict(checks -> checks.checkRemove(id))
                .thenCompose(_ -> dependents.remove(id, () -> removeFromCluster(id)));
    }

    private CompletionStage<List<ClusterMember>> removeFromCluster(long id) {
        return checkIfStrict(checks -> checks.checkRemove(id))
                .thenCompose(
                        _ -> proposeChange(ConfChangeType.REMOVE_NODE, id, /* context= */ null));
    }

    @Override
    public CompletionStage<List<ClusterMember>> update(long id, List<String> peerUrls) {
        // An update only changes the peer URLs. But etcd also stores the role, and would refuse to
        // promote a learner that an update has called a voter.
        ClusterMember known = cluster.get().members().get(id);
        ClusterMember changed =
                new ClusterMember(
                        id,
                        /* name= */ "",
                        peerUrls,
                        /* clientUrls= */ List.of(),
                        known != null && known.isLearner());
        return proposeChange(ConfChangeType.UPDATE_NODE, id, MemberJson.write(changed));
    }

    @Override
    public CompletionStage<List<ClusterMember>> promote(long id, String token) {
        return promoteAsLeader(id)
                .exceptionallyCompose(failure -> {
                    RefusedException reason = RefusedException.of(failure);
                    // The leader asks the keyspaces too, but its response cannot name those that
                    // refuse. So this member asks them first.
                    return reason.error() == EtcdError.NOT_LEADER
                            ? checkPromotionInKeyspaces(id)
                                    .thenCompose(_ -> leaderPromotions.promote(id, token))
                            : CompletableFuture.failedStage(reason);
                });
    }

    @Override
    public CompletionStage<List<ClusterMember>> promoteAsLeader(long id) {
        CompletableFuture<Status> raftStatus = new CompletableFuture<>();
        member.inspect(raftStatus::complete);
        return raftStatus
                .thenCompose(status -> runAsStage(() -> checkLearnerReady(status, id)))
                .thenCompose(_ -> makeVoter(id))
                .whenComplete((_, failure) -> reportPromotion(failure));
    }

    @Override
    public CompletionStage<List<ClusterMember>> promoteSelf() {
        return makeVoter(member.memberId());
    }

    private CompletionStage<List<ClusterMember>> makeVoter(long id) {
        return checkIfStrict(ReconfigurationChecks::checkPromote)
                .thenCompose(_ -> checkPromotionInKeyspaces(id))
                .thenCompose(_ ->
                        proposeChange(ConfChangeType.ADD_NODE, id, MemberJson.writePromotion(id)));
    }

    /**
     * Asks the keyspaces whether a learner may be promoted. For any other id this passes, so that
     * applying the change returns the usual error.
     */
    private CompletionStage<Void> checkPromotionInKeyspaces(long learnerId) {
        ClusterMember known = cluster.get().members().get(learnerId);
        return known != null && known.isLearner() ? dependents.checkPromotion(learnerId) : passed();
    }

    private static CompletionStage<Void> passed() {
        return CompletableFuture.completedStage(null);
    }

    private void reportPromotion(@Nullable Throwable failure) {
        if (failure == null) {
            promotionListener.promoted();
            return;
        }
        RefusedException reason = RefusedException.of(failure);
        if (reason.error() != EtcdError.NOT_LEADER) {
            promotionListener.refused(reason);
        }
    }

    private static void checkLearnerReady(Status status, long id) throws RefusedException {
        ProgressStatus own = status.progress().get(status.id());
        // Only a leader tracks the members' progress.
        if (own == null) {
            throw RefusedException.of(EtcdError.NOT_LEADER);
        }
        ProgressStatus learner = status.progress().get(id);
        if (learner == null) {
            throw RefusedException.of(EtcdError.MEMBER_NOT_FOUND);
        }
        // A leader with a slow disk has stored less than is committed.
        long lastIndex = Math.max(own.match(), status.hardState().commit());
        if (learner.match() < READY_LOG_FRACTION * lastIndex) {
            throw RefusedException.of(EtcdError.LEARNER_NOT_READY);
        }
    }

    @Override
    public CompletionStage<Void> transferLeadership(long target) {
        ClusterMember known = cluster.get().members().get(target);
        if (known == null || known.isLearner()) {
            return CompletableFuture.failedStage(
                    RefusedException.of(EtcdError.BAD_LEADER_TRANSFEREE));
        }
        return member.transferLeadership(target);
    }

    /** A check that the operator can disable. */
    private interface Check {
        void run(ReconfigurationChecks checks) throws RefusedException;
    }

    private interface Refusable {
        void run() throws RefusedException;
    }

    /** Runs the check, unless the operator has disabled such checks. A refusal fails the stage. */
    private CompletionStage<Void> checkIfStrict(Check check) {
        if (!settings.isStrict()) {
            return passed();
        }
        ReconfigurationChecks checks =
                new ReconfigurationChecks(
                        cluster.get(),
                        member.memberId(),
                        peers::connectedSinceNanos,
                        settings.clock().monotonicNanos());
        return runAsStage(() -> check.run(checks));
    }

    private static CompletionStage<Void> runAsStage(Refusable work) {
        try {
            work.run();
            return passed();
        } catch (RefusedException reason) {
            return CompletableFuture.failedStage(reason);
        }
    }

    /**
     * Proposes a change, and returns the members after it is applied.
     *
     * @param context the member as JSON; null for a removal
     */
    private CompletionStage<List<ClusterMember>> proposeChange(
            ConfChangeType type, long id, @Nullable String context) {
        CompletableFuture<List<ClusterMember>> outcome = new CompletableFuture<>();
        // changeMembers() chooses the change's id.
        member.changeMembers(
                new ConfChange(/* id= */ 0, type, id, context == null ? null : Bytes.utf8(context)),
                new MemberChanges.Waiter() {
                    @Override
                    public void applied(List<ClusterMember> members) {
                        outcome.complete(members);
                    }

                    @Override
                    public void failed(RefusedException reason) {
                        outcome.completeExceptionally(reason);
                    }
                });
        return outcome;
    }
}
