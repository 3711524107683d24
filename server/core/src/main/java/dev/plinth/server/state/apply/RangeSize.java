package dev.plinth.server.state.apply;

import com.google.protobuf.CodedOutputStream;
import dev.plinth.mvcc.RangeQuery;
import dev.plinth.mvcc.RangeResult;
import dev.plinth.mvcc.ReadView;

/**
 * Measures the number and size of the key-value pairs that a range returns, without holding them,
 * so that memory can be reserved for the response. It can read the range in pieces, each through a
 * new {@link ReadView}, so it needs little memory and keeps no view open for long. Not thread-safe.
 */
public final class RangeSize {
    /**
     * A keys-only query copies its keys to the heap. One piece of it ends when the copies exceed
     * this size.
     */
    public static final int PIECE_COPIED_BYTES = 256 << 10;

    /**
     * A keys-only query that is not read in pieces may copy this much without charging the memory
     * budget, since few threads read at a time.
     */
    public static final int UNCHARGED_COPIED_BYTES = 2 << 20;

    /** The heap for the objects of a decoded pair, without its bytes. */
    public static final int DECODED_PAIR_OVERHEAD_BYTES = 112;

    private static final int PIECE_KEYS = 512;

    private final RangeQuery query;

    /** The key at which the next piece begins. */
    private byte[] nextKey;

    private long pairs;
    private long bytes;
    private int largestPairBytes;
    private boolean more;

    /**
     * Starts with no pairs. If the query is not in key order, its limit is ignored and the whole
     * range is measured.
     */
    public RangeSize(RangeQuery query) {
        this.query = query;
        this.nextKey = query.key();
    }

    /** Measures a result that has already been read. */
    public static RangeSize of(RangeQuery query, RangeResult result) {
        RangeSize size = new RangeSize(query);
        size.add(result);
        return size;
    }

    /** Measures the next piece of the range, and returns whether another piece may follow. */
    public boolean addPiece(ReadView view) {
        boolean isLimited = RangeQueries.isInKeyOrder(query) && query.limit() > 0;
        long left = isLimited ? query.limit() - pairs : Long.MAX_VALUE;
        RangeQuery next = RangeQueries.piece(query, nextKey, Math.min(left, PIECE_KEYS));
        RangeResult piece = view.pieceWithin(next, PIECE_COPIED_BYTES);
        add(piece);
        if (!more || piece.size() == left) {
            return false;
        }
        nextKey = RangeQueries.keyAfter(piece);
        return true;
    }

    private void add(RangeResult result) {
        for (int i = 0; i < result.size(); i++) {
            int encoded = result.encodedSize(i);
            // In a response, each pair is preceded by a tag of one byte and by its length.
            bytes += 1L + CodedOutputStream.computeUInt32SizeNoTag(encoded) + encoded;
            largestPairBytes = Math.max(largestPairBytes, encoded);
        }
        pairs += result.size();
        more = result.more();
    }

    public long pairs() {
        return pairs;
    }

    public long bytes() {
        return bytes;
    }

    /** The heap that the pairs need once they are decoded into messages. */
    public long decodedBytes() {
        return bytes + pairs * DECODED_PAIR_OVERHEAD_BYTES;
    }

    /**
     * An upper bound for the bytes that the query copies to the heap while it holds this many of
     * the measured pairs. Only keys-only queries make copies.
     */
    public long copiedBytes(long heldPairs) {
        return query.keys() == RangeQuery.KeysOnly.NO
                ? 0
                : Math.min(bytes, heldPairs * largestPairBytes);
    }

    /** Whether the pairs were measured with or without their values. */
    public RangeQuery.KeysOnly keysOnly() {
        return query.keys();
    }

    public int largestPairBytes() {
        return largestPairBytes;
    }

    /** Whether the limit cut off pairs. */
    public boolean more() {
        return more;
    }
}
