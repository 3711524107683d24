package dev.plinth.keyspaces.controller;

import static java.util.Objects.requireNonNullElse;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import dev.plinth.keyspaces.catalog.ReplicaIds;
import dev.plinth.keyspaces.replica.Replica;
import dev.plinth.keyspaces.replica.ReplicaRemovalRules;
import dev.plinth.server.state.cluster.ClusterMember;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Finds out whether a keyspace can do without this member's running replica, before the replica
 * stops because of damage, a full disk or an operator's repair.
 *
 * <p>A <em>survey</em> collects reports from the other members. But the reports of an idle group do
 * not reveal a hung disk. So after a first survey, the replica proposes a <em>probe</em>, a log
 * entry without effect. Later surveys count only the voters that have stored an entry since the
 * first survey.
 *
 * <p>If two replicas want to stop, the one with the lower ID goes first. Otherwise each could count
 * the other, and both would stop.
 */
final class StopCheck {
    /** How long the others have to store the probe. */
    private static final long PROBE_TIMEOUT_NANOS = SECONDS.toNanos(3);

    /**
     * The pause before a probe is repeated, because an election can lose it. Repeats are rare,
     * because probes pile up in a log that cannot commit.
     */
    private static final long REPEAT_NANOS = SECONDS.toNanos(1);

    private static final long POLL_NANOS = MILLISECONDS.toNanos(100);

    /** A process that was paused must not act on an old probe. */
    private static final long PROBE_AGE_SECONDS_MAX = 20;

    /**
     * The rising timeouts of a survey. A check begins with the shortest, so that a silent member
     * delays it little. It refuses only after the longest, so that distant members can respond.
     */
    private static final List<Long> SURVEY_TIMEOUTS_NANOS =
            List.of(MILLISECONDS.toNanos(250), SECONDS.toNanos(1), SECONDS.toNanos(10));

    /**
     * @param indexBefore the last committed entry that any replica had stored in the first survey
     * @param leaderId the leader in that survey; 0 if there was none
     * @param sentNanos when the probe was first sent
     */
    private record Probe(long indexBefore, long leaderId, long sentNanos) {}

    private final long clusterId;
    private final ControllerContext context;
    private final PendingOperations operations;
    private @Nullable Probe probe;
    private @Nullable CatalogSurvey survey;
    private int timeoutIndex;

    /** When the last survey began. */
    private long lastSurveyNanos;

    /** When the probe was last sent. */
    private long lastProbeNanos;

    StopCheck(long clusterId, ControllerContext context, PendingOperations operations) {
        this.clusterId = clusterId;
        this.context = context;
        this.operations = operations;
    }

    /** Whether a step has begun a check that has no result yet. */
    boolean isUnderWay() {
        return probe != null || operations.isWaiting();
    }

    void cancel() {
        probe = null;
        timeoutIndex = 0;
        context.state().setStopCheck(clusterId, false);
    }

    /**
     * Discards an unused survey at the end of the reconciler's turn, because it would be outdated
     * in the next turn.
     */
    void dropSurvey() {
        survey = null;
    }

    /**
     * Takes the next step. The last step of a check calls one of the two callbacks.
     *
     * @param onRefused receives the reason, for an operator
     */
    void step(Replica replica, Runnable onAllowed, Consumer<String> onRefused) {
        context.state().setStopCheck(clusterId, true);
        CatalogSurvey freshSurvey = survey;
        survey = null;
        if (freshSurvey == null) {
            surveyWhenDue();
            return;
        }
        GroupView own = context.state().group(replica);
        // First count the replicas that serve at all. If they are too few, it is not worth waking
        // the group with a probe.
        String obstacle =
                whyTooFewVoters(replica, own, freshSurvey, 0, /* letsLowerIdsGoFirst= */ false);
        if ((obstacle != null || leader(own, freshSurvey) == null)
                && retryWithLongerTimeout(freshSurvey)) {
            return;
        }
        Probe sent = probe;
        if (obstacle == null) {
            if (sent == null) {
                sendProbe(replica, own, freshSurvey);
                return;
            }
            boolean hasProbeTimedOut = lastSurveyNanos - sent.sentNanos() >= PROBE_TIMEOUT_NANOS;
            obstacle = obstacleAfterProbe(replica, own, freshSurvey, sent, hasProbeTimedOut);
            if (operations.nowNanos() - sent.sentNanos() > SECONDS.toNanos(PROBE_AGE_SECONDS_MAX)) {
                // The probe is too old to rely on, so refuse in any case.
                obstacle = obstacle == null ? tooSlowMessage(freshSurvey) : obstacle;
            } else if (obstacle != null && !hasProbeTimedOut) {
                // The others still have time to store the probe.
                repeatProbe(replica, own, sent);
                surveyWhenDue();
                return;
            } else if (obstacle != null && retryWithLongerTimeout(freshSurvey)) {
                return;
            }
        }
        if (obstacle == null) {
            onAllowed.run();
        } else {
            onRefused.accept(obstacle);
        }
        cancel();
    }

    private void surveyWhenDue() {
        if (probe == null || operations.isDueElseSetTimer(lastSurveyNanos + POLL_NANOS)) {
            lastSurveyNanos = operations.nowNanos();
            operations.survey(SURVEY_TIMEOUTS_NANOS.get(timeoutIndex), fresh -> survey = fresh);
        }
    }

