package dev.plinth.server.backup;

import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.BackupHistory;
import dev.plinth.server.backup.archive.Copy;
import dev.plinth.server.backup.archive.CopyDraft;
import dev.plinth.server.backup.archive.Delta;
import dev.plinth.server.backup.archive.Ids;
import dev.plinth.server.backup.archive.Moment;
import dev.plinth.server.backup.archive.Segment;
import dev.plinth.server.backup.archive.SegmentLabel;
import dev.plinth.server.backup.archive.SegmentListing;
import dev.plinth.server.backup.ownership.Succession;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Lists a backup's target once, and works out which objects can be deleted, because no restore
 * within the retention needs them. {@link Retention} deletes them.
 *
 * <p>A <em>segment</em> is a folder with full copies and changes of one cluster. Its <em>label</em>
 * says which cluster wrote it, and which segments that cluster had seen. A <em>history</em> is a
 * chain of segments, and a <em>stretch</em> is the part of a segment that belongs to a history. A
 * copy is stored in parts, and a <em>draft</em> describes a copy that is not finished. A
 * <em>run</em> is the parts that one member wrote in a row, so a copy that was resumed has several.
 *
 * <p>If a copy is kept, so are all changes since its start. The object that marks a copy as
 * complete is deleted before its parts, so an interruption leaves no copy that looks complete but
 * is not. A cluster deletes only the segments that it has written itself. Even an idle cluster
 * uploads a <em>heartbeat</em> at regular intervals.
 */
final class Expiry {
    /**
     * How long a keyspace's earlier raft group must have written nothing before its segments are
     * deleted, unless the retention is longer. A clone keeps the segments that it needs for as
     * long.
     */
    private static final long GRACE_MILLIS = TimeUnit.DAYS.toMillis(30);

    /**
     * For this many heartbeat intervals, objects without a complete copy may belong to a copy that
     * another member is making.
     */
    private static final int ABANDONED_AFTER_HEARTBEATS = 60;

    /** A lazy iterator over the names of objects to delete. */
    interface Names {
        /** Returns the next name; null after the last one. */
        @Nullable String next() throws IOException;
    }

    private final WriterSession session;
    private final Archive archive;
    private final BackupContext context;
    private final SegmentListing listing;
    private final long nowMillis;
    private final long steadyMillis;
    private final long abandonedBeforeMillis;

    /**
     * @param steadyMillis for how long the clock is known to have run without a jump
     */
    Expiry(WriterSession session, Archive archive, BackupContext context, long steadyMillis) {
        this.session = session;
        this.archive = archive;
        this.context = context;
        this.listing = SegmentListing.ofReadable(archive);
        this.nowMillis = context.clock().wallMillis();
        this.steadyMillis = steadyMillis;
        this.abandonedBeforeMillis =
                nowMillis - context.pace().heartbeatsToMillis(ABANDONED_AFTER_HEARTBEATS);
    }

