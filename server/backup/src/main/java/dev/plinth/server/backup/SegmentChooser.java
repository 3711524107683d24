package dev.plinth.server.backup;

import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.Ids;
import dev.plinth.server.backup.archive.Segment;
import dev.plinth.server.backup.archive.SegmentLabel;
import dev.plinth.server.backup.archive.SegmentListing;
import dev.plinth.server.backup.ownership.KeyRequirement;
import dev.plinth.server.backup.ownership.OwnerChoice;
import dev.plinth.server.state.cluster.HistoryId;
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
 *
 * <p>The leader continues only the segments of its own cluster. {@link OwnerChoice} finds these,
 * and the cluster's history ID. A new ID goes through the log before any label names it.
 */
final class SegmentChooser {
    /**
     * How many of the newest segments with its cluster ID a leader looks at, for each history ID.
     */
    private static final int LABELLED_SEGMENTS_MAX = 8;

    /** How many segments without a label it looks at. Release 0.3 wrote no labels. */
    private static final int UNLABELLED_SEGMENTS_MAX = 4;

    /**
     * What the target had before this member caught up with the log.
     *
     * @param newestSegments the latest segments that may be this cluster's, newest first
     * @param nextLabelNumber the number for a new label
     * @param term the raft term when the target was listed
     * @param caughtUp completes when an entry that was proposed after the listing is applied
     */
    private record TargetListing(
            SegmentListing segments,
            List<Segment> newestSegments,
            long nextLabelNumber,
            long term,
            CompletableFuture<Void> caughtUp) {}

    private final Archive archive;
    private final BackupContext context;
    private final KeyRequirement ownKeyRequirement = new KeyRequirement();
    private final KeyRequirement mainKeyRequirement = new KeyRequirement();
    private @Nullable TargetListing pendingListing;
    private @Nullable WriterSession lostSession;
    private long segmentLostAtNanos;

    SegmentChooser(Archive archive, BackupContext context) {
        this.archive = archive;
        this.context = context;
    }

    /** Fails if the cluster's backup is encrypted, but this member has no key. Any thread. */
    void requireKeyIfEncrypted() throws IOException {
        if (!archive.keyId().isEmpty()) {
            return;
        }
        BackupLeadership own = context.leadership();
        ownKeyRequirement.check(archive, own.clusterId(), own.historyId());
        Backup.Shared shared = context.shared();
        if (shared != null) {
            // A new keyspace has no segment that could show that the key is missing.
            mainKeyRequirement.check(
                    shared.mainArchive(), shared.main().clusterId(), shared.main().historyId());
        }
    }

    /** Notes that the target no longer has the segment of a session. */
    void onSegmentLost(WriterSession ended) {
        lostSession = ended;
        segmentLostAtNanos = context.clock().monotonicNanos();
    }

    /** Drops the decision in progress, because this member no longer leads. */
    void cancel() {
        context.progress().expiryOnlySession = null;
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
        SegmentListing listing = SegmentListing.ofReadable(archive);
        List<Segment> all = listing.segments();
        failIfVolumeSeemsUnmounted(all);
        List<Segment> newest = new ArrayList<>();
        Map<String, Integer> labelledByOwner = new HashMap<>();
        int unlabelled = 0;
        long highestNumber = 0;
        for (Segment segment : all.reversed()) {
            highestNumber = Math.max(highestNumber, segment.number());
            if (segment.mayBelongTo(context.leadership().clusterId())
                    && (segment.label() == null
                            ? unlabelled++ < UNLABELLED_SEGMENTS_MAX
                            : labelledByOwner.merge(segment.ownerId(), 1, Integer::sum)
                                    <= LABELLED_SEGMENTS_MAX)
                    && segment.end() != null) {
                newest.add(segment);
            }
        }
        // Catch up after the listing. Otherwise, a leader that was paused would take its
        // successor's segment for a foreign one.
        return new TargetListing(
                listing, newest, highestNumber + 1, term, context.leadership().catchUp());
    }

    /**
     * Fails for a while after the target has lost its segments, in case its volume is only
     * unmounted. A full copy into an empty mount point would fill the wrong disk.
     */
    private void failIfVolumeSeemsUnmounted(List<Segment> all) throws IOException {
        WriterSession ended = lostSession;
        if (ended != null
                && !context.hasPassed(context.pace().heartbeatNanos(), segmentLostAtNanos)
                && all.stream()
                        .allMatch(each ->
                                each.name().equals(ended.segment) && each.label() == null)) {
            throw new IOException(ended.missingLabelMessage());
        }
    }

