package dev.plinth.server.state.apply;

import com.google.protobuf.CodedOutputStream;
import dev.plinth.mvcc.RangeQuery;
import dev.plinth.mvcc.RangeResult;
import dev.plinth.mvcc.ReadView;

/**
 * Measures the number and size of the pairs that a range returns, without holding them, so that
 * memory can be reserved for the response. It can read the range in pieces, each through another
 * view, so it needs little memory and pins no state for long. One thread.
 */
public final class RangeSize {
    /** A piece without values copies its keys, and ends when they exceed this size. */
    public static final int PIECE_COPIED_BYTES = 256 << 10;

    /**
     * A whole range may copy this much without charging the memory budget, since few threads read
     * at a time.
     */
    public static final int UNCHARGED_COPIED_BYTES = 2 << 20;

    /** The heap for the objects of a decoded pair, without its bytes. */
    public static final int DECODED_BYTES = 112;

    private static final int PIECE_KEYS = 512;

    private final RangeQuery query;
    private byte[] from;
    private long pairs;
    private long bytes;
    private int largestPairBytes;
    private boolean more;

    /** Starts with no pairs. For a query that is not in key order, pieces ignore its limit. */
    public RangeSize(RangeQuery query) {
        this.query = query;
        this.from = query.key();
    }

    public static RangeSize of(RangeQuery query, RangeResult result) {
        RangeSize size = new RangeSize(query);
        size.add(result);
        return size;
    }

    /** Adds the next pairs, and returns whether there may be further ones. */
    public boolean addPiece(ReadView view) {
        boolean isLimited = RangeQueries.isInKeyOrder(query) && query.limit() > 0;
        long left = isLimited ? query.limit() - pairs : Long.MAX_VALUE;
        RangeQuery next = RangeQueries.piece(query, from, Math.min(left, PIECE_KEYS));
        RangeResult piece = view.pieceWithin(next, PIECE_COPIED_BYTES);
        add(piece);
        if (!more || piece.size() == left) {
            return false;
        }
        from = RangeQueries.keyAfter(piece);
        return true;
    }

    private void add(RangeResult result) {
        for (int i = 0; i < result.size(); i++) {
            int encoded = result.encodedSize(i);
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

    /** Memory for the pairs as messages. */
    public long decodedBytes() {
        return bytes + pairs * DECODED_BYTES;
    }

    /** The most that the whole query copies while it holds so many of these keys. */
    public long copiedBytes(long keys) {
        return query.keys() == RangeQuery.KeysOnly.NO
                ? 0
                : Math.min(bytes, keys * largestPairBytes);
    }

    /** Whether the pairs were measured with or without their values. */
    public RangeQuery.KeysOnly keys() {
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
