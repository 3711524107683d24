package dev.plinth.mvcc;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.IndexSupport;
import dev.plinth.mvcc.index.KeyIndex;
import dev.plinth.mvcc.index.PieceLoader;
import dev.plinth.mvcc.index.PieceWriter;
import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.walio.io.SideFile;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Saves the key index and each key's lease in a file beside the database, and loads them again, so
 * that a start only reads the revisions since the last save. That {@link SideFile} is {@code
 * db.index.0} or {@code db.index.1}. One thread at a time may use this class.
 *
 * <p>A save goes through the keys in steps, and appends the <em>pieces</em> that have changed. A
 * piece is a range of keys with their revisions. The save ends with the list of all pieces, and
 * then stores the file's <em>mark</em>, a hash that identifies it, in the database. Each step reads
 * the newest index like any reader, so writes never wait for it. The pieces are therefore of
 * different ages. Three rules make them fit the database:
 *
 * <ul>
 *   <li>A start replays all revisions since the save began, and skips those that a piece has.
 *   <li>The database gets the save's mark after all revisions that any piece has.
 *   <li>A compaction changes the index only between two saves, and deletes revisions from the
 *       database only after the second of them. So a start finds all revisions that it must replay.
 * </ul>
 */
final class SavedIndex implements AutoCloseable {
    private static final System.Logger LOG = System.getLogger("dev.plinth.mvcc");
    private static final byte[] LOWEST = {};

    /**
     * Sizes here are given in <em>units</em> of {@link IndexSupport#unitBytes}, the bytes between
     * two checkpoints. With the usual unit of 64 MiB, a piece has 128 KiB.
     */
    private static final int PIECES_PER_UNIT = 512;

    /**
     * A save is due before a start would have to replay more than this many units, or than the size
     * of the saved index if that is larger.
     */
    private static final int UNITS_MAX = 4;

    private final Backend backend;
    private final IndexSupport support;
    private final SideFile file;
    private final int pieceBytes;

    /** The pieces of the last complete save. */
    private SavedPieces saved = SavedPieces.NONE;

    /**
     * The value of {@link IndexSupport#replayCost} when the last save began. That counter grows
     * with each revision, by the work of replaying it, in bytes.
     */
    private long savedCost;

    /** Whether a save is due, however little there is to replay. */
    private boolean isOutdated;

    private @Nullable Save running;

    SavedIndex(Backend backend) {
        this.backend = backend;
        this.support = backend.indexSupport();
        this.file = support.file(PieceWriter.FORMAT);
        this.pieceBytes = Math.clamp(support.unitBytes() / PIECES_PER_UNIT, 1, 1 << 20);
    }

    /**
     * Reads the saved index, and puts the lease ID of each key that has one into {@code leases}.
     * Returns null if the database has no intact saved index.
     */
    @Nullable KeyIndex load(Map<byte[], Long> leases) {
        if (!support.isAvailable()) {
            return null;
        }
        KeyIndex index = null;
        try {
            if (support.mark() == SideFile.NO_MARK) {
                file.removeUnused();
                return null;
            }
            long[] positions = file.open(support.mark(), /* isWritable= */ true);
            index = new KeyIndex(backend.epochs());
            PieceLoader loader = index.newPieceLoader();
            // The last record of the file is the list of pieces.
            SavedPieces found =
                    SavedPieces.decode(file.read(positions[positions.length - 1]), loader.stamp());
            for (SavedPieces.Piece piece : found.pieces()) {
                if (piece.bytes() > 0) {
                    loader.add(file.read(piece.position()), leases);
                }
            }
            loader.finish();
            saved = found;
            return index;
        } catch (IOException | RuntimeException e) {
            LOG.log(
                    System.Logger.Level.WARNING,
                    "cannot use the saved index; reading all keys: error={0}",
                    e.getMessage());
            if (index != null) {
                index.close();
            }
            leases.clear();
            close();
            return null;
        }
    }

    /** The revision up to which every piece is complete. A start replays the later ones. */
    long revision() {
        return saved.revision();
    }

    /** Makes a save due, however little has changed. */
    void saveSoon() {
        isOutdated = support.isAvailable();
    }

    /**
     * Makes a save due if a saved index exists. Call this when a compaction has gone through the
     * index.
     */
    void compacted() {
        isOutdated = support.mark() != SideFile.NO_MARK;
    }

    /**
     * Whether a save is running or due. A large index is saved less often, because that costs more.
     */
    boolean hasWork() {
        long unit = support.unitBytes();
        long savedBytes = saved.bytes();
        // Twice the saved size, kept between one and UNITS_MAX units, but never below the saved
        // size.
        long dueCost = Math.max(savedBytes, Math.clamp(2 * savedBytes, unit, UNITS_MAX * unit));
        return running != null
                || isOutdated
                || (support.isAvailable() && support.replayCost() - savedCost >= dueCost);
    }

    /**
     * Whether a last save would make the next start noticeably shorter. The thresholds are a
     * fraction of those in {@link #hasWork}.
     */
    boolean isWorthSavingAtStop() {
        return hasWork()
                || (support.isAvailable()
                        && support.replayCost() - savedCost
                                >= Math.max(support.unitBytes() / 16, saved.bytes() / 8));
    }

