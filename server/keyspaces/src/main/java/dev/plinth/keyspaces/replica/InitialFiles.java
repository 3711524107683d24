package dev.plinth.keyspaces.replica;

import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.pagestore.Compaction;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.ReadTransaction;
import dev.plinth.pagestore.WriteTransaction;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.options.Options;
import dev.plinth.server.config.CompatVersion;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.cluster.Versions;
import dev.plinth.server.state.snapshot.SavedSnapshot;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.server.state.storage.InitialLogFiles;
import dev.plinth.server.state.storage.RestoredDatabase;
import dev.plinth.server.state.storage.WalMetadata;
import dev.plinth.walio.WalOptions;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.OpenFlag;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;

/**
 * Writes the database and the log with which a replica begins.
 *
 * @param owner the replica's ID and the keyspace's cluster ID
 * @param version the group's first cluster version
 */
record InitialFiles(
        Disk disk, Clock clock, WalOptions walOptions, WalMetadata owner, CompatVersion version) {
    private static final long TRANSACTION_BYTES = 16 << 20;

    /**
     * The options of a new database. Its file grows in small steps and so stays small, because some
     * disks stall when the blocks of a large file are freed.
     */
    private static final Options OPTIONS =
            Options.etcd()
                    .withInitialMapBytes(256 << 10)
                    .withAllocationStepBytes(1 << 20)
                    .withPopulate(false);

    /** Writes the files of a replica that gets all its data from its leader. */
    void writeForJoining(DataDir dir) throws IOException {
        InitialLogFiles.writeForEmptyCluster(
                disk, clock, dir.wal(), owner, view(List.of()), version, walOptions);
    }

    /**
     * Writes the files of the first replica of an empty keyspace. That replica, the founder, is the
     * only member of the group.
     */
    void writeForEmptyKeyspace(DataDir dir, ClusterMember founder) throws IOException {
        ClusterView founders = view(List.of(founder));
        try (Database database = Database.open(disk, dir.database(), OPTIONS)) {
            database.update(transaction -> {
                RestoredDatabase.keepOnlyContent(transaction, version.clusterVersion());
                // The log's two entries add the founder and set the version. They count as applied,
                // so that the founder leads at once.
                RestoredDatabase.setMembersAndAppliedEntry(
                        transaction, founders, /* appliedIndex= */ 2);
            });
        }
        InitialLogFiles.writeForEmptyCluster(
                disk, clock, dir.wal(), owner, founders, version, walOptions);
    }

    /**
     * Writes the files of the first replica of a keyspace, with the content of a snapshot. Throws a
     * {@code StartException} if the snapshot is damaged or too large.
     *
     * @param throttledDisk the disk for the copies of the snapshot
     */
    void writeFromSnapshot(
            DataDir dir,
            ClusterMember founder,
            Path snapshot,
            SnapshotCheck check,
            Disk throttledDisk)
            throws IOException, StartException {
        ClusterView founders = view(List.of(founder));
        Path copy = dir.snap().resolve("db.tmp");
        copyVerifyingChecksum(throttledDisk, snapshot, copy);
        try {
            try (Database database = Database.open(disk, copy, OPTIONS)) {
                try (ReadTransaction read = database.beginRead()) {
                    check.run(read);
                }
                database.update(transaction -> {
                    requireEtcdDatabaseOfKnownVersion(transaction);
                    RestoredDatabase.keepOnlyContent(transaction, version.clusterVersion());
                    // The log's only entry adds the founder.
                    RestoredDatabase.setMembersAndAppliedEntry(
                            transaction, founders, /* appliedIndex= */ 1);
                });
            }
            // Copy the database without its free pages. They may still have data of the source
            // cluster, which the keyspace's own snapshots would reveal.
            Compaction.copy(throttledDisk, copy, dir.database(), OPTIONS, TRANSACTION_BYTES);
        } catch (DatabaseException | IllegalArgumentException e) {
            // The temporary copy's path would mean nothing to the operator.
            String reason = String.valueOf(e.getMessage()).replace(copy + ": ", "");
            throw new StartException("the snapshot cannot be used: " + reason, e);
        }
        disk.unlink(copy);
        InitialLogFiles.write(
                disk, clock, dir.snap(), dir.wal(), owner, founders, version, walOptions);
    }

    private static void requireEtcdDatabaseOfKnownVersion(WriteTransaction transaction) {
        if (transaction.root().bucket(SchemaBucket.KEY.nameBytes()) == null) {
            throw new IllegalArgumentException("it is not a database of etcd");
        }
        String source = RestoredDatabase.clusterVersion(transaction);
        if (source != null
                && Versions.isRelease(source)
                && Versions.compare(
                                Versions.toClusterVersion(source),
                                CompatVersion.V3_7.clusterVersion())
                        > 0) {
            throw new IllegalArgumentException(
                    "it is of version " + source + ", which this release does not know");
        }
    }

    private static void copyVerifyingChecksum(Disk disk, Path snapshot, Path copy)
            throws IOException, StartException {
        SavedSnapshot copied;
        try (DiskFile source = disk.open(snapshot, /* mode= */ 0, OpenFlag.READ);
                DiskFile target =
                        disk.open(copy, Disk.OWNER_FILE, OpenFlag.WRITE, OpenFlag.CREATE);
                Arena arena = Arena.ofConfined()) {
            copied =
                    SavedSnapshot.copy(
                            DiskStreams.newInputStream(source, arena),
                            DiskStreams.newOutputStream(target, arena),
                            /* progress= */ _ -> {});
        }
        byte[] expected = copied.storedChecksum();
        if (expected == null) {
            throw new StartException(
                    "the snapshot does not end with a checksum: it is incomplete, compressed, or not from \"snapshot save\"");
        }
        if (!Arrays.equals(expected, copied.computedChecksum())) {
            throw new StartException(
                    "the snapshot is damaged: it ends with the checksum %s, but its content has %s"
                            .formatted(
                                    HexFormat.of().formatHex(expected),
                                    HexFormat.of().formatHex(copied.computedChecksum())));
        }
    }

    private static ClusterView view(List<ClusterMember> members) {
        NavigableMap<Long, ClusterMember> byId = new TreeMap<>(Long::compareUnsigned);
        members.forEach(member -> byId.put(member.id(), member));
        return new ClusterView(
                byId, /* removedIds= */ Set.of(), /* version= */ null, /* downgradeTarget= */ null);
    }
}
