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
 * and are spread evenly over the voters whose processes are warm. If there is no such voter, any
 * voter that keeps running is better than an election. This needs no turn of the agent, which may
 * have stopped.
 */
record StopHandover(MembershipContext context, MembershipSurveyor surveyor) {
    private static final long HASTE_NANOS = 250_000_000L;

    /**
     * Completes when all transfers have ended. A transfer to a replica that does not take over
     * never ends.
     */
    CompletableFuture<?> run() {
        surveyor.stop();
        // The second round is for the leaderships that other members have given this one meanwhile.
        return round().thenCompose(_ -> round());
    }

    private CompletableFuture<?> round() {
        boolean leadsAny =
                context.catalog().keyspaces().stream()
                        .map(keyspace -> context.group(keyspace.clusterId()))
                        .anyMatch(group -> group != null && group.isLeader());
        return leadsAny
                ? surveyor.survey(HASTE_NANOS).thenCompose(this::transfer)
                : CompletableFuture.completedFuture(null);
    }

    private CompletableFuture<Void> transfer(MembershipSurvey survey) {
        Map<Long, Long> counts = new HashMap<>();
        survey.reports()
                .forEach((id, report) ->
                        counts.put(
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
            leader.view().voters().stream()
                    .filter(id -> id != group.id() && mayRun(survey, leader, id))
                    .min(
                            Comparator.<Long, Boolean>comparing(
                                            id -> !leader.view().caughtUp().contains(id))
                                    .thenComparing(id -> !isFit(survey, id))
                                    .thenComparing(id -> context.isCold(context.memberOf(id)))
                                    .thenComparing(
                                            id -> counts.getOrDefault(context.memberOf(id), 0L)))
                    .ifPresent(id -> {
                        counts.merge(context.memberOf(id), 1L, Long::sum);
                        transfers.add(
                                group.take(new GroupChange.HandOver(id)).handle((_, _) -> true));
                    });
        }
        return CompletableFuture.allOf(transfers.toArray(CompletableFuture<?>[]::new));
    }

    /**
     * Whether a replica may be running and staying. A connected member without a report counts,
     * because it may just have been too slow for the survey.
     */
    private boolean mayRun(
            MembershipSurvey survey, MembershipSurvey.Leader leader, long replicaId) {
        return survey.reportOf(replicaId) == null
                ? context.reaches(replicaId)
                : survey.staying(leader.clusterId(), replicaId) != null;
    }

    private boolean isFit(MembershipSurvey survey, long replicaId) {
        MembershipReport report = survey.reportOf(replicaId);
        return report != null
                && !report.isDamaged()
                && !context.catalog().leaving().contains(report.memberId());
    }
}
