package dev.plinth.server.backup;

import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.Moment;
import dev.plinth.server.backup.archive.Segment;
import dev.plinth.server.backup.archive.SegmentLabel;
import dev.plinth.server.backup.archive.SegmentListing;
import dev.plinth.server.backup.restore.OtherHistory;
import dev.plinth.server.state.cluster.HistoryId;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Watches for the histories that other clusters have written to the target, and logs what they mean
 * for this one. It looks after each check of the target, which costs one listing while nothing
 * changes. One thread uses it, for one {@link WriterSession}.
 */
final class HistorySurvey {
    /** Another cluster may resume without a new folder, so the others are read again this often. */
    private static final int REPEAT_HEARTBEATS = 10;

    private final WriterSession session;
    private final Archive archive;
    private final BackupContext context;

    /** The segments whose growth has already made this process choose its history ID again. */
    private final Set<String> suspected;

    private final long createdNanos;
    private WriterSession.@Nullable CheckResult lastCheck;
    private List<String> knownSegments = List.of();
    private long lastReadNanos;

    /** Whether this cluster has just answered another one, which changes what a restore takes. */
    private boolean hasAnswered;

    HistorySurvey(
            WriterSession session, Archive archive, BackupContext context, Set<String> suspected) {
        this.session = session;
        this.archive = archive;
        this.context = context;
        this.suspected = suspected;
        this.createdNanos = context.clock().monotonicNanos();
    }

    /** Does one step, if one is due. Returns whether it did. */
    boolean doWork() throws IOException {
        WriterSession.CheckResult check = session.lastCheck;
        if (!knownSegments.isEmpty() && Objects.equals(check, lastCheck)) {
            return false;
        }
        List<String> names = archive.segments();
        boolean isChanged = !names.equals(knownSegments);
        boolean isDue =
                isChanged
                        || hasAnswered
                        || (names.size() > 1
                                && lastReadNanos - createdNanos < context.pace().settleNanos())
                        || (!session.others.isEmpty()
                                && context.hasPassed(
                                        REPEAT_HEARTBEATS * context.pace().heartbeatNanos(),
                                        lastReadNanos));
        // The check of the target notices if the session's own segment is gone.
        if (isDue && names.contains(session.segment)) {
            read(isChanged);
        }
        knownSegments = names.isEmpty() ? List.of(session.segment) : names;
        lastCheck = check;
        return true;
    }

    private void read(boolean hasNewFolders) throws IOException {
        lastReadNanos = context.clock().monotonicNanos();
        SegmentListing listing = SegmentListing.ofReadable(archive);
        Segment own = listing.segment(session.segment);
        if (!session.label.equals(own.label()) || !session.isStillLeader(context.leadership())) {
            return;
        }
        List<OtherHistory> others = OtherHistory.list(listing, own, context.journal());
        others.stream().filter(this::isNew).forEach(this::log);
        session.others = others;
        hasAnswered = hasNewFolders && !others.isEmpty() && isTakenForStopped(listing, own);
        if (hasAnswered) {
            // A heartbeat shows that this cluster still runs.
            var _ = context.leadership().catchUp();
        }
        for (String name : session.label.seen().keySet()) {
            Segment earlier = listing.segment(name);
            Moment end = earlier.end();
            // If it has grown by entries that this member lacks, this cluster may be a clone.
            if (end != null
                    && !listing.isSuccessor(own, earlier)
                    && !context.journal().contains(end)
                    && suspected.add(name)) {
                session.isOwnerInDoubt = true;
            }
        }
    }

    /** Whether another label says that it has taken the place of this segment. */
    private static boolean isTakenForStopped(SegmentListing listing, Segment own)
            throws IOException {
        for (Segment other : listing.segments()) {
            SegmentLabel label = other.label();
            HistoryId owner = label == null ? null : label.owner();
            if (listing.isSuccessor(other, own)
                    || (owner != null
                            && own.endIndex() <= owner.replaces().getOrDefault(own.name(), -1L))) {
                return true;
            }
        }
        return false;
    }

    private boolean isNew(OtherHistory other) {
        return session.others.stream()
                .noneMatch(each ->
                        each.name().equals(other.name()) && each.relation() == other.relation());
    }

    private void log(OtherHistory other) {
        Object[] fields = {
            "history", other.name(),
            "last-revision", other.revision(),
            "last-time", other.time(),
            "effect", other.effect(),
            "remedy", "plinth ctl backup status says how to restore or remove it"
        };
        switch (other.relation()) {
            case COMPETING ->
                    context.log()
                            .warn("the backup has a competing history of another cluster", fields);
            case AHEAD ->
                    context.log().warn("the backup has writes that this cluster lacks", fields);
            case EARLIER ->
                    context.log()
                            .info(
                                    "the backup has an earlier cluster's history, which never expires",
                                    fields);
        }
    }
}
