package dev.plinth.steward.statefulset;

import dev.plinth.server.boot.extension.StartPlan;
import dev.plinth.server.boot.formation.ClusterPlan;
import dev.plinth.server.boot.formation.NewCluster;
import dev.plinth.server.config.InitialCluster;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.server.state.storage.WalMetadata;
import dev.plinth.steward.rules.Joiner;
import dev.plinth.steward.rules.LoggedCondition;
import dev.plinth.steward.survey.Peers;
import dev.plinth.steward.survey.Report;
import dev.plinth.steward.survey.Reports;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.LongFunction;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Makes a pod without a usable member into a member of the cluster, by founding the cluster or by
 * joining it. It asks the other pods and follows the {@link StartRules}, however long that takes.
 * The files of a former member stay untouched until the cluster has added the new one.
 */
public final class PodJoiner implements Joiner {
    private static final long PAUSE_NANOS_MIN = TimeUnit.MILLISECONDS.toNanos(250);
    private static final long PAUSE_NANOS_MAX = TimeUnit.SECONDS.toNanos(2);
    private static final long PAUSE_NANOS_GROWTH = TimeUnit.MILLISECONDS.toNanos(25);

    /** One attempt: the API server's answers, and the pending reports of the other pods. */
    private record Round(StatefulSetState set, CompletableFuture<Reports> reports) {}

    private final Pod pod;
    private final Peers peers;
    private final PodVolume volume;
    private final Clock clock;
    private final RandomGenerator random;
    private final LoggedCondition waiting;
    private volatile Report.Waiting report;
    private @Nullable Round round;
    private long pauseNanos = PAUSE_NANOS_MIN;
    private long nextRoundNanos;

    /**
     * @param random makes new member IDs, so it must not give the same numbers in another process
     */
    public PodJoiner(
            Pod pod, Peers peers, Disk disk, DataDir dir, Clock clock, RandomGenerator random)
            throws StartException {
        this.pod = pod;
        this.peers = peers;
        this.volume = new PodVolume(disk, dir, pod.log);
        this.clock = clock;
        this.random = random;
        this.waiting = new LoggedCondition("waiting to become a member", pod.log::info);
        this.report = new Report.Waiting(newId(random), volume.hasFiles());
        this.nextRoundNanos = clock.monotonicNanos();
    }

    private static long newId(RandomGenerator random) {
        return random.nextLong(1, Long.MAX_VALUE);
    }

    @Override
    public Report report() {
        return report;
    }

    @Override
    public @Nullable StartPlan turn() throws StartException, IOException {
        if (round == null && clock.monotonicNanos() - nextRoundNanos >= 0) {
            StatefulSetState set = pod.fetchSizeAndRecord();
            round = new Round(set, Reports.ask(peers, set.otherUrls()));
        }
        Round current = round;
        if (current == null || !current.reports().isDone()) {
            return null;
        }
        round = null;
        nextRoundNanos = clock.monotonicNanos() + pauseNanos;
        pauseNanos = Math.min(pauseNanos + PAUSE_NANOS_GROWTH, PAUSE_NANOS_MAX);

        // The volume has a token if this pod was founding a cluster when it last stopped.
        String token = volume.foundingToken();
        String foundingClusterId = token.isEmpty() ? "" : clusterId(planOfNewCluster(token));
        switch (new StartRules(report, foundingClusterId, current.set(), current.reports().join())
                .decide()) {
            case StartRules.Bootstrap(ClusterRecord record) -> {
                return bootstrapCluster(record, token);
            }
            case StartRules.Join(Report.Running memberReport) -> {
                return join(memberReport);
            }
            case StartRules.ChooseAnotherId() ->
                    report = new Report.Waiting(newId(random), report.hasFiles());
            case StartRules.Wait(String reason) -> waiting.setReason(reason);
        }
        return null;
    }

    @Override
    public CompletableFuture<?> nextTurn(LongFunction<CompletableFuture<?>> timer) {
        return round != null
                ? round.reports()
                : timer.apply(nextRoundNanos - clock.monotonicNanos());
    }

    /**
     * Records a new cluster in the ConfigMap, and returns the plan for founding it; null if the
     * ConfigMap could not be changed. The cluster's token is random, so that its ID differs from
     * that of any earlier cluster, whose members must not get in.
     */
    private @Nullable StartPlan bootstrapCluster(ClusterRecord record, String earlierToken)
            throws IOException, StartException {
        String token = earlierToken.isEmpty() ? MemberIds.text(newId(random)) : earlierToken;
        volume.beginFounding(token);
        ClusterPlan plan = planOfNewCluster(token);
        if (!pod.kubernetes.replaceRecord(
                record, new ClusterRecord(clusterId(plan), /* recoverFrom= */ ""))) {
            return null;
        }
        pod.log.info("founding the cluster of the StatefulSet", "cluster-id", clusterId(plan));
        return new StartPlan(plan, /* forcesNewCluster= */ false);
    }

    /**
     * Plans a cluster whose only member is pod 0. The same token always gives the same cluster ID.
     */
    private ClusterPlan planOfNewCluster(String token) throws StartException {
        Map<String, List<String>> urls = Map.of(pod.names.name(0), List.of(pod.names.url(0)));
        // The inner instance only serves to format the URLs as the text of --initial-cluster.
        InitialCluster alone =
                new InitialCluster(urls, new InitialCluster(urls, "").canonicalText());
        return new NewCluster(pod.config.withInitialCluster(alone, token)).planFromFlags();
    }

    private static String clusterId(ClusterPlan plan) {
        return MemberIds.text(plan.identity().clusterId());
    }

    private StartPlan join(Report.Running memberReport) throws IOException, StartException {
        volume.putFilesAside();
        pod.log.info(
                "joining the cluster of the StatefulSet as a learner",
                "local-member-id",
                MemberIds.text(report.wantedId()),
                "cluster-id",
                MemberIds.text(memberReport.clusterId()));
        WalMetadata identity = new WalMetadata(report.wantedId(), memberReport.clusterId());
        return new StartPlan(
                new ClusterPlan(identity, /* initialMembers= */ List.of(), memberReport.members()),
                /* forcesNewCluster= */ false);
    }
}
