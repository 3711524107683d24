package dev.plinth.tools.util;

import dev.plinth.cli.Command;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.keyspaces.catalog.AccessRestrictions;
import dev.plinth.keyspaces.catalog.AccessRules;
import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.catalog.NameRules;
import dev.plinth.keyspaces.catalog.StoredCatalog;
import dev.plinth.keyspaces.replica.StoppedReplicas;
import dev.plinth.mvcc.backend.MetaKeys;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.mvcc.codec.RevisionKey;
import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.WriteTransaction;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.options.Options;
import dev.plinth.raft.SnapshotMetadata;
import dev.plinth.server.config.CompatVersion;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.cluster.HistoryId;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.server.state.storage.InitialLogFiles;
import dev.plinth.server.state.storage.RestoredDatabase;
import dev.plinth.server.state.storage.WalMetadata;
import dev.plinth.tools.backup.KeyspaceSource;
import dev.plinth.tools.backup.LaterHistories;
import dev.plinth.tools.backup.MissingKeyspaces;
import dev.plinth.tools.backup.RestoredAccessReport;
import dev.plinth.tools.backup.RevisionBump;
import dev.plinth.tools.backup.SnapshotArchive;
import dev.plinth.walio.WalOptions;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * {@code plinth util snapshot restore}: creates the data directory of a member of a new cluster
 * from a snapshot. It keeps the keys, leases, users, roles and alarms, and drops the old
 * membership. It also restores the keyspaces if their data is there. {@code backup restore} uses
 * this class too, with a backup as the {@link Origin}.
 */
record SnapshotRestore(UtilContext context) {
    /**
     * The default of etcdutl's {@code --initial-memory-map-size}, which this program accepts and
     * logs, but does not need.
     */
    private static final long DEFAULT_MAP_BYTES = 10L << 30;

    /**
     * The limit for {@code --bump-revision}, which by itself takes any unsigned number. The sum of
     * the bump and the snapshot's last revision must fit into a signed number.
     */
    private static final long BUMP_MAX = Long.MAX_VALUE / 2;

    private static final byte[] EMPTY = {};

    /** The flags that describe the new member. */
    static final List<Flag> FLAGS =
            List.of(
                    Flag.text("data-dir", "", "Path to the output data directory"),
                    Flag.text(
                            "wal-dir",
                            "",
                            "Path to the WAL directory (use --data-dir if none given)"),
                    Flag.text(
                            "initial-cluster",
                            "default=http://localhost:2380",
                            "Initial cluster configuration for restore bootstrap"),
                    Flag.text(
                            "initial-cluster-token",
                            "etcd-cluster",
                            "Initial cluster token for the etcd cluster during restore"
                                    + " bootstrap"),
                    Flag.text(
                            "initial-advertise-peer-urls",
                            "http://localhost:2380",
                            "List of this member's peer URLs to advertise to the rest of the"
                                    + " cluster"),
                    Flag.text("name", "default", "Human-readable name for this member"),
                    Flag.bool(
                            "skip-hash-check",
                            "Ignore snapshot integrity hash value (required if copied from"
                                    + " data directory)"),
                    Flag.unsigned(
                            "initial-memory-map-size",
                            DEFAULT_MAP_BYTES,
                            "Initial memory map size of the database in bytes"),
                    Flag.unsigned(
                            "bump-revision",
                            0,
                            "How much to increase the latest revision after restore"),
                    Flag.bool(
                            "mark-compacted",
                            "Mark the latest revision after restore as the point of scheduled"
                                    + " compaction (required if --bump-revision > 0,"
                                    + " disallowed otherwise)"),
                    Flag.repeated(
                            "skip-keyspace",
                            "Restore the cluster without this keyspace's data; give it to all members (not a flag of etcdutl)"),
                    Flag.texts(
                            "main-client-name",
                            "",
                            "Admit these client names to the main store, and close it to unlisted ones; give it to all members (not a flag of etcdutl)"),
                    Flag.bool(
                            "main-admit-all",
                            "Leave the main store open although it may have been closed to tenants later (not a flag of etcdutl)"));

