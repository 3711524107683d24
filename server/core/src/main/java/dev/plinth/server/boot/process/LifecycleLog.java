package dev.plinth.server.boot.process;

import dev.plinth.server.clients.listener.ListenerOptions;
import dev.plinth.server.config.Build;
import dev.plinth.server.config.FeatureGates.Gate;
import dev.plinth.server.config.ListenUrl;
import dev.plinth.server.config.MaintenanceConfig;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.observability.ByteSizes;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.apply.BackendQuota;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.text.GoDuration;
import java.util.TreeSet;

/** Writes the log lines about a member's start and stop, in etcd's words and with its fields. */
public final class LifecycleLog {
    private final ServerConfig config;
    private final Log log;

    public LifecycleLog(ServerConfig config, Log log) {
        this.config = config;
        this.log = log;
    }

    /** Logs the URLs on which the member is going to listen. */
    public void logListeners() {
        log.info(
                "configuring peer listeners",
                "listen-peer-urls",
                ListenUrl.texts(config.listeners().peer()));
        log.info(
                "configuring client listeners",
                "listen-client-urls",
                ListenUrl.texts(config.listeners().client()));
    }

    /** Logs the configuration in one line. */
    public void logSettings(boolean isRestart) {
        ServerConfig.Raft raft = config.raft();
        MaintenanceConfig maintenance = config.maintenance();
        // The retention is either a time or a number of revisions. As in etcd, a number of
        // revisions is printed as if it were nanoseconds.
        String retention =
                GoDuration.format(Math.max(maintenance.keptNanos(), maintenance.keptRevisions()));
        log.info(
                "starting an etcd server",
                "etcd-version",
                config.compat().release(),
                "git-sha",
                "plinth-" + Build.OWN.version(),
                "go-version",
                "java" + Runtime.version().feature(),
                "go-os",
                "linux",
                "go-arch",
                VersionReport.architecture(),
                "max-cpu-set",
                Runtime.getRuntime().availableProcessors(),
                "max-cpu-available",
                Runtime.getRuntime().availableProcessors(),
                "member-initialized",
                isRestart,
                "name",
                config.identity().name(),
                "data-dir",
                config.identity().dataDir().toString(),
                "wal-dir",
                String.valueOf(
                        config.identity().walDir() == null ? "" : config.identity().walDir()),
                "wal-dir-dedicated",
                String.valueOf(
                        config.identity().walDir() == null ? "" : config.identity().walDir()),
                "member-dir",
                config.identity().dataDir().resolve("member").toString(),
                "force-new-cluster",
                config.cluster().forceNewCluster(),
                "heartbeat-interval",
                GoDuration.format(raft.tickMillis() * 1_000_000),
                "election-timeout",
                GoDuration.format(raft.electionMillis() * 1_000_000),
                "initial-election-tick-advance",
                raft.advancesInitialTicks(),
                "snapshot-count",
                raft.snapshotCount(),
                "max-wals",
                config.storage().walsMax(),
                "max-snapshots",
                config.storage().snapshotsMax(),
                "snapshot-catchup-entries",
                raft.catchUpEntries(),
                "initial-advertise-peer-urls",
                ListenUrl.texts(config.cluster().advertisePeer()),
                "listen-peer-urls",
                ListenUrl.texts(config.listeners().peer()),
                "advertise-client-urls",
                ListenUrl.texts(config.cluster().advertiseClient()),
                "listen-client-urls",
                ListenUrl.texts(config.listeners().client()),
                "listen-metrics-urls",
                ListenUrl.texts(config.listeners().metrics()),
                "cors",
                new TreeSet<>(config.clients().corsOrigins()),
                "host-whitelist",
                new TreeSet<>(config.clients().hostWhitelist()),
                "initial-cluster",
                config.cluster().initial().canonicalText(),
                "initial-cluster-state",
                config.cluster().isExisting() ? "existing" : "new",
                "initial-cluster-token",
                config.cluster().token(),
                "quota-backend-bytes",
                config.storage().quotaBytes(),
                "max-request-bytes",
                config.requests().requestBytesMax(),
                "max-concurrent-streams",
                ListenerOptions.streamsMax(config.requests().concurrentStreamsMax()),
                "pre-vote",
                raft.isPreVote(),
                "feature-gates",
                config.gates().text(),
                "initial-corrupt-check",
                config.gates().isOn(Gate.INITIAL_CORRUPT_CHECK),
                "corrupt-check-time-interval",
                GoDuration.format(maintenance.corruptCheckNanos()),
                "compact-check-time-interval",
                GoDuration.format(maintenance.compactHashCheckNanos()),
                "auto-compaction-mode",
                maintenance.keptRevisions() > 0 ? "revision" : "periodic",
                "auto-compaction-retention",
                retention,
                "auto-compaction-interval",
                retention,
                "downgrade-check-interval",
                GoDuration.format(maintenance.downgradeCheckNanos()),
                "max-learners",
                config.cluster().learnersMax(),
                "v2-deprecation",
                "write-only");
    }

    /** Logs the database's quota, and the URLs that the member serves. */
    public void logServing(long memberId) {
        long quota = config.storage().quotaBytes();
        log.info(
                quota == BackendQuota.DEFAULT_BYTES
                        ? "enabled backend quota with default value"
                        : quota < 0 ? "disabled backend quota" : "enabled backend quota",
                "quota-name",
                "v3-applier",
                "quota-size-bytes",
                quota,
                "quota-size",
                ByteSizes.text(quota));
        log.info(
                "now serving peer/client/metrics",
                "local-member-id",
                MemberIds.text(memberId),
                "initial-advertise-peer-urls",
                ListenUrl.texts(config.cluster().advertisePeer()),
                "listen-peer-urls",
                ListenUrl.texts(config.listeners().peer()),
                "advertise-client-urls",
                ListenUrl.texts(config.cluster().advertiseClient()),
                "listen-client-urls",
                ListenUrl.texts(config.listeners().client()),
                "listen-metrics-urls",
                ListenUrl.texts(config.listeners().metrics()));
    }

    public void logClosing() {
        logStop("closing etcd server");
    }

    public void logClosed() {
        logStop("closed etcd server");
    }

    private void logStop(String message) {
        log.info(
                message,
                "name",
                config.identity().name(),
                "data-dir",
                config.identity().dataDir(),
                "advertise-peer-urls",
                ListenUrl.texts(config.cluster().advertisePeer()),
                "advertise-client-urls",
                ListenUrl.texts(config.cluster().advertiseClient()));
    }
}