    /**
     * Returns the objects to delete, in the order of their deletion.
     *
     * @param copyInProgress the copy that this member is making, if any
     */
    List<Names> plan(@Nullable CopyDraft copyInProgress) throws IOException {
        Segment own = listing.segment(session.segment);
        session.requireSegmentStillExists(own.label());
        Set<Segment> past = new Succession(listing).past(own, session.owner.id());
        long retentionStartMillis = retentionStartMillis(past);
        List<Segment> managed = managedSegments(own, past, retentionStartMillis);
        Set<Copy> kept = copiesToKeep(managed, own, retentionStartMillis);
        WriterSession.CheckResult lastCheck = session.lastCheck;
        Copy usable = lastCheck == null ? newestUsableCopy(listing.history(own)) : lastCheck.copy();
        if (usable != null) {
            kept.add(usable);
        }
        Set<String> neededRuns = new HashSet<>();
        kept.forEach(copy -> copy.runs().forEach(run -> neededRuns.add(run.id())));
        if (copyInProgress != null) {
            neededRuns.add(copyInProgress.id());
            copyInProgress.earlier().forEach(run -> neededRuns.add(run.id()));
        }
        Set<String> finishedRuns = new HashSet<>();
        List<String> expiredCopies = new ArrayList<>();
        for (Segment segment : managed) {
            for (Copy copy : segment.copies()) {
                copy.runs().forEach(run -> finishedRuns.add(run.id()));
                if (!kept.contains(copy)) {
                    expiredCopies.add(copy.name());
                    context.log()
                            .info(
                                    "a full copy has expired",
                                    "history",
                                    listing.history(segment).name(),
                                    "copy",
                                    copy.lastRun().id());
                }
            }
        }
        List<Names> plan = new ArrayList<>(List.of(namesOf(expiredCopies)));
        Map<String, Long> neededAfterIndexes =
                neededAfterIndexBySegment(managed, own, kept, copyInProgress);
        for (Segment segment : managed) {
            // This is null if no restore needs the segment. The whole segment is then deleted, with
            // its label last. The exception is a new segment, whose first copy may be in progress.
            Long afterIndex = neededAfterIndexes.get(segment.name());
            boolean mayHaveCopyInProgress =
                    segment.copies().isEmpty() && endMillis(segment) > abandonedBeforeMillis;
            if (afterIndex != null || !mayHaveCopyInProgress) {
                plan.add(namesOf(leftovers(segment.name(), neededRuns, finishedRuns)));
                plan.add(
                        deltasUpTo(
                                segment.name(), afterIndex == null ? Long.MAX_VALUE : afterIndex));
            }
            if (afterIndex == null
                    && !mayHaveCopyInProgress
                    && (segment.label() != null || segment.labelDamage() != null)) {
                plan.add(namesOf(List.of(SegmentLabel.objectName(segment.name()))));
            }
        }
        return plan;
    }

    /**
     * The time from which on the backup must be restorable. A clock that is ahead would make all of
     * it look old. So apart from the time that this member has seen pass, the time between two of
     * the cluster's copies counts for at most one interval of the schedule.
     */
    private long retentionStartMillis(Set<Segment> past) throws IOException {
        NavigableSet<Long> times = new TreeSet<>();
        for (Segment segment : past) {
            segment.copies().forEach(copy -> times.add(copy.end().millis()));
        }
        long seenMillis = Math.min(steadyMillis, context.schedule().retentionMillis());
        long leftMillis = context.schedule().retentionMillis() - seenMillis;
        long atMillis = nowMillis - seenMillis;
        for (long copyMillis : times.headSet(atMillis, /* inclusive= */ false).descendingSet()) {
            long gapMillis =
                    Math.min(atMillis - copyMillis, context.schedule().copyIntervalMillis());
            if (gapMillis >= leftMillis) {
                break;
            }
            leftMillis -= gapMillis;
            atMillis = copyMillis;
        }
        return atMillis - leftMillis;
    }

    /** The segments that this cluster's retention applies to, oldest first. */
    private List<Segment> managedSegments(Segment own, Set<Segment> past, long retentionStartMillis)
            throws IOException {
        Map<String, Long> lastWriteMillisByHistory = new HashMap<>();
        Set<String> earlierGroups = new HashSet<>();
        for (Segment segment : listing.segments()) {
            BackupHistory history = listing.history(segment);
            lastWriteMillisByHistory.merge(history.name(), endMillis(segment), Math::max);
            if (Succession.isEarlierGroup(history, session.label)) {
                earlierGroups.add(history.name());
            }
        }
        long graceStartMillis = Math.min(retentionStartMillis, nowMillis - GRACE_MILLIS);
        List<Segment> managed = new ArrayList<>();
        Set<Segment> neededByOthers = new HashSet<>();
        for (Segment segment : listing.segments()) {
            BackupHistory history = listing.history(segment);
            boolean isSilent =
                    lastWriteMillisByHistory.getOrDefault(history.name(), nowMillis)
                            < graceStartMillis;
            if (past.contains(segment)
                    || isDebris(segment)
                    || (isSilent && earlierGroups.contains(history.name()))) {
                managed.add(segment);
            } else if (endMillis(segment) >= graceStartMillis) {
                // Its cluster may still run, and needs what it wrote before its restarts.
                history.stretches().forEach(stretch -> neededByOthers.add(stretch.segment()));
            }
        }
        neededByOthers.remove(own);
        managed.removeAll(neededByOthers);
        return managed;
    }

    /**
     * Whether nothing can be restored from a segment, and nothing says whose it is. An upload that
     * arrives after its segment was deleted leaves such a folder.
     */
    private static boolean isDebris(Segment segment) throws IOException {
        return segment.label() == null
                && segment.labelDamage() == null
                && segment.copies().isEmpty();
    }

