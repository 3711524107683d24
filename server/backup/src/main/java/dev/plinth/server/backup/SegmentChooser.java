package dev.plinth.server.backup;

import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.Ids;
import dev.plinth.server.backup.archive.Moment;
import dev.plinth.server.backup.archive.Segment;
import dev.plinth.server.backup.archive.SegmentLabel;
import dev.plinth.server.backup.archive.SegmentListing;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Decides to which segment, that is which folder of the target, a new leader uploads. One thread
 * uses it.
 *
 * <p>A <em>history</em> is a chain of segments without a gap, and each segment has a <em>label</em>
 * that names the one before. The leader continues a history if its journal has the history's last
 * entry and all changes since. It adds to the last segment only if no other cluster can do the
 * same. For that, the segment must not end before the entry with which this process announced
 * itself, nor before the entry that its label names as {@code own}. Otherwise the leader begins a
 * segment that points to the last one. A restarted cluster cannot tell whether a clone of it runs
 * elsewhere. With these rules, it does not need to know.
 */
final class SegmentChooser {
    /** How many of the newest segments of its cluster a leader looks at. */
    private static final int LABELLED = 8;

    /** How many segments without a label it looks at. Release 0.3 wrote no labels. */
    private static final int UNLABELLED = 4;

    /**
     * What the target had before this member caught up with the log.
     *
     * @param newest the latest segments that may be this cluster's, newest first
     * @param number the number for a new label
     * @param term the raft term when the target was listed
     */
    private record Look(
            List<Segment> newest, long number, long term, CompletableFuture<Void> caughtUp) {}

    private final Archive archive;
    private final BackupContext context;
    private volatile boolean hasSeenEncryption;
    private @Nullable Look look;
    private @Nullable WriterSession lost;
    private long lostNanos;

    SegmentChooser(Archive archive, BackupContext context) {
        this.archive = archive;
        this.context = context;
    }

    /**
     * Fails if the target has or has had an encrypted segment, but this member has no key. Any
     * thread.
     */
    void requireKey(List<String> segments) throws IOException {
        // Remember this, because a directory that is empty later may be the mount point of the
        // volume with the encrypted backup.
        if (segments.stream().anyMatch(Ids::isEncrypted)) {
            hasSeenEncryption = true;
        }
        if (hasSeenEncryption && archive.keyId().isEmpty()) {
            throw new IOException(
                    "the backup is encrypted, but this member has no --backup-key-file, so it stores"
                            + " nothing. To turn encryption off, use another --backup-url");
        }
    }

    /** Notes that the target no longer has the segment of a session. */
    void lost(WriterSession ended) {
        lost = ended;
        lostNanos = context.clock().monotonicNanos();
    }

    /** Drops the decision in progress, because this member no longer leads. */
    void cancel() {
        look = null;
    }

    /**
     * Does one step. Returns null until it has decided.
     *
     * @param ownFromIndex the first log index that is certainly not before the entry with which
     *     this process announced itself
     */
    @Nullable WriterSession step(long ownFromIndex) throws IOException {
        if (look == null) {
            look = lookAtTarget();
        }
        Look listed = look;
        if (!listed.caughtUp().isDone()) {
            return null;
        }
        look = null;
        BackupLeadership.require(listed.caughtUp());
        Journal.Place now = context.journal().awaitEnd();
        return now == null || !context.member().leads() || context.member().term() != listed.term()
                ? null
                : decide(listed, now, ownFromIndex);
    }

    private Look lookAtTarget() throws IOException {
        long term = context.member().term();
        List<String> names = archive.segments();
        requireKey(names);
        Backup.Shared shared = context.shared();
        if (shared != null && archive.keyId().isEmpty()) {
            // A new keyspace has no segment that could show that the key is missing, so check the
            // main store's.
            requireKey(shared.main().segments());
        }
        failIfVolumeSeemsUnmounted(names);
        List<Segment> newest = new ArrayList<>();
        int labelled = 0;
        int unlabelled = 0;
        long number = 0;
        for (Segment segment : new SegmentListing(archive).segments().reversed()) {
            number = Math.max(number, segment.number());
            if (segment.mayBeOf(context.member().cluster())
                    && (segment.label() == null ? unlabelled++ < UNLABELLED : labelled++ < LABELLED)
                    && segment.end() != null) {
                newest.add(segment);
            }
        }
        // Catch up after the listing. Otherwise, a leader that was paused would take its
        // successor's segment for a foreign one.
        return new Look(newest, number + 1, term, context.member().catchUp());
    }