    /**
     * The result of {@link Origin#writeTo}.
     *
     * @param state the state to which the main store was restored
     * @param keyspaces where the keyspaces' data is; null if the origin has only the main store
     * @param later what a backup shows of the time after that state; null for a snapshot
     */
    record RestoredMainStore(
            KeyspaceSource.State state,
            @Nullable KeyspaceSource keyspaces,
            @Nullable LaterHistories later) {}

    /** The source of the data: a snapshot file or a backup. */
    interface Origin {
        /** Creates the database file of the main store. */
        RestoredMainStore writeTo(Path database) throws IOException, ToolFailure;
    }

    Command command() {
        return new Command(
                        "restore <filename> --data-dir {output dir} [options]",
                        "Restores an etcd member snapshot to an etcd directory")
                .flags(FLAGS.toArray(Flag[]::new))
                .does(this::run);
    }

    private void run(ParsedFlags flags) throws ToolFailure {
        String file = flags.onlyArgument("snapshot restore requires exactly one argument");
        Path path = context.path(file);
        boolean skipsCheck = flags.isOn("skip-hash-check");
        try (SnapshotArchive archive = SnapshotArchive.open(path)) {
            restore(
                    flags,
                    file,
                    database -> {
                        if (archive != null) {
                            SnapshotCopy.copy(
                                    archive,
                                    archive.main(),
                                    database,
                                    skipsCheck,
                                    context.console());
                            return new RestoredMainStore(
                                    ArchiveKeyspaces.stateOf(archive.main()),
                                    new ArchiveKeyspaces(archive, file),
                                    /* later= */ null);
                        }
                        boolean isSaved =
                                SnapshotCopy.copy(path, database, skipsCheck, context.console());
                        // Check the pages of the copy, if the original has page checksums beside
                        // it.
                        DatabaseCopyVerifier.verifyPages(context.disk(), path, database);
                        if (!isSaved) {
                            context.console()
                                    .error(StoppedStore.ignoredLogWarning(context, path, database));
                        }
                        return new RestoredMainStore(
                                KeyspaceSource.State.of(file),
                                /* keyspaces= */ null,
                                /* later= */ null);
                    });
        } catch (IOException e) {
            throw ToolFailure.of(e);
        }
    }

    /**
     * Creates the member's directories. See {@link RestoreFolders} for what a failure leaves.
     *
     * @param from the name of the origin, for log messages
     * @throws ToolFailure also if the directories are complete, but lack a keyspace
     */
    void restore(ParsedFlags flags, String from, Origin origin) throws IOException, ToolFailure {
        long bump = flags.number("bump-revision");
        // Each of the two flags needs the other. The text is etcdutl's, including its wrong flag
        // name.
        if (bump != 0 != flags.isOn("mark-compacted")) {
            throw ToolFailure.badArguments("--mark-compacted required if --revision-bump > 0");
        }
        if (bump < 0 || bump > BUMP_MAX) {
            throw ToolFailure.badArguments("--bump-revision must be at most " + BUMP_MAX);
        }
        CompatVersion compat = UtilContext.compatVersion(flags);
        RestoredCluster cluster = RestoredCluster.of(flags);
        List<String> mainClients = mainClients(flags);
        Path data = context.dataDir(dataDirName(flags.text("data-dir"), flags.text("name")));
        Path walDir = flags.text("wal-dir").isEmpty() ? null : context.path(flags.text("wal-dir"));
        DataDir dir = new DataDir(context.disk(), data, walDir, context.log());
        Object[] logFields = logFields(flags, from);
        RestoredMainStore main;
        KeyspacesToRestore toRestore;
        KeyspaceRestore.Result result;
        RestoredIdentity identity;
        List<String> accessNotes;
        try (RestoreFolders folders = new RestoreFolders(context.disk(), dir)) {
            folders.create();
            context.log().info("restoring snapshot", logFields);
            main = origin.writeTo(dir.database());
            try (Database database =
                    Database.open(
                            context.disk(),
                            dir.database(),
                            Options.etcd().withLockWait(context.lockWait(flags)))) {
                toRestore = clearNewerVersionAndReadCatalog(database, compat, main);
                result =
                        new KeyspaceRestore(
                                        context,
                                        toRestore.source(),
                                        new KeyspaceRestore.Plan(
                                                cluster, main.state(), bump, toRestore.version()),
                                        new StoppedReplicas(
                                                context.disk(),
                                                context.clock(),
                                                data,
                                                walDir,
                                                context.log()),
                                        folders.scratch())
                                .run(toRestore.keyspaces(), flags.occurrences("skip-keyspace"));
                // A plain snapshot keeps etcdutl's ID, so that either tool can restore a member.
                boolean isPlain = main.later() == null && result.newClusterIdsByOld().isEmpty();
                identity =
                        RestoredIdentity.of(
                                cluster,
                                isPlain ? cluster.clusterId() : result.clusterId(),
                                toRestore.catalog(),
                                main.later(),
                                mainClients);
                if (!identity.joinsRunningCluster()) {
                    requireSufficientBump(result.furthestBehindClients(), bump);
                }
                if (!flags.isOn("main-admit-all")) {
                    requireNoLaterTenants(identity.access(), toRestore, main.later(), data);
                }
                accessNotes = restrictAccess(database, identity.access(), toRestore, data);
                completeMainStore(
                        database, dir, cluster, identity.clusterId(), result, bump, compat);
            } catch (DatabaseException e) {
                throw ToolFailure.of(e);
            }
            folders.commit();
        }
        context.log().info("restored snapshot", logFields);
        // The warnings come last, so that the lines of a thousand keyspaces do not hide them.
        accessNotes.forEach(context.console()::error);
        MissingKeyspaces.describeNewer(toRestore.createdLater()).forEach(context.console()::error);
        if (identity.joinsRunningCluster()) {
            context.console()
                    .error(
                            "Note: the other members have already started, and this one will catch up with them");
        }
        if (identity.clusterId() != cluster.clusterId()) {
            printClusterId(identity.clusterId(), result.newClusterIdsByOld().size());
        }
        MissingKeyspaces.requireNone(
                result.missing(),
                toRestore.createdLater().lost(),
                toRestore.source().backupSourceFlags());
    }

