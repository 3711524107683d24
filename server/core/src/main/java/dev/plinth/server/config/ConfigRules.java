package dev.plinth.server.config;

import static dev.plinth.server.config.ConfigException.refuseIf;

import dev.plinth.server.config.FeatureGates.Gate;
import dev.plinth.server.files.DataDirPath;
import dev.plinth.text.GoDuration;
import dev.plinth.text.GoInteger;
import java.io.IOException;
import java.math.BigInteger;
import java.net.InetAddress;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Converts the values of flags to a {@link ServerConfig} and rejects invalid combinations. The
 * rules, their order and their messages are etcd's, apart from a few additional ones, such as the
 * upper limit of {@code --max-request-bytes}.
 */
public final class ConfigRules {
    private static final long DEFAULT_QUOTA_BYTES = 2L << 30;
    private static final long DEFAULT_CATCH_UP_ENTRIES = 5000;
    private static final long ELECTION_MILLIS_MAX = 50_000;
    private static final long REQUEST_BYTES_MAX = 512L << 20;
    private static final long SAMPLING_MAX = 1_000_000;
    private static final Set<String> LEVELS =
            Set.of("debug", "info", "warn", "error", "dpanic", "panic", "fatal");

    /** The values of {@code --log-outputs} that are never rotated. */
    private static final Set<String> STANDARD_STREAMS = Set.of("default", "stderr", "stdout");

    private final FlagValues flags;

    private ConfigRules(FlagValues flags) {
        this.flags = flags;
    }

    /**
     * Checks the flags, and creates the settings from them.
     *
     * @throws ConfigException with etcd's message for the first violated rule
     */
    public static ServerConfig buildConfig(FlagValues flags) throws ConfigException {
        return new ConfigRules(flags).buildConfig();
    }

    private ServerConfig buildConfig() throws ConfigException {
        ServerConfig.LogConfig log = logConfig();
        ServerConfig.Listeners listeners = listeners();
        checkDiscovery();
        ServerConfig.Raft raft = raft();
        checkAdvertised();
        checkCompaction();
        checkTls(listeners);
        checkTracing();
        StewardConfig steward = StewardConfig.of(flags);
        steward.check(flags);
        BackupConfig backup = BackupConfig.of(flags);
        if (backup.isOn()) {
            backup.check();
        }
        FeatureGates gates = flags.featureGates();
        refuseIf(
                gates.isOn(Gate.LEASE_CHECKPOINT_PERSIST) && !gates.isOn(Gate.LEASE_CHECKPOINT),
                "enabling feature gate LeaseCheckpointPersist requires enabling feature gate"
                        + " LeaseCheckpoint");
        return new ServerConfig(
                identity(),
                listeners,
                cluster(),
                raft,
                storage(),
                requests(),
                log,
                ClientPortConfig.of(flags, log),
                PeerPortConfig.of(flags),
                AuthConfig.of(flags),
                MaintenanceConfig.of(flags),
                DiscoveryConfig.of(flags),
                steward,
                backup,
                TracingConfig.of(flags),
                CompatVersion.of(flags),
                /* isCompatFixed= */ !flags.isAuto("compat-version"),
                gates,
                flags);
    }

    private ServerConfig.Identity identity() throws ConfigException {
        String name = flags.text("name");
        String dataDir = flags.text("data-dir");
        try {
            return new ServerConfig.Identity(
                    name,
                    DataDirPath.locate(Path.of(dataDir.isEmpty() ? name + ".etcd" : dataDir)),
                    flags.path("wal-dir"),
                    /* wasDataDirDefaulted= */ dataDir.isEmpty());
        } catch (IOException e) {
            throw new ConfigException(String.valueOf(e.getMessage()));
        }
    }

