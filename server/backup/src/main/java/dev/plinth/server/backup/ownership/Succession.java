package dev.plinth.server.backup.ownership;

import dev.plinth.server.backup.archive.BackupHistory;
import dev.plinth.server.backup.archive.Ids;
import dev.plinth.server.backup.archive.Lineage;
import dev.plinth.server.backup.archive.Moment;
import dev.plinth.server.backup.archive.Segment;
import dev.plinth.server.backup.archive.SegmentLabel;
import dev.plinth.server.backup.archive.SegmentListing;
import dev.plinth.server.state.cluster.HistoryId;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Says how the segments (folders) and the histories of a backup follow each other. A cluster's
 * <em>past</em> is what it has written itself, and only that may expire. A history is
 * <em>replaced</em> if a later one has taken its place as the newest state, which a restored
 * cluster does too. One thread.
 */
public final class Succession {
    private final SegmentListing listing;

    public Succession(SegmentListing listing) {
        this.listing = listing;
    }

    /** Returns the last segment of a history, and the earlier ones that its cluster has written. */
    public Set<Segment> past(BackupHistory history) throws IOException {
        return past(history.lastSegment(), history.ownerId());
    }

    /**
     * Returns a segment, and the earlier ones that its cluster has written. It leaves out a segment
     * to which a clone still adds.
     *
     * @param ownerId the history ID of that cluster
     */
    public Set<Segment> past(Segment last, String ownerId) throws IOException {
        List<Segment> others = new ArrayList<>(listing.segments());
        others.removeIf(each -> each.equals(last) || !mayBeOf(each, ownerId));
        List<Segment> past = new ArrayList<>(List.of(last));
        for (int i = 0; i < past.size(); i++) {
            for (Segment other : List.copyOf(others)) {
                if (isPredecessor(other, past.get(i))
                        && !isUnrelated(other, past.get(i), ownerId)) {
                    others.remove(other);
                    past.add(other);
                }
            }
        }
        // A deposed leader may have added to a segment, or begun one, after the next label was
        // written.
        String cluster = listing.history(last).cluster();
        for (Segment other : others) {
            if (other.mayBelongTo(cluster) && listing.supersedes(last, other)) {
                past.add(other);
            }
        }
        return new LinkedHashSet<>(past);
    }

    private static boolean mayBeOf(Segment segment, String ownerId) {
        return segment.ownerId().isEmpty() || segment.ownerId().equals(ownerId);
    }

    /**
     * Whether only the lack of labels links a segment to one from before its cluster had the ID.
     * The later one has then lost its label, and the earlier one may be from a deleted keyspace.
     */
    private static boolean isUnrelated(Segment earlier, Segment later, String ownerId) {
        return later.label() == null
                && !ownerId.isEmpty()
                && Ids.isOlder(earlier.name(), ownerId)
                && !Ids.isOlder(later.name(), ownerId);
    }

    /** Whether the cluster of {@code later} has written {@code earlier}, and then left it. */
    private boolean isPredecessor(Segment earlier, Segment later) throws IOException {
        SegmentLabel label = later.label();
        if (label == null) {
            return earlier.label() == null && endsBefore(earlier, later.first());
        }
        if (label.owner() != null) {
            // The label names only the newest segments.
            return label.seen().containsKey(earlier.name())
                    ? listing.isSuccessor(later, earlier)
                    : earlier.ownerId().equals(later.ownerId())
                            && earlier.mayBelongTo(label.cluster())
                            && endsBefore(earlier, label.start());
        }
        // Up to release 0.5.0, a label also names the segments of a lost cluster with the same ID.
        // So the later segment must look like the same log.
        Moment end = earlier.end();
        return listing.isSuccessor(later, earlier)
                && (listing.history(earlier).name().equals(label.history())
                        || (label.parent() == null
                                && end != null
                                && end.index() < label.start().index()
                                && end.revision() <= label.start().revision()));
    }

    private static boolean endsBefore(Segment segment, @Nullable Moment start) throws IOException {
        Moment end = segment.end();
        return end != null && start != null && end.mayPrecede(start);
    }

