package dev.plinth.server.clients.api.kv;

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
import dev.plinth.server.clients.policy.ResponseCharging;
import dev.plinth.server.state.apply.CancellationCheck;
import dev.plinth.server.state.apply.RangeQueries;
import dev.plinth.server.state.apply.RangeSize;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Estimates how much memory a response will need, before it is created. A <em>pair</em> is a key
 * with its value. A range <em>holds</em> the keys that it has in memory at the same time;
 * estimating holds no more than {@value #KEYS_AT_ONCE_MAX}. Any thread.
 */
final class ResponseSizes {
    /** A range that may hold more keys than this is measured in pieces before it is read. */
    static final int KEYS_AT_ONCE_MAX = 16_384;

    /** Memory per key that a range has found, in arrays that grow. */
    private static final int RESULT_BYTES_PER_KEY = 72;

    /** Further memory per key if a range is sorted by something other than the key. */
    private static final int SORT_BYTES_PER_KEY = 36;

    /**
     * The object overhead of a pair that is copied without its value, as for {@code keys_only}. The
     * copied bytes are counted separately.
     */
    private static final int COPY_OVERHEAD_BYTES = 48;

    /** The assumed size of such a copy until the keys are measured. */
    private static final int USUAL_COPIED_BYTES = 64;

    /**
     * What a deletion needs per key, besides the key's bytes. Only a quarter is on the heap. The
     * rest is native memory, which also counts toward a container's limit.
     */
    private static final int DELETION_BYTES_PER_KEY = 256;

    /**
     * The object overhead of a watch event. Besides that, it holds its key three times: plain,
     * encoded and as sent.
     */
    private static final int EVENT_BYTES = 80;

    /** How many of a deletion's first keys are read as a sample. */
    private static final int SAMPLED_KEYS = 64;

    /**
     * If a range's upper bound is at most this many keys, the estimate uses that bound, because
     * counting the keys is not worth its cost.
     */
    private static final int UNCOUNTED_KEYS_MAX = 600;

    private final Predicate<byte[]> isWatched;
    private final long budgetBytes;
    private final int prepaidBytes;

    ResponseSizes(Predicate<byte[]> isWatched, long budgetBytes) {
        this(isWatched, budgetBytes, /* prepaidBytes= */ 0);
    }

    /**
     * @param isWatched whether a key has a watcher
     * @param budgetBytes measuring stops above this size, because such a write is refused anyway
     * @param prepaidBytes a put with {@code ignore_value} writes the stored value again. This much
     *     of each such value is left out of the estimate, because the caller charges it
     */
    ResponseSizes(Predicate<byte[]> isWatched, long budgetBytes, int prepaidBytes) {
        this.prepaidBytes = prepaidBytes;
        this.isWatched = isWatched;
        this.budgetBytes = budgetBytes;
    }

    /** The most keys that a range holds at a time. Counting ignores its filter. */
    static long heldKeys(RangeQuery query, ReadView view) {
        long keysMax = query.heldKeysMax();
        // Count only if the upper bound is large. At an older revision, counting visits all keys,
        // so the threshold is higher there.
        if (keysMax <= (query.revision() > 0 ? KEYS_AT_ONCE_MAX : UNCOUNTED_KEYS_MAX)) {
            return keysMax;
        }
        return Math.min(keysMax, countKeys(query, view));
    }

    /** Number of keys in the interval of a range. */
    static long countKeys(RangeQuery query, ReadView view) {
        return view.range(RangeQuery.count(query.key(), query.end(), query.revision())).count();
    }

    /**
     * Memory that a range needs to find so many keys, without the stored pairs.
     *
     * @param copiedBytes the size of the copies that {@code keys_only} makes ({@link
     *     RangeSize#copiedBytes}); 0 to assume keys of the usual length
     */
    static long resultBytes(RangeQuery query, long keys, long copiedBytes) {
        long bytes =
                keys
                        * (RESULT_BYTES_PER_KEY
                                + (query.target() == SortTarget.KEY ? 0 : SORT_BYTES_PER_KEY));
        return query.keys() == RangeQuery.KeysOnly.NO
                ? bytes
                : bytes
                        + keys * COPY_OVERHEAD_BYTES
                        + Math.max(keys * USUAL_COPIED_BYTES, copiedBytes);
    }

    /** How much a range may copy once it has the memory that {@link #resultBytes} asks for. */
    static long copiedBytesMax(long keys, long copiedBytes) {
        return Math.max(keys * USUAL_COPIED_BYTES, copiedBytes) + RangeSize.UNCHARGED_COPIED_BYTES;
    }

    /** Memory for the pairs of a transaction that only reads, whichever branch it takes. */
    static long readOnlyResponseBytes(
            TxnRequest request, ReadView view, CancellationCheck cancellation) {
        return Math.max(
                readOnlyResponseBytes(request.getSuccessList(), view, cancellation),
                readOnlyResponseBytes(request.getFailureList(), view, cancellation));
    }

    private static long readOnlyResponseBytes(
            List<RequestOp> ranges, ReadView view, CancellationCheck cancellation) {
        long bytes = 0;
        for (RequestOp op : ranges) {
            cancellation.throwIfCancelled();
            bytes += responseBytes(RangeQueries.of(op.getRequestRange()), view);
        }
        return bytes;
    }

    /**
     * Memory for the pairs that a writing transaction returns or copies, whichever branch it takes.
     */
    long responseBytes(TxnRequest request, ReadView view, CancellationCheck cancellation) {
        List<RequestOp> success = request.getSuccessList();
        List<RequestOp> failure = request.getFailureList();
        return Math.max(
                responseBytes(success, BranchPuts.of(success), view, cancellation),
                responseBytes(failure, BranchPuts.of(failure), view, cancellation));
    }

    private long responseBytes(
            List<RequestOp> branch,
            @Nullable BranchPuts puts,
            ReadView view,
            CancellationCheck cancellation) {
        long bytes = 0;
        for (RequestOp op : branch) {
            cancellation.throwIfCancelled();
            bytes +=
                    switch (op.getRequestCase()) {
                        case REQUEST_RANGE -> responseBytes(op.getRequestRange(), puts, view);
                        case REQUEST_PUT -> responseBytes(op.getRequestPut(), view);
                        // A deletion can also return a pair that this transaction has put. That is
                        // left out: each pair is deleted only once, so it takes no more memory than
                        // its put did in the request.
                        case REQUEST_DELETE_RANGE ->
                                responseBytes(op.getRequestDeleteRange(), view);
                        case REQUEST_TXN ->
                                Math.max(
                                        responseBytes(
                                                op.getRequestTxn().getSuccessList(),
                                                puts,
                                                view,
                                                cancellation),
                                        responseBytes(
                                                op.getRequestTxn().getFailureList(),
                                                puts,
                                                view,
                                                cancellation));
                        case REQUEST_NOT_SET -> 0;
                    };
            if (bytes > budgetBytes) {
                break;
            }
        }
        return bytes;
    }

    private static long responseBytes(
            RangeRequest range, @Nullable BranchPuts puts, ReadView view) {
        // A future revision may exist by the time the transaction is applied. Estimate it by the
        // current one (0).
        long revision = range.getRevision() > view.revision() ? 0 : range.getRevision();
        RangeQuery query = RangeQueries.of(range, range.getKey(), range.getLimit(), revision);
        return responseBytes(query, view) + (puts == null ? 0 : puts.returnedBytes(range));
    }

    /**
     * Memory for the previous pair that a put returns. With {@code ignore_value}, this includes the
     * stored value, because applying the put writes it again.
     */
    long responseBytes(PutRequest request, ReadView view) {
        if (!request.getPrevKv() && !request.getIgnoreValue()) {
            return 0;
        }
        long stored = responseBytes(RangeQuery.ofKey(request.getKey().toByteArray()), view);
        return (request.getPrevKv() ? stored : 0)
                + (request.getIgnoreValue()
                        ? ResponseCharging.KEPT_COPIES * Math.max(0, stored - prepaidBytes)
                        : 0);
    }

    long responseBytes(DeleteRangeRequest request, ReadView view) {
        byte[] end = RangeQueries.end(request.getRangeEnd());
        long bytes = end == null ? 0 : deletionBytes(request, view);
        if (request.getPrevKv() && bytes <= budgetBytes) {
            bytes +=
                    responseBytes(
                            RangeQuery.of(
                                    request.getKey().toByteArray(),
                                    end,
                                    /* limit= */ 0,
                                    /* revision= */ 0),
                            view);
        }
        return bytes;
    }

    /**
     * Memory for deleting a range of keys, including their watch events. All keys count as watched
     * if the last key of a small sample is watched.
     */
    private long deletionBytes(DeleteRangeRequest request, ReadView view) {
        RangeRequest keys =
                RangeRequest.newBuilder()
                        .setKey(request.getKey())
                        .setRangeEnd(request.getRangeEnd())
                        .setKeysOnly(true)
                        .build();
        RangeQuery sampleQuery =
                RangeQueries.of(keys, keys.getKey(), SAMPLED_KEYS, /* revision= */ 0);
        RangeResult sample = view.pieceWithin(sampleQuery, RangeSize.PIECE_COPIED_BYTES);
        if (sample.size() == 0) {
            return 0;
        }
        boolean hasEvents = isWatched.test(sample.key(sample.size() - 1));
        // The deletion has each key once, and its event three times more.
        int keyCopies = hasEvents ? 4 : 1;
        long count = sample.more() ? countKeys(sampleQuery, view) : sample.size();
        long fixedBytes = count * (DELETION_BYTES_PER_KEY + (hasEvents ? EVENT_BYTES : 0));
        RangeSize rangeSize =
                sample.more()
                        ? new RangeSize(RangeQueries.of(keys))
                        : RangeSize.of(sampleQuery, sample);
        boolean hasMore = sample.more();
        while (hasMore && fixedBytes + keyCopies * rangeSize.bytes() <= budgetBytes) {
            hasMore = rangeSize.addPiece(view);
        }
        return fixedBytes + keyCopies * rangeSize.bytes();
    }

    private static RangeSize measure(RangeQuery query, ReadView view) {
        RangeSize rangeSize = new RangeSize(query);
        while (rangeSize.addPiece(view)) {
            // Each piece adds to the size.
        }
        return rangeSize;
    }

    /** Memory for a range whose pairs are decoded into a response. */
    private static long responseBytes(RangeQuery query, ReadView view) {
        if (query.countOnly()) {
            return 0;
        }
        try {
            long keysMax = query.heldKeysMax();
            RangeResult result =
                    keysMax <= KEYS_AT_ONCE_MAX
                            ? view.rangeWithin(query, copiedBytesMax(keysMax, /* copiedBytes= */ 0))
                            : null;
            if (result != null) {
                return resultBytes(query, Math.min(keysMax, result.count()), /* copiedBytes= */ 0)
                        + RangeSize.of(query, result).decodedBytes();
            }
            // The range may be too large to read at once, so measure it in pieces.
            RangeSize rangeSize = measure(query, view);
            long pairs =
                    query.limit() > 0
                            ? Math.min(query.limit(), rangeSize.pairs())
                            : rangeSize.pairs();
            long bytes =
                    pairs < rangeSize.pairs()
                            ? pairs * rangeSize.largestPairBytes()
                            : rangeSize.bytes();
            long keys = Math.min(keysMax, rangeSize.pairs());
            return resultBytes(query, keys, rangeSize.copiedBytes(keys))
                    + Math.min(bytes, rangeSize.bytes())
                    + pairs * RangeSize.DECODED_PAIR_OVERHEAD_BYTES;
        } catch (MvccException _) {
            // The revision does not exist. That is an error only if the range is carried out.
            return 0;
        }
    }

    /**
     * Whether a transaction compares, reads or deletes intervals, so that its estimate and its
     * checks may take a while.
     */
    static boolean hasKeyRanges(TxnRequest request) {
        for (int i = 0; i < request.getCompareCount(); i++) {
            if (!request.getCompare(i).getRangeEnd().isEmpty()) {
                return true;
            }
        }
        return hasKeyRanges(request.getSuccessList()) || hasKeyRanges(request.getFailureList());
    }

    private static boolean hasKeyRanges(List<RequestOp> branch) {
        for (RequestOp op : branch) {
            boolean hasKeyRange =
                    switch (op.getRequestCase()) {
                        case REQUEST_RANGE -> !op.getRequestRange().getRangeEnd().isEmpty();
                        case REQUEST_DELETE_RANGE ->
                                !op.getRequestDeleteRange().getRangeEnd().isEmpty();
                        case REQUEST_TXN -> hasKeyRanges(op.getRequestTxn());
                        case REQUEST_PUT, REQUEST_NOT_SET -> false;
                    };
            if (hasKeyRange) {
                return true;
            }
        }
        return false;
    }
}
