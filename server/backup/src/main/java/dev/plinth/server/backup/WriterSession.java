package dev.plinth.server.backup;

import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.BackupHistory;
import dev.plinth.server.backup.archive.BadObjectException;
import dev.plinth.server.backup.archive.Copy;
import dev.plinth.server.backup.archive.Moment;
import dev.plinth.server.backup.archive.SegmentLabel;
import dev.plinth.server.backup.restore.OtherHistory;
import dev.plinth.server.state.cluster.HistoryId;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The state of this member's uploads to one <em>segment</em>, which is a folder of the backup's
 * target. The segment's <em>label</em> is an object in that folder that identifies it. {@link
 * Uploader} begins and ends the session. {@link BackupMaintenance} reads it on another thread, and
 * records its checks in it.
 */
final class WriterSession {
    /**
     * What a check of the target has found.
     *
     * @param copy the newest full copy of the database that can be restored with this member's
     *     encryption key; null for none
     * @param restorableUpTo the latest state that can be restored from that copy and the changes
     *     after it; null without a copy
     * @param coversAllUploads whether all that was uploaded can be restored, so that later uploads
     *     can be restored too
     * @param wantsCopy whether a new copy is needed before the schedule says so
     * @param startedNanos when the check began
     */
    record CheckResult(
            @Nullable Copy copy,
            @Nullable Moment restorableUpTo,
            boolean coversAllUploads,
            boolean wantsCopy,
            long startedNanos) {
        boolean isRestorableUpTo(Moment moment) {
            return restorableUpTo != null && restorableUpTo.index() >= moment.index();
        }
    }

    final String segment;
    final SegmentLabel label;

    /** The cluster's history ID. The label lacks it if an older release has written that. */
    final HistoryId owner;

    private final long term;

    /** The journal's place at which this session's uploads begin. */
    final Journal.Place start;

    /** All changes up to here were uploaded. */
    volatile Journal.Place uploadedUpTo;

    /** How many objects with changes this session has uploaded. */
    final AtomicLong deltaCount = new AtomicLong();

    /** The result of the latest check; null before the first one. */
    volatile @Nullable CheckResult lastCheck;

    /** Whether the target no longer has the segment. The session ends then. */
    volatile boolean isSegmentLost;

    /** Whether the cluster may need a new history ID. The session ends then. */
    volatile boolean isOwnerInDoubt;

    /** The histories of other clusters, as last seen. */
    volatile List<OtherHistory> others = List.of();

    WriterSession(
            String segment, SegmentLabel label, HistoryId owner, Journal.Place start, long term) {
        this.owner = owner;
        this.term = term;
        this.segment = segment;
        this.label = label;
        this.start = start;
        this.uploadedUpTo = start;
    }

    /** Whether this member still leads in the term in which it began this session. */
    boolean isStillLeader(BackupLeadership leadership) {
        return leadership.leads() && leadership.term() == term;
    }

    /** Whether this is a keyspace's session, and its label does not name the main store's ID. */
    boolean isMainIdOutdated(BackupContext context) {
        String mainId = context.mainId();
        return mainId != null && !mainId.isEmpty() && !mainId.equals(label.mainId());
    }

    /** Reads the segment's label. Fails, and ends the session, unless the target still has it. */
    void requireSegmentStillExists(Archive archive) throws IOException {
        try {
            requireSegmentStillExists(archive.label(segment));
        } catch (BadObjectException e) {
            isSegmentLost = true;
            throw e;
        }
    }

    /** Fails, and ends the session, unless a label that was just read is this segment's. */
    void requireSegmentStillExists(@Nullable SegmentLabel found) throws IOException {
        if (!label.equals(found)) {
            isSegmentLost = true;
            throw new IOException(missingLabelMessage());
        }
    }

    /** Returns the error message for a label that has disappeared. */
    String missingLabelMessage() {
        return "the target no longer has "
                + SegmentLabel.objectName(segment)
                + "; is its volume mounted?";
    }

    /**
     * Whether the copy that begins at {@code copyStart}, and all changes since, were encrypted with
     * this member's key.
     */
    boolean hasOwnKeySince(BackupHistory history, Moment copyStart) throws IOException {
        if (label.key().isEmpty()) {
            return true;
        }
        // Look one index earlier, because the copy may be stored in a segment that ends exactly at
        // copyStart.
        List<BackupHistory.Stretch> stretches = history.stretchesAfter(copyStart.index() - 1);
        for (BackupHistory.Stretch stretch : stretches) {
            SegmentLabel other = stretch.segment().label();
            if (other == null || !other.key().equals(label.key())) {
                return false;
            }
        }
        // A label may have been added later to a segment of release 0.3, whose older objects have
        // unknown keys. So the copy must not have begun before the label was written.
        SegmentLabel oldest = stretches.getFirst().segment().label();
        return oldest != null && oldest.own().index() <= copyStart.index();
    }
}
