package dev.plinth.server.clients.api;

import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.mvcc.RangeQuery;
import dev.plinth.mvcc.RangeQuery.SortTarget;
import dev.plinth.mvcc.RangeResult;
import dev.plinth.mvcc.ReadView;
import dev.plinth.mvcc.error.MvccException;
import dev.plinth.server.state.apply.RangeQueries;
import dev.plinth.server.state.apply.RangeSize;
import java.util.List;
import java.util.function.Predicate;

/**
 * Estimates how much memory a response will need, before creating it. The estimate itself holds no
 * more than {@value #AT_ONCE_KEYS} keys at a time. Any thread.
 */
final class ResponseSizes {
    /** A range that may hold more keys than this is measured in pieces before it is read. */
    static final int AT_ONCE_KEYS = 16_384;

    /** Memory per key that a range has found, in arrays that grow. */
    private static final int FOUND_BYTES = 72;

    private static final int SORTED_BYTES = 36;

    /** A pair without its value is a copy, of a key of the usual length. */
    private static final int KEY_ONLY_BYTES = 112;

    /** The objects of a decoded pair, without its bytes. */
    private static final int DECODED_BYTES = 112;

    /**
     * What a deletion needs per key, beside the key's bytes. Only a quarter is on the heap. The
     * rest is for its native memory, which counts in a container too.
     */
    private static final int DELETED_BYTES = 256;

    /** The objects of a watch event. It has its key three times: plain, encoded and as sent. */
    private static final int EVENT_BYTES = 80;

    private static final int SAMPLED_KEYS = 64;

    /** A range is assumed to find this many keys if it may. Counting would cost more. */
    private static final int UNCOUNTED_KEYS_MAX = 600;

    private final Predicate<byte[]> isWatched;

    ResponseSizes(Predicate<byte[]> isWatched) {
        this.isWatched = isWatched;
    }

    /** The most keys that a range holds at a time. Counting ignores its filter. */
    static long heldKeys(RangeQuery query, ReadView view) {
        long keysMax = query.heldKeysMax();
        // At an older revision, counting visits all keys.
        if (keysMax <= (query.revision() > 0 ? AT_ONCE_KEYS : UNCOUNTED_KEYS_MAX)) {
            return keysMax;
        }
        return Math.min(keysMax, count(query, view));
    }

    /** Number of keys in the interval of a range. */
    static long count(RangeQuery query, ReadView view) {
        return view.range(RangeQuery.count(query.key(), query.end(), query.revision())).count();
    }

    /** Memory that a range needs to find so many keys, without the pairs themselves. */
    static long found(RangeQuery query, long keys) {
        return keys
                * (FOUND_BYTES
                        + (query.target() == SortTarget.KEY ? 0 : SORTED_BYTES)
                        + (query.keys() == RangeQuery.KeysOnly.NO ? 0 : KEY_ONLY_BYTES));
    }

    /** Memory for the pairs that a transaction returns, whichever branch it takes. */
    long responseBytes(TxnRequest request, ReadView view) {
        return Math.max(
                responseBytes(request.getSuccessList(), view),
                responseBytes(request.getFailureList(), view));
    }

    private long responseBytes(List<RequestOp> branch, ReadView view) {
        long bytes = 0;
        for (RequestOp op : branch) {
            bytes +=
                    switch (op.getRequestCase()) {
                        case REQUEST_RANGE ->
                                responseBytes(RangeQueries.of(op.getRequestRange()), view);
                        case REQUEST_PUT -> responseBytes(op.getRequestPut(), view);
                        case REQUEST_DELETE_RANGE ->
                                responseBytes(op.getRequestDeleteRange(), view);
                        case REQUEST_TXN -> responseBytes(op.getRequestTxn(), view);
                        case REQUEST_NOT_SET -> 0;
                    };
        }
        return bytes;
    }

    long responseBytes(PutRequest request, ReadView view) {
        return request.getPrevKv()
                ? responseBytes(RangeQuery.ofKey(request.getKey().toByteArray()), view)
                : 0;
    }

    long responseBytes(DeleteRangeRequest request, ReadView view) {
        byte[] end = RangeQueries.end(request.getRangeEnd());
        long bytes = end == null ? 0 : deletion(request, view);
        if (request.getPrevKv()) {
            bytes += responseBytes(RangeQuery.of(request.getKey().toByteArray(), end, 0, 0), view);
        }
        return bytes;
    }

    /** Takes the first keys as typical, in their length and in whether they are watched. */
    private long deletion(DeleteRangeRequest request, ReadView view) {
        RangeQuery query =
                RangeQueries.of(
                        RangeRequest.newBuilder()
                                .setKey(request.getKey())
                                .setRangeEnd(request.getRangeEnd())
                                .setKeysOnly(true)
                                .setLimit(SAMPLED_KEYS)
                                .build());
        RangeResult sample = view.range(query);
        if (sample.size() == 0) {
            return 0;
        }
        long keyBytes = RangeSize.of(query, sample).bytes() / sample.size();
        long eventBytes =
                isWatched.test(sample.key(sample.size() - 1)) ? EVENT_BYTES + 3 * keyBytes : 0;
        return sample.count() * (DELETED_BYTES + keyBytes + eventBytes);
    }

    /** Memory for a range whose pairs are decoded into a response. */
    private static long responseBytes(RangeQuery query, ReadView view) {
        if (query.countOnly()) {
            return 0;
        }
        try {
            long keysMax = query.heldKeysMax();
            if (keysMax <= AT_ONCE_KEYS) {
                RangeResult result = view.range(query);
                long decoded =
                        RangeSize.of(query, result).bytes() + (long) result.size() * DECODED_BYTES;
                return found(query, Math.min(keysMax, result.count())) + decoded;
            }
            RangeSize all = new RangeSize(query);
            while (all.addPiece(view)) {
                // Each piece adds to the size.
            }
            long pairs = query.limit() > 0 ? Math.min(query.limit(), all.pairs()) : all.pairs();
            long bytes = pairs < all.pairs() ? pairs * all.largestPairBytes() : all.bytes();
            return found(query, Math.min(keysMax, all.pairs()))
                    + Math.min(bytes, all.bytes())
                    + pairs * DECODED_BYTES;
        } catch (MvccException _) {
            // The revision does not exist. That is an error only if the range is carried out.
            return 0;
        }
    }

    /**
     * Whether a transaction compares, reads or deletes intervals, so that its estimate and its
     * checks may take a while.
     */
    static boolean isLong(TxnRequest request) {
        for (int i = 0; i < request.getCompareCount(); i++) {
            if (!request.getCompare(i).getRangeEnd().isEmpty()) {
                return true;
            }
        }
        return isLong(request.getSuccessList()) || isLong(request.getFailureList());
    }

    private static boolean isLong(List<RequestOp> branch) {
        for (RequestOp op : branch) {
            boolean isLong =
                    switch (op.getRequestCase()) {
                        case REQUEST_RANGE -> !op.getRequestRange().getRangeEnd().isEmpty();
                        case REQUEST_DELETE_RANGE ->
                                !op.getRequestDeleteRange().getRangeEnd().isEmpty();
                        case REQUEST_TXN -> isLong(op.getRequestTxn());
                        case REQUEST_PUT, REQUEST_NOT_SET -> false;
                    };
            if (isLong) {
                return true;
            }
        }
        return false;
    }
}
