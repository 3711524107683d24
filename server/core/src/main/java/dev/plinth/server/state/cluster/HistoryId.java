package dev.plinth.server.state.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.MetaKeys;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.mvcc.codec.RevisionKey;
import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.Cursor;
import dev.plinth.pagestore.WriteTransaction;
import dev.plinth.raft.Entry;
import dev.plinth.server.state.apply.ClusterRow;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Says which part of a backup this cluster has written. The backup's leader draws the ID, sends it
 * through the log as a {@link ClusterRow}, and copies this record into the backup's labels. A
 * restore, and a forced start that removes members, end the ID: it becomes the parent, and the next
 * leader draws a new one. The names of the components are stored as JSON.
 *
 * @param id empty until a leader has drawn it
 * @param parent the ID of the cluster that the state came from; empty if there is none, or if it is
 *     unknown. If that cluster had no ID, this is the name of its history
 * @param index the log index at which the ID was drawn, or the earlier one ended; 0 if that was in
 *     another log, or is unknown
 * @param revision the parent's last revision that this cluster has; 0 if that is unknown
 * @param origin the {@code Origin} of the member that has drawn the ID, as text; empty until then
 * @param replaces the histories whose place this cluster has taken. Each is given by its last
 *     segment, and the index at which that ended then
 */
public record HistoryId(
        String id,
        String parent,
        Beginning beginning,
        long index,
        long revision,
        String origin,
        Map<String, Long> replaces) {
    private static final String ROW = "plinthHistory";
    private static final Gson JSON = new Gson();

    /** How a cluster got the state with which its ID begins. */
    public enum Beginning {
        /** It has started empty, or nothing links it to the backup's content. */
        FOUNDED,
        /** It has made its backup under a release that had no IDs. */
        UPGRADED,
        RESTORED,
        FORCED,
        /** The backup shows that another copy of its data directories has run. */
        CLONED
    }

    /** Checks the fields, because they may come from a file. */
    public HistoryId {
        Objects.requireNonNull(id);
        Objects.requireNonNull(parent);
        Objects.requireNonNull(origin);
        // Gson gives null for a constant that a later release has added.
        beginning = Objects.requireNonNullElse(beginning, Beginning.FOUNDED);
        // Map.copyOf rejects nulls, and the TreeMap fixes the order in the JSON.
        replaces = Collections.unmodifiableMap(new TreeMap<>(Map.copyOf(replaces)));
    }

    /** The record of a cluster whose leader has yet to draw the ID. */
    public static HistoryId undrawn(Beginning how, String parent, long index, long revision) {
        return new HistoryId(
                /* id= */ "", parent, how, index, revision, /* origin= */ "", Map.of());
    }

    public boolean isDrawn() {
        return !id.isEmpty();
    }

    /** The history in the database; null if no leader has ever stored one. */
    public static @Nullable HistoryId read(Backend backend) {
        String value = ClusterRow.read(backend, ROW);
        return value == null ? null : parse(value);
    }

    /** The history among the rows of the bucket {@code cluster}; null if there is none. */
    public static @Nullable HistoryId read(Map<String, byte[]> rows) {
        byte[] value = rows.get(ROW);
        return value == null ? null : parse(new String(value, UTF_8));
    }

    /** The history once the database has applied all of these entries; null if there is none. */
    public static @Nullable HistoryId after(Backend backend, List<Entry> entries) {
        for (Entry entry : entries.reversed()) {
            if (entry.index() <= backend.consistentIndex()) {
                break;
            }
            ClusterRow row = ClusterRow.writtenBy(entry);
            if (row != null && row.name().equals(ROW)) {
                return parse(row.value());
            }
        }
        return read(backend);
    }

    /**
     * Ends the history in a database that is being restored, if it has one. Call this before the
     * revision is bumped.
     */
    public static void endForRestore(WriteTransaction txn) {
        Bucket cluster = txn.root().bucket(SchemaBucket.CLUSTER.nameBytes());
        MemorySegment value = cluster == null ? null : cluster.get(ROW.getBytes(UTF_8));
        if (cluster != null && value != null) {
            HistoryId ended = parse(new String(value.toArray(ValueLayout.JAVA_BYTE), UTF_8));
            HistoryId next =
                    ended.isDrawn()
                            ? undrawn(Beginning.RESTORED, ended.id, /* index= */ 0, revision(txn))
                            : undrawn(
                                    Beginning.RESTORED,
                                    ended.parent,
                                    /* index= */ 0,
                                    ended.revision);
            cluster.put(ROW.getBytes(UTF_8), next.row().value().getBytes(UTF_8));
        }
    }

    private static long revision(WriteTransaction txn) {
        Bucket keys = txn.root().bucket(SchemaBucket.KEY.nameBytes());
        Bucket meta = txn.root().bucket(SchemaBucket.META.nameBytes());
        Cursor cursor = keys == null ? null : keys.cursor();
        MemorySegment compacted =
                meta == null ? null : meta.get(MetaKeys.scheduledCompactRevision());
        // A compaction may have removed the last revisions.
        return Math.max(
                cursor != null && cursor.last() ? RevisionKey.mainOf(cursor.keyBytes()) : 1,
                compacted == null ? 1 : RevisionKey.main(compacted, /* at= */ 0));
    }

    private static HistoryId parse(String value) {
        return JSON.fromJson(value, HistoryId.class);
    }

    /** The record that follows this one, and has no ID yet. */
    public HistoryId child(Beginning how) {
        return child(how, /* atIndex= */ 0);
    }

    /** The record that follows this one from a log index on, and has no ID yet. */
    public HistoryId child(Beginning how, long atIndex) {
        // Without an ID, this cluster has no backup, so the child differs from the same parent.
        return isDrawn()
                ? undrawn(how, id, atIndex, /* revision= */ 0)
                : undrawn(how, parent, atIndex, revision);
    }

    public ClusterRow row() {
        return new ClusterRow(ROW, JSON.toJson(this));
    }
}