    private ServerConfig.LogConfig logConfig() throws ConfigException {
        String logger = flags.text("logger");
        refuseIf(logger.equals("capnslog"), "--logger=capnslog is removed in v3.5");
        refuseIf(!logger.equals("zap"), "unknown logger option \"" + logger + "\"");
        List<String> outputs = flags.words("log-outputs").stream().distinct().toList();
        refuseIf(
                outputs.size() > 1 && outputs.contains("default"),
                "multi logoutput for \"default\" is not supported yet");
        // Rotation needs exactly one file among the outputs. There are two exceptions: an audit log
        // is configured, or there are several outputs and none of them is a file.
        long files = outputs.stream().filter(output -> !STANDARD_STREAMS.contains(output)).count();
        refuseIf(
                flags.bool("enable-log-rotation")
                        && flags.text("audit-log").isEmpty()
                        && (files > 1 || (files == 0 && outputs.size() <= 1)),
                // etcd's text, including its wrong flag name.
                "--log-outputs requires a single file path when --log-rotate-config-json is"
                        + " defined");
        String format = textOr("log-format", "json");
        if (!format.equals("json") && !format.equals("console")) {
            throw new ConfigException(
                    "unknown log format: " + format + ", supported values json, console");
        }
        String word = textOr("log-level", "info").toLowerCase(Locale.ROOT);
        String level = word.equals("warning") ? "warn" : word;
        refuseIf(
                !LEVELS.contains(level), "unrecognized level: \"" + flags.text("log-level") + "\"");
        ServerConfig.LogConfig log = new ServerConfig.LogConfig(level, format, outputs, rotation());
        for (String output : outputs) {
            if (log.isUrl(output)) {
                PathEncoding.checkEscapes("log-outputs", output);
            }
        }
        return log;
    }

    /** Returns a flag's value, or {@code otherwise} if the value is empty. */
    private String textOr(String flag, String otherwise) {
        String text = flags.text(flag);
        return text.isEmpty() ? otherwise : text;
    }

    private @Nullable LogRotation rotation() throws ConfigException {
        if (!flags.bool("enable-log-rotation")) {
            return null;
        }
        try {
            return LogRotation.parse(flags.text("log-rotation-config-json"));
        } catch (IllegalArgumentException e) {
            throw new ConfigException(String.valueOf(e.getMessage()));
        }
    }

    private ServerConfig.Listeners listeners() throws ConfigException {
        ServerConfig.Listeners listeners =
                new ServerConfig.Listeners(
                        listenUrls("listen-client-urls"),
                        listenUrls("listen-client-http-urls"),
                        listenUrls("listen-peer-urls"),
                        listenUrls("listen-metrics-urls"),
                        flags.bool("socket-reuse-port"),
                        flags.bool("socket-reuse-address"));
        checkBindable(listeners.peer());
        checkBindable(listeners.client());
        checkBindable(listeners.clientHttp());
        checkBindable(listeners.metrics());
        for (ListenUrl client : listeners.client()) {
            for (ListenUrl http : listeners.clientHttp()) {
                if (client.address().equals(http.address())) {
                    throw new ConfigException(
                            "cannot bind both --listen-client-urls and --listen-client-http-urls"
                                    + " on the same url "
                                    + client.text());
                }
            }
        }
        return listeners;
    }

    /**
     * The URLs in a flag. Like in etcd, an address that is listed twice has one listener, and only
     * a listener for clients can serve connections both with and without TLS.
     */
    private List<ListenUrl> listenUrls(String flag) throws ConfigException {
        Map<String, ListenUrl> urls = new LinkedHashMap<>();
        for (ListenUrl url : flags.urls(flag)) {
            // The prefix keeps a socket file apart from a network address with the same name.
            String addressKey = (url.isUnix() ? "unix " : "") + url.address();
            ListenUrl other = urls.putIfAbsent(addressKey, url);
            if (other == null || other.isSecure() == url.isSecure()) {
                continue;
            }
            if (!flag.startsWith("listen-client-")) {
                throw new ConfigException(
                        "--%s has both %s and %s, but an address can only be served with or without TLS"
                                .formatted(flag, other.text(), url.text()));
            }
            urls.put(addressKey, url.isSecure() ? url.sharedWith(other) : other.sharedWith(url));
        }
        return List.copyOf(urls.values());
    }

