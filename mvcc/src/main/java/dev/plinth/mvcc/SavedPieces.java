package dev.plinth.mvcc;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/**
 * The list of the pieces that make up a {@link SavedIndex}. Each piece is a range of keys with
 * their revisions. The list is the last record that each save appends to the index file, in this
 * little-endian format:
 *
 * <pre>
 *   u64 revision, then for each piece: u64 position, u32 bytes, u32 keys, u32 length of its lowest key, that key
 * </pre>
 *
 * @param revision each piece has all changes up to this one, and may have later ones
 * @param pieces the pieces in the order of their keys
 * @param bytes the total size of the pieces' records
 */
record SavedPieces(long revision, List<Piece> pieces, long bytes) {
    static final SavedPieces NONE = new SavedPieces(0, List.of());

    /**
     * A piece's lowest key is left out if it is longer than this, because the list stays on the
     * heap.
     */
    static final int KEY_BYTES_MAX = 512;

    private static final int PIECE_HEADER_BYTES = Long.BYTES + 3 * Integer.BYTES;

    /**
     * A range of keys, which ends where the next one begins.
     *
     * @param lowestKey empty for the first piece, and if the key is longer than {@link
     *     #KEY_BYTES_MAX}
     * @param position where its record begins in the file
     * @param bytes size of its record; 0 if it has no keys, and so no record
     * @param keyCount the number of its keys
     * @param stamp the version number of the in-memory index when the piece was written or loaded.
     *     Index nodes that have changed since have a higher one. It is not stored in the file
     */
    record Piece(byte[] lowestKey, long position, int bytes, int keyCount, long stamp) {}

    SavedPieces(long revision, List<Piece> pieces) {
        this(revision, pieces, pieces.stream().mapToLong(Piece::bytes).sum());
    }

    /**
     * Whether the range of every piece is known, so that the next save can tell which pieces have
     * changed.
     */
    boolean hasAllRanges() {
        return !pieces.isEmpty()
                && pieces.stream().skip(1).allMatch(piece -> piece.lowestKey.length > 0);
    }

    byte[] encode() {
        int size =
                pieces.stream()
                        .mapToInt(piece -> PIECE_HEADER_BYTES + piece.lowestKey.length)
                        .sum();
        ByteBuffer out =
                ByteBuffer.allocate(Long.BYTES + size)
                        .order(ByteOrder.LITTLE_ENDIAN)
                        .putLong(revision);
        for (Piece piece : pieces) {
            out.putLong(piece.position).putInt(piece.bytes).putInt(piece.keyCount);
            out.putInt(piece.lowestKey.length).put(piece.lowestKey);
        }
        return out.array();
    }

    /** Decodes the result of {@link #encode}, and gives {@code stamp} to each piece. */
    static SavedPieces decode(byte[] record, long stamp) {
        ByteBuffer in = ByteBuffer.wrap(record).order(ByteOrder.LITTLE_ENDIAN);
        long revision = in.getLong();
        List<Piece> pieces = new ArrayList<>();
        while (in.hasRemaining()) {
            long position = in.getLong();
            int bytes = in.getInt();
            int keys = in.getInt();
            byte[] low = new byte[Objects.checkIndex(in.getInt(), KEY_BYTES_MAX + 1)];
            in.get(low);
            pieces.add(new Piece(low, position, bytes, keys, stamp));
        }
        return new SavedPieces(revision, pieces);
    }
}
