package dev.plinth.server.state.apply;

import com.google.protobuf.CodedOutputStream;
import dev.plinth.mvcc.RangeQuery;
import dev.plinth.mvcc.RangeResult;
import dev.plinth.mvcc.ReadView;

/**
 * Adds up the pairs that a range returns, without holding them. It can read the range in pieces,
 * each through another view, so it needs little memory and pins no state for long. One thread.
 */
public final class RangeSize {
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
        RangeResult piece = view.piece(RangeQueries.piece(query, from, Math.min(left, PIECE_KEYS)));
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

    public int largestPairBytes() {
        return largestPairBytes;
    }

    /** Whether the limit cut off pairs. */
    public boolean more() {
        return more;
    }
}
