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
 * The time during which this member writes to one segment, which is a folder of the backup's
 * target. {@link Uploader} begins and ends the session. {@link BackupMaintenance} reads it on
 * another thread, and records its checks in it.
 */
final class WriterSession {
    /**
     * What a check of the target has found.
     *
     * @param copy the newest copy that can be restored with this member's key; null for none
     * @param reached where the changes after that copy lead without a gap; null without a copy
     * @param isWhole whether {@code reached} covers all that was uploaded, so that later uploads
     *     can be restored too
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

    /** The journal's place at which this session's uploads begin. */
    final Journal.Place first;

    /** All changes up to here were uploaded. */
    volatile Journal.Place uploaded;

    /** How many objects with changes this session has uploaded. */
    final AtomicLong deltas = new AtomicLong();

    /** The result of the latest check; null before the first one. */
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

    /** Whether the member has led all the time since it listed the target to begin this session. */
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

    /** Returns the error message for a label that has disappeared. */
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
        // One index earlier, because a copy may lie in the segment that ends with its start.
        List<BackupHistory.Stretch> stretches = history.since(start.index() - 1);
        for (BackupHistory.Stretch stretch : stretches) {
            SegmentLabel other = stretch.segment().label();
            if (other == null || !other.key().equals(label.key())) {
                return false;
            }
        }
        // A label may have been added later to a segment of release 0.3, whose older objects have
        // unknown keys. So the copy must not have begun before the label was written.
        SegmentLabel oldest = stretches.getFirst().segment().label();
        return oldest != null && oldest.own().index() <= start.index();
    }
}
