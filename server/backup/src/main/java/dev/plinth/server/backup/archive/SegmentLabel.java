package dev.plinth.server.backup.archive;

import java.util.Collections;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The object that says which cluster has written a segment of the backup, and which segment it
 * continues. It is never encrypted, so that a member or a tool without the key can still tell what
 * there is.
 *
 * @param history the name of the history: that of its first segment
 * @param cluster the cluster's ID in hexadecimal
 * @param number higher than that of each label that the target had before
 * @param key the ID of the key of all objects after {@code start}; empty without encryption
 * @param parent the segment with the changes up to {@code start}; null if a history begins here
 * @param own an entry that the label's writer has just proposed. No other cluster has it
 * @param seen the newest other segments, each with the index at which it ended then. One that has
 *     grown since is not the past of this one
 */
public record SegmentLabel(
        String history,
        String cluster,
        long number,
        String key,
        @Nullable String parent,
        Moment start,
        Moment own,
        Map<String, Long> seen) {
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
        seen = Collections.unmodifiableMap(new TreeMap<>(Map.copyOf(seen)));
    }

    public static String name(String segment) {
        return segment + "/label";
    }
}
