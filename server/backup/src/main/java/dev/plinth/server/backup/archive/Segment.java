package dev.plinth.server.backup.archive;

import java.io.IOException;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A folder in a backup's target, with full copies and changes that all come from one cluster's log.
 * It asks the target for each fact once, when that is first needed. One thread.
 */
public final class Segment {
    /** The order of creation. Release 0.3 wrote no labels, so its segments go by their names. */
    public static final Comparator<Segment> OLDEST_FIRST =
            Comparator.comparingLong(Segment::number).thenComparing(Segment::name);

    private final Archive archive;
    private final String name;
    private @Nullable SegmentLabel label;
    private @Nullable String damage;
    private @Nullable List<Copy> copies;
    private @Nullable Moment end;
    private boolean isEndKnown;

    Segment(Archive archive, String name) throws IOException {
        this.archive = archive;
        this.name = name;
        try {
            label = archive.label(name);
        } catch (BadObjectException e) {
            damage = e.getMessage();
        }
    }

    public String name() {
        return name;
    }

    /** Null if release 0.3 has written the segment, or if the label is lost or damaged. */
    public @Nullable SegmentLabel label() {
        return label;
    }

    /** What is wrong with the label; null if it is intact or absent. */
    public @Nullable String damage() {
        return damage;
    }

    /** The number in the label; 0 without one. */
    public long number() {
        return label == null ? 0 : label.number();
    }

    /**
     * Whether the segment may be from the cluster with this ID: its label says so, or it has no
     * label.
     */
    public boolean mayBeOf(String cluster) {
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
     * Returns the moment at which the segment begins; null if it is empty. That is the start of its
     * first copy if it continues no other segment and has a copy, and otherwise the moment before
     * its first change.
     */
    public @Nullable Moment first() throws IOException {
        if (!copies().isEmpty() && (label == null || label.parent() == null)) {
            return copies().getFirst().start();
        }
        if (label != null) {
            return label.start();
        }
        Delta first = archive.deltas(name, /* fromIndex= */ 0).next();
        return first == null ? null : first.after();
    }

    /**
     * Returns the moment at which the segment ends: the latest of its label's start, the end of its
     * last copy, and the end of its last delta. Null if it has none of them.
     */
    public @Nullable Moment end() throws IOException {
        if (!isEndKnown) {
            Moment known = label == null ? null : label.start();
            if (!copies().isEmpty()) {
                Moment ready = copies().getLast().ready();
                known = known == null || known.index() < ready.index() ? ready : known;
            }
            Delta last = archive.lastDelta(name, known == null ? 0 : known.index() + 1);
            end = last == null ? known : last.last();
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