    private static List<String> mainClients(ParsedFlags flags) throws ToolFailure {
        List<String> names = flags.texts("main-client-name");
        if (!names.isEmpty() && flags.isOn("main-admit-all")) {
            throw ToolFailure.badArguments("give either --main-client-name or --main-admit-all");
        }
        try {
            NameRules.checkAddress(new Address(/* port= */ 0, /* serverNames= */ List.of(), names));
        } catch (RefusedException e) {
            throw ToolFailure.badArguments("--main-client-name: " + e.getMessage());
        }
        return names;
    }

    /**
     * Throws if the main store would be open, although it may have been closed to tenants later.
     */
    private static void requireNoLaterTenants(
            @Nullable AccessRestrictions access,
            KeyspacesToRestore toRestore,
            @Nullable LaterHistories later,
            Path data)
            throws IOException, ToolFailure {
        AccessRules restored = toRestore.catalog().access();
        if (restored.mainAdmitsOnlyListed() || (access != null && access.closesMain())) {
            return;
        }
        List<String> lost = toRestore.createdLater().lost();
        String sign = null;
        if (!lost.isEmpty()) {
            sign = "the main store's backup lacks the settings of " + MissingKeyspaces.names(lost);
        } else if (later != null && later.mayHaveMissedTenants()) {
            sign = "the backup has keyspaces, and their last settings cannot be read";
        } else if (access == null && !restored.routesByName()) {
            sign = RestoredAccessReport.tenantsOfMovedDirectory(data);
        }
        if (sign != null) {
            throw ToolFailure.error(
                    """
                    the restored main store would admit every client, and so perhaps your tenants: %s.
                    Repeat the command with --main-client-name NAMES on all members, to admit only these clients.
                    Where it has already succeeded without that flag, delete the restored directory first.
                    If no keyspace had client names or server names, repeat it with --main-admit-all\
                    """
                            .formatted(sign));
        }
    }

    /** Stores the restrictions, if any, and returns the lines that say whom the stores admit. */
    private static List<String> restrictAccess(
            Database database,
            @Nullable AccessRestrictions access,
            KeyspacesToRestore toRestore,
            Path data)
            throws IOException {
        if (access == null) {
            return RestoredAccessReport.describe(toRestore.catalog(), toRestore.source(), data);
        }
        try (WriteTransaction transaction = database.beginWrite()) {
            StoredCatalog.restrict(transaction, access);
            List<String> lines =
                    new ArrayList<>(
                            RestoredAccessReport.describe(
                                    StoredCatalog.read(transaction.root()),
                                    toRestore.source(),
                                    data));
            lines.addAll(RestoredAccessReport.describe(access));
            transaction.commit();
            return lines;
        }
    }

