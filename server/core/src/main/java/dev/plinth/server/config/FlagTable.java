package dev.plinth.server.config;

import static dev.plinth.server.config.GoFlag.AUTO;

import dev.plinth.server.config.FlagSyntax.Bool;
import dev.plinth.server.config.FlagSyntax.Choice;
import dev.plinth.server.config.FlagSyntax.Duration;
import dev.plinth.server.config.FlagSyntax.Gates;
import dev.plinth.server.config.FlagSyntax.Text;
import dev.plinth.server.config.FlagSyntax.Urls;
import dev.plinth.server.config.FlagSyntax.WholeNumber;
import dev.plinth.server.config.FlagSyntax.Words;
import dev.plinth.server.config.GoFlag.Group;
import dev.plinth.server.config.GoFlag.Status;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * All flags that the server accepts: those of etcd 3.7, the {@code experimental-} names from 3.5
 * and 3.6, the names that etcd ignores, and our own.
 *
 * <p>Immutable.
 */
public final class FlagTable {
    private static final Status ACTIVE = new Status.Active();
    private static final String LOCAL_CLIENT = "http://localhost:2379";

    /** The default of the flags with peer URLs. */
    public static final String LOCAL_PEER = "http://localhost:2380";

    private final Map<String, GoFlag> flags = new LinkedHashMap<>();

    /** The group of the flags that are added next. */
    private Group currentGroup = Group.MEMBER;

    private FlagTable() {}

    /** Creates the table of the server's flags. */
    public static FlagTable standard() {
        FlagTable table = new FlagTable();
        table.addMemberFlags();
        table.addClusteringFlags();
        table.addSecurityFlags();
        table.addAuthFlags();
        table.addMonitoringFlags();
        table.addMaintenanceFlags();
        table.addUnsafeAndOtherFlags();
        table.addPlinthFlags();
        table.addBackupFlags();
        table.addFormerSpellings();
        table.addV2Flags();
        table.addIgnoredFlags();
        return table;
    }

    /** Creates a table with the flags of another program, such as {@code dump-logs}. */
    public static FlagTable of(GoFlag... flags) {
        FlagTable table = new FlagTable();
        for (GoFlag flag : flags) {
            table.flags.put(flag.name(), flag);
        }
        return table;
    }

    /** Finds a flag by name; null if there is none. */
    public @Nullable GoFlag find(String name) {
        return flags.get(name);
    }

    /** All flags in the order of the help text. */
    public Collection<GoFlag> all() {
        return Collections.unmodifiableCollection(flags.values());
    }

