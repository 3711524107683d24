package dev.plinth.server.backup;

import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.BadObjectException;
import dev.plinth.server.backup.archive.Delta;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;

/**
 * Merges many small deltas into one. A delta is an object of the backup with the changes of
 * consecutive log entries. This class writes the merged delta from the member's journal in memory,
 * so it downloads nothing. It deletes the small deltas only after it has read the merged one back,
 * and overwrites nothing. It pauses while the target refuses deletions, as merging would then only
 * add objects. One thread uses it, for one {@link WriterSession}.
 */
final class DeltaMerger {
    /** If fewer deltas than this fill an object, they are large already, and are not merged. */
    private static final int DELTAS_MIN = 8;

    /** A merged delta whose small deltas are still to be deleted. */
    private record Merged(Delta delta, long writtenNanos) {}

    private final WriterSession session;
    private final Archive archive;
    private final DeltaWriter writer;
    private final BackupContext context;
    private final Deque<Merged> pendingDeletions = new ArrayDeque<>();

    /** Where the next merged delta begins. */
    private Journal.Place from;

    /** How many deltas the session had uploaded up to {@link #from}. */
    private long deltasBefore;

    private boolean isDeletionRefused;

    DeltaMerger(WriterSession session, Archive archive, DeltaWriter writer, BackupContext context) {
        this.session = session;
        this.archive = archive;
        this.writer = writer;
        this.context = context;
        this.from = session.start;
    }

    /** Stores a merged delta, if one is due. Returns whether it did something. */
    boolean merge() throws IOException {
        long count = session.deltaCount.get();
        Journal.Place to = session.uploadedUpTo;
        long deltas = count - deltasBefore;
        long bytes = to.position() - from.position();
        // A merged delta must fit into one object, and the journal must still have its entries.
        long bytesMax =
                Math.min(
                        context.schedule().objectBytes(), context.journal().expectedCapacity() / 2);
        // Merge at three quarters of that size, so that the latest delta is likely to fit too.
        if (deltas < context.pace().deltasPerMerge() && bytes < bytesMax * 3 / 4) {
            return false;
        }
        boolean isWorthMerging =
                deltas >= Math.min(DELTAS_MIN, context.pace().deltasPerMerge()) && bytes > 0;
        DeltaWriter.Written written =
                isWorthMerging && !isDeletionRefused
                        ? writer.write(session.segment, from, bytes)
                        : null;
        if (written != null) {
            pendingDeletions.add(new Merged(written.delta(), context.clock().monotonicNanos()));
        }
        from = to;
        deltasBefore = count;
        return true;
    }

    boolean hasPendingDeletions() {
        return !pendingDeletions.isEmpty();
    }

    /**
     * Deletes the deltas that the oldest merged one replaces, once readers have had time to see it.
     * Returns whether it did a step.
     */
    boolean deleteReplaced() throws IOException {
        Merged oldest = pendingDeletions.peek();
        if (oldest == null
                || !context.hasPassed(context.pace().checkIntervalNanos(), oldest.writtenNanos())) {
            return false;
        }
        Delta delta = oldest.delta();
        List<String> replaced = new ArrayList<>();
        Archive.Deltas deltas = archive.deltas(session.segment, delta.after().index() + 1);
        for (Delta other = deltas.next();
                other != null && other.last().index() <= delta.last().index();
                other = deltas.next()) {
            if (delta.replaces(other)) {
                replaced.add(other.name());
            }
        }
        if (isReadable(delta)) {
            // The flag stays set if a deletion throws.
            isDeletionRefused = true;
            for (String name : replaced) {
                archive.delete(name);
            }
            isDeletionRefused = false;
        }
        pendingDeletions.remove();
        return true;
    }

    private boolean isReadable(Delta delta) throws IOException {
        try {
            var _ = archive.read(delta.name());
            return true;
        } catch (BadObjectException _) {
            return false;
        }
    }
}
