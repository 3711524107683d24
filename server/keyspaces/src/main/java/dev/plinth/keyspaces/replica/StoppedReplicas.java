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
import dev.plinth.server.state.storage.RestoredDatabase;
import dev.plinth.server.state.storage.RestoredMember;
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
 * Lists, creates and deletes the replicas in the directory of a member that does not run, for the
 * tools that restore and recover. The methods may run at the same time for different keyspaces.
 */
public final class StoppedReplicas {
    /**
     * The options for a replica's database. It grows in small steps, because a member may have a
     * thousand.
     */
    public static final Options DATABASE =
            Backend.databaseOptions()
                    .withInitialMapBytes(1 << 20)
                    .withAllocationStepBytes(1 << 20)
                    .withPopulate(false);

    /** With a fixed write path, because measuring it would take longer than the rest. */
    private static final WalOptions LOG =
            WalOptions.defaults()
                    .withQuietSegmentBytes(256 << 10)
                    .withWritePath(WritePath.BUFFERED_DSYNC);

    /** The data directory of a replica, with what its name says. */
    public record Found(String name, long clusterId, Path directory) {}

    /**
     * How a group begins.
     *
     * @param index the position in the log that counts as applied, in this {@code term}
     */
    public record Start(ClusterView voters, long index, long term, CompatVersion version) {}

    private final Disk disk;
    private final Clock clock;
    private final ReplicaFolders folders;

    /**
     * @param walDir the member's {@code --wal-dir}; null if it has none
     */
    public StoppedReplicas(Disk disk, Clock clock, Path dataDir, @Nullable Path walDir, Log log) {
        this.disk = disk;
        this.clock = clock;
        this.folders =
                new ReplicaFolders(
                        disk, new DataDir(disk, dataDir, walDir, log), walDir != null, log);
    }

    /** The folders below which a member has all files of replicas. */
    public static List<Path> parents(DataDir member) {
        return ReplicaFolders.parents(member);
    }

    /** All replicas, by name. Changes nothing. */
    public List<Found> list() throws IOException {
        List<Found> found = new ArrayList<>();
        for (Path directory : folders.directories()) {
            String[] parts = String.valueOf(directory.getFileName()).split("\\.", 2);
            found.add(new Found(parts[0], MemberIds.parse(parts[1]), directory));
        }
        return found;
    }

    /** The ID of the replica in a data directory; empty if it is not that of a keyspace. */
    public OptionalLong replicaIn(Path directory) throws IOException {
        return folders.idIn(directory);
    }

    /** The folder with the log of a replica's data directory, whether it exists or not. */
    public Path logOf(Path directory) throws IOException {
        Path inside = directory.resolve("member/wal");
        OptionalLong id = replicaIn(directory);
        return id.isEmpty() || disk.exists(inside)
                ? inside
                : folders.separateLog(directory, id.getAsLong());
    }

    /** Whether this replica has its files. They are either whole or absent. */
    public boolean has(String name, long clusterId, long replicaId) throws IOException {
        return replicaIn(folders.directory(named(name, clusterId)))
                .equals(OptionalLong.of(replicaId));
    }

    /**
     * Makes a replica's durable files.
     *
     * @param database has its content. It is moved, so it must be on the same file system
     */
    public void create(String name, WalMetadata owner, Path database, Start start)
            throws IOException {
        try (Database opened = Database.open(disk, database, DATABASE)) {
            opened.update(change -> {
                RestoredDatabase.keepOnlyContent(change, start.version().clusterVersion());
                RestoredDatabase.setMembers(change, start.voters(), start.index(), start.term());
            });
            opened.checkpoint();
        }
        SnapshotMetadata position =
                new SnapshotMetadata(start.voters().confState(), start.index(), start.term());
        try {
            folders.create(
                    named(name, owner.clusterId()),
                    owner.memberId(),
                    dir -> {
                        disk.rename(database, dir.database());
                        RestoredMember.writeAfter(
                                disk,
                                clock,
                                dir,
                                owner,
                                start.voters(),
                                position,
                                start.version(),
                                LOG);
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
    public void delete(Found replica) throws IOException {
        folders.delete(replica.directory());
    }

    /** The folders only depend on a keyspace's name and cluster ID. */
    private static Keyspace named(String name, long clusterId) {
        return new Keyspace(
                name, clusterId, Keyspace.State.ACTIVE, Address.NONE, 0, 0, Map.of(), 0);
    }
}