    /**
     * Adds the first group of flags. Here and in the other groups, each call of {@code text},
     * {@code bool} and so on passes a flag's name, its default and its help text.
     */
    private void addMemberFlags() {
        currentGroup = Group.MEMBER;
        text("name", "default", "Name of this member, unique in the cluster.");
        text("data-dir", "", "Data directory; NAME.etcd if empty.");
        text("wal-dir", "", "Directory for the write-ahead log, if not in the data directory.");
        uint64(
                "snapshot-count",
                "10000",
                "Entries between two snapshot files, at checkpoints; fewer if memory needs it.");
        uint64(
                "snapshot-catchup-entries",
                AUTO,
                "Log entries to keep in memory after a snapshot, for slow followers; auto and 0"
                        + " mean 5000.");
        uint64("heartbeat-interval", "100", "Milliseconds between two heartbeats.");
        uint64(
                "election-timeout",
                "1000",
                "Milliseconds without a leader until an election starts.");
        bool(
                "initial-election-tick-advance",
                "true",
                "Shorten the first election timeout after the start.");
        urls("listen-peer-urls", LOCAL_PEER, "URLs on which to listen for other members.");
        urls(
                "listen-client-urls",
                LOCAL_CLIENT,
                "URLs on which to listen for clients, with gRPC and HTTP.");
        urls(
                "listen-client-http-urls",
                "",
                "Separate URLs for HTTP; listen-client-urls then only serves gRPC.");
        urls("listen-metrics-urls", "", "Additional URLs for metrics and health checks.");
        uint64("max-snapshots", "5", "Number of snapshot files to keep; 0 keeps all.");
        uint64("max-wals", "5", "Number of log files to keep; 0 keeps all.");
        bool("memory-mlock", "false", "Lock the database in memory.");
        int64(
                "quota-backend-bytes",
                "0",
                "Database size in bytes at which writes stop; 0 means 2 GiB, -1 no limit.");
        inert(
                "backend-bbolt-freelist-type",
                new Text(),
                "",
                "How to store the list of free pages: array or map.",
                "Plinth has a different structure for this list");
        duration(
                "backend-batch-interval",
                "0s",
                "Longest time until changes move into the database file, which is durable at checkpoints; 0 means 100ms.");
        int64(
                "backend-batch-limit",
                "0",
                "Most changes that wait to move into the database file; 0 means 10000.");
        uint64("max-txn-ops", "128", "Most operations in a transaction.");
        uint64("max-request-bytes", "1572864", "Most bytes in a request.");
        add(
                "max-concurrent-streams",
                WholeNumber.UINT32,
                "4294967295",
                "Most concurrent streams on a client's connection; at most one per 32 KiB of heap.",
                ACTIVE);
        duration(
                "grpc-keepalive-min-time",
                "5s",
                "Shortest allowed time between two pings from a client.");
        duration(
                "grpc-keepalive-interval",
                "2h0m0s",
                "Time between two pings to a client; 0 turns them off.");
        duration("grpc-keepalive-timeout", "20s", "How long to wait for the response to a ping.");
        bool("socket-reuse-port", "false", "Set SO_REUSEPORT on listeners.");
        bool("socket-reuse-address", "false", "Set SO_REUSEADDR on listeners.");
        bool("enable-grpc-gateway", "true", "Also serve the API as JSON over HTTP.");
        duration("raft-read-timeout", "5s", "Read timeout of a connection between members.");
        duration("raft-write-timeout", "5s", "Write timeout of a connection between members.");
        add(
                "feature-gates",
                new Gates(),
                "",
                "Feature gates to turn on or off: Name=true|false,…",
                ACTIVE);
    }

    private void addClusteringFlags() {
        currentGroup = Group.CLUSTERING;
        urls("initial-advertise-peer-urls", LOCAL_PEER, "This member's URLs for other members.");
        urls("advertise-client-urls", LOCAL_CLIENT, "This member's URLs for clients.");
        text(
                "initial-cluster",
                "default=" + LOCAL_PEER,
                "Initial members: name=url,… A member with several URLs appears several times.");
        add(
                "initial-cluster-state",
                new Choice(List.of("new", "existing")),
                "new",
                "Whether to create a new cluster or join an existing one.",
                ACTIVE);
        text(
                "initial-cluster-token",
                "etcd-cluster",
                "Token that distinguishes this cluster from others with the same URLs.");
        words("discovery-endpoints", "", "Endpoints of the discovery service.");
        text("discovery-token", "", "Token of this cluster at the discovery service.");
        duration(
                "discovery-dial-timeout",
                "2s",
                "Time limit for connecting to the discovery service.");
        duration(
                "discovery-request-timeout",
                "5s",
                "Time limit for a request to the discovery service.");
        duration(
                "discovery-keepalive-time",
                "2s",
                "Time between two pings to the discovery service.");
        duration(
                "discovery-keepalive-timeout",
                "6s",
                "How long to wait for the response to a ping.");
        bool(
                "discovery-insecure-transport",
                "true",
                "Connect to the discovery service without TLS.");
        bool(
                "discovery-insecure-skip-tls-verify",
                "false",
                "Do not verify the discovery service's certificate.");
        text("discovery-cert", "", "Client certificate for the discovery service.");
        text("discovery-key", "", "Key of the client certificate for the discovery service.");
        text("discovery-cacert", "", "CA certificates for verifying the discovery service.");
        text("discovery-user", "", "User for the discovery service: name or name:password.");
        text("discovery-password", "", "Password for the discovery service.");
        inert(
                "discovery-fallback",
                new Choice(List.of("exit", "proxy")),
                "exit",
                "What to do when discovery fails.",
                "a member always exits then");
        text("discovery-srv", "", "Domain whose SRV records list the members.");
        text("discovery-srv-name", "", "Suffix of the service's name in the SRV records.");
        bool(
                "strict-reconfig-check",
                "true",
                "Reject membership changes that would lose the quorum.");
        bool("pre-vote", "true", "Before an election, check whether this member could win it.");
        text("auto-compaction-retention", "0", "How much history to keep; 0 keeps all.");
        text("auto-compaction-mode", "periodic", "Unit of the retention: periodic or revision.");
        add(
                "v2-deprecation",
                new Choice(
                        List.of(
                                "not-yet",
                                "write-only",
                                "write-only-skip-check",
                                "write-only-drop-data",
                                "gone")),
                "write-only",
                "With write-only-drop-data, drop data of etcd's v2 API instead of stopping at it.",
                ACTIVE);
    }

