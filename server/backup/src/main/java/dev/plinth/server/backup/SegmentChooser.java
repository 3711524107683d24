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
 * entry and all changes since.
 *
 * <p>A restarted cluster cannot tell whether a clone of it runs elsewhere, and two clusters must
 * never write to one segment. So the leader appends to the last segment only if that segment
 * already covers two log entries that no clone has. The first is the entry with which this process
 * announced itself after its start. The second is {@link SegmentLabel#own}, an entry proposed by
 * the leader that wrote the label. If the segment ends before either entry, the leader begins a new
 * segment that points to it.
 */
final class SegmentChooser {
    /** How many of the newest segments of its cluster a leader looks at. */
    private static final int LABELLED_SEGMENTS_MAX = 8;

    /** How many segments without a label it looks at. Release 0.3 wrote no labels. */
    private static final int UNLABELLED_SEGMENTS_MAX = 4;

    /**
     * What the target had before this member caught up with the log.
     *
     * @param newestSegments the latest segments that may be this cluster's, newest first
     * @param nextLabelNumber the number for a new label
     * @param term the raft term when the target was listed
     */
    private record TargetListing(
            List<Segment> newestSegments,
            long nextLabelNumber,
            long term,
            CompletableFuture<Void> caughtUp) {}

    private final Archive archive;
    private final BackupContext context;
    private volatile boolean hasSeenEncryption;
    private @Nullable TargetListing pendingListing;
    private @Nullable WriterSession lostSession;
    private long segmentLostAtNanos;

    SegmentChooser(Archive archive, BackupContext context) {
        this.archive = archive;
        this.context = context;
    }

    /**
     * Fails if the target has or has had an encrypted segment, but this member has no key. Any
     * thread.
     */
    void requireKeyIfEncrypted(List<String> segments) throws IOException {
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
    void onSegmentLost(WriterSession ended) {
        lostSession = ended;
        segmentLostAtNanos = context.clock().monotonicNanos();
    }

    /** Drops the decision in progress, because this member no longer leads. */
    void cancel() {
        pendingListing = null;
    }

    /**
     * Does one step. Returns null until it has decided.
     *
     * @param firstUniqueIndex from this log index on, this cluster's entries differ from those of
     *     any clone that was made before this process started
     */
    @Nullable WriterSession step(long firstUniqueIndex) throws IOException {
        if (pendingListing == null) {
            pendingListing = listTarget();
        }
        TargetListing listed = pendingListing;
        if (!listed.caughtUp().isDone()) {
            return null;
        }
        pendingListing = null;
        BackupLeadership.await(listed.caughtUp());
        Journal.Place journalEnd = context.journal().awaitEnd();
        return journalEnd == null
                        || !context.leadership().leads()
                        || context.leadership().term() != listed.term()
                ? null
                : decide(listed, journalEnd, firstUniqueIndex);
    }

    private TargetListing listTarget() throws IOException {
        long term = context.leadership().term();
        List<String> names = archive.segments();
        requireKeyIfEncrypted(names);
        Backup.Shared shared = context.shared();
        if (shared != null && archive.keyId().isEmpty()) {
            // A new keyspace has no segment that could show that the key is missing, so check the
            // main store's.
            requireKeyIfEncrypted(shared.mainArchive().segments());
        }
        failIfVolumeSeemsUnmounted(names);
        List<Segment> newest = new ArrayList<>();
        int labelled = 0;
        int unlabelled = 0;
        long highestNumber = 0;
        for (Segment segment : new SegmentListing(archive).segments().reversed()) {
            highestNumber = Math.max(highestNumber, segment.number());
            if (segment.mayBelongTo(context.leadership().clusterId())
                    && (segment.label() == null
                            ? unlabelled++ < UNLABELLED_SEGMENTS_MAX
                            : labelled++ < LABELLED_SEGMENTS_MAX)
                    && segment.end() != null) {
                newest.add(segment);
            }
        }
        // Catch up after the listing. Otherwise, a leader that was paused would take its
        // successor's segment for a foreign one.
        return new TargetListing(newest, highestNumber + 1, term, context.leadership().catchUp());
    }

    /**
     * Fails for a while after the target has lost its segments, in case its volume is only
     * unmounted. A full copy into an empty mount point would fill the wrong disk.
     */
    private void failIfVolumeSeemsUnmounted(List<String> names) throws IOException {
        WriterSession ended = lostSession;
        if (ended != null
                && !context.hasPassed(context.pace().heartbeatNanos(), segmentLostAtNanos)
                && names.stream().allMatch(ended.segment::equals)
                && new SegmentListing(archive).segment(ended.segment).label() == null) {
            throw new IOException(ended.missingLabelMessage());
        }
    }

    private WriterSession decide(
            TargetListing listed, Journal.Place journalEnd, long firstUniqueIndex)
            throws IOException {
        Map<String, Long> endIndexes = new HashMap<>();
        for (Segment segment : listed.newestSegments()) {
            endIndexes.put(segment.name(), segment.endIndex());
        }
        warnOfOtherKey(listed.newestSegments());
        // The sort is stable, so among those with the same end, the newest comes first.
        List<Segment> latestEndFirst = new ArrayList<>(listed.newestSegments());
        latestEndFirst.sort(
                Comparator.comparing((Segment each) -> endIndexes.get(each.name())).reversed());
        for (Segment segment : latestEndFirst) {
            Journal.Place end = endInJournal(segment);
            if (end != null) {
                boolean mayAppend =
                        end.moment().index() >= firstUniqueIndex
                                && mayAppendTo(segment, end, listed.newestSegments());
                SegmentLabel label = segment.label();
                String history = label == null ? segment.name() : label.history();
                logChoice("continuing the backup", history, end.moment());
                if (mayAppend && label != null) {
                    return new WriterSession(segment.name(), label, end, listed.term());
                }
                // Either add a label to a segment of release 0.3, or begin a segment that continues
                // this one.
                String name = mayAppend ? segment.name() : newName();
                endIndexes.remove(name);
                return writeLabelAndBegin(
                        listed,
                        name,
                        newLabel(
                                history,
                                listed,
                                mayAppend ? null : segment.name(),
                                end,
                                journalEnd,
                                endIndexes),
                        end);
            }
        }
        String name = newName();
        WriterSession session =
                writeLabelAndBegin(
                        listed,
                        name,
                        newLabel(
                                name,
                                listed,
                                /* parent= */ null,
                                /* start= */ journalEnd,
                                journalEnd,
                                endIndexes),
                        journalEnd);
        logChoice("beginning a new history of the backup", name, journalEnd.moment());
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
     * Whether this member may append to a segment. The segment must use this member's encryption
     * key, since a segment has only one. The segment must also be the newest, since only a new
     * label can say that a segment is newer than another.
     */
    private boolean mayAppendTo(Segment segment, Journal.Place end, List<Segment> newest) {
        SegmentLabel label = segment.label();
        return label == null
                ? segment.labelDamage() == null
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
        return archive.newSegmentName(context.clock().wallMillis(), context.random());
    }

    private SegmentLabel newLabel(
            String history,
            TargetListing listed,
            @Nullable String parent,
            Journal.Place start,
            Journal.Place journalEnd,
            Map<String, Long> endIndexes) {
        return new SegmentLabel(
                history,
                context.leadership().clusterId(),
                listed.nextLabelNumber(),
                archive.keyId(),
                parent,
                start.moment(),
                journalEnd.moment(),
                endIndexes);
    }

    private WriterSession writeLabelAndBegin(
            TargetListing listed, String segment, SegmentLabel label, Journal.Place start)
            throws IOException {
        context.metrics().writtenBytes.add(archive.write(segment, label));
        return new WriterSession(segment, label, start, listed.term());
    }

    private void logChoice(String what, String history, Moment at) {
        context.log().info(what, "history", history, "revision", at.revision());
    }
}
