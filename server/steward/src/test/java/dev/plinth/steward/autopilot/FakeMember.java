package dev.plinth.steward.autopilot;

import dev.plinth.api.etcdserverpb.AlarmType;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.LogLevel;
import dev.plinth.server.observability.LogSink;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.replication.member.DependentGroups;
import dev.plinth.server.replication.peer.endpoints.PeerRoute;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.testing.AwaitedLines;
import dev.plinth.server.testing.TestClock;
import dev.plinth.steward.Controls;
import dev.plinth.steward.Steward;
import dev.plinth.steward.StewardRoutes;
import dev.plinth.steward.rules.Reconciler;
import dev.plinth.steward.rules.Step;
import dev.plinth.steward.survey.DatabaseSpace;
import dev.plinth.steward.survey.LocalState;
import dev.plinth.steward.survey.Peers;
import dev.plinth.steward.survey.Report;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** A member of a {@link FakeCluster}: a real steward and autopilot on made-up controls. */
final class FakeMember implements Controls, Peers {
    static final long MIB = 1 << 20;

    final long id;
    final AwaitedLines log = new AwaitedLines();
    final Metrics metrics = new Metrics();
    long fileMib = 10;
    long usedMib = 10;

    /** The part of {@link #usedMib} that merging half-empty pages would free. */
    long looseMib;

    long compactedRevision;
    boolean isPaused;
    long syncMillis = 1;
    long appliedIndex = 100_000;
    boolean isUp = true;
    boolean isEtcd;
    boolean isCold;
    boolean isDiskHung;
    boolean isLearner;
    boolean hasPinnedPages;
    long upSince;
    int surveys;
    DependentGroups dependents = DependentGroups.NONE;

    private final FakeCluster cluster;
    final Steward steward;
    private final Autopilot autopilot;
    private long syncs;
    private long syncsNanos;

    FakeMember(FakeCluster cluster, long id, long priority, boolean wantsVote) {
        this(cluster, id, priority, wantsVote, null);
    }

    /**
     * @param around makes it a replica of a keyspace, and wraps its autopilot
     */
    FakeMember(
            FakeCluster cluster,
            long id,
            long priority,
            boolean wantsVote,
            @Nullable UnaryOperator<Reconciler> around) {
        this.cluster = cluster;
        this.id = id;

        LogSink sink =
                new LogSink(
                        InstantSource.system(),
                        ZoneOffset.UTC,
                        new LogSink.Settings(LogLevel.INFO, LogSink.Format.JSON, List.of(log)));
        autopilot =
                around != null
                        ? Autopilot.ofKeyspace(
                                new AutopilotInterval(FakeCluster.SECOND),
                                metrics,
                                new Log(sink, ""))
                        : new Autopilot(
                                new AutopilotInterval(FakeCluster.SECOND),
                                priority,
                                wantsVote,
                                metrics,
                                new Log(sink, ""));
        var times =
                new Steward.Times(FakeCluster.SECOND, FakeCluster.SECOND, 7 * FakeCluster.SECOND);
        steward =
                new Steward(
                        this,
                        this,
                        List.of(around == null ? autopilot : around.apply(autopilot)),
                        times,
                        TestClock.ofNanos(cluster::now));
    }

    void turn() {
        if (isUp && !isEtcd) {
            syncs++;
            syncsNanos += syncMillis * 1_000_000;
            while (steward.doWork() > 0) {
                // Each result may lead to another one.
            }
        }
    }

    /** Sets the sizes, in MiB of a quota of 1,000. */
    void holds(long file, long used) {
        fileMib = file;
        usedMib = used;
    }

    List<String> notes() {
        return autopilot.report(localState()).notes();
    }

    void comeBack() {
        isUp = true;
        upSince = cluster.now();
    }

    ClusterMember listed() {
        return new ClusterMember(id, "m" + id, List.of(Long.toString(id)), List.of(), isLearner);
    }

