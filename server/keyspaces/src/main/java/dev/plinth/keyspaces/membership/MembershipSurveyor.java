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
 * Makes this member's report on its replicas, and asks the other members for theirs. It wakes no
 * idle group. Any thread may use it.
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
    private final LongPredicate isChanging;
    private volatile boolean isStopping;

    MembershipSurveyor(MembershipContext context, Mailbox mailbox, LongPredicate isChanging) {
        this.context = context;
        this.mailbox = mailbox;
        this.isChanging = isChanging;
    }

    /** Marks this member as stopping in its reports, so that the others no longer count on it. */
    void stop() {
        isStopping = true;
    }

    boolean isStopping() {
        return isStopping;
    }

    String json() {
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
     * Like {@link #survey}, but a damaged member then also asks the members that only the others
     * list. A damaged member has stopped applying entries, so it neither knows nor is connected to
     * those that were added since. These get half the timeout. The steward calls this before a
     * repair, and its own survey may have waited for a dead member too, and must still be recent
     * when this one ends.
     */
    CompletableFuture<MembershipSurvey> surveyWithLaterMembers(long timeoutNanos) {
        CompletableFuture<MembershipSurvey> known = survey(timeoutNanos);
        return context.isDamaged()
                ? known.thenCompose(
                        first -> ask(laterMembers(first), first.reports(), timeoutNanos / 2))
                : known;
    }

    private List<ClusterMember> laterMembers(MembershipSurvey survey) {
        Map<Long, List<String>> later = new TreeMap<>();
        survey.reports().values().forEach(report -> later.putAll(report.peerUrls()));
        ClusterView known = context.members();
        later.keySet().removeAll(known.members().keySet());
        later.keySet().removeAll(known.removed());
        return later.entrySet().stream()
                .map(it ->
                        new ClusterMember(
                                it.getKey(),
                                /* name= */ "",
                                it.getValue(),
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
                    context.ask(member, timeoutNanos)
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
                // A failed request only leaves that member without a report, and the rules count on
                // no such member.
                .handle((_, _) -> {
                    reports.put(context.memberId(), ownReport());
                    return new MembershipSurvey(reports);
                });
    }

    private MembershipReport ownReport() {
        Catalog catalog = context.catalog();
        Map<Long, MembershipReport.Running> replicas = new HashMap<>();
        Set<Long> troubled = new HashSet<>();
        for (Keyspace keyspace : catalog.keyspaces()) {
            long clusterId = keyspace.clusterId();
            RaftGroup group = context.group(clusterId);
            if (group != null) {
                replicas.put(clusterId, describe(clusterId, group));
            } else if (context.hasTrouble(clusterId)) {
                troubled.add(clusterId);
            }
        }
        Map<Long, List<String>> peerUrls = new HashMap<>();
        context.members().list().forEach(member -> peerUrls.put(member.id(), member.peerUrls()));
        return new MembershipReport(
                context.memberId(),
                mailbox.now(),
                isStopping,
                context.isDamaged(),
                catalog.leaving(),
                replicas,
                troubled,
                peerUrls);
    }

    private MembershipReport.Running describe(long clusterId, RaftGroup group) {
        long term = group.term();
        long leaderId = group.leaderId();
        if (leaderId != group.id()) {
            return new MembershipReport.Running(group.id(), term, leaderId, /* led= */ null);
        }
        // The view is read before isChanging. So a removal that shows in the view has either ended,
        // or is reported as under way.
        ConfState view = group.view().confState();
        var led =
                new MembershipReport.Led(
                        view.voters(),
                        view.learners(),
                        group.caughtUp(),
                        isChanging.test(clusterId));
        return new MembershipReport.Running(group.id(), term, leaderId, led);
    }
}