    /** The newest copy whose objects are all listed; null if there is none. */
    private @Nullable Copy newestUsableCopy(BackupHistory history) throws IOException {
        for (Copy copy : history.copies().reversed()) {
            if (archive.hasAllParts(copy)
                    && history.lastReachable(copy.start(), _ -> true).index()
                            >= copy.end().index()) {
                return copy;
            }
        }
        return null;
    }

    private static long endMillis(Segment segment) throws IOException {
        Moment end = segment.end();
        return end == null ? 0 : end.millis();
    }

    private Set<Copy> copiesToKeep(List<Segment> managed, Segment own, long retentionStartMillis)
            throws IOException {
        List<Copy> all = new ArrayList<>();
        Set<Copy> kept = new HashSet<>();
        for (Segment segment : managed) {
            all.addAll(segment.copies());
            if (segment.equals(own) || endMillis(segment) > retentionStartMillis) {
                kept.addAll(
                        coveringRetention(listing.history(segment).copies(), retentionStartMillis));
            }
        }
        kept.addAll(coveringRetention(all, retentionStartMillis));
        all.reversed().stream().limit(context.schedule().retainedCopies()).forEach(kept::add);
        return kept;
    }

    /**
     * Returns the copies within the retention, and the last one before it. The list must be oldest
     * first.
     */
    private List<Copy> coveringRetention(List<Copy> copies, long retentionStartMillis) {
        int first = 0;
        for (int i = 0; i < copies.size(); i++) {
            long millis = copies.get(i).end().millis();
            if (millis <= retentionStartMillis) {
                first = i;
            } else if (millis <= nowMillis) {
                // This is the first copy within the retention. A copy that is dated in the future
                // is skipped instead, because stopping there would keep later copies from expiring.
                break;
            }
        }
        return copies.subList(first, copies.size());
    }

    /** For each segment that stays, the index after which its changes are needed. */
    private Map<String, Long> neededAfterIndexBySegment(
            List<Segment> managed, Segment own, Set<Copy> kept, @Nullable CopyDraft copyInProgress)
            throws IOException {
        Map<String, Long> needed = new HashMap<>();
        for (Segment segment : managed) {
            BackupHistory history = listing.history(segment);
            long afterIndex =
                    history.copies().stream()
                            .filter(kept::contains)
                            .mapToLong(copy -> copy.start().index())
                            .min()
                            .orElse(segment.equals(own) ? 0 : Long.MAX_VALUE);
            if (segment.equals(own) && copyInProgress != null) {
                afterIndex = Math.min(afterIndex, copyInProgress.start().index());
            }
            if (afterIndex != Long.MAX_VALUE) {
                // Also keep a segment that ends exactly at afterIndex, because it may hold the
                // copy.
                for (BackupHistory.Stretch stretch : history.stretchesAfter(afterIndex - 1)) {
                    needed.merge(stretch.segment().name(), afterIndex, Math::min);
                }
            }
        }
        return needed;
    }

    /** Parts of expired and abandoned copies, and drafts that are of no more use. */
    private List<String> leftovers(String segment, Set<String> neededRuns, Set<String> finishedRuns)
            throws IOException {
        List<String> names = new ArrayList<>();
        for (String id : archive.draftIds(segment)) {
            if (finishedRuns.contains(id)
                    || (!neededRuns.contains(id) && Ids.isOlder(id, abandonedBeforeMillis))) {
                names.add(CopyDraft.objectName(segment, id));
            }
        }
        for (Archive.Part part : archive.parts(segment)) {
            if (!neededRuns.contains(part.runId())
                    && (finishedRuns.contains(part.runId())
                            || Ids.isOlder(part.runId(), abandonedBeforeMillis))) {
                names.add(part.name());
            }
        }
        return names;
    }

    private Names deltasUpTo(String segment, long upToIndex) {
        Archive.Deltas deltas = archive.deltas(segment, /* fromIndex= */ 0);
        return () -> {
            Delta delta = deltas.next();
            return delta != null && delta.last().index() <= upToIndex ? delta.name() : null;
        };
    }

    private static Names namesOf(List<String> names) {
        Iterator<String> rest = names.iterator();
        return () -> rest.hasNext() ? rest.next() : null;
    }
}