    /** Returns the data directory that {@code --data-dir} and {@code --name} mean. */
    static String dataDirName(String dataDir, String name) {
        return dataDir.isEmpty() ? name + ".etcd" : dataDir;
    }

    /**
     * The keyspaces to restore.
     *
     * @param version the cluster version with which their raft groups begin
     * @param createdLater the keyspaces that the source has, but that were created after the
     *     restored state
     * @param catalog the catalog of the restored state
     */
    private record KeyspacesToRestore(
            List<Keyspace> keyspaces,
            KeyspaceSource source,
            CompatVersion version,
            KeyspaceSource.NewerKeyspaces createdLater,
            Catalog catalog) {}

    /**
     * Clears the cluster version in the database if that is newer than {@code compat}, and reads
     * the catalog, which is the main store's list of keyspaces. Warns if the origin lacks their
     * data.
     */
    private KeyspacesToRestore clearNewerVersionAndReadCatalog(
            Database database, CompatVersion compat, RestoredMainStore main) throws IOException {
        Catalog catalog;
        CompatVersion version;
        try (WriteTransaction transaction = database.beginWrite()) {
            RestoredDatabase.clearVersionIfNewer(transaction, compat);
            version =
                    Objects.requireNonNullElse(
                            CompatVersion.ofCluster(RestoredDatabase.clusterVersion(transaction)),
                            compat);
            catalog = StoredCatalog.read(transaction.root());
            transaction.commit();
        }
        List<Keyspace> live = StoredCatalog.live(catalog);
        if (main.keyspaces() == null) {
            MissingKeyspaces.warn(
                    context.console(),
                    live,
                    "They do not run until you bring each back with plinth ctl keyspace restore. A backup, or the file of snapshot save --all-stores, restores all at once");
        }
        KeyspaceSource source = Objects.requireNonNullElse(main.keyspaces(), KeyspaceSource.NONE);
        return new KeyspacesToRestore(
                main.keyspaces() == null ? List.of() : live,
                source,
                version,
                source.newerKeyspaces(catalog),
                catalog);
    }

    /**
     * Completes the main store: puts the new members and cluster IDs into its database, and writes
     * its log.
     */
    private void completeMainStore(
            Database database,
            DataDir dir,
            RestoredCluster cluster,
            long clusterId,
            KeyspaceRestore.Result keyspaces,
            long bump,
            CompatVersion compat)
            throws IOException {
        ClusterView members = cluster.members();
        WalMetadata owner = new WalMetadata(cluster.memberId(), clusterId);
        boolean hasKeyspaces = !keyspaces.newClusterIdsByOld().isEmpty();
        // The applied index is normally the number of members: one log entry adds each. An index
        // that is higher by one tells the member that the keyspaces were restored too. Otherwise,
        // the member would assume that the keyspaces in its catalog have no replicas.
        long appliedIndex = members.members().size() + (hasKeyspaces ? 1L : 0);
        try (WriteTransaction transaction = database.beginWrite()) {
            HistoryId.endForRestore(transaction);
            replaceMembersAndBump(transaction, members, owner.clusterId(), appliedIndex, bump);
            // A pause of the autopilot was meant for the old cluster, so remove it.
            RestoredDatabase.endAutopilotPause(transaction);
            if (hasKeyspaces) {
                StoredCatalog.restore(
                        transaction.root(),
                        owner.clusterId(),
                        members.members().keySet(),
                        keyspaces.newClusterIdsByOld());
            }
            transaction.commit();
        }
        if (hasKeyspaces) {
            // This log has no entries, and continues after the applied index.
            InitialLogFiles.writeFromSnapshot(
                    context.disk(),
                    context.clock(),
                    dir,
                    owner,
                    members,
                    new SnapshotMetadata(members.confState(), appliedIndex, InitialLogFiles.TERM),
                    compat,
                    WalOptions.defaults());
        } else {
            // This log has the entries that add the members.
            InitialLogFiles.write(
                    context.disk(),
                    context.clock(),
                    dir.snap(),
                    dir.wal(),
                    owner,
                    members,
                    compat,
                    WalOptions.defaults());
        }
    }