    /** Returns the session; null while a history ID goes through the log. */
    private @Nullable WriterSession decide(
            TargetListing listed, Journal.Place journalEnd, long firstUniqueIndex)
            throws IOException {
        BackupLeadership leadership = context.leadership();
        HistoryId stored = leadership.historyId();
        String mainId = context.mainId();
        OwnerChoice choice =
                new OwnerChoice(
                        listed.segments(),
                        listed.newestSegments(),
                        new OwnerChoice.Leader(
                                leadership.clusterId(),
                                stored,
                                leadership.origin(),
                                mainId,
                                context.journal(),
                                firstUniqueIndex,
                                journalEnd.moment()));
        HistoryId owner =
                choice.choose(() -> Ids.make(context.clock().wallMillis(), context.random()));
        if (!owner.equals(stored)) {
            context.progress().expiryOnlySession = null;
            pendingListing =
                    new TargetListing(
                            listed.segments(),
                            listed.newestSegments(),
                            listed.nextLabelNumber(),
                            listed.term(),
                            leadership.proposeHistoryId(owner, listed.term()));
            return step(firstUniqueIndex);
        }
        // Only the history ID tells this cluster's encrypted segments from those of another.
        requireKeyIfEncrypted();
        SegmentLabel newestLabel = choice.newestLabel(owner);
        // A member may lack the main store's row, if it has run an older release.
        if ("".equals(mainId) && newestLabel != null) {
            mainId = newestLabel.mainId();
        }
        return new Decision(listed, choice.ownSegments(owner), owner, mainId, journalEnd)
                .begin(firstUniqueIndex);
    }

    /** Chooses the segment, once the cluster's history ID is known. */
    private final class Decision {
        private final TargetListing listed;

        /** The cluster's latest segments, newest first. */
        private final List<Segment> own;

        private final HistoryId owner;
        private final @Nullable String mainId;
        private final Journal.Place journalEnd;
        private final Map<String, Long> endIndexes = new HashMap<>();

        Decision(
                TargetListing listed,
                List<Segment> own,
                HistoryId owner,
                @Nullable String mainId,
                Journal.Place journalEnd)
                throws IOException {
            this.listed = listed;
            this.own = own;
            this.owner = owner;
            this.mainId = mainId;
            this.journalEnd = journalEnd;
            for (Segment segment : own) {
                endIndexes.put(segment.name(), segment.endIndex());
            }
        }

        WriterSession begin(long firstUniqueIndex) throws IOException {
            // The sort is stable, so among those with the same end, the newest comes first.
            List<Segment> latestEndFirst = new ArrayList<>(own);
            latestEndFirst.sort(
                    Comparator.comparing((Segment each) -> endIndexes.get(each.name())).reversed());
            for (Segment segment : latestEndFirst) {
                Journal.Place end = endInJournal(segment);
                if (end != null) {
                    boolean mayAppend =
                            end.moment().index() >= firstUniqueIndex && mayAppendTo(segment, end);
                    return announce("continuing the backup", continueFrom(segment, end, mayAppend));
                }
            }
            String name = newName();
            WriterSession session =
                    writeLabel(name, /* history= */ name, /* parent= */ null, journalEnd);
            context.metrics().histories.increment();
            return announce("beginning a new history of the backup", session);
        }

        private WriterSession continueFrom(Segment segment, Journal.Place end, boolean mayAppend)
                throws IOException {
            SegmentLabel label = segment.label();
            if (mayAppend && label != null) {
                return new WriterSession(segment.name(), label, owner, end, listed.term());
            }
            String history = label == null ? segment.name() : label.history();
            if (mayAppend) {
                // This adds a label to a segment of release 0.3.
                endIndexes.remove(segment.name());
                return writeLabel(segment.name(), history, /* parent= */ null, end);
            }
            return writeLabel(newName(), history, segment.name(), end);
        }

        /**
         * Whether this member may append to a segment. The label must have the key and the IDs that
         * a new one would have. The segment must also be the newest, since only a new label can say
         * that a segment is newer than another.
         */
        private boolean mayAppendTo(Segment segment, Journal.Place end) {
            SegmentLabel label = segment.label();
            return label == null
                    ? segment.labelDamage() == null
                    : label.key().equals(archive.keyId())
                            && owner.equals(label.owner())
                            && Objects.equals(mainId, label.main())
                            && label.own().index() <= end.moment().index()
                            && own.getFirst().equals(segment);
        }

        private WriterSession writeLabel(
                String segment, String history, @Nullable String parent, Journal.Place start)
                throws IOException {
            SegmentLabel label =
                    new SegmentLabel(
                            history,
                            context.leadership().clusterId(),
                            listed.nextLabelNumber(),
                            archive.keyId(),
                            parent,
                            start.moment(),
                            journalEnd.moment(),
                            endIndexes,
                            owner,
                            mainId);
            try {
                context.metrics().writtenBytes.add(archive.write(segment, label));
            } catch (IOException e) {
                allowExpiry();
                throw e;
            }
            return new WriterSession(segment, label, owner, start, listed.term());
        }

        /**
         * Lets the cluster's objects expire without a new label, because the target may be full.
         */
        private void allowExpiry() {
            SegmentLabel label = own.isEmpty() ? null : own.getFirst().label();
            WriterSession earlier = context.progress().expiryOnlySession;
            if (label == null) {
                context.progress().expiryOnlySession = null;
            } else if (earlier == null || !earlier.label.equals(label)) {
                context.progress().expiryOnlySession =
                        new WriterSession(
                                own.getFirst().name(), label, owner, journalEnd, listed.term());
            }
        }

        private WriterSession announce(String what, WriterSession session) {
            context.progress().expiryOnlySession = null;
            warnOfOtherKey(own);
            context.log()
                    .info(
                            what,
                            "history",
                            session.label.history(),
                            "revision",
                            session.start.moment().revision());
            return session;
        }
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
}
