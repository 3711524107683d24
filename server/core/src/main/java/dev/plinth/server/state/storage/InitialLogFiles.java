package dev.plinth.server.state.storage;

import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.RequestHeader;
import dev.plinth.api.membershippb.ClusterVersionSetRequest;
import dev.plinth.raft.Bytes;
import dev.plinth.raft.ConfChange;
import dev.plinth.raft.ConfChangeType;
import dev.plinth.raft.Entry;
import dev.plinth.raft.EntryType;
import dev.plinth.raft.HardState;
import dev.plinth.raft.Snapshot;
import dev.plinth.raft.SnapshotMetadata;
import dev.plinth.raft.WireForm;
import dev.plinth.server.config.CompatVersion;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.state.apply.EntryWriter;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.cluster.MemberJson;
import dev.plinth.server.state.cluster.V2Store;
import dev.plinth.walio.WalOptions;
import dev.plinth.walio.WriteAheadLog;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Writes the log and the snapshot file from which a new or restored member starts.
 *
 * <p>{@code write} is for a member whose database comes from a saved snapshot. Its files look as if
 * the cluster had started in term 1 and had immediately taken a snapshot:
 *
 * <pre>
 *  log       metadata; entries 1…n, each adding a member; hard state {term 1, commit n}; snapshot n
 *  snapshot  index n, term 1, the members as voters
 * </pre>
 */
public final class InitialLogFiles {
    /** The first term of a restored member. */
    public static final long TERM = 1;

    private InitialLogFiles() {}

    /**
     * Writes the log and the snapshot file durably.
     *
     * @param snapDir directory for the snapshot file; must exist
     * @param walDir directory for the log; must not contain one
     * @param founders the initial members of the cluster
     * @param compat the etcd version whose encoding to use
     */
    public static void write(
            Disk disk,
            Clock clock,
            Path snapDir,
            Path walDir,
            long memberId,
            long clusterId,
            ClusterView founders,
            CompatVersion compat)
            throws IOException {
        write(
                disk,
                clock,
                snapDir,
                walDir,
                new WalMetadata(memberId, clusterId),
                founders,
                compat,
                WalOptions.defaults());
    }

    /** Writes the log and the snapshot file durably, with the given sizes of the log's files. */
    public static void write(
            Disk disk,
            Clock clock,
            Path snapDir,
            Path walDir,
            WalMetadata owner,
            ClusterView founders,
            CompatVersion compat,
            WalOptions options)
            throws IOException {
        WireForm form = WalFiles.wireForm(compat);
        SnapshotMetadata metadata =
                new SnapshotMetadata(founders.confState(), founders.members().size(), TERM);
        try (WriteAheadLog wal =
                WriteAheadLog.create(disk, clock, walDir, owner.encode(), options)) {
            WalEntryLog entryLog = new WalEntryLog(wal, form);
            entryLog.append(entriesThatAdd(founders, form));
            // As in etcd, the hard state records a vote for the member with the lowest ID.
            entryLog.saveState(
                    new HardState(TERM, founders.members().firstKey(), metadata.index()));
            entryLog.sync();
            Bytes content = Bytes.utf8(V2Store.write(founders));
            new SnapFiles(disk, snapDir, form, clock, new Metrics())
                    .save(new Snapshot(content, metadata));
            entryLog.saveSnapshot(metadata);
            entryLog.sync();
        }
    }

    /**
     * Writes a log without entries, like that of a member that has just received a snapshot.
     *
     * @param founders the members, as the database has them
     * @param start the last entry that the database counts as applied
     */
    public static void writeFromSnapshot(
            Disk disk,
            Clock clock,
            DataDir dir,
            WalMetadata owner,
            ClusterView founders,
            SnapshotMetadata start,
            CompatVersion compat,
            WalOptions options)
            throws IOException {
        WireForm form = WalFiles.wireForm(compat);
        new SnapFiles(disk, dir.snap(), form, clock, new Metrics())
                .save(new Snapshot(Bytes.utf8(V2Store.write(founders)), start));
        try (WriteAheadLog wal =
                WriteAheadLog.create(disk, clock, dir.wal(), owner.encode(), options)) {
            WalEntryLog entryLog = new WalEntryLog(wal, form);
            entryLog.saveSnapshot(start);
            entryLog.saveState(
                    new HardState(start.term(), founders.members().firstKey(), start.index()));
            entryLog.sync();
        }
    }

    /**
     * Writes the log of a cluster without content. It has no snapshot, so other members can catch
     * up from its first entry. One entry adds each founder, and the last one sets the version.
     *
     * @param founders none for a member that will join the cluster; its log has no entries
     */
    public static void writeForEmptyCluster(
            Disk disk,
            Clock clock,
            Path walDir,
            WalMetadata owner,
            ClusterView founders,
            CompatVersion version,
            WalOptions options)
            throws IOException {
        WireForm form = WalFiles.wireForm(version);
        try (WriteAheadLog wal =
                WriteAheadLog.create(disk, clock, walDir, owner.encode(), options)) {
            if (founders.members().isEmpty()) {
                return;
            }
            List<Entry> firstEntries = entriesThatAdd(founders, form);
            byte[] request =
                    EntryWriter.encode(
                            InternalRaftRequest.CLUSTER_VERSION_SET_FIELD_NUMBER,
                            ClusterVersionSetRequest.newBuilder()
                                    .setVer(version.clusterVersion())
                                    .build(),
                            // Any request ID will do, except 0, which the applier rejects.
                            RequestHeader.newBuilder().setID(1).build());
            firstEntries.add(
                    Entry.of(
                            TERM, firstEntries.size() + 1L, EntryType.NORMAL, Bytes.wrap(request)));
            WalEntryLog entryLog = new WalEntryLog(wal, form);
            entryLog.append(firstEntries);
            entryLog.saveState(new HardState(TERM, /* vote= */ 0, firstEntries.size()));
            entryLog.sync();
        }
    }

    private static List<Entry> entriesThatAdd(ClusterView founders, WireForm form) {
        List<Entry> entries = new ArrayList<>();
        for (ClusterMember member : founders.list()) {
            ConfChange change =
                    new ConfChange(
                            /* id= */ 0,
                            ConfChangeType.ADD_NODE,
                            member.id(),
                            Bytes.utf8(MemberJson.write(member)));
            entries.add(
                    Entry.of(
                            TERM,
                            entries.size() + 1L,
                            EntryType.CONF_CHANGE,
                            Bytes.wrap(change.toBytes(form))));
        }
        return entries;
    }
}
