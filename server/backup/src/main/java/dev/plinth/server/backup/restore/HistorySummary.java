package dev.plinth.server.backup.restore;

import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.BackupHistory;
import dev.plinth.server.backup.archive.BackupHistory.ClippedDelta;
import dev.plinth.server.backup.archive.Copy;
import dev.plinth.server.backup.archive.Moment;
import dev.plinth.server.backup.archive.Segment;
import dev.plinth.server.backup.archive.SegmentLabel;
import dev.plinth.server.backup.archive.SegmentListing;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;

/**
 * Says which periods of a backup's history can be restored, and which objects are missing or
 * damaged.
 *
 * @param spans the periods in which every moment can be restored, oldest first
 * @param problems missing and damaged objects that a restore may need
 * @param bytes the stored size of the history
 */
public record HistorySummary(List<Span> spans, List<String> problems, long bytes) {
    /** The maximum number of times that {@link #of} lists the backup's objects. */
    private static final int LISTINGS_MAX = 4;

    /**
     * A period in which every moment can be restored, with the number of its usable full copies.
     */
    public record Span(Moment first, Moment last, int copies) {}

    /**
     * Makes the summary from the names of a history's objects.
     *
     * @param check what reading the objects has shown; {@link ContentCheck#NONE} if they were not
     *     read
     */
    public static HistorySummary of(Archive archive, BackupHistory history, ContentCheck check)
            throws IOException {
        // A member may be deleting what has expired. An object only counts as missing if two
        // listings in a row lack it.
        HistorySummary summary = listAndSummarize(archive, history, check);
        for (int listings = 1;
                listings < LISTINGS_MAX && !summary.problems().isEmpty();
                listings++) {
            HistorySummary before = summary;
            summary = listAndSummarize(archive, history, check);
            if (summary.problems().equals(before.problems())) {
                break;
            }
        }
        return summary;
    }

    private static HistorySummary listAndSummarize(
            Archive archive, BackupHistory earlierView, ContentCheck check) throws IOException {
        SegmentListing listing = new SegmentListing(archive);
        BackupHistory history = listing.history(listing.segment(earlierView.lastSegment().name()));
        // The copies are listed first, because a member may be writing: it stores the object that
        // completes a copy after the copy's content.
        List<Copy> copies = history.copies();
        List<String> problems = new ArrayList<>();
        Set<String> stored = new HashSet<>();
        long bytes = 0;
        for (BackupHistory.Stretch stretch : history.stretches()) {
            String damage = stretch.segment().labelDamage();
            if (damage != null) {
                problems.add(damage);
            }
            for (Archive.Part part : archive.parts(stretch.segment().name())) {
                stored.add(part.name());
                bytes += part.bytes();
            }
        }
        List<Copy> usableCopies = new ArrayList<>();
        for (Copy copy : copies) {
            if (isUsable(copy, stored, check, problems)) {
                usableCopies.add(copy);
            }
        }
        Coverage listed = new Coverage();
        Coverage usable = new Coverage();
        List<ClippedDelta> damaged = new ArrayList<>();
        BackupHistory.ClippedDeltas deltas = history.deltasAfter(firstIndex(copies));
        for (ClippedDelta clipped = deltas.next(); clipped != null; clipped = deltas.next()) {
            String name = clipped.delta().name();
            bytes += clipped.delta().bytes();
            listed.add(clipped);
            if (check.damaged().containsKey(name)) {
                damaged.add(clipped);
            } else if (!check.undecryptable().containsKey(name)) {
                usable.add(clipped);
            }
        }
        // A damaged delta is only a problem if the usable deltas do not cover its changes.
        // after() is the delta's exclusive start: the moment before its first change.
        for (ClippedDelta clipped : damaged) {
            if (usable.lastReachable(clipped.delta().after()).index() < clipped.last().index()) {
                problems.add(Objects.requireNonNull(check.damaged().get(clipped.delta().name())));
            }
        }
        if (!copies.isEmpty()) {
            findGaps(history, copies, listed, problems);
        }
        return new HistorySummary(spans(usableCopies, usable), problems, bytes);
    }

    /**
     * Returns the index at which the oldest copy began. No restore needs the changes up to there.
     */
    static long firstIndex(List<Copy> copies) {
        return copies.stream().mapToLong(copy -> copy.start().index()).min().orElse(0);
    }

    /**
     * Whether all parts of a copy are stored and readable. Adds the missing and damaged ones to
     * {@code problems}.
     */
    private static boolean isUsable(
            Copy copy, Set<String> stored, ContentCheck check, List<String> problems) {
        boolean isUsable = true;
        for (String name : copy.partNames()) {
            String problem =
                    stored.contains(name) ? check.damaged().get(name) : name + " is missing";
            if (problem != null) {
                problems.add(problem);
            }
            isUsable &= problem == null && !check.undecryptable().containsKey(name);
        }
        return isUsable;
    }

    /**
     * Finds the restorable periods. Each begins at the end of a copy, and lasts as long as the
     * deltas continue without a gap.
     */
    private static List<Span> spans(List<Copy> copies, Coverage deltas) {
        List<Span> spans = new ArrayList<>();
        for (Copy copy : copies) {
            if (!spans.isEmpty() && copy.end().index() <= spans.getLast().last().index()) {
                Span span = spans.removeLast();
                spans.add(new Span(span.first(), span.last(), span.copies() + 1));
                continue;
            }
            Moment last = deltas.lastReachable(copy.start());
            if (last.index() >= copy.end().index()) {
                spans.add(new Span(copy.end(), last, /* copies= */ 1));
            }
        }
        return spans;
    }

    /** Adds a line to {@code problems} for each period of missing changes since the oldest copy. */
    private static void findGaps(
            BackupHistory history, List<Copy> copies, Coverage deltas, List<String> problems)
            throws IOException {
        // The search for gaps ends at `to`, the latest moment that the history is known to reach:
        // the end of the listed deltas or of the newest copy, or the start of the last segment.
        // Do not use the history's end, because it may have moved on since the deltas were listed.
        Moment to = deltas.endOrAtLeast(copies.getLast().end());
        SegmentLabel label = history.lastSegment().label();
        to = label != null && label.start().index() > to.index() ? label.start() : to;
        for (Coverage.Period gap : deltas.gaps(copies.getFirst().start(), to)) {
            if (!isCausedByExpiry(history, gap)) {
                problems.add(
                        "%s lacks the changes from %s to %s"
                                .formatted(history.name(), gap.after(), gap.last()));
            }
        }
    }

    /**
     * Whether a gap is no loss, because expiry has deleted those changes. Such a gap begins at the
     * start of a segment, and ends no later than the start of that segment's oldest copy.
     *
     * <p>Expiry usually deletes the preceding segment too, so no gap shows. It keeps that segment
     * if it belongs to another cluster, or if the leader runs release 0.3.
     */
    private static boolean isCausedByExpiry(BackupHistory history, Coverage.Period gap)
            throws IOException {
        Segment segment = history.stretchesAfter(gap.after().index()).getFirst().segment();
        SegmentLabel label = segment.label();
        return label != null
                && label.parent() != null
                && label.start().isSameEntry(gap.after())
                && !segment.copies().isEmpty()
                && gap.last().index() <= segment.copies().getFirst().start().index();
    }
}
