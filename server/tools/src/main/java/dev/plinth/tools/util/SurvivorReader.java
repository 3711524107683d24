package dev.plinth.tools.util;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.mvcc.backend.MetaKeys;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.Cursor;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.ReadTransaction;
import dev.plinth.pagestore.check.CheckOptions;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.raft.Bytes;
import dev.plinth.raft.ConfChange;
import dev.plinth.raft.ConfChangeType;
import dev.plinth.raft.Entry;
import dev.plinth.raft.EntryType;
import dev.plinth.raft.RaftDecodeException;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.MemberJson;
import dev.plinth.server.state.storage.WalMetadata;
import dev.plinth.walio.LogEntry;
import dev.plinth.walio.LogState;
import dev.plinth.walio.Replay;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Checks a stopped member's files for {@code plinth util recover}, and sums them up as a {@link
 * Survivor}: whose they are, where the log ends, and which members the cluster has. It changes no
 * file.
 */
final class SurvivorReader {
    private final Map<Long, ClusterMember> members = new TreeMap<>(Long::compareUnsigned);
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
            for (LogEntry entry : log.entries()) {
                if (entry.index() > reader.appliedIndex && entry.index() <= commitIndex) {
                    reader.applyToMembers(Entry.decode(entry.bytes(), 0, entry.bytes().length));
                }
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
                    List.copyOf(reader.members.values()));
        } catch (DatabaseException
                | RaftDecodeException
                | StartException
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
                    put(MemberJson.read(cursor.value().toArray(ValueLayout.JAVA_BYTE)).member());
                }
            }
        }
    }

    private static long readLongOrZero(@Nullable Bucket meta, byte[] key) {
        MemorySegment value = meta == null ? null : meta.get(key);
        return value == null || value.byteSize() != Long.BYTES
                ? 0
                : ByteBuffer.wrap(value.toArray(ValueLayout.JAVA_BYTE)).getLong();
    }

    private void put(ClusterMember member) {
        members.put(member.id(), member);
    }

    /**
     * Applies an entry to the list of members, if it concerns a member. The database lags behind
     * the log, so the last such changes may only be in the log.
     */
    private void applyToMembers(Entry entry) throws RaftDecodeException {
        Bytes data = entry.data();
        if (data == null) {
            return;
        }
        if (entry.type() == EntryType.CONF_CHANGE) {
            applyToMembers(ConfChange.decode(data));
            return;
        }
        try {
            // The request with which a member publishes its name and client URLs. For any other
            // request, this is empty, and its ID 0 matches no member.
            var published = InternalRaftRequest.parseFrom(data.toArray()).getClusterMemberAttrSet();
            ClusterMember old = members.get(published.getMemberID());
            if (old != null) {
                put(
                        new ClusterMember(
                                old.id(),
                                published.getMemberAttributes().getName(),
                                old.peerUrls(),
                                published.getMemberAttributes().getClientUrlsList(),
                                old.isLearner()));
            }
        } catch (InvalidProtocolBufferException _) {
            // A request of the V2 API. At most a member's name is missed.
        }
    }

    private void applyToMembers(ConfChange change) {
        // The context describes the member. A change without a context is treated as a removal.
        Bytes context = change.context();
        if (change.type() == ConfChangeType.REMOVE_NODE || context == null) {
            members.remove(change.nodeId());
            return;
        }
        MemberJson.Change wanted = MemberJson.read(context.toArray());
        ClusterMember old = members.get(change.nodeId());
        List<String> urls = wanted.member().peerUrls();
        if (old == null) {
            // Add the member only if the change is valid, because the log also holds changes that
            // the members refused.
            if (!wanted.isPromotion()
                    && change.type() != ConfChangeType.UPDATE_NODE
                    && areUnused(urls)) {
                put(wanted.member());
            }
        } else if (wanted.isPromotion()) {
            put(
                    new ClusterMember(
                            old.id(),
                            old.name(),
                            old.peerUrls(),
                            old.clientUrls(),
                            /* isLearner= */ false));
        } else if (change.type() == ConfChangeType.UPDATE_NODE) {
            put(new ClusterMember(old.id(), old.name(), urls, old.clientUrls(), old.isLearner()));
        }
    }

    private boolean areUnused(List<String> urls) {
        return members.values().stream()
                .allMatch(each -> Collections.disjoint(each.peerUrls(), urls));
    }
}
