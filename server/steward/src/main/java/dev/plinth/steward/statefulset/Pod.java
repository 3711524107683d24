package dev.plinth.steward.statefulset;

import dev.plinth.server.config.ConfigException;
import dev.plinth.server.config.ListenUrl;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.cluster.Membership;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A Plinth process that runs as a pod of a Kubernetes StatefulSet. It can run several members, one
 * after the other: when the cluster has removed the pod's member, the pod waits until the leader
 * adds a new one. A ConfigMap holds the {@link ClusterRecord}, which says which cluster the pods
 * belong to.
 */
public final class Pod {
    private static final Path SERVICE_ACCOUNT =
            Path.of("/var/run/secrets/kubernetes.io/serviceaccount");

    /** The ways in which the pod can end its member. Each method returns at once. */
    public interface MemberLifecycle {
        /**
         * Stops the member and starts anew in this process; see {@link RunningMember#startAgain}.
         */
        void startAgain(boolean isRepair);

        /** Ends the process. */
        void fail(Throwable cause);
    }

    /** Why the present member ends; {@code NONE} while it keeps running. */
    private enum EndReason {
        NONE,
        REMOVED,
        RECOVERING,
        FAILED
    }

    final ServerConfig config;
    final PodNames names;
    final Kubernetes kubernetes;
    final Log log;
    private final Executor apiExecutor;
    private volatile EndReason endReason = EndReason.NONE;

    /**
     * @param apiExecutor runs the requests to the API server while a member runs
     */
    public Pod(ServerConfig config, Kubernetes.Api api, Executor apiExecutor, Log log)
            throws ConfigException {
        this.config = config;
        this.names = names(config);
        this.kubernetes = new Kubernetes(api, log);
        this.apiExecutor = apiExecutor;
        this.log = log;
    }

    /**
     * Checks the flags and the pod's surroundings. Call this before the first DNS lookup.
     *
     * @param environment null for a member inside another program
     * @throws ConfigException if the flags do not fit, or the process does not run in a pod
     */
    public static Pod ofProcess(
            ServerConfig config, @Nullable Map<String, String> environment, Log log)
            throws ConfigException {
        if (environment == null) {
            throw new ConfigException("--stateful-set needs a process of its own");
        }
        PodNames names = names(config);
        KubernetesApi api = new KubernetesApi(apiServer(environment), SERVICE_ACCOUNT, names);
        if (!Files.isReadable(SERVICE_ACCOUNT.resolve("token"))) {
            throw new ConfigException(
                    "--stateful-set needs the token of a service account in " + SERVICE_ACCOUNT);
        }
        return new Pod(config, api, Thread.ofVirtual().name("stateful-set")::start, log);
    }

    private static PodNames names(ServerConfig config) throws ConfigException {
        PodNames names =
                PodNames.of(
                        config.identity().name(),
                        ListenUrl.texts(config.cluster().advertisePeer()));
        return config.steward().isReplica() ? names.asReplica() : names;
    }

    private static String apiServer(Map<String, String> environment) throws ConfigException {
        String host = environment.getOrDefault("KUBERNETES_SERVICE_HOST", "");
        String port = environment.getOrDefault("KUBERNETES_SERVICE_PORT", "");
        if (host.isEmpty() || port.isEmpty()) {
            throw new ConfigException(
                    "--stateful-set works only in a pod: KUBERNETES_SERVICE_HOST and"
                            + " KUBERNETES_SERVICE_PORT are not both set");
        }
        return "https://" + (host.contains(":") ? "[" + host + "]" : host) + ":" + port;
    }

    public String url() {
        return names.url(names.ownNumber());
    }

    /** The peer URLs of the other pods that should vote. Blocks. */
    public List<String> otherUrls() {
        return new StatefulSetState(
                        names,
                        kubernetes.voterSetSize(),
                        /* record= */ null,
                        /* replicaPodCount= */ null)
                .otherUrls();
    }

    /** Asks the API server for the StatefulSet's size and for the ConfigMap. Blocks. */
    StatefulSetState fetchSizeAndRecord() {
        StatefulSetSize size = kubernetes.voterSetSize();
        return new StatefulSetState(
                names,
                size,
                size == null ? null : kubernetes.record(),
                /* replicaPodCount= */ null);
    }

