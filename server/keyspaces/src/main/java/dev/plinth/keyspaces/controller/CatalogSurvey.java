package dev.plinth.keyspaces.controller;

import dev.plinth.keyspaces.catalog.ReplicaIds;
import dev.plinth.keyspaces.replica.ReplicaRemovalRules;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.cluster.Quorum;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.LongPredicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The reports of all other members about their catalog of keyspaces, their clock, and optionally
 * their replica of one keyspace. A member without a report is <em>silent</em>. The survey keeps the
 * reason, so that it can explain why an operator's change is refused. Collecting the reports wakes
 * no idle raft group.
 *
 * <p>Hundreds of keyspaces may make a survey at once, so a report is small. The package {@code
 * membership} has a survey of all groups instead.
 *
 * @param silentMembers for each member without a report, its name and the reason
 */
record CatalogSurvey(List<CatalogReport> reports, List<String> silentMembers) {
    static final CatalogSurvey EMPTY = new CatalogSurvey(List.of(), List.of());

    /**
     * Asks all other members about the keyspace with this cluster ID, or about none with 0. The
     * result never fails: a member that cannot be asked counts as silent.
     */
    static CompletionStage<CatalogSurvey> collect(
            MainStore main, CatalogPeers peers, long clusterId) {
        return collect(main, peers, clusterId, new CompletableFuture<>());
    }

    /** The members that have not responded when {@code timeout} completes count as silent. */
    static CompletionStage<CatalogSurvey> collect(
            MainStore main, CatalogPeers peers, long clusterId, CompletionStage<Void> timeout) {
        CompletionStage<CatalogSurvey> all = CompletableFuture.completedStage(EMPTY);
        for (ClusterMember member : main.members().list()) {
            if (member.id() != main.memberId()) {
                CompletionStage<CatalogSurvey> afterTimeout =
                        timeout.thenApply(_ -> ofSilentMember(member, "does not respond"));
                CompletionStage<CatalogSurvey> response =
                        ask(main, peers, clusterId, member, 0)
                                .applyToEither(afterTimeout, it -> it);
                all = all.thenCombine(response, CatalogSurvey::plus);
            }
        }
        return all;
    }

    /** Asks one member. It tries the member's peer URLs in turn, beginning at {@code urlIndex}. */
    static CompletionStage<CatalogSurvey> ask(
            MainStore main,
            CatalogPeers peers,
            long clusterId,
            ClusterMember member,
            int urlIndex) {
        if (urlIndex == member.peerUrls().size()) {
            return CompletableFuture.completedStage(ofSilentMember(member, "does not respond"));
        }
        return peers.ask(member.peerUrls().get(urlIndex), clusterId)
                .thenApply(response -> parseResponse(main, member, response))
                .exceptionallyCompose(_ -> ask(main, peers, clusterId, member, urlIndex + 1));
    }

    private static CatalogSurvey parseResponse(
            MainStore main, ClusterMember member, CatalogPeers.Response response) {
        if (response.status() == 404) {
            return ofSilentMember(member, "is an etcd, or a Plinth without keyspaces");
        }
        CatalogReport report =
                response.status() == 200 ? CatalogReport.parse(response.text()) : null;
        if (report == null) {
            return ofSilentMember(member, "is not ready (HTTP status " + response.status() + ")");
        }
        return report.memberId() == member.id() && report.clusterId() == main.clusterId()
                ? new CatalogSurvey(List.of(report), List.of())
                : ofSilentMember(member, "does not respond: another member has its peer URL");
    }

    private static CatalogSurvey ofSilentMember(ClusterMember member, String reason) {
        return new CatalogSurvey(List.of(), List.of(describe(member) + " " + reason));
    }

    static String describe(ClusterMember member) {
        String where =
                member.name().isEmpty() ? String.join(",", member.peerUrls()) : member.name();
        return "member " + MemberIds.text(member.id()) + " (" + where + ")";
    }

    /** Adds this member's own report. */
    CatalogSurvey plus(CatalogReport own) {
        return plus(new CatalogSurvey(List.of(own), List.of()));
    }

