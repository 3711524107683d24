package dev.plinth.keyspaces.members;

import dev.plinth.keyspaces.catalog.Keyspace;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/**
 * Hands over all groups of a member that stops, at the same time, and evenly among the warm voters.
 * Any voter that stays is better than an election. It needs no turn of the agent, which may have
 * stopped.
 */
record StopHandover(Site site, Surveyor surveyor) {
    private static final long HASTE_NANOS = 250_000_000L;

    /** Completes when all transfers have ended. One that is not taken up never ends. */
    CompletableFuture<?> run() {
        surveyor.stop();
        // Another member may have given this one a group meanwhile.
        return round().thenCompose(_ -> round());
    }

    private CompletableFuture<?> round() {
        boolean leadsAny =
                site.catalog().keyspaces().stream()
                        .map(keyspace -> site.group(keyspace.clusterId()))
                        .anyMatch(group -> group != null && group.isLeader());
        return leadsAny
                ? surveyor.survey(HASTE_NANOS).thenCompose(this::transfer)
                : CompletableFuture.completedFuture(null);
    }

    private CompletableFuture<Void> transfer(Survey survey) {
        Map<Long, Long> counts = new HashMap<>();
        survey.reports()
                .forEach((id, report) ->
                        counts.put(
                                id,
                                report.replicas().values().stream()
                                        .filter(replica -> replica.led() != null)
                                        .count()));
        List<CompletableFuture<?>> transfers = new ArrayList<>();
        for (Keyspace keyspace : site.catalog().keyspaces()) {
            Group group = site.group(keyspace.clusterId());
            Survey.Leader leader = survey.leader(keyspace.clusterId());
            if (group == null || leader == null || leader.id() != group.id()) {
                continue;
            }
            leader.view().voters().stream()
                    .filter(id -> id != group.id() && mayRun(survey, leader, id))
                    .min(
                            Comparator.<Long, Boolean>comparing(
                                            id -> !leader.view().caughtUp().contains(id))
                                    .thenComparing(id -> !isFit(survey, id))
                                    .thenComparing(id -> site.isCold(site.memberOf(id)))
                                    .thenComparing(
                                            id -> counts.getOrDefault(site.memberOf(id), 0L)))
                    .ifPresent(id -> {
                        counts.merge(site.memberOf(id), 1L, Long::sum);
                        transfers.add(group.take(new Change.HandOver(id)).handle((_, _) -> true));
                    });
        }
        return CompletableFuture.allOf(transfers.toArray(CompletableFuture<?>[]::new));
    }

    /** A connected member may just have been too slow for the survey. */
    private boolean mayRun(Survey survey, Survey.Leader leader, long replicaId) {
        return survey.reportOf(replicaId) == null
                ? site.reaches(replicaId)
                : survey.staying(leader.clusterId(), replicaId) != null;
    }

    private boolean isFit(Survey survey, long replicaId) {
        MemberReport report = survey.reportOf(replicaId);
        return report != null
                && !report.isDamaged()
                && !site.catalog().leaving().contains(report.memberId());
    }
}