    private void addSecurityFlags() {
        currentGroup = Group.SECURITY;
        text("cert-file", "", "Certificate of the client listeners.");
        text("key-file", "", "Its key.");
        inert(
                "client-cert-file",
                new Text(),
                "",
                "Certificate when this server is a client of clients' TLS.",
                "the JSON gateway calls this member without a connection");
        inert(
                "client-key-file",
                new Text(),
                "",
                "Its key.",
                "the JSON gateway calls this member without a connection");
        bool("client-cert-auth", "false", "Require client certificates.");
        text("client-crl-file", "", "File with revoked client certificates.");
        words("client-cert-allowed-hostname", "", "Host names accepted in client certificates.");
        text(
                "trusted-ca-file",
                "",
                "CA certificates for verifying clients. Implies client-cert-auth.");
        bool("auto-tls", "false", "Generate a certificate for the client listeners.");
        text("peer-cert-file", "", "Certificate of the peer listeners.");
        text("peer-key-file", "", "Its key.");
        text("peer-client-cert-file", "", "Certificate for connections to other members.");
        text("peer-client-key-file", "", "Its key.");
        bool("peer-client-cert-auth", "false", "Require certificates from other members.");
        text("peer-trusted-ca-file", "", "Authorities of peer certificates.");
        text("peer-crl-file", "", "File with revoked certificates of members.");
        bool("peer-auto-tls", "false", "Generate a certificate for the peer listeners.");
        words("peer-cert-allowed-cn", "", "Common names accepted in members' certificates.");
        words("peer-cert-allowed-hostname", "", "Host names accepted in members' certificates.");
        bool(
                "peer-skip-client-san-verification",
                "false",
                "Do not compare members' addresses with their certificates.");
        uint64("self-signed-cert-validity", "1", "Validity of generated certificates in years.");
        words("cipher-suites", "", "Cipher suites for TLS 1.2 and older.");
        text("tls-min-version", "TLS1.2", "Lowest TLS version: TLS1.2 or TLS1.3.");
        text("tls-max-version", "", "Highest TLS version: TLS1.2 or TLS1.3; no limit if empty.");
        words("cors", "*", "Origins from which browsers may send requests.");
        words("host-whitelist", "*", "Host names accepted in HTTP requests without TLS.");
    }

    private void addAuthFlags() {
        currentGroup = Group.AUTH;
        text("auth-token", "simple", "Type of tokens: simple, or jwt,key=value,…");
        uint64("bcrypt-cost", "10", "Cost factor for password hashes, from 4 to 31.");
        uint64(
                "auth-token-ttl",
                "300",
                "Seconds until an unused simple token expires; 0 means 300.");
    }

    private void addMonitoringFlags() {
        currentGroup = Group.MONITORING;
        bool(
                "enable-pprof",
                "false",
                "Serve thread dumps, heap dumps and flight recordings below /debug.");
        text(
                "metrics",
                "basic",
                "Metrics to export: basic, or extensive to add histograms for all calls.");
        text("logger", "zap", "Logger; only zap is supported.");
        words(
                "log-outputs",
                "default",
                "Where to write the log: default, stderr, stdout, systemd/journal or files.");
        text(
                "log-level",
                "info",
                "Lowest level to log: debug, info, warn, error, dpanic, panic or fatal.");
        text("log-format", "json", "Format of the log: json or console.");
        bool(
                "enable-log-rotation",
                "false",
                "Rotate the log file. Requires exactly one file in log-outputs.");
        text(
                "log-rotation-config-json",
                "{\"maxsize\": 100, \"maxage\": 0, \"maxbackups\": 0, \"localtime\": false,"
                        + " \"compress\": false}",
                "When to rotate the log file. Sizes are in megabytes, ages in days.");
        duration(
                "warning-apply-duration",
                "100ms",
                "Log requests that take longer than this to apply.");
        duration(
                "warning-unary-request-duration",
                "300ms",
                "Log requests that take longer than this.");
        bool("enable-distributed-tracing", "false", "Export traces with OTLP.");
        text("distributed-tracing-address", "localhost:4317", "Address of the trace collector.");
        text("distributed-tracing-service-name", "etcd", "Service name in traces.");
        text("distributed-tracing-instance-id", "", "Instance id in traces.");
        int64("distributed-tracing-sampling-rate", "0", "How many of a million traces to export.");
    }

