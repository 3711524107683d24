package dev.plinth.steward.statefulset;

import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.steward.rules.LoggedCondition;
import dev.plinth.steward.rules.Reconciler;
import dev.plinth.steward.rules.Safety;
import dev.plinth.steward.rules.Step;
import dev.plinth.steward.survey.LocalState;
import dev.plinth.steward.survey.Report;
import dev.plinth.steward.survey.Survey;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * Keeps the cluster's members in line with the pods of the StatefulSets. It collects the facts, and
 * passes them to {@link LeaderRules} on the leader, or to {@link LeaderlessRules} on a member
 * without a leader. A follower does nothing. While nothing changes, the leader surveys the pods
 * every two seconds. Every minute, it reads the {@link ClusterRecord}, which a ConfigMap holds.
 */
public final class StatefulSetReconciler implements Reconciler {
    private static final long IDLE_SURVEY_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(2);
    private static final long BUSY_SURVEY_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(250);
    private static final long RECORD_CHECK_INTERVAL_NANOS = TimeUnit.MINUTES.toNanos(1);

    private final Pod pod;
    private final Pod.MemberLifecycle lifecycle;
    private final LoggedCondition waiting;
    private final LoggedCondition blocked;
    private final LoggedCondition leaderless;

    // The background task of prepare() writes these two fields, while the steward waits for it.
    private volatile StatefulSetState setState;
    private volatile long nextRecordCheckNanos;

    private long nextSurveyNanos = BUSY_SURVEY_INTERVAL_NANOS;

    public StatefulSetReconciler(Pod pod, Pod.MemberLifecycle lifecycle) {
        this.pod = pod;
        this.lifecycle = lifecycle;
        this.waiting =
                new LoggedCondition("the members do not match the StatefulSet yet", pod.log::info);
        this.blocked =
                LoggedCondition.forOperator(
                        "the members do not match the StatefulSet yet", pod.log::warn);
        this.leaderless = new LoggedCondition("the cluster has no leader", pod.log::warn);
        this.setState =
                new StatefulSetState(
                        pod.names,
                        /* size= */ null,
                        /* record= */ null,
                        /* replicaPodCount= */ null);
    }

    @Override
    public boolean isDue(LocalState here, long now) {
        if (here.hasLeader()) {
            leaderless.setReason("");
        }
        if (!here.ownReport().isLeader()) {
            // Check the ConfigMap as soon as this member leads, and clear the leader's reasons to
            // wait.
            nextRecordCheckNanos = 0;
            onWait("", now);
        }
        return now >= nextSurveyNanos
                && !pod.hasEnded()
                && (here.ownReport().isLeader() || !here.hasLeader());
    }

    @Override
    public boolean checksQuorumFirst(LocalState here) {
        return here.ownReport().isLeader();
    }

    @Override
    public CompletionStage<List<String>> prepare(LocalState here, long now) {
        return pod.inBackground(() -> {
            setState =
                    here.ownReport().isLeader()
                            ? readAsLeader(here.ownReport().clusterId(), now)
                            : pod.fetchSizeAndRecord();
            return setState.otherUrls();
        });
    }

    /**
     * Updates the ConfigMap if that is due, and then reads the sizes of the voters' and the read
     * replicas' StatefulSets. The sizes stay unknown unless the ConfigMap is known to name this
     * cluster.
     */
    private StatefulSetState readAsLeader(long clusterId, long now) {
        StatefulSetSize size =
                now < nextRecordCheckNanos || updateRecord(MemberIds.text(clusterId), now)
                        ? pod.kubernetes.voterSetSize()
                        : null;
        return new StatefulSetState(
                pod.names,
                size,
                /* record= */ null,
                size == null ? null : pod.kubernetes.readReplicaCount());
    }

    /**
     * Records the cluster if the ConfigMap is new, and clears any request for a recovery, which
     * could otherwise take effect at a later loss of the quorum. Returns whether the ConfigMap is
     * now known to name this cluster.
     */
    private boolean updateRecord(String id, long now) {
        ClusterRecord record = pod.kubernetes.record();
        if (record != null && record.namesOtherClusterThan(id)) {
            pod.failForWrongCluster(id, record, lifecycle);
            return false;
        }
        if (record == null
                || !pod.kubernetes.replaceRecord(
                        record, new ClusterRecord(id, /* recoverFrom= */ ""))) {
            return false;
        }
        if (record.clusterId().isEmpty()) {
            pod.log.info("recorded the cluster in its ConfigMap", "cluster-id", id);
        }
        nextRecordCheckNanos = now + RECORD_CHECK_INTERVAL_NANOS;
        return true;
    }