    private CatalogSurvey plus(CatalogSurvey more) {
        return new CatalogSurvey(
                Stream.concat(reports.stream(), more.reports.stream()).toList(),
                Stream.concat(silentMembers.stream(), more.silentMembers.stream()).toList());
    }

    /**
     * Describes each member that may ignore the catalog's access policy, because it runs release
     * 0.4.0 or is silent.
     */
    List<String> describeOlderOrSilentMembers(MainStore main) {
        Set<Long> older =
                reports.stream()
                        .filter(report -> !report.followsPolicy())
                        .map(CatalogReport::memberId)
                        .collect(Collectors.toSet());
        return Stream.concat(
                        main.members().list().stream()
                                .filter(member -> older.contains(member.id()))
                                .map(member -> describe(member) + " runs Plinth 0.4.0"),
                        silentMembers.stream())
                .toList();
    }

    /** The views of the replicas that serve on the other members. */
    Stream<GroupView> groups() {
        return reports.stream().map(CatalogReport::group).filter(Objects::nonNull);
    }

    /**
     * Returns the view of a leader that has a majority without this member's replica; null if there
     * is none. Such a leader has all committed entries, so this member's files are not needed.
     */
    @Nullable GroupView leaderWithMajorityWithout(long ownReplicaId) {
        return groups().filter(group -> leadsMajorityWithout(group, ownReplicaId))
                .findFirst()
                .orElse(null);
    }

    private boolean leadsMajorityWithout(GroupView leader, long ownReplicaId) {
        LongPredicate follows =
                id ->
                        groups().anyMatch(group ->
                                group.replicaId() == id && group.leaderId() == leader.replicaId());
        return leader.leaderId() == leader.replicaId()
                && new ReplicaRemovalRules(leader.voters(), follows).isDispensable(ownReplicaId);
    }

    /**
     * Whether the clocks of most voters have reached this time. The caller has checked this
     * member's clock.
     */
    boolean isTimeReached(long wallMillis, MainStore main) {
        List<Long> voters = main.members().confState().voters();
        Stream<Long> others =
                reports.stream()
                        .filter(it -> it.wallMillis() >= wallMillis)
                        .map(CatalogReport::memberId);
        Set<Long> reached =
                Stream.concat(Stream.of(main.memberId()), others).collect(Collectors.toSet());
        return Quorum.isMajority(voters, reached::contains);
    }

    /**
     * Extends {@code keepMillis}, the time to keep files, by how far this member's clock is behind
     * the median of all clocks. The reason is that the clocks of the majority decide when that time
     * is over.
     */
    long extendByClockLag(long keepMillis, long ownMillis) {
        List<Long> clocks =
                Stream.concat(Stream.of(ownMillis), reports.stream().map(CatalogReport::wallMillis))
                        .sorted()
                        .toList();
        long lagMillis = clocks.get(clocks.size() / 2) - ownMillis;
        long kept = Math.max(0, keepMillis);
        return kept + Math.clamp(lagMillis, 0, Long.MAX_VALUE - kept);
    }

    /** Why there is no {@link #leaderWithMajorityWithout}, for an operator. */
    String whyNoLeader() {
        List<String> parts = new ArrayList<>();
        parts.add(
                silentMembers.isEmpty() && groups().findAny().isEmpty()
                        ? "no other member serves the keyspace; if its files are gone everywhere, restore it from a snapshot, or delete it"
                        : "the other replicas have no leader with a majority");
        parts.addAll(silentMembers);
        return String.join("; ", parts);
    }

    /**
     * Returns a replica ID that this member has never had in the keyspace. It also considers the
     * IDs that the group knows, because a restore may have reset the catalog to an earlier state.
     */
    long unusedReplicaId(long memberId, List<Long> ownIds) {
        Stream<Long> known =
                groups().flatMap(it -> Stream.of(it.voters(), it.learners(), it.removed()))
                        .flatMap(Set::stream);
        long latest = memberId;
        for (long id : Stream.concat(ownIds.stream(), known).toList()) {
            if (ReplicaIds.isOnMember(id, memberId)
                    && ReplicaIds.generation(id, memberId)
                            > ReplicaIds.generation(latest, memberId)) {
                latest = id;
            }
        }
        return ReplicaIds.next(latest);
    }
}