    private void addMaintenanceFlags() {
        currentGroup = Group.MAINTENANCE;
        duration(
                "corrupt-check-time",
                "0s",
                "Time between two comparisons of the members' data; 0 turns them off.");
        duration(
                "compact-hash-check-time",
                "1m0s",
                "Time between two comparisons of the members' hashes after compactions.");
        int64(
                "compaction-batch-limit",
                "0",
                "Revisions that a compaction processes at a time; 0 means 1000.");
        duration(
                "compaction-sleep-interval",
                "0s",
                "Pause of a compaction after each batch; 0 means 10ms.");
        duration(
                "watch-progress-notify-interval",
                "0s",
                "Time between progress notifications to watches; 0 means 10m.");
        duration(
                "downgrade-check-time",
                "5s",
                "Time between two checks whether a downgrade is complete.");
        uint64(
                "bootstrap-defrag-threshold-megabytes",
                "0",
                "Defragment at start if that frees at least this many MiB; 0 turns this off.");
        int64("max-learners", "1", "Most learners in a cluster.");
    }

    private void addUnsafeAndOtherFlags() {
        currentGroup = Group.UNSAFE;
        bool(
                "force-new-cluster",
                "false",
                "Start a new cluster that has this member's data and no other members. After a stall of its disk, that data can lack writes that the member has acknowledged.");
        bool("unsafe-no-fsync", "false", "Do not sync files. A crash can then lose data.");
        currentGroup = Group.OTHER;
        text("config-file", "", "Read all settings from this file. Other flags are ignored.");
        bool("version", "false", "Print the version and exit.");
    }

