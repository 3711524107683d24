package dev.plinth.tools.util;

import dev.plinth.mvcc.backend.MetaKeys;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.Cursor;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.ReadTransaction;
import dev.plinth.pagestore.check.CheckOptions;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.raft.ConfState;
import dev.plinth.raft.Entry;
import dev.plinth.raft.RaftDecodeException;
import dev.plinth.raft.Snapshot;
import dev.plinth.raft.SnapshotMetadata;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.cluster.ConfStateJson;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.cluster.MemberJson;
import dev.plinth.server.state.cluster.RaftMembers;
import dev.plinth.server.state.storage.LoggedSnapshot;
import dev.plinth.server.state.storage.WalMetadata;
import dev.plinth.walio.LogEntry;
import dev.plinth.walio.LogState;
import dev.plinth.walio.Replay;
import dev.plinth.walio.io.LinuxDisk;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Checks a stopped member's files for {@code plinth util recover}, and sums them up as a {@link
 * Survivor}: whose they are, where the log ends, and which members the cluster has. It changes no
 * file.
 */
final class SurvivorReader {
    private final NavigableMap<Long, ClusterMember> members = new TreeMap<>(Long::compareUnsigned);
    private final Set<Long> removedIds = new HashSet<>();
    private ConfState confState = ConfState.EMPTY;
    private long appliedIndex;
    private long appliedTerm;

    private SurvivorReader() {}

    /**
     * Reads the database and the log of one data directory.
     *
     * @param dataDir the data directory as the user gave it. It and {@code walDir} are only copied
     *     into the result
     * @param logFolder the folder that {@code log} was read from
     * @throws IOException if a file is damaged
     */
    static Survivor read(
            String dataDir, @Nullable String walDir, Database database, Path logFolder, Replay log)
            throws IOException {
        SurvivorReader reader = new SurvivorReader();
        try {
            reader.readDatabase(database);
            long commitIndex =
                    Math.max(reader.appliedIndex, log.state().map(LogState::commit).orElse(0L));
            if (reader.appliedIndex < log.snapshot().index()
                    && !Files.exists(receivedSnapshotPath(database, log))) {
                throw new IOException(
                        String.format(
                                Locale.ROOT,
                                "the database ends at index %d, and the log begins at index %d",
                                reader.appliedIndex,
                                log.snapshot().index()));
            }
            WalMetadata owner = WalMetadata.decode(log.metadata());
            boolean hasIncompleteLog = reader.appliedIndex > log.lastIndex();
            long logTerm =
                    log.entries().isEmpty()
                            ? log.snapshot().term()
                            : log.entries().getLast().term();
            return new Survivor(
                    dataDir,
                    walDir,
                    owner.clusterId(),
                    owner.memberId(),
                    Math.max(logTerm, reader.appliedTerm),
                    Math.max(log.lastIndex(), reader.appliedIndex),
                    commitIndex,
                    hasIncompleteLog,
                    Files.getLastModifiedTime(Objects.requireNonNullElse(log.endFile(), logFolder))
                            .toInstant(),
                    reader.membersAt(commitIndex, database, log));
        } catch (DatabaseException
                | RaftDecodeException
                | StartException
                | IllegalStateException
                | IllegalArgumentException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    /**
     * The path of the snapshot that the member received from its leader. The file exists if the
     * member stopped before it had installed that snapshot.
     */
    static Path receivedSnapshotPath(Database database, Replay log) {
        return database.path().resolveSibling("%016x.snap.db".formatted(log.snapshot().index()));
    }

    private void readDatabase(Database database) throws IOException {
        try (ReadTransaction read = database.beginRead()) {
            List<String> findings = new ArrayList<>();
            read.check(CheckOptions.wholeFile(), finding -> findings.add(finding.text()));
            if (!findings.isEmpty()) {
                throw new IOException(database.path() + ": " + findings.getFirst());
            }
            Bucket meta = read.root().bucket(SchemaBucket.META.nameBytes());
            appliedIndex = readLongOrZero(meta, MetaKeys.consistentIndex());
            appliedTerm = readLongOrZero(meta, MetaKeys.term());
            Bucket stored = read.root().bucket(SchemaBucket.MEMBERS.nameBytes());
            if (stored != null) {
                Cursor cursor = stored.cursor();
                for (boolean found = cursor.first(); found; found = cursor.next()) {
                    ClusterMember member =
                            MemberJson.read(cursor.value().toArray(ValueLayout.JAVA_BYTE)).member();
                    members.put(member.id(), member);
                }
            }
            Bucket removed = read.root().bucket(SchemaBucket.MEMBERS_REMOVED.nameBytes());
            if (removed != null) {
                Cursor cursor = removed.cursor();
                for (boolean found = cursor.first(); found; found = cursor.next()) {
                    removedIds.add(
                            MemberIds.parse(
                                    new String(cursor.keyBytes(), StandardCharsets.US_ASCII)));
                }
            }
            MemorySegment roles = meta == null ? null : meta.get(MetaKeys.confState());
            if (roles != null) {
                confState = ConfStateJson.read(roles.toArray(ValueLayout.JAVA_BYTE));
            }
        }
    }

    private static long readLongOrZero(@Nullable Bucket meta, byte[] key) {
        MemorySegment value = meta == null ? null : meta.get(key);
        return value == null || value.byteSize() != Long.BYTES
                ? 0
                : ByteBuffer.wrap(value.toArray(ValueLayout.JAVA_BYTE)).getLong();
    }

    /**
     * Returns the members after an entry. The database lags behind the log, and old versions of
     * etcd have left wrong members in it, so this goes by the snapshot and the log, like a start.
     */
    private List<ClusterMember> membersAt(long commitIndex, Database database, Replay log)
            throws IOException, RaftDecodeException {
        ClusterView rows =
                new ClusterView(
                        members, removedIds, /* version= */ null, /* downgradeTarget= */ null);
        if (appliedIndex > log.lastIndex()) {
            return rows.list();
        }
        Path snapDir = database.path().toAbsolutePath().resolveSibling(".");
        Snapshot start = LoggedSnapshot.read(new LinuxDisk(), snapDir, log.snapshot());
        if (start == null) {
            // Only the database shows the members.
            start =
                    new Snapshot(
                            /* data= */ null,
                            new SnapshotMetadata(rows.confState(), appliedIndex, appliedTerm));
        }
        List<Entry> committed = new ArrayList<>();
        for (LogEntry entry : log.entries()) {
            if (entry.index() > start.index() && entry.index() <= commitIndex) {
                committed.add(Entry.decode(entry.bytes(), 0, entry.bytes().length));
            }
        }
        RaftMembers.Stored stored = new RaftMembers.Stored(rows, confState, appliedIndex);
        return RaftMembers.after(stored, start, committed).view().list();
    }
}