    /**
     * Whether one history has taken the place of another.
     *
     * @param isKeyspace whether the backup is known to be that of a keyspace
     */
    public boolean replaces(BackupHistory later, BackupHistory earlier, boolean isKeyspace)
            throws IOException {
        Segment last = earlier.lastSegment();
        if (later.lastSegment().equals(last)) {
            return false;
        }
        HistoryId owner = later.owner();
        Long replacedAt = owner == null ? null : owner.replaces().get(last.name());
        if (replacedAt != null && last.endIndex() <= replacedAt) {
            return true;
        }
        for (BackupHistory.Stretch stretch : later.stretches()) {
            Segment segment = stretch.segment();
            if (owner == null
                    ? listing.isSuccessor(segment, last) && !hasStartedEmptyAfter(later, earlier)
                    : mayBeOf(last, owner.id()) && isPredecessor(last, segment)) {
                return true;
            }
        }
        // Release 0.3 wrote no labels, so only the moments can show the order of its histories.
        boolean isUnlabelled = later.cluster().isEmpty() || earlier.cluster().isEmpty();
        return (isUnlabelled && owner == null && earlier.end().mayPrecede(later.start()))
                || isLaterGroup(later, earlier, isKeyspace)
                || listing.supersedes(later.lastSegment(), last);
    }

    /** Whether a history without an owner began with an empty store, after one that had keys. */
    private boolean hasStartedEmptyAfter(BackupHistory later, BackupHistory earlier)
            throws IOException {
        SegmentLabel first = listing.segment(later.name()).label();
        return first != null
                && first.start().revision() == 1
                && earlier.end().revision() > 1
                && !earlier.name().equals(later.name());
    }

    /**
     * Whether a restore has given the later history another cluster ID, and nothing else links it.
     */
    private static boolean isLaterGroup(
            BackupHistory later, BackupHistory earlier, boolean isKeyspace) throws IOException {
        if (later.cluster().equals(earlier.cluster())
                || !Lineage.isSame(later.cluster(), earlier.cluster())
                || later.lastSegment().number() <= earlier.lastSegment().number()) {
            return false;
        }
        SegmentLabel label = later.ownedLabel();
        if (label == null) {
            // A main store may keep running beside a trial restore of it.
            return isKeyspace
                    || earlier.end().millis() <= later.start().millis() + Moment.SKEW_MILLIS;
        }
        // Within one cluster, only one group of a keyspace is active, whatever the earlier one has
        // uploaded last.
        return label.main() != null
                && (label.mainId().isEmpty()
                        || earlier.mainId().isEmpty()
                        || label.mainId().equals(earlier.mainId()));
    }

    /**
     * Whether a history in a keyspace's folder stems from the same cluster as a label, but from
     * another raft group. That is the keyspace before a restore, or a deleted one with its name.
     */
    public static boolean isEarlierGroup(BackupHistory history, SegmentLabel label)
            throws IOException {
        return !label.mainId().isEmpty()
                && label.mainId().equals(history.mainId())
                && !label.cluster().equals(history.cluster());
    }

    /** Whether a history is one of those that the state of {@code child} came from. */
    public static boolean isParent(BackupHistory history, HistoryId child) throws IOException {
        return history.ownerId().equals(child.parent()) || history.name().equals(child.parent());
    }

    /**
     * Says which writes of its parent a cluster lacks, as in "lacks the revisions 5 to 9"; null if
     * it lacks none, or if the history is not a parent that it has replaced.
     */
    public static @Nullable String describeLoss(HistoryId child, BackupHistory history)
            throws IOException {
        long last = history.end().revision();
        if (!child.replaces().containsKey(history.lastSegment().name())
                || !isParent(history, child)
                || last <= Math.max(1, child.revision())) {
            return null;
        }
        return child.revision() == 0
                ? "may lack writes up to revision " + last
                : "lacks the revisions " + (child.revision() + 1) + " to " + last;
    }
}