    private void addPlinthFlags() {
        currentGroup = Group.PLINTH;
        add(
                "compat-version",
                new Choice(List.of(AUTO, "3.5", "3.6", "3.7")),
                AUTO,
                "The etcd version to run as. With auto, a member keeps the version of its"
                        + " data or cluster until 'ctl upgrade' raises it.",
                ACTIVE);
        words(
                "client-cert-allowed-cn",
                "",
                "Common names accepted in client certificates. etcd has this setting only in its configuration file.");
        bool(
                "allow-lost-log",
                "false",
                "Start even if the end of the log is missing. The newest writes may be lost.");
        bool(
                "allow-suspect-snapshots",
                "false",
                "Overwrite the keys of a voter that is far behind although the alarm CORRUPT suspects"
                        + " this member, if the cluster commits nothing otherwise.");
        uint64(
                "memory-budget-bytes",
                AUTO,
                "Most bytes of memory for all reads, watches and writes together. auto means"
                        + " up to half of the heap. 0 means no limit, also for keys and leases.");
        bool(
                "warm-up",
                AUTO,
                "After a start, use spare CPU time to get the code optimized, with calls to"
                        + " scratch members in memory. auto means only before a take-over, or with"
                        + " --wait-for-warm-up.");
        duration(
                "wait-for-warm-up",
                "0s",
                "Accept no clients for up to this time after a start, while this member warms up"
                        + " and a warm voter is connected. Only for clients with several endpoints.");
        bool(
                "fairness",
                "true",
                "Share the member by cost between keyspaces, then users or certificates, then"
                        + " connections. With false, calls are served as they arrive.");
        text(
                "client-limits",
                "",
                "Most calls and bytes per second on this member, such as 'user=ci,calls=100,bytes=5MB;"
                        + " prefix=/registry/events/,calls=500'. A limit names a user, a prefix, a"
                        + " keyspace, or several of them; user=* means each other user. Calls above"
                        + " it wait up to 1s, and are then refused. Repeatable.");
        uint64(
                "snapshot-catchup-bytes",
                AUTO,
                "Bytes of log entries to keep in memory for slow followers; auto and 0 mean an"
                        + " eighth of the heap.");
        bool(
                "catch-up-from-disk",
                AUTO,
                "Send a slow follower entries from the log's files, as long as they have them. auto"
                        + " means true while --snapshot-catchup-entries and --snapshot-catchup-bytes are auto.");
        uint64(
                "snapshot-send-rate",
                AUTO,
                "Bytes per second for sending a snapshot to a follower; 0 means no limit."
                        + " auto starts at 32 MiB. The main store goes faster until writes slow down.");
        bool(
                "enable-console",
                "false",
                "Serve a read-only web page about this member at /console.");
        text(
                "audit-log",
                "",
                "File that gets a line of JSON for each write, administrative call and refusal.");
        bool(
                "stateful-set",
                "false",
                "As a pod of a StatefulSet: found, join, rejoin and leave the cluster without an operator.");
        text(
                "root-password-file",
                "",
                "If authentication is off, switch it on before serving clients, with this password for root.");
        bool(
                "take-over",
                "false",
                "Replace the process that runs on the data directory, while it serves. Also works"
                        + " with --config-file.");
        bool(
                "check",
                "false",
                "Check the flags, the files that they name, the data and the peers, change nothing, and exit."
                        + " Also works beside a running member, and with --config-file.");
        bool(
                "strict-storage",
                "false",
                "Do not start on storage that can lose acknowledged writes.");
        bool(
                "auto-repair",
                "false",
                "If files are damaged, put them aside and rejoin the cluster, unless that could"
                        + " lose data.");
        duration(
                "scrub-interval",
                "24h0m0s",
                "With auto-repair or autopilot: how often to check all files for damage; 0 turns this off.");
        uint64(
                "scrub-rate",
                "8388608",
                "Bytes per second to read for these checks; 0 means no limit.");
        bool(
                "autopilot",
                "false",
                "Repair, defragment, warn before the quota, lift NOSPACE and place the leader."
                        + " Includes auto-repair.");
        duration(
                "autopilot-interval",
                "1s",
                "With autopilot: how often to look at the member. All its waiting times are"
                        + " multiples of this.");
        uint64(
                "leader-priority",
                "0",
                "With autopilot: the leadership goes to the voter with the highest number, unless"
                        + " its disk is slow.");
        bool(
                "become-voter",
                "false",
                "With autopilot: if this member is a learner, promote it once it has caught up.");
        bool(
                "one-round-trip",
                "true",
                "Let followers learn of commits and confirm reads by themselves, which saves a"
                        + " round trip between members.");
        bool(
                "hide-slow-disk",
                "true",
                "Serve entries that a majority has stored before this member's disk has them, and"
                        + " send clients to other members if the disk stays behind.");
        bool(
                "replica",
                "false",
                "If this member is a learner, serve the whole client API and never ask for a vote.");
        add(
                "wal-write-path",
                new Choice(
                        List.of(
                                "auto",
                                "direct+dsync",
                                "direct+fdatasync",
                                "buffered+dsync",
                                "buffered+fdatasync")),
                "auto",
                "How to write the log durably. auto measures all methods at the start and uses "
                        + "the fastest.",
                ACTIVE);
    }

    private void addBackupFlags() {
        currentGroup = Group.PLINTH;
        text(
                "backup-url",
                "",
                "Back up every change to file:///DIRECTORY or s3://BUCKET/PREFIX. Give it to all members.");
        text("backup-key-file", "", "Encrypt the backup with the first key in this file.");
        duration("backup-interval", "1s", "How often to upload the changes.");
        duration("backup-copy-interval", "6h0m0s", "How often to make a full copy.");
        duration("backup-retention", "72h0m0s", "How far back the backup must reach.");
        uint64(
                "backup-retention-count",
                "3",
                "Number of full copies to keep, however old they are.");
        uint64(
                "backup-buffer-bytes",
                "33554432",
                "Memory for changes that are not uploaded yet. If they need more, the backup has a gap.");
    }