    private static void checkBindable(List<ListenUrl> urls) throws ConfigException {
        for (ListenUrl url : urls) {
            if (url.isUnix() || url.host().equals("localhost") || isIpAddress(url.host())) {
                continue;
            }
            throw new ConfigException("expected IP in URL for binding (" + url.text() + ")");
        }
    }

    private static boolean isIpAddress(String host) {
        try {
            InetAddress.ofLiteral(host);
            return true;
        } catch (IllegalArgumentException _) {
            return false;
        }
    }

    private void checkDiscovery() throws ConfigException {
        List<String> endpoints = flags.words("discovery-endpoints");
        long bootstrapMethods =
                Stream.of(
                                flags.hasValue("initial-cluster") && !hasDefaultCluster(),
                                flags.hasValue("discovery-srv"),
                                !endpoints.isEmpty())
                        .filter(isUsed -> isUsed)
                        .count();
        refuseIf(
                bootstrapMethods > 1,
                "multiple discovery or bootstrap flags are set. Choose one of"
                        + " \"initial-cluster\", \"discovery-endpoints\" or \"discovery-srv\"");
        refuseIf(
                flags.text("discovery-token").isEmpty() != endpoints.isEmpty(),
                "both --discovery-token and --discovery-endpoints must be set");
        refuseIf(
                endpoints.stream().anyMatch(String::isBlank),
                "--discovery-endpoints must not contain empty endpoints");
    }

    /**
     * Whether {@code --initial-cluster} has its default value. Templates of configuration files
     * spell the default out, which etcd treats as not given.
     */
    private boolean hasDefaultCluster() {
        return flags.text("initial-cluster").equals("default=http://localhost:2380");
    }

    private ServerConfig.Raft raft() throws ConfigException {
        long tickMillis = flags.number("heartbeat-interval");
        long electionMillis = flags.number("election-timeout");
        refuseIf(tickMillis == 0, "--heartbeat-interval must be >0 (set to 0ms)");
        refuseIf(electionMillis == 0, "--election-timeout must be >0 (set to 0ms)");
        if (tickMillis > electionMillis / 5) {
            throw new ConfigException(
                    String.format(
                            Locale.ROOT,
                            "--election-timeout[%dms] should be at least as 5 times as"
                                    + " --heartbeat-interval[%dms]",
                            electionMillis,
                            tickMillis));
        }
        if (electionMillis > ELECTION_MILLIS_MAX) {
            throw new ConfigException(
                    String.format(
                            Locale.ROOT,
                            "--election-timeout[%dms] is too long, and should be set less than %dms",
                            electionMillis,
                            ELECTION_MILLIS_MAX));
        }
        long snapshotCount = flags.number("snapshot-count");
        long catchUpEntries = flags.numberOr("snapshot-catchup-entries", /* valueForAuto= */ 0);
        return new ServerConfig.Raft(
                tickMillis,
                electionMillis,
                flags.bool("pre-vote"),
                flags.bool("initial-election-tick-advance"),
                snapshotCount == 0 ? 10_000 : snapshotCount,
                catchUpEntries == 0 ? DEFAULT_CATCH_UP_ENTRIES : catchUpEntries,
                flags.numberOr("snapshot-catchup-bytes", /* valueForAuto= */ 0),
                catchesUpFromDisk(),
                flags.bool("one-round-trip"),
                flags.bool("hide-slow-disk"),
                flags.bool("allow-suspect-snapshots"));
    }

    /**
     * Whether slow followers get old entries from the log's files. {@code auto} means yes, unless
     * the operator has limited the catch-up entries or bytes. That operator expects etcd's
     * behavior: a follower beyond the limit gets a snapshot.
     */
    private boolean catchesUpFromDisk() {
        return flags.isAuto("catch-up-from-disk")
                ? flags.isAuto("snapshot-catchup-entries") && flags.isAuto("snapshot-catchup-bytes")
                : flags.bool("catch-up-from-disk");
    }

