package dev.plinth.server.backup.archive;

import dev.plinth.server.state.cluster.HistoryId;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * One history of a backup: a chain of segments (folders in the target) with the full copies and
 * changes of one log. An instance starts from the last segment, whose label names the segment
 * before it. It reads older segments only when a method needs them. One thread.
 */
public final class BackupHistory {
    /**
     * The part of a segment that belongs to a history.
     *
     * @param limit the moment at which the next segment takes over; null for the last segment.
     *     Whatever the segment has beyond that may come from another cluster
     */
    public record Stretch(Segment segment, @Nullable Moment limit) {
        /** Whether the entry with this index is not beyond the limit. */
        public boolean isWithinLimit(long index) {
            return limit == null || index <= limit.index();
        }

        /** The copies that belong to the history, oldest first. */
        public List<Copy> copies() throws IOException {
            return segment.copies().stream()
                    .filter(copy -> isWithinLimit(copy.end().index()))
                    .toList();
        }
    }

    /**
     * The part of a delta that belongs to a history.
     *
     * @param last the delta's last entry that belongs to the history
     */
    public record ClippedDelta(Delta delta, Moment last) {
        /** Whether the delta has the changes right after a moment. */
        public boolean continuesFrom(Moment at) {
            Moment after = delta.after();
            return last.index() > at.index()
                    && (after.index() < at.index() || after.isSameEntry(at));
        }
    }

    /**
     * An iterator over the deltas of the history: segment by segment, and within a segment in the
     * order of their last entries. It lists the target page by page.
     */
    public final class ClippedDeltas {
        private final Iterator<Stretch> stretches;
        private final long afterIndex;
        private Archive.Deltas deltas = () -> null;
        private @Nullable Moment limit;

        private ClippedDeltas(long afterIndex) throws IOException {
            this.stretches = stretchesAfter(afterIndex).iterator();
            this.afterIndex = afterIndex;
        }

        /** Returns the next delta; null after the last one. */
        public @Nullable ClippedDelta next() throws IOException {
            while (true) {
                Delta delta = deltas.next();
                if (delta == null) {
                    if (!stretches.hasNext()) {
                        return null;
                    }
                    Stretch stretch = stretches.next();
                    limit = stretch.limit();
                    deltas = archive.deltas(stretch.segment().name(), afterIndex + 1);
                } else if (limit == null || delta.last().index() <= limit.index()) {
                    return new ClippedDelta(delta, delta.last());
                } else if (delta.after().index() < limit.index()) {
                    // The delta reaches beyond the stretch, so only its beginning counts.
                    return new ClippedDelta(delta, limit);
                }
            }
        }
    }

    private final SegmentListing listing;
    private final Archive archive;
    private final Segment lastSegment;

    BackupHistory(SegmentListing listing, Archive archive, Segment lastSegment) {
        this.listing = listing;
        this.archive = archive;
        this.lastSegment = lastSegment;
    }

    public Segment lastSegment() {
        return lastSegment;
    }

    /**
     * Returns the history's name, which is that of its first segment, even if that segment has been
     * deleted. A cluster that was started from cloned data directories has the same name.
     */
    public String name() {
        SegmentLabel label = lastSegment.label();
        return label == null ? lastSegment.name() : label.history();
    }

    /** The newest label that names its owner; null if only releases up to 0.5.0 have written. */
    public @Nullable SegmentLabel ownedLabel() throws IOException {
        List<Stretch> found = listWithLastStretch();
        while (found.getFirst().segment().ownerId().isEmpty()) {
            if (!prependParent(found)) {
                return null;
            }
        }
        return found.getFirst().segment().label();
    }

    /** The cluster that has written the history; null if no label says so. */
    public @Nullable HistoryId owner() throws IOException {
        SegmentLabel label = ownedLabel();
        return label == null ? null : label.owner();
    }

    /** The ID of the {@link #owner}. A history without an owner has its name in that place. */
    public String ownerId() throws IOException {
        HistoryId owner = owner();
        return owner == null ? name() : owner.id();
    }

    /** For a keyspace, the history ID of its main store; empty if no label names one. */
    public String mainId() throws IOException {
        SegmentLabel label = ownedLabel();
        return label == null ? "" : label.mainId();
    }

