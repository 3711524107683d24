package dev.plinth.keyspaces.membership;

import com.google.gson.Gson;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.raft.ConfState;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.LongPredicate;

/**
 * Makes this member's report on its replicas of keyspaces, and asks the other members for theirs.
 * All reports together are a <em>survey</em>. It wakes no idle raft group. Any thread may use it.
 */
final class MembershipSurveyor {
    static final long TIMEOUT_NANOS = 2_000_000_000L;

    /** Loads Gson at its first use. A member that only creates keyspaces never needs it. */
    private static final class Json {
        static final Gson GSON = new Gson();

        private Json() {}
    }

    private final MembershipContext context;
    private final Mailbox mailbox;

    /** Whether a change of the members is under way in the group with this cluster ID. */
    private final LongPredicate isChanging;

    private volatile boolean isStopping;

    MembershipSurveyor(MembershipContext context, Mailbox mailbox, LongPredicate isChanging) {
        this.context = context;
        this.mailbox = mailbox;
        this.isChanging = isChanging;
    }

    /** Marks this member as stopping in its reports, so that the others no longer count on it. */
    void markStopping() {
        isStopping = true;
    }

    boolean isStopping() {
        return isStopping;
    }

    String ownReportJson() {
        return Json.GSON.toJson(ownReport());
    }

    /** Sends one request to each connected member. Never fails. */
    CompletableFuture<MembershipSurvey> survey(long timeoutNanos) {
        List<ClusterMember> connected =
                context.members().list().stream()
                        .filter(member -> member.id() != context.memberId())
                        .filter(member -> context.isConnected(member.id()))
                        .toList();
        return ask(connected, Map.of(), timeoutNanos);
    }

    /**
     * Like {@link #survey}, but if this member is damaged, it also asks the members that it only
     * learns of from the first round's reports. A damaged member has stopped applying entries, so
     * it does not know the members that were added since.
     *
     * <p>The second round gets only half the timeout. Before a repair, the steward (the member's
     * repair controller) makes a survey of its own, and then calls this method. Its survey must not
     * become outdated meanwhile, even if a dead member makes the rounds time out.
     */
    CompletableFuture<MembershipSurvey> surveyIncludingUnknownMembers(long timeoutNanos) {
        CompletableFuture<MembershipSurvey> known = survey(timeoutNanos);
        return context.isMainStoreDamaged()
                ? known.thenCompose(
                        first -> ask(unknownMembers(first), first.reports(), timeoutNanos / 2))
                : known;
    }

    private List<ClusterMember> unknownMembers(MembershipSurvey survey) {
        Map<Long, List<String>> urlsOfUnknown = new TreeMap<>();
        survey.reports().values().forEach(report -> urlsOfUnknown.putAll(report.peerUrls()));
        ClusterView known = context.members();
        urlsOfUnknown.keySet().removeAll(known.members().keySet());
        urlsOfUnknown.keySet().removeAll(known.removedIds());
        return urlsOfUnknown.entrySet().stream()
                .map(idAndUrls ->
                        new ClusterMember(
                                idAndUrls.getKey(),
                                /* name= */ "",
                                idAndUrls.getValue(),
                                /* clientUrls= */ List.of(),
                                /* isLearner= */ false))
                .toList();
    }

    /** Adds the reports of these members, and this member's own, to the earlier ones. */
    private CompletableFuture<MembershipSurvey> ask(
            List<ClusterMember> members, Map<Long, MembershipReport> earlier, long timeoutNanos) {
        Map<Long, MembershipReport> reports = new ConcurrentSkipListMap<>(earlier);
        List<CompletableFuture<?>> requests = new ArrayList<>();
        for (ClusterMember member : members) {
            requests.add(
                    context.fetchReport(member, timeoutNanos)
                            .thenApply(text -> Json.GSON.fromJson(text, MembershipReport.class))
                            .thenAccept(report -> {
                                // Check the ID, because after a repair, another member runs at the
                                // same URLs.
                                if (report.memberId() == member.id()) {
                                    reports.put(member.id(), report);
                                }
                            })
                            .toCompletableFuture());
        }
        return CompletableFuture.allOf(requests.toArray(CompletableFuture<?>[]::new))
                // A failed request only leaves that member without a report. The rules do not rely
                // on a member without one.
                .handle((_, _) -> {
                    reports.put(context.memberId(), ownReport());
                    return new MembershipSurvey(reports);
                });
    }

    private MembershipReport ownReport() {
        Catalog catalog = context.catalog();
        Map<Long, MembershipReport.ReplicaStatus> replicas = new HashMap<>();
        Set<Long> troubled = new HashSet<>();
        for (Keyspace keyspace : catalog.keyspaces()) {
            long clusterId = keyspace.clusterId();
            RaftGroup group = context.group(clusterId);
            if (group != null) {
                replicas.put(clusterId, describe(clusterId, group));
            } else if (context.isReplicaDown(clusterId)) {
                troubled.add(clusterId);
            }
        }
        Map<Long, List<String>> peerUrls = new HashMap<>();
        context.members().list().forEach(member -> peerUrls.put(member.id(), member.peerUrls()));
        return new MembershipReport(
                context.memberId(),
                mailbox.now(),
                isStopping,
                context.isMainStoreDamaged(),
                context.isDiskStalled(),
                catalog.leavingMembers(),
                replicas,
                troubled,
                peerUrls);
    }

    private MembershipReport.ReplicaStatus describe(long clusterId, RaftGroup group) {
        long term = group.term();
        long leaderId = group.leaderId();
        if (leaderId != group.id()) {
            return new MembershipReport.ReplicaStatus(group.id(), term, leaderId, /* led= */ null);
        }
        // The view is read before isChanging. So a removal that shows in the view has either ended,
        // or is reported as under way.
        ConfState view = group.view().confState();
        var leaderView =
                new MembershipReport.LeaderView(
                        view.voters(),
                        view.learners(),
                        group.caughtUpIds(),
                        isChanging.test(clusterId));
        return new MembershipReport.ReplicaStatus(group.id(), term, leaderId, leaderView);
    }
}
