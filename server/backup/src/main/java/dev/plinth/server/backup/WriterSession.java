package dev.plinth.server.backup;

import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.BackupHistory;
import dev.plinth.server.backup.archive.BadObjectException;
import dev.plinth.server.backup.archive.Copy;
import dev.plinth.server.backup.archive.Moment;
import dev.plinth.server.backup.archive.SegmentLabel;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The time during which this member writes to one segment. {@link Uploader} begins and ends it, and
 * the maintenance works for it on another thread.
 */
final class WriterSession {
    /**
     * What a check of the target has found.
     *
     * @param copy the newest copy that can be restored with this member's key; null for none
     * @param reached where the changes after that copy lead without a gap; null without a copy
     * @param isWhole whether that is all that was uploaded, so that later uploads extend it
     * @param wantsCopy whether a new copy is needed before the schedule says so
     * @param nanos when the check began
     */
    record Proof(
            @Nullable Copy copy,
            @Nullable Moment reached,
            boolean isWhole,
            boolean wantsCopy,
            long nanos) {
        boolean reaches(Moment moment) {
            return reached != null && reached.index() >= moment.index();
        }
    }

    final String segment;
    final SegmentLabel label;
    private final long term;

    /** Where the earlier leaders have stopped. */
    final Journal.Place first;

    /** All changes up to here were uploaded. */
    volatile Journal.Place uploaded;

    final AtomicLong deltas = new AtomicLong();

    /** Null before the first check. */
    volatile @Nullable Proof proof;

    /** Whether the target no longer has the segment. The session ends then. */
    volatile boolean isLost;

    WriterSession(String segment, SegmentLabel label, Journal.Place first, long term) {
        this.term = term;
        this.segment = segment;
        this.label = label;
        this.first = first;
        this.uploaded = first;
    }

    /** Whether the member has led all the time since it looked at the target. */
    boolean isLedBy(BackupLeadership member) {
        return member.leads() && member.term() == term;
    }

    /** Reads the segment's label. Fails, and ends the session, unless the target still has it. */
    void requireLabel(Archive archive) throws IOException {
        try {
            requireLabel(archive.label(segment));
        } catch (BadObjectException e) {
            isLost = true;
            throw e;
        }
    }

    /** Fails, and ends the session, unless a label that was just read is this segment's. */
    void requireLabel(@Nullable SegmentLabel found) throws IOException {
        if (!label.equals(found)) {
            isLost = true;
            throw new IOException(absence());
        }
    }

    String absence() {
        return "the target no longer has "
                + SegmentLabel.name(segment)
                + "; is its volume mounted?";
    }

    /**
     * Whether a copy that starts at a moment, and all changes since, were written with this
     * member's key.
     */
    boolean hasOwnKeySince(BackupHistory history, Moment start) throws IOException {
        if (label.key().isEmpty()) {
            return true;
        }
        List<BackupHistory.Stretch> stretches = history.since(start.index() - 1);
        for (BackupHistory.Stretch stretch : stretches) {
            SegmentLabel other = stretch.segment().label();
            if (other == null || !other.key().equals(label.key())) {
                return false;
            }
        }
        // A label may have been added to a segment of release 0.3, whose keys nobody knows.
        SegmentLabel oldest = stretches.getFirst().segment().label();
        return oldest != null && oldest.own().index() <= start.index();
    }
}
