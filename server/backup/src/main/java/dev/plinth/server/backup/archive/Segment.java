package dev.plinth.server.backup.archive;

import dev.plinth.server.state.cluster.HistoryId;
import java.io.IOException;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A folder in a backup's target, with full copies and changes that all come from one cluster's log.
 * Its <em>label</em> is an object that describes it. The copies and the end are read from the
 * target when they are first needed, and then cached. One thread.
 */
public final class Segment {
    /** The order of creation. Release 0.3 wrote no labels, so its segments are sorted by name. */
    public static final Comparator<Segment> OLDEST_FIRST =
            Comparator.comparingLong(Segment::number).thenComparing(Segment::name);

    private final Archive archive;
    private final String name;
    private @Nullable SegmentLabel label;
    private @Nullable String labelDamage;
    private @Nullable List<Copy> copies;
    private @Nullable Moment end;
    private boolean isEndKnown;

    Segment(Archive archive, String name) throws IOException {
        this.archive = archive;
        this.name = name;
        try {
            label = archive.label(name);
        } catch (BadObjectException e) {
            labelDamage = e.getMessage();
        }
    }

    public String name() {
        return name;
    }

    /** Null if release 0.3 has written the segment, or if the label is lost or damaged. */
    public @Nullable SegmentLabel label() {
        return label;
    }

    /** The history ID of the cluster that has written the segment; empty if it names none. */
    public String ownerId() {
        HistoryId owner = label == null ? null : label.owner();
        return owner == null ? "" : owner.id();
    }

    /** What is wrong with the label; null if it is intact or absent. */
    public @Nullable String labelDamage() {
        return labelDamage;
    }

    /** The segment's position in the order of creation, from its label; 0 without a label. */
    public long number() {
        return label == null ? 0 : label.number();
    }

    /**
     * Whether the segment may be from the cluster with this ID: its label says so, or it has no
     * label.
     */
    public boolean mayBelongTo(String cluster) {
        return label == null || label.cluster().equals(cluster);
    }

    /** The complete copies, oldest first. */
    public List<Copy> copies() throws IOException {
        if (copies == null) {
            copies = archive.copies(name);
        }
        return copies;
    }

    /**
     * Returns the moment at which the segment begins; null if it is empty. A segment that has a
     * copy and continues no other segment begins at the start of its first copy. Any other begins
     * just before its first change.
     */
    public @Nullable Moment first() throws IOException {
        if (!copies().isEmpty() && (label == null || label.parent() == null)) {
            return copies().getFirst().start();
        }
        if (label != null) {
            return label.start();
        }
        Delta firstDelta = archive.deltas(name, /* fromIndex= */ 0).next();
        return firstDelta == null ? null : firstDelta.after();
    }

    /**
     * Returns the moment at which the segment ends: the latest of its label's start, the end of its
     * last copy, and the end of its last delta. Null if it has none of them.
     */
    public @Nullable Moment end() throws IOException {
        if (!isEndKnown) {
            Moment known = label == null ? null : label.start();
            if (!copies().isEmpty()) {
                Moment copyEnd = copies().getLast().end();
                known = known == null || known.index() < copyEnd.index() ? copyEnd : known;
            }
            Delta lastDelta = archive.lastDelta(name, known == null ? 0 : known.index() + 1);
            end = lastDelta == null ? known : lastDelta.last();
            isEndKnown = true;
        }
        return end;
    }

    /** The index of {@link #end}; 0 if the segment is empty. */
    public long endIndex() throws IOException {
        Moment last = end();
        return last == null ? 0 : last.index();
    }
}