    private void checkAdvertised() throws ConfigException {
        refuseIf(
                !flags.isFromFile()
                        && flags.isGiven("listen-client-urls")
                        && !flags.isGiven("advertise-client-urls"),
                "--advertise-client-urls is required when --listen-client-urls is set"
                        + " explicitly");
        for (ListenUrl url : flags.urls("initial-advertise-peer-urls")) {
            if (!url.isUnix() && url.host().isEmpty()) {
                throw new ConfigException(
                        "--initial-advertise-peer-urls \"%s\" must be \"host:port\" (missing host)"
                                .formatted(url.text()));
            }
        }
        for (ListenUrl url : flags.urls("advertise-client-urls")) {
            if (!url.isUnix() && url.host().isEmpty()) {
                throw new ConfigException(
                        ("--advertise-client-urls \"%s\" must be in the format \"host:port\","
                                        + " \"unix:/path/to/socket\" or \"unixs:/path/to/socket\" (missing"
                                        + " host)")
                                .formatted(url.text()));
            }
        }
    }

    private void checkTracing() throws ConfigException {
        long rate = flags.number("distributed-tracing-sampling-rate");
        if (!flags.bool("enable-distributed-tracing") || (rate >= 0 && rate <= SAMPLING_MAX)) {
            return;
        }
        throw new ConfigException(
                // etcd's text, including its spelling.
                "distributed tracing configurition is not valid: (tracing sampling rate must be %s)"
                        .formatted(rate < 0 ? "positive" : "less than " + SAMPLING_MAX));
    }

    /** Whether a value of {@code --auto-compaction-retention} is a number and not a duration. */
    public static boolean isRetentionNumber(String retention) {
        int first = retention.startsWith("+") ? 1 : 0;
        return retention.length() > first
                && retention.chars().skip(first).allMatch(Character::isDigit);
    }

    private void checkCompaction() throws ConfigException {
        String mode = flags.text("auto-compaction-mode");
        refuseIf(
                !mode.isEmpty() && !mode.equals("periodic") && !mode.equals("revision"),
                "unknown auto-compaction-mode \"" + mode + "\"");
        String retention = textOr("auto-compaction-retention", "0");
        BigInteger number = isRetentionNumber(retention) ? GoInteger.parse(retention, 10) : null;
        boolean isNumber = number != null && number.bitLength() < Long.SIZE;
        if (!isNumber) {
            refuseIf(mode.isEmpty(), "undefined auto-compaction-mode");
            try {
                GoDuration.parseNanos(retention);
            } catch (IllegalArgumentException e) {
                throw new ConfigException("error parsing CompactionRetention: " + e.getMessage());
            }
        }
        if (flags.nanos("compact-hash-check-time") <= 0) {
            throw new ConfigException(
                    "--compact-hash-check-time must be >0 (set to "
                            + GoDuration.format(flags.nanos("compact-hash-check-time"))
                            + ")");
        }
    }

    private void checkTls(ServerConfig.Listeners listeners) throws ConfigException {
        String min = flags.text("tls-min-version");
        String max = flags.text("tls-max-version");
        for (String version : List.of(min, max)) {
            if (!Set.of("", "TLS1.2", "TLS1.3").contains(version)) {
                throw new ConfigException(
                        "unexpected TLS version \""
                                + version
                                + "\" (must be one of: TLS1.2, TLS1.3)");
            }
        }
        refuseIf(
                min.equals("TLS1.3") && max.equals("TLS1.2"),
                "min version (TLS1.3) is greater than max version (TLS1.2)");
        refuseIf(
                min.equals("TLS1.3") && !flags.words("cipher-suites").isEmpty(),
                "cipher suites cannot be configured when only TLS1.3 is enabled");
        boolean hasClientPortCertificate =
                TlsSettings.ofClients(flags).hasCertificate() || flags.bool("auto-tls");
        refuseIf(
                !hasClientPortCertificate
                        && listeners.metrics().stream().anyMatch(ListenUrl::isSecure),
                "client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url");
        List<ListenUrl> clients = new ArrayList<>(listeners.client());
        clients.addAll(listeners.clientHttp());
        for (ListenUrl url : clients) {
            if (url.isSecure() && !hasClientPortCertificate) {
                throw new ConfigException(
                        "TLS key/cert (--cert-file, --key-file) must be provided for client url "
                                + url.text()
                                + " with HTTPS scheme");
            }
        }
    }