    /** Runs requests to the API server, which the steward's thread must not wait for. */
    <T> CompletableFuture<T> inBackground(Supplier<T> requests) {
        return CompletableFuture.supplyAsync(requests, apiExecutor);
    }

    /**
     * Whether the pod must wait until the leader adds a member for it, because it has none or the
     * cluster has removed it.
     */
    public boolean needsToJoin(DataDir dir) throws StartException {
        return endReason == EndReason.REMOVED || !dir.hasWal();
    }

    /** Whether the next start makes this member the only one. */
    public boolean isRecovering() {
        return endReason == EndReason.RECOVERING;
    }

    /**
     * Call this when the member's files are open, and before it talks to others.
     *
     * @throws StartException if the member's peer URL has changed, or the ConfigMap names another
     *     cluster. Without the second check, old volumes could start their former cluster beside
     *     the current one
     */
    public void onFilesOpened(Disk disk, DataDir dir, Membership membership)
            throws StartException, IOException {
        endReason = EndReason.NONE;
        String clusterId = MemberIds.text(membership.clusterId());
        ClusterRecord record = kubernetes.record();
        if (record != null && record.namesOtherClusterThan(clusterId)) {
            throw wrongClusterError(clusterId, record);
        }
        requireSameUrl(membership.localId(), membership.view().members());
        // The log exists now, so a pod that was founding the cluster can delete its note of that.
        new PodVolume(disk, dir, log).endFounding();
    }

    /**
     * Fails the start if the pod's peer URL differs from the one that the cluster knows. The Helm
     * chart cannot detect a change of peer TLS or of the domain if a tool such as Argo CD applies
     * the change. Failing this pod stops the rollout before the change has cut off the other
     * members too.
     */
    private void requireSameUrl(long memberId, Map<Long, ClusterMember> members)
            throws StartException {
        ClusterMember self = members.get(memberId);
        String host = "://" + names.name(names.ownNumber()) + ".";
        // Only a URL that has this pod's name, but another scheme or domain, is a problem.
        if (self == null
                || self.peerUrls().contains(url())
                || self.peerUrls().stream().noneMatch(each -> each.contains(host))) {
            return;
        }
        String problem =
                "the cluster knows this member as %s, but its flags say %s"
                        .formatted(String.join(",", self.peerUrls()), url());
        if (members.size() > 1) {
            throw new StartException(
                    problem
                            + "; tls.peer.enabled and clusterDomain cannot change after the"
                            + " installation, so set them back");
        }
        log.warn(
                "no other pod can join",
                "reason",
                problem,
                "remedy",
                "plinth ctl member update " + MemberIds.text(memberId) + " --peer-urls " + url());
    }

    private StartException wrongClusterError(String clusterId, ClusterRecord record) {
        return new StartException(
                ("%s has data of cluster %s, but ConfigMap %s names cluster %s; to let this pod join"
                                + " that cluster, delete its volume")
                        .formatted(
                                config.identity().dataDir(),
                                clusterId,
                                names.configMapName(),
                                record.clusterId()));
    }

    /** Call this when the cluster has removed the member, and then start again. Any thread. */
    public void onRemoved() {
        log.info("the cluster has removed this pod's member");
        endReason = EndReason.REMOVED;
    }

    /** Restarts the member as the only one of its cluster, after the loss of the quorum. */
    void recover(MemberLifecycle lifecycle) {
        log.warn("continuing as the only member, as the ConfigMap asks");
        endReason = EndReason.RECOVERING;
        lifecycle.startAgain(/* isRepair= */ false);
    }

    void failForWrongCluster(String clusterId, ClusterRecord record, MemberLifecycle lifecycle) {
        StartException failure = wrongClusterError(clusterId, record);
        log.error("stopping the member", "error", failure.getMessage());
        endReason = EndReason.FAILED;
        lifecycle.fail(failure);
    }

    /** Whether the present member was removed, has failed, or must restart for a recovery. */
    boolean hasEnded() {
        return endReason != EndReason.NONE;
    }
}