    /**
     * Repeats the survey if a member was silent and a longer timeout is left. Returns whether it
     * does.
     */
    private boolean retryWithLongerTimeout(CatalogSurvey freshSurvey) {
        if (freshSurvey.silentMembers().isEmpty()
                || timeoutIndex == SURVEY_TIMEOUTS_NANOS.size() - 1) {
            return false;
        }
        timeoutIndex++;
        surveyWhenDue();
        return true;
    }

    private void sendProbe(Replica replica, GroupView own, CatalogSurvey first) {
        long index =
                first.groups()
                        .mapToLong(GroupView::storedIndex)
                        .reduce(own.storedIndex(), Math::max);
        GroupView leader = leader(own, first);
        lastProbeNanos = operations.nowNanos();
        probe = new Probe(index, leader == null ? 0 : leader.replicaId(), lastProbeNanos);
        replica.probe();
        surveyWhenDue();
    }

    private void repeatProbe(Replica replica, GroupView own, Probe sent) {
        long now = operations.nowNanos();
        if (own.storedIndex() <= sent.indexBefore()
                && now - lastProbeNanos >= REPEAT_NANOS
                && now - sent.sentNanos() < PROBE_TIMEOUT_NANOS) {
            lastProbeNanos = now;
            replica.probe();
        }
    }

    /**
     * Returns why the replica must not stop; null if it may. Normally, enough other voters must
     * have stored the probe.
     *
     * <p>But this replica may be cut off, or <em>stalled</em> by a damaged page. It may then be
     * unable to get its probe into the log, and would wait forever in an idle group. So after the
     * timeout, the probe is not required in two cases. In the first, this replica still lacks
     * entries that were committed before the probe. In the second, it has stalled and lacks the
     * probe, although the leader is the same. In both cases it is part of no quorum, so its stop
     * costs nothing.
     */
    private @Nullable String obstacleAfterProbe(
            Replica replica,
            GroupView own,
            CatalogSurvey freshSurvey,
            Probe sent,
            boolean hasProbeTimedOut) {
        if (hasProbeTimedOut && own.storedIndex() < sent.indexBefore()) {
            // The checks of other replicas do not count this one. If it let them go first, two
            // replicas could wait for each other.
            return whyTooFewVoters(
                    replica,
                    own,
                    freshSurvey,
                    sent.indexBefore(),
                    /* letsLowerIdsGoFirst= */ false);
        }
        GroupView leader = leader(own, freshSurvey);
        boolean cannotProbe =
                hasProbeTimedOut
                        && replica.isStalled()
                        && own.storedIndex() == sent.indexBefore()
                        && leader != null
                        && leader.replicaId() == sent.leaderId();
        return whyTooFewVoters(
                replica,
                own,
                freshSurvey,
                sent.indexBefore() + (cannotProbe ? 0 : 1),
                /* letsLowerIdsGoFirst= */ true);
    }

    /**
     * Why the other voters that have stored this index are too few; null if they are enough.
     *
     * @param letsLowerIdsGoFirst whether to leave out the replicas that stop before this one
     */
    private @Nullable String whyTooFewVoters(
            Replica replica,
            GroupView own,
            CatalogSurvey freshSurvey,
            long index,
            boolean letsLowerIdsGoFirst) {
        // Prefer the leader's list of voters, because a stalled replica misses later changes of it.
        Set<Long> voters = requireNonNullElse(leader(own, freshSurvey), own).voters();
        List<Long> working = new ArrayList<>();
        List<String> reasons = new ArrayList<>(freshSurvey.silentMembers());
        for (CatalogReport report : freshSurvey.reports()) {
            GroupView other = report.group();
            if (other == null) {
                continue;
            }
            long id = other.replicaId();
            // A report can be seconds old, and its replica may have stopped for the same reason.
            if (own.voters().contains(id) && !replica.isInContact(id)) {
                reasons.add(describe(id) + " is not connected");
            } else if (!hasStored(other, index)) {
                reasons.add(describe(id) + " is catching up, or cannot store entries");
            } else if (letsLowerIdsGoFirst && report.wantsStop() && id < own.replicaId()) {
                reasons.add(describe(id) + " has to stop its replica first");
            } else {
                working.add(id);
            }
        }
        if (new ReplicaRemovalRules(voters, working::contains).isDispensable(own.replicaId())) {
            return null;
        }
        reasons.addFirst("too few other replicas work");
        return String.join("; ", reasons);
    }

    private static String tooSlowMessage(CatalogSurvey freshSurvey) {
        List<String> reasons = new ArrayList<>(freshSurvey.silentMembers());
        reasons.addFirst("asking the other members took more than " + PROBE_AGE_SECONDS_MAX + " s");
        return String.join("; ", reasons);
    }

    private static @Nullable GroupView leader(GroupView own, CatalogSurvey freshSurvey) {
        return Stream.concat(freshSurvey.groups(), Stream.of(own))
                .filter(group -> group.leaderId() == group.replicaId())
                .findFirst()
                .orElse(null);
    }

    /**
     * Whether a replica has stored this index. Release 0.4.0 reports no index, so the answer for it
     * is always yes. Otherwise all repairs would be blocked during an upgrade.
     */
    private static boolean hasStored(GroupView replica, long index) {
        return replica.storedIndex() == GroupView.UNKNOWN_INDEX || replica.storedIndex() >= index;
    }

    private String describe(long replicaId) {
        for (ClusterMember member : context.main().members().list()) {
            if (ReplicaIds.isOnMember(replicaId, member.id())) {
                return CatalogSurvey.describe(member);
            }
        }
        return "a removed member";
    }
}
