package dev.plinth.server.replication.versions;

import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.membershippb.ClusterVersionSetRequest;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.maintenance.InternalProposer;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.cluster.Versions;
import dev.plinth.server.state.result.RefusedException;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Raises the cluster version when an operator asks for it. Any member can do that. Any thread. */
public final class Upgrades {
    /**
     * An upgrade is requested through etcd's Downgrade call, with this number as the action. It is
     * far above the numbers of etcd's own actions, and etcd refuses it with "unknown method".
     */
    public static final int UPGRADE_ACTION = 100;

    /**
     * How long to wait for another member, so that {@code plinth ctl} learns of a silent member
     * before its own timeout.
     */
    public static final long ASK_TIMEOUT_NANOS = 3_000_000_000L;

    private static final Pattern VERSION = Pattern.compile("v?(\\d{1,9}\\.\\d{1,9})(\\.\\d{1,9})?");

    private final LocalMember member;
    private final InternalProposer proposer;
    private final MemberVersionPoller.VersionClient highestVersionClient;
    private final Executor background;
    private final Log log;

    /**
     * @param highestVersionClient asks another member for the highest version that it can run as
     * @param background runs these requests
     */
    public Upgrades(
            LocalMember member,
            MemberVersionPoller.VersionClient highestVersionClient,
            Executor background,
            Log log) {
        this.member = member;
        this.proposer = new InternalProposer(member);
        this.highestVersionClient = highestVersionClient;
        this.background = background;
        this.log = log;
    }

    /**
     * Raises the cluster to a version such as {@code 3.7}, if every member confirms that it can run
     * as that version. Does nothing if the cluster already has it.
     *
     * @return the cluster version from before, as {@code major.minor}; fails only with a {@link
     *     RefusedException}
     */
    public CompletionStage<String> raise(String version) {
        Matcher parts = VERSION.matcher(version);
        if (!parts.matches()) {
            return refused("the version to upgrade to must look like 3.7");
        }
        String target = parts.group(1) + ".0";
        // The read barrier makes sure that this member knows the current cluster version.
        return proposer.readBarrier().thenCompose(_ -> raiseAfterBarrier(target));
    }

    private CompletionStage<String> raiseAfterBarrier(String target) {
        String currentVersion = member.clusterVersion();
        if (currentVersion == null) {
            return CompletableFuture.failedStage(RefusedException.of(EtcdError.NOT_CAPABLE));
        }
        if (member.downgradeTarget() != null) {
            return CompletableFuture.failedStage(
                    RefusedException.of(EtcdError.DOWNGRADE_IN_PROGRESS));
        }
        String before = Versions.majorMinor(currentVersion);
        int order = Versions.compare(target, Versions.toClusterVersion(currentVersion));
        if (order < 0) {
            return refused(
                    "the cluster already has version " + before + "; only a downgrade lowers it");
        }
        return order == 0
                ? CompletableFuture.completedStage(before)
                : requireAllSupport(target)
                        .thenCompose(_ -> proposeClusterVersion(target))
                        .thenApply(_ -> before);
    }

    private CompletionStage<Void> requireAllSupport(String target) {
        List<CompletableFuture<@Nullable String>> answers =
                member.members().stream()
                        .map(other ->
                                CompletableFuture.<@Nullable String>supplyAsync(
                                        () -> findObstacle(other, target), background))
                        .toList();
        return CompletableFuture.allOf(answers.toArray(CompletableFuture<?>[]::new))
                .thenCompose(_ -> {
                    List<String> obstacles =
                            answers.stream()
                                    .map(CompletableFuture::join)
                                    .filter(Objects::nonNull)
                                    .toList();
                    return obstacles.isEmpty()
                            ? CompletableFuture.<Void>completedStage(null)
                            : refused(
                                    "cannot upgrade the cluster to %s: %s"
                                            .formatted(
                                                    Versions.majorMinor(target),
                                                    String.join("; ", obstacles)));
                });
    }

    /**
     * Why a member keeps the cluster from being raised to the target version; null if it supports
     * that version.
     */
    private @Nullable String findObstacle(ClusterMember other, String target) {
        String release;
        try {
            release =
                    other.id() == member.memberId()
                            ? member.highestVersion()
                            : highestVersionClient.fetchVersion(other);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            release = null;
        }
        String name = "member " + MemberIds.text(other.id());
        if (release == null || !Versions.isRelease(release)) {
            return name + " does not respond";
        }
        return Versions.compare(Versions.toClusterVersion(release), target) >= 0
                ? null
                : "%s supports only %s (its release or its --compat-version)"
                        .formatted(name, Versions.majorMinor(release));
    }

    private CompletionStage<Void> proposeClusterVersion(String target) {
        log.info(
                "upgrading the cluster on request", "cluster-version", Versions.majorMinor(target));
        return proposer.proposeAsync(
                InternalRaftRequest.CLUSTER_VERSION_SET_FIELD_NUMBER,
                ClusterVersionSetRequest.newBuilder().setVer(target).build());
    }

    private static <T> CompletionStage<T> refused(String why) {
        return CompletableFuture.failedStage(
                RefusedException.withUnknownStatus("etcdserver: " + why));
    }
}
