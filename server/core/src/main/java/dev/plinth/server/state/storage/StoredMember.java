package dev.plinth.server.state.storage;

import dev.plinth.mvcc.backend.MetaKeys;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.raft.Entry;
import dev.plinth.raft.RaftDecodeException;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.apply.V2DataGuard;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.HistoryId;
import dev.plinth.server.state.cluster.MemberJson;
import dev.plinth.walio.LogEntry;
import dev.plinth.walio.Replay;
import dev.plinth.walio.SnapshotMark;
import dev.plinth.walio.SnapshotMarks;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * What a member's files say about it. They are read without a lock and without a change, so another
 * process may be using them.
 *
 * @param members the members in the database, which may be a few seconds behind the log
 * @param historyId the backup's history ID in the database; null if there is none
 * @param databaseBytes the size that counts against the quota
 * @param hasAlarm whether the database has an alarm, under which the cluster refuses puts
 */
public record StoredMember(
        WalMetadata identity,
        List<ClusterMember> members,
        @Nullable HistoryId historyId,
        long databaseBytes,
        boolean hasAlarm) {
    /**
     * Reads the files of a member that has a log, and checks that this program may use them.
     *
     * @throws StartException if they have data of the v2 API, or a version that is too high
     * @throws IOException if they cannot be read. A start may be able to repair that
     */
    public static StoredMember readAndCheck(Disk disk, DataDir dir, ServerConfig config)
            throws StartException, IOException {
        List<SnapshotMark> marks = SnapshotMarks.valid(disk, dir.wal());
        SnapshotMark mark = marks.isEmpty() ? SnapshotMark.START : marks.getLast();
        Replay replay = Replay.read(disk, dir.wal(), mark);
        List<Entry> entries = new ArrayList<>();
        try {
            for (LogEntry entry : replay.entries()) {
                entries.add(Entry.decode(entry.bytes(), 0, entry.bytes().length));
            }
        } catch (RaftDecodeException e) {
            throw new IOException(dir.wal() + ": " + e.getMessage(), e);
        }
        V2Check.run(
                new V2DataGuard(config.storage().v2Deprecation(), Log.silent()),
                disk,
                dir.snap(),
                mark.index(),
                entries);
        var database =
                UnlockedDatabase.read(
                        disk,
                        dir.database(),
                        SchemaBucket.MEMBERS,
                        SchemaBucket.CLUSTER,
                        SchemaBucket.META,
                        SchemaBucket.ALARM);
        var buckets = database.rows();
        LogChecks.requireSupportedVersion(
                text(buckets.getOrDefault(SchemaBucket.CLUSTER, Map.of()), "clusterVersion"),
                text(
                        buckets.getOrDefault(SchemaBucket.META, Map.of()),
                        UnlockedDatabase.text(MetaKeys.storageVersion())),
                dir.database(),
                config.compat());
        try {
            return new StoredMember(
                    WalMetadata.decode(replay.metadata()),
                    buckets.getOrDefault(SchemaBucket.MEMBERS, Map.of()).values().stream()
                            .map(json -> MemberJson.read(json).member())
                            .toList(),
                    HistoryId.read(buckets.getOrDefault(SchemaBucket.CLUSTER, Map.of())),
                    database.sizeBytes(),
                    !buckets.getOrDefault(SchemaBucket.ALARM, Map.of()).isEmpty());
        } catch (IllegalArgumentException e) {
            throw new IOException(dir.database() + ": " + e.getMessage(), e);
        }
    }

    private static @Nullable String text(Map<String, byte[]> rows, String key) {
        byte[] value = rows.get(key);
        return value == null || value.length == 0 ? null : UnlockedDatabase.text(value);
    }

    /** The URLs at which the other members reach this one. */
    public List<String> ownPeerUrls() {
        return members.stream()
                .filter(each -> each.id() == identity.memberId())
                .flatMap(each -> each.peerUrls().stream())
                .toList();
    }

    public boolean isLearner() {
        return members.stream()
                .anyMatch(each -> each.id() == identity.memberId() && each.isLearner());
    }

    public List<ClusterMember> others() {
        return members.stream().filter(each -> each.id() != identity.memberId()).toList();
    }
}
