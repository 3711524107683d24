package dev.plinth.server.backup.restore;

import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.BackupHistory;
import dev.plinth.server.backup.archive.BackupHistory.Link;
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
    /** How often the target is listed at most. */
    private static final int LOOKS_MAX = 4;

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
        HistorySummary summary = look(archive, history, check);
        for (int looks = 1; looks < LOOKS_MAX && !summary.problems().isEmpty(); looks++) {
            HistorySummary before = summary;
            summary = look(archive, history, check);
            if (summary.problems().equals(before.problems())) {
                break;
            }
        }
        return summary;
    }

    private static HistorySummary look(Archive archive, BackupHistory seen, ContentCheck check)
            throws IOException {
        SegmentListing listing = new SegmentListing(archive);
        BackupHistory history = listing.history(listing.segment(seen.last().name()));
        // The copies are listed first, because a member may be writing: it stores the object that
        // completes a copy after the copy's content.
        List<Copy> copies = history.copies();
        List<String> problems = new ArrayList<>();
        Set<String> stored = new HashSet<>();
        long bytes = 0;
        for (BackupHistory.Stretch stretch : history.stretches()) {
            String damage = stretch.segment().damage();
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
        List<Link> damaged = new ArrayList<>();
        BackupHistory.Links links = history.links(firstIndex(copies));
        for (Link link = links.next(); link != null; link = links.next()) {
            String name = link.delta().name();
            bytes += link.delta().bytes();
            listed.add(link);
            if (check.damaged().containsKey(name)) {
                damaged.add(link);
            } else if (!check.locked().containsKey(name)) {
                usable.add(link);
            }
        }
        for (Link link : damaged) {
            if (usable.reach(link.delta().after()).index() < link.last().index()) {
                problems.add(Objects.requireNonNull(check.damaged().get(link.delta().name())));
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
            isUsable &= problem == null && !check.locked().containsKey(name);
        }
        return isUsable;
    }

    private static List<Span> spans(List<Copy> copies, Coverage deltas) {
        List<Span> spans = new ArrayList<>();
        for (Copy copy : copies) {
            if (!spans.isEmpty() && copy.ready().index() <= spans.getLast().last().index()) {
                Span span = spans.removeLast();
                spans.add(new Span(span.first(), span.last(), span.copies() + 1));
                continue;
            }
            Moment last = deltas.reach(copy.start());
            if (last.index() >= copy.ready().index()) {
                spans.add(new Span(copy.ready(), last, /* copies= */ 1));
            }
        }
        return spans;
    }

    /** Adds a line to {@code problems} for each period of missing changes since the oldest copy. */
    private static void findGaps(
            BackupHistory history, List<Copy> copies, Coverage deltas, List<String> problems)
            throws IOException {
        // Do not use the history's end, because it may have moved on since the deltas were listed.
        Moment to = deltas.last(copies.getLast().ready());
        SegmentLabel label = history.last().label();
        to = label != null && label.start().index() > to.index() ? label.start() : to;
        for (Coverage.Period gap : deltas.gaps(copies.getFirst().start(), to)) {
            if (!hasExpired(history, gap)) {
                problems.add(
                        "%s lacks the changes from %s to %s"
                                .formatted(history.name(), gap.after(), gap.last()));
            }
        }
    }

    /**
     * Whether a gap is no loss, because it only spans a segment's changes before its oldest copy.
     * Those may expire while the segment before it stays, if that segment belongs to another
     * cluster, or if release 0.3 leads.
     */
    private static boolean hasExpired(BackupHistory history, Coverage.Period gap)
            throws IOException {
        Segment segment = history.since(gap.after().index()).getFirst().segment();
        SegmentLabel label = segment.label();
        return label != null
                && label.parent() != null
                && label.start().isSameEntry(gap.after())
                && !segment.copies().isEmpty()
                && gap.last().index() <= segment.copies().getFirst().start().index();
    }
}
