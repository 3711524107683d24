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
 *   <li>A start replays all revisions since the save began, and skips those that a piece already
 *       contains.
 *   <li>The mark is written to the database only after every revision that the pieces contain.
 *   <li>A compaction never changes the index during a save, and deletes revisions from the database
 *       only after the compacted index has been saved. So a start finds all revisions that it must
 *       replay.
 * </ul>
 */
final class SavedIndex implements AutoCloseable {
    private static final System.Logger LOG = System.getLogger("dev.plinth.mvcc");
    private static final byte[] LOWEST_KEY = {};

    /**
     * A <em>unit</em> is the number of bytes written between two checkpoints ({@link
     * IndexSupport#unitBytes}). With the usual unit of 64 MiB, a piece has 128 KiB.
     */
    private static final int PIECES_PER_UNIT = 512;

    /**
     * A save is due at the latest when a start would have to replay this many units. If the saved
     * index is larger than that, its size is the limit.
     */
    private static final int REPLAY_UNITS_MAX = 4;

    private final Backend backend;
    private final IndexSupport support;
    private final SideFile file;
    private final int pieceBytes;

    /** The pieces of the last complete save. */
    private SavedPieces lastSave = SavedPieces.NONE;

    /**
     * The value of {@link IndexSupport#replayCost} when the last save began. That counter adds up
     * the cost of replaying each revision, measured in bytes.
     */
    private long replayCostAtLastSave;

    /** Whether a save is due, however little there is to replay. */
    private boolean isSaveRequested;

