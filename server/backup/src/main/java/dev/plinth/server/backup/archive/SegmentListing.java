package dev.plinth.server.backup.archive;

import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Lists the <em>segments</em> of a backup, which are the folders in its target, and works out which
 * of them form a <em>history</em>, a series without a gap. Each segment has a <em>label</em> that
 * records where it starts, which segment it continues, and where other segments ended at that time.
 * This class caches what it has read, so seeing later changes needs a new instance. One thread.
 */
public final class SegmentListing {
    private final Archive archive;
    private final boolean skipsForbidden;
    private final Map<String, Segment> known = new HashMap<>();
    private @Nullable List<Segment> all;

    public SegmentListing(Archive archive) {
        this(archive, /* skipsForbidden= */ false);
    }

    private SegmentListing(Archive archive, boolean skipsForbidden) {
        this.archive = archive;
        this.skipsForbidden = skipsForbidden;
    }

    /**
     * Returns a listing without the segments that this process may not read, such as those of a
     * cluster that another Unix user runs. They must not stop a member's own backup. A restore must
     * not use this, because such a segment may have the newest state.
     */
    public static SegmentListing ofReadable(Archive archive) {
        return new SegmentListing(archive, /* skipsForbidden= */ true);
    }

    /**
     * Returns the segment with this name. If the target has no such folder, the segment is empty.
     */
    public Segment segment(String name) throws IOException {
        Segment segment = known.get(name);
        if (segment == null) {
            segment = new Segment(archive, name);
            known.put(name, segment);
        }
        return segment;
    }

    /** All segments, oldest first. */
    public List<Segment> segments() throws IOException {
        if (all == null) {
            List<Segment> found = new ArrayList<>();
            for (String name : archive.segments()) {
                try {
                    found.add(segment(name));
                } catch (AccessDeniedException e) {
                    if (!skipsForbidden) {
                        throw e;
                    }
                }
            }
            found.sort(Segment.OLDEST_FIRST);
            all = found;
        }
        return all;
    }

    /** The history that ends with a segment. */
    public BackupHistory history(Segment last) {
        return new BackupHistory(this, archive, last);
    }

    /** The histories that are not just the beginning of a newer one, oldest first. */
    public List<BackupHistory> histories() throws IOException {
        // A segment ends a history, unless another segment continues it from its very end.
        List<Segment> lastSegments = new ArrayList<>(segments());
        for (Segment segment : segments()) {
            SegmentLabel label = segment.label();
            String parent = label == null ? null : label.parent();
            if (label != null
                    && parent != null
                    && segment(parent).endIndex() <= label.start().index()) {
                lastSegments.remove(segment(parent));
            }
        }
        List<BackupHistory> histories = new ArrayList<>();
        for (Segment segment : List.copyOf(lastSegments)) {
            if (segment.end() == null || isRedundant(segment, lastSegments)) {
                lastSegments.remove(segment);
            } else {
                histories.add(history(segment));
            }
        }
        return histories;
    }

    /**
     * Whether a newer segment of the same history has all that this one has. That happens if a
     * deposed leader still adds changes to this segment, and the new leader stores the same changes
     * in the next one.
     *
     * <p>An older segment does not count, even if it is longer. It may need another key or lack
     * objects, because the new leader verifies only its own history. Nor does a history without a
     * full copy replace a history that has one.
     */
    private boolean isRedundant(Segment segment, List<Segment> others) throws IOException {
        for (Segment other : others) {
            if (history(other).name().equals(history(segment).name())
                    && Segment.OLDEST_FIRST.compare(other, segment) > 0
                    && supersedes(other, segment)
                    && (historyHasCopy(other) || !historyHasCopy(segment))) {
                return true;
            }
        }
        return false;
    }

    private boolean historyHasCopy(Segment last) throws IOException {
        return !history(last).latestCopies().isEmpty();
    }

    /**
     * Whether {@code later} came after {@code earlier} in the same cluster. That is so if {@code
     * earlier} has not grown since the label of {@code later} was written. This needs no clock,
     * because a running cluster keeps adding to its segment even while it is idle.
     */
    public boolean isSuccessor(Segment later, Segment earlier) throws IOException {
        SegmentLabel label = later.label();
        Long endIndexInLabel = label == null ? null : label.seen().get(earlier.name());
        return label != null
                && endIndexInLabel != null
                && earlier.mayBelongTo(label.cluster())
                && (earlier.endIndex() <= endIndexInLabel || endsBeforeNewHistory(earlier, label));
    }

    /**
     * Whether {@code later} starts a new history, and {@code earlier} ends before that start. If
     * {@code earlier} has grown meanwhile, that was then only a deposed leader's last upload. This
     * compares revisions and times too, because a restored cluster restarts its log indexes.
     */
    private static boolean endsBeforeNewHistory(Segment earlier, SegmentLabel later)
            throws IOException {
        Moment end = earlier.end();
        return end != null && later.parent() == null && end.mayPrecede(later.start());
    }

    /**
     * Whether the history of {@code later} has the last entry of {@code earlier}, and so all of its
     * log. Of two segments with the same end, only the newer one supersedes the other.
     */
    public boolean supersedes(Segment later, Segment earlier) throws IOException {
        Moment end = earlier.end();
        if (end == null) {
            return false;
        }
        boolean isFurther =
                later.endIndex() == end.index()
                        ? Segment.OLDEST_FIRST.compare(later, earlier) > 0
                        : later.endIndex() > end.index();
        return isFurther && history(later).contains(end);
    }
}
