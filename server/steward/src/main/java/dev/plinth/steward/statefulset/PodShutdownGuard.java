package dev.plinth.steward.statefulset;

import dev.plinth.steward.rules.LoggedCondition;
import dev.plinth.steward.rules.Reconciler;
import dev.plinth.steward.rules.Safety;
import dev.plinth.steward.rules.Step;
import dev.plinth.steward.survey.LocalState;
import dev.plinth.steward.survey.Survey;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a member running after its pod was deleted, until the cluster can do without it. This is
 * needed because a rolling update deletes the pod with the highest ordinal even if another one is
 * down, and ignores the disruption budget. The kubelet ends the wait when the pod's grace period is
 * over.
 *
 * <p>The pod gets the same signal for a restart as when the StatefulSet shrinks, so this class asks
 * the API server which of the two it is.
 */
public final class PodShutdownGuard implements Reconciler {
    /** How long a pod waits for its removal from the cluster after a scale-down. */
    private static final long REMOVAL_NANOS_MAX = TimeUnit.SECONDS.toNanos(45);

    private static final long SURVEY_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(500);
    private static final long REMOVAL_SURVEY_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(5);
    private static final long NEVER = Long.MAX_VALUE;

    /**
     * How long a pod without a leader keeps waiting: long enough for an election. After that, a
     * restart may be what the cluster needs.
     */
    private static final long LEADERLESS_NANOS_MAX = TimeUnit.SECONDS.toNanos(5);

    /**
     * The most that one call of {@link #isDue} adds to {@link #leaderlessNanos}. A longer gap means
     * that the process was frozen. It could take no part in an election then, so that time must not
     * count.
     */
    private static final long TURN_NANOS_MAX = TimeUnit.SECONDS.toNanos(1);

    /**
     * How many times to try to get the StatefulSet's size from the API server. Without the size, a
     * pod may miss a scale-down and stop while it is still a voter.
     */
    private static final int SIZE_ATTEMPTS = 3;

    private final Pod pod;
    private final LoggedCondition neededForQuorum;
    private final CompletableFuture<Void> mayStop = new CompletableFuture<>();
    private volatile boolean isShutdownRequested;
    private volatile @Nullable StatefulSetSize statefulSetSize;
    private long nextSurveyAt;
    private long lastTurnAt;
    private long leaderlessNanos;
    private long removalDeadline = NEVER;

    public PodShutdownGuard(Pod pod) {
        this.pod = pod;
        this.neededForQuorum =
                new LoggedCondition(
                        "not stopping yet, because the quorum needs this pod", pod.log::warn);
    }

    /** Call this after a signal. Completes when the member may stop. Any thread. */
    public CompletableFuture<Void> requestShutdown() {
        isShutdownRequested = true;
        return mayStop;
    }

    @Override
    public boolean isDue(LocalState here, long now) {
        if (!isShutdownRequested || here.hasLeader()) {
            leaderlessNanos = 0;
        } else {
            leaderlessNanos += Math.min(now - lastTurnAt, TURN_NANOS_MAX);
        }
        lastTurnAt = now;
        if (pod.hasEnded()) {
            mayStop.complete(null);
        } else if (now >= removalDeadline && mayStop.complete(null)) {
            pod.log.warn("stopping although the cluster has not removed this member");
        }
        return isShutdownRequested && !mayStop.isDone() && now >= nextSurveyAt;
    }

    @Override
    public boolean checksQuorumFirst(LocalState here) {
        return false;
    }

    @Override
    public CompletionStage<List<String>> prepare(LocalState here, long now) {
        return pod.inBackground(() -> {
            statefulSetSize = null;
            for (int i = 0; i < SIZE_ATTEMPTS && statefulSetSize == null; i++) {
                statefulSetSize = pod.kubernetes.voterSetSize();
            }
            return List.of();
        });
    }

    @Override
    public Step decide(Survey survey, long now) {
        StatefulSetSize knownSize = statefulSetSize;
        if (knownSize != null && !knownSize.excludes(pod.names.ownNumber())) {
            // If the set has grown again, nobody will remove this member.
            removalDeadline = NEVER;
        } else if (knownSize != null && removalDeadline == NEVER) {
            pod.log.info(
                    "the StatefulSet was scaled down; waiting to be removed",
                    "replicas",
                    knownSize.wanted());
            removalDeadline = now + REMOVAL_NANOS_MAX;
        }
        if (removalDeadline != NEVER) {
            // A pod that has to leave keeps voting until the leader has removed it.
            return Step.NOTHING_TO_DO;
        }
        // Stop at once if waiting cannot help. If the size is unknown, the Helm release or its
        // namespace may have been deleted.
        if (knownSize == null
                || knownSize.wanted() == 0
                || leaderlessNanos > LEADERLESS_NANOS_MAX
                || !new Safety(survey).isWorthDelayingStop()) {
            mayStop.complete(null);
            return Step.NOTHING_TO_DO;
        }
        // The steward takes this step once the others keep a quorum, and then calls onStepEnded().
        return new Step.Stop();
    }

    @Override
    public Stream<LoggedCondition> conditions() {
        return Stream.of(neededForQuorum);
    }

    @Override
    public void onWait(String reason, long now) {
        nextSurveyAt =
                now
                        + (removalDeadline == NEVER
                                ? SURVEY_INTERVAL_NANOS
                                : REMOVAL_SURVEY_INTERVAL_NANOS);
        neededForQuorum.setReason(
                reason.isEmpty() ? "" : reason + "; see \"Upgrades\" in docs/operate/helm.md");
    }

    @Override
    public void onStepEnded(Step step, Outcome outcome, LocalState here, long now) {
        mayStop.complete(null);
    }
}