    private void addFormerSpellings() {
        for (String name :
                List.of(
                        "bootstrap-defrag-threshold-megabytes",
                        "compact-hash-check-time",
                        "compaction-batch-limit",
                        "compaction-sleep-interval",
                        "corrupt-check-time",
                        "distributed-tracing-address",
                        "distributed-tracing-instance-id",
                        "distributed-tracing-sampling-rate",
                        "distributed-tracing-service-name",
                        "downgrade-check-time",
                        "enable-distributed-tracing",
                        "memory-mlock",
                        "peer-skip-client-san-verification",
                        "snapshot-catchup-entries",
                        "warning-apply-duration",
                        "warning-unary-request-duration",
                        "watch-progress-notify-interval",
                        "max-learners")) {
            GoFlag current = existingFlag(name);
            hidden("experimental-" + name, current.type(), new Status.Alias(name));
        }
        gateAlias("experimental-compact-hash-check-enabled", "CompactHashCheck");
        gateAlias("experimental-initial-corrupt-check", "InitialCorruptCheck");
        gateAlias("experimental-enable-lease-checkpoint", "LeaseCheckpoint");
        gateAlias("experimental-enable-lease-checkpoint-persist", "LeaseCheckpointPersist");
        gateAlias("experimental-stop-grpc-service-on-defrag", "StopGRPCServiceOnDefrag");
        gateAlias("experimental-txn-mode-write-with-shared-buffer", "TxnModeWriteWithSharedBuffer");
    }

    /**
     * Adds the flags that etcd removed together with its V2 API. They are accepted, because many
     * setups still pass them with their default values.
     */
    private void addV2Flags() {
        Status noApi = new Status.Inert("the v2 API is not served");
        hidden("enable-v2", new Bool(), noApi);
        hidden("experimental-enable-v2v3", new Text(), noApi);
        // As in etcd, these two only matter to a member that has no write-ahead log yet.
        hidden("proxy", new Text(), ACTIVE);
        hidden("discovery", new Text(), ACTIVE);
        Status noProxy = new Status.Inert("there is no v2 proxy or v2 discovery");
        for (String name :
                List.of(
                        "discovery-proxy",
                        "proxy-failure-wait",
                        "proxy-refresh-interval",
                        "proxy-dial-timeout",
                        "proxy-write-timeout",
                        "proxy-read-timeout")) {
            hidden(name, new Text(), noProxy);
        }
    }

    private void addIgnoredFlags() {
        for (String name :
                List.of(
                        "cluster-active-size",
                        "cluster-remove-delay",
                        "cluster-sync-interval",
                        "config",
                        "force",
                        "max-result-buffer",
                        "max-retry-attempts",
                        "peer-heartbeat-interval",
                        "peer-election-timeout",
                        "retry-interval",
                        "snapshot",
                        "v",
                        "vv",
                        "test.coverprofile",
                        "test.outputdir")) {
            hidden(name, new Text(), new Status.Ignored());
        }
    }

    private GoFlag existingFlag(String name) {
        GoFlag flag = flags.get(name);
        if (flag == null) {
            throw new IllegalStateException("no flag " + name);
        }
        return flag;
    }

    /** Adds an old boolean flag that now sets a feature gate. */
    private void gateAlias(String name, String gate) {
        hidden(name, new Bool(), new Status.GateAlias(gate));
    }

    private void hidden(String name, FlagSyntax type, Status status) {
        currentGroup = Group.HIDDEN;
        add(name, type, /* defaultText= */ "", /* help= */ "", status);
    }

    private void text(String name, String defaultText, String help) {
        add(name, new Text(), defaultText, help, ACTIVE);
    }

    private void bool(String name, String defaultText, String help) {
        add(name, new Bool(), defaultText, help, ACTIVE);
    }

    private void int64(String name, String defaultText, String help) {
        add(name, WholeNumber.INT64, defaultText, help, ACTIVE);
    }

    private void uint64(String name, String defaultText, String help) {
        add(name, WholeNumber.UINT64, defaultText, help, ACTIVE);
    }

    private void duration(String name, String defaultText, String help) {
        add(name, new Duration(), defaultText, help, ACTIVE);
    }

    private void urls(String name, String defaultText, String help) {
        add(name, new Urls(), defaultText, help, ACTIVE);
    }

    private void words(String name, String defaultText, String help) {
        add(name, new Words(), defaultText, help, ACTIVE);
    }

    /** Adds a flag that is accepted but has no effect. {@code reason} tells the user why. */
    private void inert(
            String name, FlagSyntax type, String defaultText, String help, String reason) {
        add(name, type, defaultText, help, new Status.Inert(reason));
    }

    private void add(String name, FlagSyntax type, String defaultText, String help, Status status) {
        GoFlag flag = new GoFlag(name, type, defaultText, currentGroup, help, status);
        if (flags.put(name, flag) != null) {
            throw new IllegalStateException("flag given twice: " + name);
        }
    }
}