    private ServerConfig.Cluster cluster() throws ConfigException {
        String name = flags.text("name");
        List<ListenUrl> advertisePeer = flags.urls("initial-advertise-peer-urls");
        // As in etcd, the default of --initial-cluster is made from this member's name and its
        // advertised URLs.
        String initial = flags.text("initial-cluster");
        if (!flags.isGiven("initial-cluster") || (hasDefaultCluster() && !name.equals("default"))) {
            initial =
                    advertisePeer.stream()
                            .map(url -> name + "=" + url.text())
                            .collect(Collectors.joining(","));
        }
        return new ServerConfig.Cluster(
                advertisePeer,
                flags.urls("advertise-client-urls"),
                InitialCluster.parse(initial),
                flags.text("initial-cluster-state").equals("existing"),
                flags.text("initial-cluster-token"),
                flags.bool("strict-reconfig-check"),
                flags.number("max-learners"),
                flags.bool("force-new-cluster"));
    }

    /**
     * Reads the settings of the write-ahead log and the database. In most of these flags, 0 selects
     * the default. A negative batch interval or limit selects the smallest one.
     */
    private ServerConfig.Storage storage() {
        long quota = flags.number("quota-backend-bytes");
        long batchIntervalNanos = flags.nanos("backend-batch-interval");
        long batchLimit = flags.number("backend-batch-limit");
        long compactionBatch = flags.number("compaction-batch-limit");
        long compactionPauseNanos = flags.nanos("compaction-sleep-interval");
        return new ServerConfig.Storage(
                quota == 0 ? DEFAULT_QUOTA_BYTES : quota,
                batchIntervalNanos == 0 ? 100_000_000L : Math.max(1, batchIntervalNanos),
                batchLimit == 0 ? 10_000 : Math.max(1, batchLimit),
                flags.number("max-snapshots"),
                flags.number("max-wals"),
                (int) Math.min(compactionBatch <= 0 ? 1000 : compactionBatch, 1 << 20),
                compactionPauseNanos <= 0 ? 10_000_000L : compactionPauseNanos,
                flags.bool("unsafe-no-fsync"),
                // A forced new cluster loses the entries that only other members had, so it may
                // also accept a log whose end is missing.
                flags.bool("allow-lost-log") || flags.bool("force-new-cluster"),
                flags.bool("strict-storage"),
                flags.bool("memory-mlock"),
                flags.text("wal-write-path"),
                flags.number("bootstrap-defrag-threshold-megabytes"),
                flags.text("v2-deprecation"));
    }

    private ServerConfig.Requests requests() throws ConfigException {
        long requestBytes = flags.number("max-request-bytes");
        if (requestBytes > REQUEST_BYTES_MAX) {
            throw new ConfigException(
                    String.format(
                            Locale.ROOT,
                            "--max-request-bytes %d is above %d, more than the log and peers take",
                            requestBytes,
                            REQUEST_BYTES_MAX));
        }
        // In these two flags, 0 selects the default: 300 ms and 10 minutes. Progress notifications
        // are at least 100 ms apart.
        long unaryWarningNanos = flags.nanos("warning-unary-request-duration");
        long progressIntervalNanos = flags.nanos("watch-progress-notify-interval");
        return new ServerConfig.Requests(
                flags.number("max-txn-ops"),
                requestBytes,
                flags.number("max-concurrent-streams"),
                unaryWarningNanos == 0 ? 300_000_000L : unaryWarningNanos,
                flags.nanos("warning-apply-duration"),
                progressIntervalNanos == 0
                        ? 600_000_000_000L
                        : Math.max(progressIntervalNanos, 100_000_000L),
                flags.isAuto("memory-budget-bytes")
                        ? OptionalLong.empty()
                        : OptionalLong.of(flags.number("memory-budget-bytes")));
    }
}