    /**
     * Fails for a while after the target has lost its segments, in case its volume is only
     * unmounted. A full copy into an empty mount point would fill the wrong disk.
     */
    private void failIfVolumeSeemsUnmounted(List<String> names) throws IOException {
        WriterSession ended = lost;
        if (ended != null
                && !context.hasPassed(context.pace().heartbeatNanos(), lostNanos)
                && names.stream().allMatch(ended.segment::equals)
                && new SegmentListing(archive).segment(ended.segment).label() == null) {
            throw new IOException(ended.absence());
        }
    }

    private WriterSession decide(Look listed, Journal.Place now, long ownFromIndex)
            throws IOException {
        Map<String, Long> seen = new HashMap<>();
        for (Segment segment : listed.newest()) {
            seen.put(segment.name(), segment.endIndex());
        }
        warnOfOtherKey(listed.newest());
        // The sort is stable, so among those with the same end, the newest comes first.
        List<Segment> furthest = new ArrayList<>(listed.newest());
        furthest.sort(Comparator.comparing((Segment each) -> seen.get(each.name())).reversed());
        for (Segment segment : furthest) {
            Journal.Place end = endInJournal(segment);
            if (end != null) {
                boolean mayAdd =
                        end.moment().index() >= ownFromIndex
                                && mayAppendTo(segment, end, listed.newest());
                SegmentLabel label = segment.label();
                String history = label == null ? segment.name() : label.history();
                logChoice("continuing the backup", history, end.moment());
                if (mayAdd && label != null) {
                    return new WriterSession(segment.name(), label, end, listed.term());
                }
                // Either add a label to a segment of release 0.3, or begin a segment that continues
                // this one.
                String name = mayAdd ? segment.name() : newName();
                seen.remove(name);
                return writeLabelAndBegin(
                        listed,
                        name,
                        label(history, listed, mayAdd ? null : segment.name(), end, now, seen),
                        end);
            }
        }
        String name = newName();
        WriterSession session =
                writeLabelAndBegin(
                        listed,
                        name,
                        label(name, listed, /* parent= */ null, /* start= */ now, now, seen),
                        now);
        logChoice("beginning a new history of the backup", name, now.moment());
        context.metrics().histories.increment();
        return session;
    }

    /**
     * Returns the journal's place for the end of a segment; null unless this member can go on from
     * there.
     */
    private Journal.@Nullable Place endInJournal(Segment segment) throws IOException {
        // A history is either encrypted or not, so the member needs a key exactly if the segment
        // has one.
        if (Ids.isEncrypted(segment.name()) == archive.keyId().isEmpty()) {
            return null;
        }
        Journal.Place end = context.journal().find(Objects.requireNonNull(segment.end()));
        return end != null && context.journal().hasAllAfter(end) ? end : null;
    }

    /**
     * Whether this member may add to a segment. It must have this member's key, since a segment has
     * only one. It must also be the newest, since only a new label can say that a segment is newer
     * than another.
     */
    private boolean mayAppendTo(Segment segment, Journal.Place end, List<Segment> newest) {
        SegmentLabel label = segment.label();
        return label == null
                ? segment.damage() == null
                : label.key().equals(archive.keyId())
                        && label.own().index() <= end.moment().index()
                        && newest.getFirst().equals(segment);
    }

    private void warnOfOtherKey(List<Segment> newest) {
        SegmentLabel label = newest.isEmpty() ? null : newest.getFirst().label();
        if (label != null && !label.key().isEmpty() && !archive.hasKey(label.key())) {
            context.log()
                    .warn(
                            "the backup was encrypted with a key that this member lacks; making a full copy with its own",
                            "earlier-key",
                            label.key(),
                            "own-key",
                            archive.keyId(),
                            "remedy",
                            "give all members the same --backup-key-file, and keep both keys");
        }
    }

    private String newName() {
        return archive.newSegment(context.clock().wallMillis(), context.random());
    }

    private SegmentLabel label(
            String history,
            Look listed,
            @Nullable String parent,
            Journal.Place start,
            Journal.Place now,
            Map<String, Long> seen) {
        return new SegmentLabel(
                history,
                context.member().cluster(),
                listed.number(),
                archive.keyId(),
                parent,
                start.moment(),
                now.moment(),
                seen);
    }

    private WriterSession writeLabelAndBegin(
            Look listed, String segment, SegmentLabel label, Journal.Place start)
            throws IOException {
        context.metrics().writtenBytes.add(archive.write(segment, label));
        return new WriterSession(segment, label, start, listed.term());
    }

    private void logChoice(String what, String history, Moment at) {
        context.log().info(what, "history", history, "revision", at.revision());
    }
}
