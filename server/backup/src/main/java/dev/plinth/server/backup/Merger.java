package dev.plinth.server.backup;

import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.BadObjectException;
import dev.plinth.server.backup.archive.Piece;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;

/**
 * Replaces many small pieces by one. It writes that from the journal, so it downloads none of them,
 * and it deletes them only after it has read the new one back. It overwrites nothing, and it stops
 * while the target refuses deletions, as merging would then only add objects. One thread, and one
 * shift.
 */
final class Merger {
    /** Fewer are large enough already, and not worth a second upload. */
    private static final int PIECES_MIN = 8;

    /** A piece whose predecessors are still to be deleted. */
    private record Merged(Piece piece, long nanos) {}

    private final Shift shift;
    private final Archive archive;
    private final PieceWriter writer;
    private final BackupContext context;
    private final Deque<Merged> merged = new ArrayDeque<>();
    private Journal.Place from;
    private long piecesBefore;
    private boolean isDeletionRefused;

    Merger(Shift shift, Archive archive, PieceWriter writer, BackupContext context) {
        this.shift = shift;
        this.archive = archive;
        this.writer = writer;
        this.context = context;
        this.from = shift.first;
    }

    /** Stores a merged piece, if one is due. Returns whether it did something. */
    boolean merge() throws IOException {
        long count = shift.pieces.get();
        Journal.Place to = shift.uploaded;
        long pieces = count - piecesBefore;
        long bytes = to.position() - from.position();
        long bytesMax =
                Math.min(context.schedule().objectBytes(), context.journal().likelyBytes() / 2);
        if (pieces < context.pace().mergedPieces() && bytes < bytesMax * 3 / 4) {
            return false;
        }
        boolean isWorth =
                pieces >= Math.min(PIECES_MIN, context.pace().mergedPieces()) && bytes > 0;
        PieceWriter.Written written =
                isWorth && !isDeletionRefused ? writer.write(shift.segment, from, bytes) : null;
        if (written != null) {
            merged.add(new Merged(written.piece(), context.clock().monotonicNanos()));
        }
        from = to;
        piecesBefore = count;
        return true;
    }

    boolean hasDeletionsAhead() {
        return !merged.isEmpty();
    }

    /** Deletes what a merged piece replaces, once readers have had time to see that. */
    boolean deleteReplaced() throws IOException {
        Merged oldest = merged.peek();
        if (oldest == null || !context.hasPassed(context.pace().checkNanos(), oldest.nanos())) {
            return false;
        }
        Piece piece = oldest.piece();
        List<String> replaced = new ArrayList<>();
        Archive.Pieces pieces = archive.pieces(shift.segment, piece.after().index() + 1);
        for (Piece other = pieces.next();
                other != null && other.last().index() <= piece.last().index();
                other = pieces.next()) {
            if (piece.replaces(other)) {
                replaced.add(other.name());
            }
        }
        if (isReadable(piece)) {
            isDeletionRefused = true;
            for (String name : replaced) {
                archive.delete(name);
            }
            isDeletionRefused = false;
        }
        merged.remove();
        return true;
    }

    private boolean isReadable(Piece piece) throws IOException {
        try {
            var _ = archive.read(piece.name());
            return true;
        } catch (BadObjectException _) {
            return false;
        }
    }
}
