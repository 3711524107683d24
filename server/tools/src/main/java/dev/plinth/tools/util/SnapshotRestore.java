package dev.plinth.tools.util;

import dev.plinth.mvcc.backend.MetaKeys;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.mvcc.codec.RevisionKey;
import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.Cursor;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.WriteTransaction;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.options.Options;
import dev.plinth.server.shared.config.CompatVersion;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.storage.RestoredDatabase;
import dev.plinth.server.state.storage.RestoredMember;
import dev.plinth.tools.cli.Command;
import dev.plinth.tools.cli.Flag;
import dev.plinth.tools.cli.ParsedFlags;
import dev.plinth.tools.cli.ToolFailure;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/**
 * {@code snapshot restore}: creates the data directory of a member of a new cluster from a
 * snapshot. It keeps the keys, leases, users, roles and alarms, and drops the old membership.
 */
record SnapshotRestore(UtilContext context) {
    /** Default of a flag of etcdutl that this program accepts and logs, but does not need. */
    private static final long DEFAULT_MAP_BYTES = 10L << 30;

    /**
     * The flag takes any unsigned number. This limit leaves room for the snapshot's last revision,
     * because the sum of both must fit into a signed number.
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
                                    + " disallowed otherwise)"));

    /** Where the data comes from. */
    interface Origin {
        /** Creates the database file. */
        void writeTo(Path database) throws IOException, ToolFailure;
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
        try {
            restore(
                    flags,
                    file,
                    database -> {
                        SnapshotCopy.copy(
                                context.path(file),
                                database,
                                flags.isOn("skip-hash-check"),
                                context.console());
                        CopiedChecksums.require(context.disk(), context.path(file), database);
                    });
        } catch (IOException e) {
            throw ToolFailure.of(e);
        }
    }

    /**
     * Creates the member's directories. After a failure, nothing of them is left.
     *
     * @param from names the origin in the log
     */
    void restore(ParsedFlags flags, String from, Origin origin) throws IOException, ToolFailure {
        long bump = flags.number("bump-revision");
        if (bump != 0 != flags.isOn("mark-compacted")) {
            throw ToolFailure.arguments("--mark-compacted required if --revision-bump > 0");
        }
        if (bump < 0 || bump > BUMP_MAX) {
            throw ToolFailure.arguments("--bump-revision must be at most " + BUMP_MAX);
        }
        CompatVersion compat = UtilContext.compat(flags);
        RestoredCluster cluster = RestoredCluster.of(flags);
        String dataName = flags.text("data-dir");
        Path data = context.path(dataName.isEmpty() ? flags.text("name") + ".etcd" : dataName);
        Path member = data.resolve("member");
        Path log =
                flags.text("wal-dir").isEmpty()
                        ? member.resolve("wal")
                        : context.path(flags.text("wal-dir"));
        Object[] places = places(flags, from);
        try (RestoreFolders folders = new RestoreFolders(data, log)) {
            context.log().info("restoring snapshot", places);
            folders.create();
            Path snapshots = member.resolve("snap");
            origin.writeTo(snapshots.resolve("db"));
            restoreDatabase(flags, snapshots.resolve("db"), cluster, compat);
            RestoredMember.write(
                    context.disk(),
                    context.clock(),
                    snapshots,
                    log,
                    cluster.memberId(),
                    cluster.clusterId(),
                    cluster.members(),
                    compat);
            folders.keep(context.disk());
        }
        context.log().info("restored snapshot", places);
    }

    private void restoreDatabase(
            ParsedFlags flags, Path database, RestoredCluster cluster, CompatVersion compat)
            throws ToolFailure {

        try (Database opened =
                Database.open(
                        context.disk(),
                        database,
                        Options.etcd().withLockWait(context.lockWait(flags)))) {
            opened.update(change -> {
                rewrite(change, cluster, flags.number("bump-revision"));
                RestoredDatabase.lowerVersion(change, compat);
                RestoredDatabase.endPause(change);
            });
        } catch (DatabaseException e) {
            throw ToolFailure.of(e);
        }
    }

    /** The paths for the log, as the user wrote them. */
    private static Object[] places(ParsedFlags flags, String from) {
        String data = flags.text("data-dir");
        String given = data.isEmpty() ? flags.text("name") + ".etcd" : data;
        Path member = Path.of(given, "member").normalize();
        String log = flags.text("wal-dir");
        return new Object[] {
            "path",
            from,
            "wal-dir",
            log.isEmpty() ? member.resolve("wal") : log,
            "data-dir",
            given,
            "snap-dir",
            member.resolve("snap"),
            "initial-memory-map-size",
            flags.number("initial-memory-map-size")
        };
    }

    // ---------------------------------------------------------------- the database

    private void rewrite(WriteTransaction change, RestoredCluster cluster, long bump) {
        context.log().info("Trimming membership information from the backend...");
        // The new log will begin with one entry for each member. They count as applied.
        RestoredDatabase.setMembers(change, cluster.members(), cluster.members().members().size());
        Bucket meta = change.createBucketIfMissing(SchemaBucket.META.nameBytes());
        if (bump != 0) {
            byte[] latest = bump(change, bump);
            meta.put(MetaKeys.scheduledCompactRevision(), latest);
        }
        for (ClusterMember member : cluster.members().list()) {
            context.log()
                    .info(
                            "added member",
                            "cluster-id",
                            MemberIds.text(cluster.clusterId()),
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
     * Adds an empty entry that is {@code bump} revisions after the last one, and returns its
     * revision.
     */
    private byte[] bump(WriteTransaction change, long bump) {
        Bucket keys = change.createBucketIfMissing(SchemaBucket.KEY.nameBytes());
        Cursor cursor = keys.cursor();
        long latest = cursor.last() ? RevisionKey.mainOf(cursor.keyBytes()) : 0;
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
        byte[] revision = RevisionKey.encode(bumped, 0, false);
        keys.put(revision, EMPTY);
        context.log().info("marking revision compacted", "revision", bumped);
        return revision;
    }
}