    /**
     * Begins or continues a save. Returns whether it has ended.
     *
     * @throws UncheckedIOException if the disk has failed; the member must stop
     */
    boolean step(KeyValueStore store) {
        // The outer try also catches a failure of giveUp.
        try {
            try {
                if (running == null) {
                    savedCost = support.replayCost();
                    isOutdated = false;
                    running = new Save(store.currentRevision());
                }
                running.step(store);
            } catch (IOException e) {
                if (!SideFile.isOutOfSpace(e) && !(e instanceof TooLongException)) {
                    throw e;
                }
                giveUp(e);
            }
        } catch (IOException e) {
            throw new UncheckedIOException("cannot save the index: " + e.getMessage(), e);
        }
        return running == null;
    }

    /** Ends the save, deletes the files, and records in the database that it has no saved index. */
    private void giveUp(IOException cause) throws IOException {
        LOG.log(
                System.Logger.Level.WARNING,
                "cannot save the index; a start will read all keys: error={0}",
                cause.getMessage());
        running = null;
        saved = SavedPieces.NONE;
        file.close();
        file.removeUnused();
        support.setMark(SideFile.NO_MARK);
    }

    private static final class TooLongException extends IOException {
        TooLongException() {
            super("some keys have too many revisions; compact the history");
        }
    }

    /** Appends a record to the file and returns its position. Skips an empty one, and returns 0. */
    private long append(byte[] record, int length) throws IOException {
        if (length > SideFile.RECORD_BYTES_MAX) {
            throw new TooLongException();
        }
        return length == 0 ? 0 : file.append(record, length);
    }

    /** One save: a pass through all keys, with one piece per step. */
    private final class Save {
        private final long revision;

        /**
         * The pieces of the last save, which stay if unchanged; empty if this save starts a new
         * file.
         */
        private final List<SavedPieces.Piece> old;

        private final List<SavedPieces.Piece> done = new ArrayList<>();

        /** Where to continue; null at the end. */
        private byte @Nullable [] next = LOWEST;

        /** Position in {@link #old} of the piece that contains {@link #next}. */
        private int at;

        Save(long revision) throws IOException {
            this.revision = revision;
            // Start a new file once outdated pieces take about half of the present one.
            boolean isAppending =
                    saved.hasAllRanges()
                            && file.sizeBytes() < 2 * saved.bytes() + support.unitBytes() / 8;
            old = isAppending ? saved.pieces() : List.of();
            if (!isAppending) {
                file.startOver();
            }
        }

        void step(KeyValueStore store) throws IOException {
            byte[] low = next;
            if (low == null) {
                finish();
                return;
            }
            PieceWriter writer;
            long stamp; // the version of the index, with which the next save finds changed pieces
            // Keep the nodes of the index from being reused while we read them.
            int ticket = backend.epochs().pin();
            try {
                PublishedState pinned = store.published();
                writer = pinned.index().newPieceWriter(pinned.root());
                stamp = writer.stamp();
                if (isUnchanged(at, writer) && Arrays.equals(low, old.get(at).low())) {
                    done.add(old.get(at));
                    next = lowOf(++at);
                    return;
                }
                // If the next piece has changed too, write both together. Otherwise, each piece
                // that grows would leave a tiny piece behind.
                byte[] high = lowOf(isUnchanged(at + 1, writer) ? at + 1 : at + 2);
                Lessor lessor = store.lessor();
                byte[] rest =
                        writer.write(
                                low,
                                high,
                                pieceBytes,
                                SideFile.RECORD_BYTES_MAX,
                                lessor.hasKeys() ? lessor::leaseOf : null);
                next = rest == null ? high : rest;
            } finally {
                backend.epochs().unpin(ticket);
            }
            long position = append(writer.array(), writer.length());
            // A lowest key that is too long is not recorded. The next save then writes all pieces
            // anew.
            done.add(
                    new SavedPieces.Piece(
                            low.length > SavedPieces.KEY_BYTES_MAX ? LOWEST : low,
                            position,
                            writer.length(),
                            writer.keys(),
                            stamp));
            while (next != null
                    && at + 1 < old.size()
                    && Arrays.compareUnsigned(old.get(at + 1).low(), next) <= 0) {
                at++;
            }
        }

        private boolean isUnchanged(int i, PieceWriter writer) {
            return i < old.size()
                    && writer.isUnchanged(
                            old.get(i).low(), lowOf(i + 1), old.get(i).stamp(), old.get(i).keys());
        }

        /** The lowest key of old piece {@code i}; null, for no bound, after the last piece. */
        private byte @Nullable [] lowOf(int i) {
            return i < old.size() ? old.get(i).low() : null;
        }

        private void finish() throws IOException {
            saved = new SavedPieces(revision, done);
            byte[] list = saved.encode();
            append(list, list.length);
            support.setMark(file.seal()); // seal syncs the file and returns its mark
            if (old.isEmpty()) {
                // This save has started a new file. The previous file can only be deleted after a
                // checkpoint, because the durable database refers to it until then.
                backend.forceCommit();
                file.removeUnused();
            }
            running = null;
        }
    }

    @Override
    public void close() {
        try {
            file.close();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
