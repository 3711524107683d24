package dev.plinth.server.config;

import java.nio.file.Path;
import java.util.List;
import java.util.OptionalLong;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * All settings of a member, determined once from the flags, the environment and the config file.
 * Each part of the server gets only the record that it needs.
 *
 * @param storage limits of the write-ahead log and the database
 * @param peers the connections between members
 * @param tracing where traces go; null for nowhere
 * @param compat the highest etcd version to run as
 * @param isCompatFixed whether {@code --compat-version} is set, so that the member runs only as the
 *     version {@code compat}
 * @param flags the raw values, for warnings about how they were given, and for the warm-up's
 *     settings
 */
public record ServerConfig(
        Identity identity,
        Listeners listeners,
        Cluster cluster,
        Raft raft,
        Storage storage,
        Requests requests,
        LogConfig log,
        ClientPortConfig clients,
        PeerPortConfig peers,
        AuthConfig auth,
        MaintenanceConfig maintenance,
        DiscoveryConfig discovery,
        StewardConfig steward,
        BackupConfig backup,
        @Nullable TracingConfig tracing,
        CompatVersion compat,
        boolean isCompatFixed,
        FeatureGates gates,
        FlagValues flags) {
    /** Whether a standalone server warms up while the process that it replaces still serves. */
    public boolean warmsUpBeforeTakeOver() {
        return flags.isAuto("warm-up") || flags.bool("warm-up");
    }

    /**
     * Whether a standalone server warms up beside its own member. That costs more CPU time than
     * most members need in an hour, so the operator must ask for it or wait for it.
     */
    public boolean warmsUpAfterStart() {
        return flags.isAuto("warm-up") ? warmUpWaitNanos() > 0 : flags.bool("warm-up");
    }

    /**
     * Returns how long a member that is still warming up may keep clients away after its start, so
     * that they use another member.
     */
    public long warmUpWaitNanos() {
        return flags.nanos("wait-for-warm-up");
    }

    /** Whether the operator has set {@code --force-new-cluster}, even if this start ignores it. */
    public boolean hasForceFlag() {
        return flags.bool("force-new-cluster");
    }

    /** Returns these settings with other initial members and another cluster token. */
    public ServerConfig withInitialCluster(InitialCluster initial, String token) {
        return with(initial, token, cluster.forceNewCluster());
    }

    /** Returns these settings for a member that listens nowhere. */
    public ServerConfig withoutListeners() {
        return with(Listeners.NONE, cluster.initial(), cluster.token(), cluster.forceNewCluster());
    }

    /** Returns these settings for a start that makes this member the only one. */
    public ServerConfig withForcedCluster() {
        return with(cluster.initial(), cluster.token(), /* forceNewCluster= */ true);
    }

    /**
     * Returns these settings with {@code --force-new-cluster} off. This is for a start without a
     * write-ahead log, where the member has no cluster to leave.
     */
    public ServerConfig withoutForcedCluster() {
        return with(cluster.initial(), cluster.token(), /* forceNewCluster= */ false);
    }

    /**
     * Returns the settings of a keyspace's replica on this member. The replica has no listeners and
     * no root password file, and its steward and backup are off.
     *
     * @param replicaIdentity the replica's name and directories
     * @param forceNewCluster whether the replica makes itself the only member of its raft group
     */
    public ServerConfig forKeyspace(
            Identity replicaIdentity, long quotaBytes, boolean forceNewCluster) {
        return new ServerConfig(
                replicaIdentity,
                Listeners.NONE,
                new Cluster(
                        cluster.advertisePeer(),
                        /* advertiseClient= */ List.of(),
                        cluster.initial(),
                        /* isExisting= */ true,
                        cluster.token(),
                        // The cluster has checked each change of its members already.
                        /* isStrictReconfig= */ false,
                        /* learnersMax= */ Long.MAX_VALUE,
                        forceNewCluster),
                raft,
                storage.with(
                        quotaBytes,
                        forceNewCluster && storage.allowsLostLog(),
                        storage.startDefragMegabytes()),
                requests,
                log,
                clients,
                peers,
                new AuthConfig(
                        auth.tokenSpec(),
                        auth.tokenTtlNanos(),
                        auth.bcryptCost(),
                        /* rootPasswordFile= */ null,
                        auth.keyFiles()),
                maintenance,
                discovery,
                steward.withoutAutomation(),
                backup.off(),
                tracing,
                compat,
                isCompatFixed,
                gates,
                flags);
    }

    public ServerConfig withAuth(AuthConfig newAuth) {
        return with(storage, newAuth, gates);
    }

    /**
     * Returns these settings without the actions that they ask for at the start: a forced new
     * cluster, the acceptance of a lost log, a defragmentation, and the initial corruption check.
     */
    public ServerConfig withoutOneTimeActions() {
        return with(
                        storage.withoutOneTimeActions(),
                        auth,
                        gates.without(FeatureGates.Gate.INITIAL_CORRUPT_CHECK))
                .withoutForcedCluster();
    }

    private ServerConfig with(Storage newStorage, AuthConfig newAuth, FeatureGates newGates) {
        return new ServerConfig(
                identity,
                listeners,
                cluster,
                raft,
                newStorage,
                requests,
                log,
                clients,
                peers,
                newAuth,
                maintenance,
                discovery,
                steward,
                backup,
                tracing,
                compat,
                isCompatFixed,
                newGates,
                flags);
    }

    private ServerConfig with(InitialCluster initial, String token, boolean forceNewCluster) {
        return with(listeners, initial, token, forceNewCluster);
    }

    private ServerConfig with(
            Listeners urls, InitialCluster initial, String token, boolean forceNewCluster) {
        return new ServerConfig(
                identity,
                urls,
                new Cluster(
                        cluster.advertisePeer(),
                        cluster.advertiseClient(),
                        initial,
                        cluster.isExisting(),
                        token,
                        cluster.isStrictReconfig(),
                        cluster.learnersMax(),
                        forceNewCluster),
                raft,
                storage,
                requests,
                log,
                clients,
                peers,
                auth,
                maintenance,
                discovery,
                steward,
                backup,
                tracing,
                compat,
                isCompatFixed,
                gates,
                flags);
    }

    /**
     * The name and the directories of a member, or of a keyspace's replica.
     *
     * @param walDir directory of the log if it is separate, otherwise null
     * @param wasDataDirDefaulted whether the data directory was derived from the name
     * @param keyspaceId the cluster ID of the keyspace whose replica this is; 0 for a member itself
     */
    public record Identity(
            String name,
            Path dataDir,
            @Nullable Path walDir,
            boolean wasDataDirDefaulted,
            long keyspaceId) {
        public Identity(
                String name, Path dataDir, @Nullable Path walDir, boolean wasDataDirDefaulted) {
            this(name, dataDir, walDir, wasDataDirDefaulted, /* keyspaceId= */ 0);
        }

        /**
         * Whether these are the settings of a keyspace's replica. Only extensions should ask. The
         * server's core must treat all stores alike, and gets their differences as policy objects.
         */
        public boolean isKeyspace() {
            return keyspaceId != 0;
        }
    }

    /**
     * Addresses to listen on.
     *
     * @param client for gRPC and, unless {@code clientHttp} is set, HTTP
     * @param clientHttp for HTTP only
     * @param peer for other members
     * @param reusePort whether to set SO_REUSEPORT on all of them
     * @param reuseAddress whether to set SO_REUSEADDR on all of them
     */
    public record Listeners(
            List<ListenUrl> client,
            List<ListenUrl> clientHttp,
            List<ListenUrl> peer,
            List<ListenUrl> metrics,
            boolean reusePort,
            boolean reuseAddress) {
        static final Listeners NONE =
                new Listeners(
                        List.of(),
                        List.of(),
                        List.of(),
                        List.of(),
                        /* reusePort= */ false,
                        /* reuseAddress= */ false);

        public List<ListenUrl> all() {
            return Stream.of(peer, client, clientHttp, metrics).flatMap(List::stream).toList();
        }
    }

    /**
     * The cluster's members.
     *
     * @param advertisePeer this member's URLs for other members
     * @param advertiseClient this member's URLs for clients
     * @param isExisting whether to join an existing cluster
     * @param token distinguishes clusters with the same URLs
     * @param isStrictReconfig whether to reject changes that would lose the quorum
     * @param forceNewCluster whether to make this member the only one
     */
    public record Cluster(
            List<ListenUrl> advertisePeer,
            List<ListenUrl> advertiseClient,
            InitialCluster initial,
            boolean isExisting,
            String token,
            boolean isStrictReconfig,
            long learnersMax,
            boolean forceNewCluster) {}

    /**
     * Timing and limits of raft.
     *
     * @param tickMillis length of a tick, which is also the heartbeat interval
     * @param advancesInitialTicks whether to skip most of the first election timeout
     * @param snapshotCount number of applied entries between two snapshots on disk
     * @param catchUpEntries number of entries to keep in memory for slow followers
     * @param catchUpBytes maximum size of these entries; 0 for a fraction of the heap
     * @param catchesUpFromDisk whether older entries for slow followers come from the files
     * @param isOneRoundTrip whether followers learn of commits and confirm reads by themselves
     * @param hidesSlowDisk whether this member applies committed entries before it has stored them
     * @param allowsSuspectSnapshots whether this member may send its snapshot even if the alarm
     *     CORRUPT says that its keys may be wrong. It then sends it only to a voter that is needed
     *     for a quorum
     */
    public record Raft(
            long tickMillis,
            long electionMillis,
            boolean isPreVote,
            boolean advancesInitialTicks,
            long snapshotCount,
            long catchUpEntries,
            long catchUpBytes,
            boolean catchesUpFromDisk,
            boolean isOneRoundTrip,
            boolean hidesSlowDisk,
            boolean allowsSuspectSnapshots) {
        public int electionTicks() {
            return (int) (electionMillis / tickMillis);
        }

        /**
         * After how many nanoseconds a request fails with a timeout. As in etcd, this is five
         * seconds plus two election timeouts, in case the leader fails.
         */
        public long requestTimeoutNanos() {
            return 5_000_000_000L + 2L * electionTicks() * tickMillis * 1_000_000L;
        }

        /**
         * The shortest lifetime of a lease: one and a half election timeouts. Like in etcd, this is
         * first rounded down to ticks, and then up to seconds.
         */
        public long minLeaseSeconds() {
            long millis = 3 * electionTicks() / 2 * tickMillis;
            return Math.ceilDiv(millis, 1000);
        }
    }

    /**
     * Limits of the write-ahead log and the database.
     *
     * @param quotaBytes database size at which writes stop; 0 for the default, negative for no
     *     limit
     * @param batchIntervalNanos longest time until applied changes move into the database file
     * @param batchLimit most changes that wait to move into the database file
     * @param snapshotsMax number of snapshot files to keep; 0 keeps all
     * @param walsMax number of old files of the write-ahead log to keep; 0 keeps all
     * @param compactionBatch number of revisions to compact at a time
     * @param compactionPauseNanos pause between two batches
     * @param isUnsafeNoSync whether to skip all syncs
     * @param allowsLostLog whether to accept a log that ends before the database
     * @param isStrict whether to refuse storage that can lose acknowledged writes
     * @param walWritePath how to write the log durably, as in {@code --wal-write-path}
     * @param startDefragMegabytes defragment at the start if that frees this much; 0 for never
     * @param v2Deprecation what happens to data of the V2 API, as in {@code --v2-deprecation}
     */
    public record Storage(
            long quotaBytes,
            long batchIntervalNanos,
            long batchLimit,
            long snapshotsMax,
            long walsMax,
            int compactionBatch,
            long compactionPauseNanos,
            boolean isUnsafeNoSync,
            boolean allowsLostLog,
            boolean isStrict,
            boolean isLockedInMemory,
            String walWritePath,
            long startDefragMegabytes,
            String v2Deprecation) {
        private Storage withoutOneTimeActions() {
            return with(quotaBytes, /* newAllowsLostLog= */ false, /* newDefragMegabytes= */ 0);
        }

        private Storage with(
                long newQuotaBytes, boolean newAllowsLostLog, long newDefragMegabytes) {
            return new Storage(
                    newQuotaBytes,
                    batchIntervalNanos,
                    batchLimit,
                    snapshotsMax,
                    walsMax,
                    compactionBatch,
                    compactionPauseNanos,
                    isUnsafeNoSync,
                    newAllowsLostLog,
                    isStrict,
                    isLockedInMemory,
                    walWritePath,
                    newDefragMegabytes,
                    v2Deprecation);
        }
    }

    /**
     * Limits for requests and connections.
     *
     * @param txnOpsMax maximum number of operations in a transaction
     * @param concurrentStreamsMax maximum number of streams per connection
     * @param warningUnaryNanos log requests that take longer than this
     * @param warningApplyNanos log entries that take longer than this to apply
     * @param watchProgressNanos time between progress notifications for idle watches
     * @param memoryBytesMax limit for the memory that all requests use together; 0 for none, and
     *     empty to derive it from the heap
     */
    public record Requests(
            long txnOpsMax,
            long requestBytesMax,
            long concurrentStreamsMax,
            long warningUnaryNanos,
            long warningApplyNanos,
            long watchProgressNanos,
            OptionalLong memoryBytesMax) {}

    /**
     * Which messages to log, and where.
     *
     * @param format {@code json} or {@code console}
     * @param rotation when to rotate a log file; null for never
     */
    public record LogConfig(
            String level, String format, List<String> outputs, @Nullable LogRotation rotation) {
        /**
         * Whether an output of the log is parsed as a URL. etcd does that unless the output is an
         * absolute path and is not rotated.
         */
        public boolean isUrl(String output) {
            return rotation != null || !output.startsWith("/");
        }
    }
}
