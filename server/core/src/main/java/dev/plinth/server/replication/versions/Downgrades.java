package dev.plinth.server.replication.versions;

import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.membershippb.DowngradeInfoSetRequest;
import dev.plinth.server.config.CompatVersion;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.maintenance.InternalProposer;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.state.cluster.Versions;
import dev.plinth.server.state.result.RefusedException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Downgrades the cluster by one minor version. It announces the target version through the raft
 * log, and the leader then lowers the cluster version. The downgrade ends when all members run the
 * target version.
 *
 * <p>Each public method returns a stage that completes with the cluster version as {@code
 * major.minor}, and only ever fails with a {@link RefusedException}.
 */
public final class Downgrades {
    private static final Pattern VERSION = Pattern.compile("(\\d{1,9})\\.(\\d{1,9})(\\.\\d{1,9})?");

    private final LocalMember member;
    private final InternalProposer proposer;
    private final Log log;

    public Downgrades(LocalMember member, Log log) {
        this.member = member;
        this.proposer = new InternalProposer(member);
        this.log = log;
    }

    /** Checks whether a downgrade to the version could begin now. */
    public CompletionStage<String> validate(String version) {
        return check(version).thenApply(_ -> clusterVersion());
    }

    /**
     * Starts a downgrade to the version. Returns the cluster version from before, because the
     * leader may lower it at once.
     */
    public CompletionStage<String> enable(String version) {
        return check(version)
                .thenCompose(target -> {
                    String before = clusterVersion();
                    return announce(target, /* isEnabled= */ true).thenApply(_ -> before);
                })
                .whenComplete((_, failure) -> {
                    if (failure != null) {
                        warn("reject downgrade request", failure);
                    }
                });
    }

    /**
     * Cancels a downgrade. That can fail, for example because there is none. A member that runs as
     * etcd 3.5 returns the failure to the client. As a later version, it only logs the failure.
     */
    public CompletionStage<String> cancel() {
        CompletableFuture<Void> ended =
                proposer.readBarrier()
                        .thenCompose(_ ->
                                member.downgradeTarget() == null
                                        ? refused(EtcdError.NO_DOWNGRADE_IN_PROGRESS)
                                        : announce(/* target= */ "", /* isEnabled= */ false))
                        .toCompletableFuture();
        if (member.runsAs(CompatVersion.V3_5)) {
            return ended.thenApply(_ -> clusterVersion());
        }
        return ended.handle((_, failure) -> {
            if (failure != null) {
                warn("failed to cancel downgrade", failure);
            }
            return clusterVersion();
        });
    }

    /** Announces the end of the downgrade. Only for the leader. */
    void finish() {
        var _ =
                announce(/* target= */ "", /* isEnabled= */ false)
                        .whenComplete((_, failure) -> {
                            if (failure == null) {
                                log.info("the cluster has been downgraded");
                            } else {
                                warn("failed to cancel downgrade", failure);
                            }
                        });
    }

    /** Checks that a downgrade may begin, and returns its target as {@code major.minor.0}. */
    private CompletionStage<String> check(String version) {
        Matcher parts = VERSION.matcher(version);
        if (!parts.matches()) {
            return refused(EtcdError.WRONG_DOWNGRADE_VERSION_FORMAT);
        }
        String target = parts.group(1) + "." + parts.group(2) + ".0";
        if (member.clusterVersion() == null) {
            return refused(EtcdError.DOWNGRADE_CLUSTER_VERSION_UNKNOWN);
        }
        return proposer.readBarrier()
                .thenCompose(_ -> {
                    String currentVersion = member.clusterVersion();
                    if (currentVersion == null
                            || !Versions.isOneMinorBelow(target, currentVersion)) {
                        return refused(EtcdError.INVALID_DOWNGRADE_VERSION);
                    }
                    return member.downgradeTarget() == null
                            ? CompletableFuture.completedStage(target)
                            : refused(EtcdError.DOWNGRADE_IN_PROGRESS);
                });
    }

    private CompletionStage<Void> announce(String target, boolean isEnabled) {
        return proposer.proposeAsync(
                InternalRaftRequest.DOWNGRADE_INFO_SET_FIELD_NUMBER,
                DowngradeInfoSetRequest.newBuilder().setEnabled(isEnabled).setVer(target).build());
    }

    private static <T> CompletionStage<T> refused(EtcdError reason) {
        return CompletableFuture.failedStage(RefusedException.of(reason));
    }

    private String clusterVersion() {
        String version = member.clusterVersion();
        return version == null ? "" : Versions.majorMinor(version);
    }

    private void warn(String what, Throwable failure) {
        log.warn(what, "error", String.valueOf(RefusedException.of(failure).getMessage()));
    }
}
