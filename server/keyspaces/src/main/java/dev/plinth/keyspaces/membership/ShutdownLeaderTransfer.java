package dev.plinth.keyspaces.membership;

import dev.plinth.keyspaces.catalog.Keyspace;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/**
 * Hands over all leaderships of keyspaces when a member stops. The transfers run at the same time,
 * and are spread evenly over the voters whose processes have finished their warm-up. If there is no
 * such voter, any voter that keeps running is better than an election. This does not need the
 * thread of the {@link MembershipController}, which may have stopped.
 */
record ShutdownLeaderTransfer(MembershipContext context, MembershipSurveyor surveyor) {
    private static final long SURVEY_TIMEOUT_NANOS = 250_000_000L;

    /**
     * Completes when all transfers have ended. It has no timeout: if a chosen replica never becomes
     * the leader, it never completes.
     */
    CompletableFuture<?> run() {
        surveyor.markStopping(); // this member's reports now say that it is stopping
        // The second round is for the leaderships that other members have given this one meanwhile.
        return surveyAndTransfer().thenCompose(_ -> surveyAndTransfer());
    }

    private CompletableFuture<?> surveyAndTransfer() {
        boolean leadsAny =
                context.catalog().keyspaces().stream()
                        .map(keyspace -> context.group(keyspace.clusterId()))
                        .anyMatch(group -> group != null && group.isLeader());
        return leadsAny
                ? surveyor.survey(SURVEY_TIMEOUT_NANOS).thenCompose(this::transfer)
                : CompletableFuture.completedFuture(null);
    }

    private CompletableFuture<Void> transfer(MembershipSurvey survey) {
        Map<Long, Long> leadershipsByMember = new HashMap<>();
        survey.reports()
                .forEach((id, report) ->
                        leadershipsByMember.put(
                                id,
                                report.replicas().values().stream()
                                        .filter(replica -> replica.led() != null)
                                        .count()));
        List<CompletableFuture<?>> transfers = new ArrayList<>();
        for (Keyspace keyspace : context.catalog().keyspaces()) {
            RaftGroup group = context.group(keyspace.clusterId());
            MembershipSurvey.Leader leader = survey.leader(keyspace.clusterId());
            if (group == null || leader == null || leader.id() != group.id()) {
                continue;
            }
            // Prefer a voter that has caught up and whose disk works, then one that is neither
            // damaged nor leaving, then
            // a warm one, and then the one that leads the fewest groups.
            leader.view().voters().stream()
                    .filter(id -> id != group.id() && mightBeRunning(survey, leader, id))
                    .min(
                            Comparator.<Long, Boolean>comparing(id ->
                                            !leader.view().caughtUp().contains(id)
                                                    || survey.isOnStalledDisk(id))
                                    .thenComparing(id -> !isIntactAndNotLeaving(survey, id))
                                    .thenComparing(id -> context.isCold(context.memberOf(id)))
                                    .thenComparing(id ->
                                            leadershipsByMember.getOrDefault(
                                                    context.memberOf(id), 0L)))
                    .ifPresent(id -> {
                        leadershipsByMember.merge(context.memberOf(id), 1L, Long::sum);
                        transfers.add(
                                group.apply(new GroupChange.HandOver(id)).handle((_, _) -> true));
                    });
        }
        return CompletableFuture.allOf(transfers.toArray(CompletableFuture<?>[]::new));
    }

    /**
     * Whether a replica may be running on a member that is not stopping. A connected member without
     * a report counts, because it may just have been too slow for the survey.
     */
    private boolean mightBeRunning(
            MembershipSurvey survey, MembershipSurvey.Leader leader, long replicaId) {
        return survey.reportOf(replicaId) == null
                ? context.isReachable(replicaId)
                : survey.activeReplica(leader.clusterId(), replicaId) != null;
    }

    private boolean isIntactAndNotLeaving(MembershipSurvey survey, long replicaId) {
        MembershipReport report = survey.reportOf(replicaId);
        return report != null
                && !report.isDamaged()
                && !context.catalog().leavingMembers().contains(report.memberId());
    }
}