    /** The ID of the cluster; empty if release 0.3 has written the history. */
    public String cluster() {
        SegmentLabel label = lastSegment.label();
        return label == null ? "" : label.cluster();
    }

    /** The first moment that the history has, even if it cannot be restored. */
    public Moment start() throws IOException {
        for (Stretch stretch : stretches()) {
            Moment first = stretch.segment().first();
            if (first != null) {
                return first;
            }
        }
        return end();
    }

    /** The last moment. Only for a history that is not empty. */
    public Moment end() throws IOException {
        return Objects.requireNonNull(lastSegment.end());
    }

    /** All stretches, oldest first. */
    public List<Stretch> stretches() throws IOException {
        return stretchesAfter(-1);
    }

    /** The stretches with the changes after an index, oldest first. */
    public List<Stretch> stretchesAfter(long index) throws IOException {
        List<Stretch> found = listWithLastStretch();
        while (startIndex(found.getFirst()) > index && prependParent(found)) {}
        return found;
    }

    private List<Stretch> listWithLastStretch() {
        return new ArrayList<>(List.of(new Stretch(lastSegment, /* limit= */ null)));
    }

    private static long startIndex(Stretch stretch) {
        SegmentLabel label = stretch.segment().label();
        return label == null ? 0 : label.start().index();
    }

    /**
     * Inserts the preceding stretch at the front of {@code found}. Returns false if there is none,
     * or if the labels form a cycle.
     */
    private boolean prependParent(List<Stretch> found) throws IOException {
        SegmentLabel label = found.getFirst().segment().label();
        String parent = label == null ? null : label.parent();
        if (label == null
                || parent == null
                || found.stream().anyMatch(each -> each.segment().name().equals(parent))) {
            return false;
        }
        found.addFirst(new Stretch(listing.segment(parent), label.start()));
        return true;
    }

    /** All complete copies, oldest first. */
    public List<Copy> copies() throws IOException {
        List<Copy> copies = new ArrayList<>();
        for (Stretch stretch : stretches()) {
            copies.addAll(stretch.copies());
        }
        return copies;
    }

    /** The copies of the newest segment that has any, oldest first. */
    public List<Copy> latestCopies() throws IOException {
        List<Stretch> found = listWithLastStretch();
        while (found.getFirst().copies().isEmpty() && prependParent(found)) {}
        return found.getFirst().copies();
    }

    /** The deltas with changes after an index. */
    public ClippedDeltas deltasAfter(long afterIndex) throws IOException {
        return new ClippedDeltas(afterIndex);
    }

    /**
     * Returns the last moment that the deltas lead to from {@code from} without a gap. It only
     * looks at the names of the deltas, not at their content.
     *
     * @param isUsable is asked about each delta that would lead further
     */
    public Moment lastReachable(Moment from, Predicate<Delta> isUsable) throws IOException {
        Moment at = from;
        ClippedDeltas deltas = deltasAfter(from.index());
        for (ClippedDelta clipped = deltas.next(); clipped != null; clipped = deltas.next()) {
            if (clipped.continuesFrom(at) && isUsable.test(clipped.delta())) {
                at = clipped.last();
            }
        }
        return at;
    }

    /**
     * Whether an entry is provably in this history. This may have to read a delta, and returns
     * false if that is damaged or needs another key.
     */
    public boolean contains(Moment wanted) throws IOException {
        if (wanted.index() > lastSegment.endIndex()) {
            return false;
        }
        ClippedDeltas deltas = deltasAfter(wanted.index() - 1);
        ClippedDelta clipped = deltas.next();
        if (clipped == null || clipped.delta().after().index() > wanted.index()) {
            return false;
        }
        if (clipped.last().isSameEntry(wanted) || clipped.delta().after().isSameEntry(wanted)) {
            return true;
        }
        String name = clipped.delta().name();
        try {
            return RecordFormat.entries(name, archive.read(name)).stream()
                    .anyMatch(entry -> entry.moment().isSameEntry(wanted));
        } catch (BadObjectException | WrongKeyException _) {
            return false;
        }
    }
}
