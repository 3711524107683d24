package dev.plinth.keyspaces.membership;

import dev.plinth.server.error.EtcdError;
import dev.plinth.server.replication.member.DependentGroups;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.result.RefusedException;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Lets the keyspaces refuse or delay a change of the cluster's members, by the {@link
 * PreconditionRules}. The checks need neither a quorum of the main store nor the thread of the
 * {@link MembershipController}, since a member that stops or is damaged may have neither.
 *
 * <p>The steward, which repairs members automatically, asks {@link #checkRemoval} before it takes a
 * step. Every removal, also an operator's, then goes through {@link #remove}, where {@link
 * MemberRemoval} makes the same check.
 */
record MembershipGuard(
        MembershipContext context, MembershipSurveyor surveyor, MemberRemovals removals)
        implements DependentGroups {
    /**
     * Refuses to add a member as a voter while there are keyspaces, because nobody knows which
     * program will start under the new ID. An etcd that votes could lead, and would then replace
     * the catalog with its outdated copy. It would also remove members without regard to the
     * keyspaces.
     */
    @Override
    public CompletionStage<Void> checkNewVoter() {
        return hasKeyspaces()
                ? CompletableFuture.failedStage(
                        RefusedException.of(
                                EtcdError.LEARNER_REQUIRED, EtcdError.LEARNER_REQUIRED.text()))
                : CompletableFuture.completedStage(null);
    }

    @Override
    public CompletionStage<Void> checkPromotion(long id) {
        return check(MembershipGuard::notReady, rules -> rules.objectionToPromotion(id));
    }

    private static RefusedException notReady(String objection) {
        EtcdError error = EtcdError.LEARNER_NOT_READY;
        return RefusedException.of(error, error.text() + ": " + objection);
    }

    /** Passes if no keyspace loses its majority while these members are down. */
    @Override
    public CompletionStage<Void> checkAbsence(Set<Long> ids) {
        return check(RefusedException::withUnknownStatus, rules -> rules.objectionToAbsence(ids));
    }

    @Override
    public CompletionStage<Void> checkRemoval(long id, Set<Long> absent) {
        return check(
                RefusedException::withUnknownStatus, rules -> rules.objectionToRemoval(id, absent));
    }

    @Override
    public CompletionStage<List<ClusterMember>> remove(
            long id, Supplier<CompletionStage<List<ClusterMember>>> removeFromMainStore) {
        return hasKeyspaces()
                ? removals.beginOrJoin(id, removeFromMainStore)
                : removeFromMainStore.get();
    }

    @Override
    public boolean isLeaving(long id) {
        return context.catalog().leavingMembers().contains(id);
    }

    private boolean hasKeyspaces() {
        return !context.catalog().keyspaces().isEmpty();
    }

    /** Collects the members' reports, and fails if {@code rule} then returns an objection. */
    private CompletionStage<Void> check(
            Function<String, RefusedException> refusal,
            Function<PreconditionRules, @Nullable String> rule) {
        if (!hasKeyspaces()) {
            return CompletableFuture.completedStage(null);
        }
        return surveyor.surveyIncludingUnknownMembers(MembershipSurveyor.TIMEOUT_NANOS)
                .thenCompose(survey -> {
                    String objection =
                            rule.apply(
                                    new PreconditionRules(
                                            context.memberId(),
                                            context.catalog(),
                                            context.members(),
                                            survey));
                    return objection == null
                            ? CompletableFuture.completedStage(null)
                            : CompletableFuture.failedStage(refusal.apply(objection));
                });
    }
}