    @Override
    public Step decide(Survey survey, long now) {
        nextSurveyNanos = now + IDLE_SURVEY_INTERVAL_NANOS;
        if (!survey.here().hasLeader()) {
            followLeaderlessRules(survey);
        }
        StatefulSetSize size = setState.size();
        // A StatefulSet that is scaled to 0 is only paused.
        if (!survey.here().ownReport().isLeader()
                || !survey.hasQuorum()
                || size == null
                || size.wanted() == 0) {
            return Step.NOTHING_TO_DO;
        }
        Step step = new LeaderRules(setState, size, survey).decide();
        if (!(step instanceof Step.Wait) || isChangeUnderWay(survey, size)) {
            nextSurveyNanos = now + BUSY_SURVEY_INTERVAL_NANOS;
        }
        return step;
    }

    /**
     * Whether a pod waits to become a member, or a running pod has yet to be promoted or removed.
     */
    private boolean isChangeUnderWay(Survey survey, StatefulSetSize size) {
        return survey.reports().byUrl().values().stream().anyMatch(Report.Waiting.class::isInstance)
                || survey.here().others().stream()
                        .filter(each -> survey.reports().of(each) != null)
                        .anyMatch(each -> {
                            int ordinal = pod.names.ordinalOf(each);
                            return ordinal != PodNames.NO_POD
                                    && (each.isLearner() || size.excludes(ordinal));
                        });
    }

    private void followLeaderlessRules(Survey survey) {
        switch (new LeaderlessRules(setState, survey).decide()) {
            case LeaderlessRules.Removed() -> {
                pod.onRemoved();
                lifecycle.startAgain(/* isRepair= */ false);
            }
            case LeaderlessRules.Recover(ClusterRecord record) -> {
                // The operator's request is cleared from the ConfigMap first, so that it takes
                // effect at most once.
                var _ =
                        pod.inBackground(() ->
                                        pod.kubernetes.replaceRecord(
                                                record,
                                                new ClusterRecord(
                                                        record.clusterId(), /* recoverFrom= */ "")))
                                .thenAccept(isCleared -> {
                                    if (isCleared) {
                                        pod.recover(lifecycle);
                                    }
                                });
            }
            case LeaderlessRules.Wait(String reason) -> leaderless.setReason(reason);
        }
    }

    @Override
    public Stream<LoggedCondition> conditions() {
        return Stream.of(waiting, blocked, leaderless);
    }

    @Override
    public void onWait(String reason, long now) {
        boolean isAtLearnerLimit =
                reason.endsWith(Safety.TOO_MANY_LEARNERS)
                        || reason.endsWith(ReplicaRules.TOO_MANY_LEARNERS);
        blocked.setReason(isAtLearnerLimit ? reason : "");
        waiting.setReason(isAtLearnerLimit ? "" : reason);
    }

    @Override
    public void onStepEnded(Step step, Outcome outcome, LocalState here, long now) {
        nextSurveyNanos = now + (outcome.hasSucceeded() ? 0 : BUSY_SURVEY_INTERVAL_NANOS);
        switch (step) {
            case Step.AddLearner add ->
                    logOutcome(outcome, "add", "added a pod as a learner", pod.names.name(add));
            case Step.Promote(ClusterMember learner) ->
                    logOutcome(outcome, "promote", "made a pod a voter", pod.names.name(learner));
            case Step.HandOver(ClusterMember next) ->
                    logOutcome(
                            outcome,
                            "hand over to",
                            "handed the leadership to a pod that stays",
                            pod.names.name(next));
            case Step.Remove(ClusterMember gone, String reason) ->
                    logOutcome(
                            outcome,
                            "remove",
                            "removed the member of a pod",
                            pod.names.name(gone),
                            "reason",
                            reason);
            default -> throw new IllegalArgumentException("no rule of the set wants " + step);
        }
    }

    private void logOutcome(
            Outcome outcome, String verb, String success, String name, Object... fields) {
        if (outcome.hasSucceeded()) {
            pod.log.info(
                    success, Stream.concat(Stream.of("pod", name), Stream.of(fields)).toArray());
        } else {
            waiting.setReason("cannot " + verb + " " + name + " yet: " + outcome.text());
        }
    }
}