    private @Nullable Save runningSave;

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
            lastSave = found;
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
        return lastSave.revision();
    }

    /** Makes a save due, however little has changed. */
    void saveSoon() {
        isSaveRequested = support.isAvailable();
    }

    /**
     * Makes a save due if a saved index exists. Call this when a compaction has gone through the
     * index.
     */
    void onIndexCompacted() {
        isSaveRequested = support.mark() != SideFile.NO_MARK;
    }

    /**
     * Whether a save is running or due. A large index is saved less often, because that costs more.
     */
    boolean hasWork() {
        long unit = support.unitBytes();
        long savedBytes = lastSave.bytes();
        // The threshold is twice the saved index's size, clamped to between one and
        // REPLAY_UNITS_MAX units. But it is never below the saved index's size.
        long replayCostThreshold =
                Math.max(savedBytes, Math.clamp(2 * savedBytes, unit, REPLAY_UNITS_MAX * unit));
        return runningSave != null
                || isSaveRequested
                || (support.isAvailable()
                        && support.replayCost() - replayCostAtLastSave >= replayCostThreshold);
    }

    /**
     * Whether saving before the member stops would make the next start noticeably shorter. The
     * thresholds are a fraction of those in {@link #hasWork}.
     */
    boolean isWorthSavingAtStop() {
        return hasWork()
                || (support.isAvailable()
                        && support.replayCost() - replayCostAtLastSave
                                >= Math.max(support.unitBytes() / 16, lastSave.bytes() / 8));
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
                if (runningSave == null) {
                    replayCostAtLastSave = support.replayCost();
                    isSaveRequested = false;
                    runningSave = new Save(store.currentRevision());
                }
                runningSave.step(store);
            } catch (IOException e) {
                if (!SideFile.isOutOfSpace(e) && !(e instanceof RecordTooLongException)) {
                    throw e;
                }
                giveUp(e);
            }
        } catch (IOException e) {
            throw new UncheckedIOException("cannot save the index: " + e.getMessage(), e);
        }
        return runningSave == null;
    }

    /** Ends the save, deletes the files, and records in the database that it has no saved index. */
    private void giveUp(IOException cause) throws IOException {
        LOG.log(
                System.Logger.Level.WARNING,
                "cannot save the index; a start will read all keys: error={0}",
                cause.getMessage());
        runningSave = null;
        lastSave = SavedPieces.NONE;
        file.close();
        file.removeUnused();
        support.setMark(SideFile.NO_MARK);
    }

    private static final class RecordTooLongException extends IOException {
        RecordTooLongException() {
            super("some keys have too many revisions; compact the history");
        }
    }

    /** Appends a record to the file and returns its position. Skips an empty one, and returns 0. */
    private long append(byte[] record, int length) throws IOException {
        if (length > SideFile.RECORD_BYTES_MAX) {
            throw new RecordTooLongException();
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
        private final List<SavedPieces.Piece> oldPieces;

        private final List<SavedPieces.Piece> newPieces = new ArrayList<>();

        /** Where to continue; null at the end. */
        private byte @Nullable [] nextKey = LOWEST_KEY;

        /** Position in {@link #oldPieces} of the piece that contains {@link #nextKey}. */
        private int oldPieceIndex;

        Save(long revision) throws IOException {
            this.revision = revision;
            // Start a new file once outdated pieces take about half of the present one.
            boolean isAppending =
                    lastSave.hasAllRanges()
                            && file.sizeBytes() < 2 * lastSave.bytes() + support.unitBytes() / 8;
            oldPieces = isAppending ? lastSave.pieces() : List.of();
            if (!isAppending) {
                file.startOver();
            }
        }

        void step(KeyValueStore store) throws IOException {
            byte[] low = nextKey;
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
                if (isUnchanged(oldPieceIndex, writer)
                        && Arrays.equals(low, oldPieces.get(oldPieceIndex).lowestKey())) {
                    newPieces.add(oldPieces.get(oldPieceIndex));
                    nextKey = lowestKeyOf(++oldPieceIndex);
                    return;
                }
                // If the next piece has changed too, write both together. Otherwise, each piece
                // that grows would leave a tiny piece behind.
                byte[] high =
                        lowestKeyOf(
                                isUnchanged(oldPieceIndex + 1, writer)
                                        ? oldPieceIndex + 1
                                        : oldPieceIndex + 2);
                Lessor lessor = store.lessor();
                byte[] firstUnwrittenKey =
                        writer.write(
                                low,
                                high,
                                pieceBytes,
                                SideFile.RECORD_BYTES_MAX,
                                lessor.hasKeys() ? lessor::leaseOf : null);
                nextKey = firstUnwrittenKey == null ? high : firstUnwrittenKey;
            } finally {
                backend.epochs().unpin(ticket);
            }
            long position = append(writer.array(), writer.length());
            // A lowest key that is too long is not recorded. The next save then writes all pieces
            // anew.
            newPieces.add(
                    new SavedPieces.Piece(
                            low.length > SavedPieces.KEY_BYTES_MAX ? LOWEST_KEY : low,
                            position,
                            writer.length(),
                            writer.keyCount(),
                            stamp));
            // Advance to the old piece that contains nextKey.
            while (nextKey != null
                    && oldPieceIndex + 1 < oldPieces.size()
                    && Arrays.compareUnsigned(oldPieces.get(oldPieceIndex + 1).lowestKey(), nextKey)
                            <= 0) {
                oldPieceIndex++;
            }
        }

        private boolean isUnchanged(int i, PieceWriter writer) {
            return i < oldPieces.size()
                    && writer.isUnchanged(
                            oldPieces.get(i).lowestKey(),
                            lowestKeyOf(i + 1),
                            oldPieces.get(i).stamp(),
                            oldPieces.get(i).keyCount());
        }

        /** The lowest key of old piece {@code i}; null, for no bound, after the last piece. */
        private byte @Nullable [] lowestKeyOf(int i) {
            return i < oldPieces.size() ? oldPieces.get(i).lowestKey() : null;
        }

        private void finish() throws IOException {
            lastSave = new SavedPieces(revision, newPieces);
            byte[] list = lastSave.encode();
            append(list, list.length);
            support.setMark(file.seal()); // seal syncs the file and returns its mark
            if (oldPieces.isEmpty()) {
                // This save has started a new file. The previous file can only be deleted after a
                // checkpoint, because the durable database refers to it until then.
                backend.forceCommit();
                file.removeUnused();
            }
            runningSave = null;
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
