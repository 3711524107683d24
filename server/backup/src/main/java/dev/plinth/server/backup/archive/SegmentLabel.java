package dev.plinth.server.backup.archive;

import dev.plinth.server.state.cluster.HistoryId;
import java.util.Collections;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The label of a segment, which is one folder of a backup. It says which cluster has written the
 * segment, and which segment comes before it. The label is never encrypted, so that a member or a
 * tool without the key can still list the backup.
 *
 * @param history the name of the segment's history, which is the name of that history's first
 *     segment
 * @param cluster the cluster's ID in hexadecimal
 * @param number orders the segments: each new label gets a higher number than all labels in the
 *     backup's target
 * @param key the ID of the key that encrypts all objects after {@code start}; empty without
 *     encryption
 * @param parent the segment with the changes up to {@code start}; null if a history begins here
 * @param start the moment after which this segment's changes begin
 * @param own an entry that the label's writer has proposed just before it wrote the label. No other
 *     cluster has that entry
 * @param seen the newest earlier segments of this cluster by name, each with the index at which it
 *     ended when this label was written. If one has grown since, a clone still runs. A label
 *     without an owner names all segments with the same cluster ID
 * @param owner which cluster has written the segment; null if a release up to 0.5.0 has
 * @param main in a keyspace's backup, the history ID of the main store; empty if that had none yet.
 *     Null in the main store's backup, and without an owner
 */
public record SegmentLabel(
        String history,
        String cluster,
        long number,
        String key,
        @Nullable String parent,
        Moment start,
        Moment own,
        Map<String, Long> seen,
        @Nullable HistoryId owner,
        @Nullable String main) {
    /** Checks the fields, because they may come from a file. */
    public SegmentLabel {
        Ids.requireSegment(history);
        if (!cluster.matches("[0-9a-f]{1,16}") || !key.matches("([0-9a-f]{8})?")) {
            throw new IllegalArgumentException("expected IDs in hexadecimal");
        }
        if (parent != null) {
            Ids.requireSegment(parent);
        }
        Objects.requireNonNull(start);
        Objects.requireNonNull(own);
        // Map.copyOf rejects nulls, and the TreeMap fixes the order in the JSON.
        seen = Collections.unmodifiableMap(new TreeMap<>(Map.copyOf(seen)));
    }

    /** The main store's history ID, in a keyspace's backup; empty if the label names none. */
    public String mainId() {
        return Objects.requireNonNullElse(main, "");
    }

    public static String objectName(String segment) {
        return segment + "/label";
    }
}
