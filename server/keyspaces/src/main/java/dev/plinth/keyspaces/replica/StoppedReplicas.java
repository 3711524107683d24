package dev.plinth.keyspaces.replica;

import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.options.Options;
import dev.plinth.raft.SnapshotMetadata;
import dev.plinth.server.config.CompatVersion;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.server.state.storage.InitialLogFiles;
import dev.plinth.server.state.storage.RestoredDatabase;
import dev.plinth.server.state.storage.WalMetadata;
import dev.plinth.walio.WalOptions;
import dev.plinth.walio.WritePath;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * Lists, creates and deletes the keyspace replicas in the data directory of a stopped member. The
 * restore and recovery tools use it. The methods may run at the same time for different keyspaces.
 */
public final class StoppedReplicas {
    /**
     * The options for a replica's database. It grows in small steps, because a member may have a
     * thousand replicas.
     */
    public static final Options DATABASE_OPTIONS =
            Backend.databaseOptions()
                    .withInitialMapBytes(1 << 20)
                    .withAllocationStepBytes(1 << 20)
                    .withPopulate(false);

    /**
     * The options for a replica's log. They preselect the I/O method, because measuring which one
     * is fastest would take longer than making the files.
     */
    private static final WalOptions LOG_OPTIONS =
            WalOptions.defaults()
                    .withQuietSegmentBytes(256 << 10)
                    .withWritePath(WritePath.BUFFERED_DSYNC);

    /**
     * The data directory of a replica, with the keyspace's name and cluster ID from the directory's
     * name.
     */
    public record ReplicaDirectory(String name, long clusterId, Path directory) {}

    /**
     * The state in which a keyspace's new raft group begins.
     *
     * @param index the index of the last entry that counts as applied
     * @param term the term of that entry
     */
    public record InitialState(ClusterView voters, long index, long term, CompatVersion version) {}

    private final Disk disk;
    private final Clock clock;
    private final ReplicaFolders folders;

    /**
     * Creates the access to the replicas of the member with this data directory.
     *
     * @param walDir the member's {@code --wal-dir}; null if it has none
     */
    public StoppedReplicas(Disk disk, Clock clock, Path dataDir, @Nullable Path walDir, Log log) {
        this.disk = disk;
        this.clock = clock;
        this.folders =
                new ReplicaFolders(
                        disk, new DataDir(disk, dataDir, walDir, log), walDir != null, log);
    }

    /** Returns all replicas, sorted by the name of their directory. Changes nothing. */
    public List<ReplicaDirectory> list() throws IOException {
        List<ReplicaDirectory> found = new ArrayList<>();
        for (Path directory : folders.directories()) {
            // A directory is named NAME.CLUSTER-ID.
            String[] parts = String.valueOf(directory.getFileName()).split("\\.", 2);
            found.add(new ReplicaDirectory(parts[0], MemberIds.parse(parts[1]), directory));
        }
        return found;
    }

    /** The ID of the replica in a data directory; empty if it is not that of a keyspace. */
    public OptionalLong replicaIdIn(Path directory) throws IOException {
        return folders.replicaIdIn(directory);
    }

    /** The folder with the log of a replica's data directory, whether it exists or not. */
    public Path walDirOf(Path directory) throws IOException {
        Path inside = directory.resolve("member/wal");
        OptionalLong id = replicaIdIn(directory);
        return id.isEmpty() || disk.exists(inside)
                ? inside
                : folders.separateLog(directory, id.getAsLong());
    }

    /** Whether this replica has its files. They are either whole or absent. */
    public boolean hasReplica(String name, long clusterId, long replicaId) throws IOException {
        return replicaIdIn(folders.directory(placeholderKeyspace(name, clusterId)))
                .equals(OptionalLong.of(replicaId));
    }

    /**
     * Makes a replica's durable files.
     *
     * @param database the database file with the replica's content. It is moved, so it must be on
     *     the same file system
     */
    public void create(String name, WalMetadata owner, Path database, InitialState start)
            throws IOException {
        write(name, owner, database, start, /* replaces= */ false);
    }

    /**
     * Works like {@link #create}, and sets an existing replica of the keyspace aside once the new
     * files are complete. The new replica must have another ID.
     */
    public void replace(String name, WalMetadata owner, Path database, InitialState start)
            throws IOException {
        write(name, owner, database, start, /* replaces= */ true);
    }

    private void write(
            String name, WalMetadata owner, Path database, InitialState start, boolean replaces)
            throws IOException {
        try (Database opened = Database.open(disk, database, DATABASE_OPTIONS)) {
            opened.update(change -> {
                RestoredDatabase.keepOnlyContent(change, start.version().clusterVersion());
                RestoredDatabase.setMembersAndAppliedEntry(
                        change, start.voters(), start.index(), start.term());
            });
            opened.checkpoint();
        }
        SnapshotMetadata position =
                new SnapshotMetadata(start.voters().confState(), start.index(), start.term());
        try {
            folders.create(
                    placeholderKeyspace(name, owner.clusterId()),
                    owner.memberId(),
                    replaces,
                    dir -> {
                        disk.rename(database, dir.database());
                        InitialLogFiles.writeFromSnapshot(
                                disk,
                                clock,
                                dir,
                                owner,
                                start.voters(),
                                position,
                                start.version(),
                                LOG_OPTIONS);
                    });
        } catch (StartException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    /** Keeps a replica's files under another name, in place of any earlier such copy. */
    public void setAside(long clusterId) throws IOException {
        folders.setAside(clusterId);
    }

    /** Deletes one replica's files, without looking at the others. */
    public void delete(ReplicaDirectory replica) throws IOException {
        folders.delete(replica.directory());
    }

    /**
     * Returns a placeholder record for {@link ReplicaFolders}, which only reads the name and the
     * cluster ID.
     */
    private static Keyspace placeholderKeyspace(String name, long clusterId) {
        return new Keyspace(
                name,
                clusterId,
                Keyspace.State.ACTIVE,
                Address.NONE,
                /* quotaBytes= */ 0,
                /* founderId= */ 0,
                /* assignments= */ Map.of(),
                /* keepUntilMillis= */ 0);
    }
}
