package dev.plinth.server.state.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.WriteTransaction;
import dev.plinth.raft.Entry;
import dev.plinth.server.state.apply.ClusterRow;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Says which part of a backup this cluster has written. The backup's leader draws the ID, and sends
 * it through the log as a {@link ClusterRow}. A restore, and a forced start that removes members,
 * end the history: its ID becomes the parent, and the next leader draws a new one.
 *
 * @param id empty until a leader has drawn it. Neither ID contains a space
 * @param parent the history that the cluster's state came from; empty if there is none
 */
public record HistoryId(String id, String parent, Beginning beginning) {
    private static final String ROW = "plinthHistory";

    /** How a cluster got the state with which its history begins. */
    public enum Beginning {
        FOUNDED,
        RESTORED,
        FORCED
    }

    /** The history in the database; null if no leader has ever stored one. */
    public static @Nullable HistoryId read(Backend backend) {
        String value = ClusterRow.read(backend, ROW);
        return value == null ? null : parse(value);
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

    /** Ends the history in a database that is being restored, if it has one. */
    public static void endForRestore(WriteTransaction txn) {
        Bucket cluster = txn.root().bucket(SchemaBucket.CLUSTER.nameBytes());
        MemorySegment value = cluster == null ? null : cluster.get(ROW.getBytes(UTF_8));
        if (value != null) {
            parse(new String(value.toArray(ValueLayout.JAVA_BYTE), UTF_8))
                    .child(Beginning.RESTORED)
                    .writeTo(txn);
        }
    }

    private static HistoryId parse(String value) {
        // A later release may add further parts.
        String[] parts = value.split(" ", -1);
        return new HistoryId(parts[1], parts[2], Beginning.valueOf(parts[0]));
    }

    /** The history that follows this one, and has no ID yet. */
    public HistoryId child(Beginning how) {
        return new HistoryId(/* id= */ "", id.isEmpty() ? parent : id, how);
    }

    public ClusterRow row() {
        return new ClusterRow(ROW, beginning + " " + id + " " + parent);
    }

    /** Stores this history in the database of a member that does not run. */
    public void writeTo(WriteTransaction txn) {
        txn.createBucketIfMissing(SchemaBucket.CLUSTER.nameBytes())
                .put(ROW.getBytes(UTF_8), row().value().getBytes(UTF_8));
    }
}