    private DatabaseSpace space() {
        return new DatabaseSpace(fileMib * MIB, usedMib * MIB, 1000 * MIB);
    }

    @Override
    public LocalState localState() {
        Map<Long, Long> connected = new HashMap<>();
        List<ClusterMember> members = new ArrayList<>();
        for (FakeMember each : cluster.members) {
            members.add(each.listed());
            if (each.isUp) {
                connected.put(each.id, cluster.now() - Math.max(upSince, each.upSince));
            }
        }
        var own =
                new Report.Running(
                        7,
                        id,
                        cluster.leaderId,
                        appliedIndex,
                        members,
                        Set.of(),
                        1,
                        isCold ? Set.of(Report.Flag.COLD) : Set.of(),
                        null);
        return new LocalState(
                own,
                appliedIndex,
                connected,
                cluster.members.stream()
                        .filter(each -> each.id == id || cluster.leaderId == id)
                        .collect(Collectors.toMap(each -> each.id, each -> each.appliedIndex)),
                cluster.alarms,
                space(),
                compactedRevision,
                isPaused,
                syncs,
                syncsNanos);
    }

    @Override
    public CompletionStage<Boolean> confirmQuorum() {
        surveys++;
        return CompletableFuture.completedStage(true);
    }

    @Override
    public CompletionStage<Void> probe() {
        cluster.members.stream()
                .filter(each -> each.isUp && !each.isDiskHung)
                .forEach(each -> each.appliedIndex++);
        return CompletableFuture.completedStage(null);
    }

    @Override
    public DependentGroups dependents() {
        return dependents;
    }

    /** Each member is asked at a random time, and its response takes a random time. */
    @Override
    public CompletableFuture<Response> send(
            String url, PeerRoute route, @Nullable String body, long timeoutNanos) {
        FakeMember asked = cluster.member(Integer.parseInt(url));
        return cluster.soon()
                .thenApply(_ -> asked.respond(route))
                .thenCompose(response -> cluster.soon().thenApply(_ -> response));
    }

    private Response respond(PeerRoute route) {
        if (!isUp) {
            throw new IllegalStateException("connection refused");
        }
        Report report =
                localState().ownReport().with(steward.flags(), autopilot.report(localState()));
        return isEtcd
                ? new Response(404, "")
                : new StewardRoutes(() -> report, null, null).respond(route, "", "").join();
    }

    @Override
    public CompletionStage<String> takeStep(Step step) {
        CompletableFuture<Void> done =
                switch (step) {
                    case Step.Defragment _ ->
                            cluster.act("m" + id + " defragments").thenRun(this::shrink);
                    case Step.LiftNoSpace(List<Long> ids) ->
                            cluster.act("lift " + ids).thenRun(() -> lift(ids));
                    case Step.Promote _ ->
                            cluster.act("m" + id + " promotes itself")
                                    .thenRun(() -> isLearner = false);
                    case Step.ListPrefixes _ -> cluster.act("m" + id + " lists prefixes");
                    case Step.HandOver(ClusterMember next) ->
                            cluster.act("m" + id + " hands over to " + next.name())
                                    .thenRun(() -> handOver(next));
                    default -> throw new AssertionError(step);
                };
        return done.thenApply(_ -> step instanceof Step.ListPrefixes ? "/hog/" : "done");
    }

    private void shrink() {
        usedMib -= looseMib;
        looseMib = 0;
        fileMib = hasPinnedPages ? fileMib : usedMib + usedMib / 10;
    }

    private void lift(List<Long> ids) {
        cluster.alarms.removeIf(alarm ->
                alarm.getAlarm() == AlarmType.NOSPACE && ids.contains(alarm.getMemberID()));
    }

    private void handOver(ClusterMember next) {
        if (cluster.failsTransfers) {
            throw new IllegalStateException("no takeover");
        }
        cluster.leaderId = next.id();
    }
}