    /**
     * Throws if clients have already seen the bumped revision or a higher one. That is mostly so
     * because the state is from before an earlier restore. This method does not raise the bump by
     * itself, because a flag that was left over from that restore may have chosen the state.
     */
    private static void requireSufficientBump(KeyspaceSource.State state, long bump)
            throws ToolFailure {
        long lostRevisions = state.seenRevision() - state.revision();
        // The suggested bump is the lost revisions, rounded up to a multiple of the given bump,
        // plus the given bump.
        if (bump > 0 && lostRevisions >= bump) {
            throw ToolFailure.error(
                    String.format(
                            Locale.ROOT,
                            """
                            the cluster would start at revision %d, but clients have already seen %d, and would miss changes.
                            If --to-time, --to-revision or --history is left over from an earlier restore, remove it.
                            If you want this state, restore all members with --bump-revision %d.
                            If other members of this restore already run, repeat the command after plinth ctl backup now. A member that has already run with them must be removed and added instead\
                            """,
                            state.revision() + bump,
                            state.seenRevision(),
                            Math.ceilDiv(lostRevisions, bump) * bump + bump));
        }
    }

    private void printClusterId(long clusterId, int keyspaces) {
        String others = " and " + keyspaces + (keyspaces == 1 ? " keyspace" : " keyspaces");
        context.console()
                .error(
                        "restored the main store%s as cluster %s; the restore of each member must print this ID"
                                .formatted(
                                        keyspaces == 0 ? "" : others, MemberIds.text(clusterId)));
    }

    /**
     * Returns the names and values for the log lines of the restore, with the paths as the user
     * wrote them.
     */
    private static Object[] logFields(ParsedFlags flags, String from) {
        String dataDirName = dataDirName(flags.text("data-dir"), flags.text("name"));
        Path member = Path.of(dataDirName, "member").normalize();
        String log = flags.text("wal-dir");
        return new Object[] {
            "path",
            from,
            "wal-dir",
            log.isEmpty() ? member.resolve("wal") : log,
            "data-dir",
            dataDirName,
            "snap-dir",
            member.resolve("snap"),
            "initial-memory-map-size",
            flags.number("initial-memory-map-size")
        };
    }

    // ---------------------------------------------------------------- the database

    private void replaceMembersAndBump(
            WriteTransaction transaction,
            ClusterView members,
            long clusterId,
            long appliedIndex,
            long bump) {
        context.log().info("Trimming membership information from the backend...");
        RestoredDatabase.setMembersAndAppliedEntry(transaction, members, appliedIndex);
        Bucket meta = transaction.createBucketIfMissing(SchemaBucket.META.nameBytes());
        if (bump != 0) {
            byte[] latest = addBumpEntry(transaction, bump);
            meta.put(MetaKeys.scheduledCompactRevision(), latest);
        }
        for (ClusterMember member : members.list()) {
            context.log()
                    .info(
                            "added member",
                            "cluster-id",
                            MemberIds.text(clusterId),
                            "local-member-id",
                            MemberIds.text(0),
                            "added-peer-id",
                            MemberIds.text(member.id()),
                            "added-peer-peer-urls",
                            member.peerUrls(),
                            "added-peer-is-learner",
                            false);
        }
    }

    /**
     * Adds an empty entry to the bucket {@code key}, at the latest revision plus {@code bump}.
     * Returns that revision in encoded form.
     */
    private byte[] addBumpEntry(WriteTransaction transaction, long bump) {
        long latest = RevisionBump.latestRevision(transaction);
        long bumped = Math.addExact(latest, bump);
        context.log()
                .info(
                        "bumping latest revision",
                        "latest-revision",
                        latest,
                        "bump-amount",
                        bump,
                        "new-latest-revision",
                        bumped);
        byte[] revision = RevisionKey.encode(bumped, /* sub= */ 0, /* tombstone= */ false);
        transaction.createBucketIfMissing(SchemaBucket.KEY.nameBytes()).put(revision, EMPTY);
        context.log().info("marking revision compacted", "revision", bumped);
        return revision;
    }
}
