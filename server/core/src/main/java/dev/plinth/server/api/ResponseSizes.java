package dev.plinth.server.api;

import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.mvcc.RangeQuery;
import dev.plinth.mvcc.RangeQuery.SortTarget;
import dev.plinth.mvcc.RangeResult;
import dev.plinth.mvcc.ReadView;
import dev.plinth.mvcc.error.MvccException;
import dev.plinth.server.apply.RangeQueries;
import java.util.List;

/**
 * Estimates how much memory a response will need, before creating it. For ranges, it uses the
 * number of keys from the index; if pairs are copied, it uses their sizes. Stateless.
 */
final class ResponseSizes {
    /** Memory per key that a range has found, doubled because the arrays grow. */
    static final int FOUND_BYTES = 112;

    private static final int SORTED_BYTES = 64;

    /** Up to this limit, a range is assumed to reach it. Counting would cost more than it saves. */
    private static final int UNCOUNTED_KEYS_MAX = 1000;

    private ResponseSizes() {}

    /** Memory needed to find the pairs of a range, without the pairs themselves. */
    static long found(RangeQuery query, ReadView view) {
        long keys = keys(query, view);
        if (query.target() == SortTarget.KEY && query.order() == RangeQuery.SortOrder.NONE) {
            return keys * FOUND_BYTES;
        }
        long sorted = keys * (FOUND_BYTES + SORTED_BYTES);
        // Sorting by key or value copies them.
        return query.target() == SortTarget.KEY || query.target() == SortTarget.VALUE
                ? sorted + pairs(query, view)
                : sorted;
    }

    private static long keys(RangeQuery query, ReadView view) {
        if (query.countOnly()) {
            return 0;
        } else if (query.end() == null) {
            return 1;
        } else if (stopsAtLimit(query) && query.limit() <= UNCOUNTED_KEYS_MAX) {
            return query.limit() + 1;
        }
        long all = view.range(RangeQuery.count(query.key(), query.end(), 0)).count();
        // The range looks for one more key than its limit, to know whether there are more.
        return stopsAtLimit(query) ? Math.min(all, query.limit() + 1) : all;
    }

    /**
     * Whether a range stops once it has found as many pairs as its limit. It cannot if it must
     * filter or sort them first.
     */
    private static boolean stopsAtLimit(RangeQuery query) {
        return query.limit() > 0
                && query.limit() < Long.MAX_VALUE
                && query.filter().equals(RangeQuery.RevisionFilter.NONE)
                && (query.order() == RangeQuery.SortOrder.NONE
                        || (query.target() == SortTarget.KEY
                                && query.order() == RangeQuery.SortOrder.ASCEND));
    }

    /** Size of the pairs that a range examines. */
    private static long pairs(RangeQuery query, ReadView view) {
        if (query.countOnly()) {
            return 0;
        }
        long limit = stopsAtLimit(query) ? query.limit() : 0;
        RangeResult all;
        try {
            all = view.range(RangeQuery.of(query.key(), query.end(), limit, query.revision()));
        } catch (MvccException _) {
            // The revision does not exist. That is an error only if the range is carried out.
            return 0;
        }
        long bytes = 0;
        for (int i = 0; i < all.size(); i++) {
            bytes += all.encodedSize(i);
        }
        return bytes;
    }

    /** Size of the pairs that a transaction returns, whichever branch it takes. */
    static long answer(TxnRequest request, ReadView view) {
        return Math.max(
                answer(request.getSuccessList(), view), answer(request.getFailureList(), view));
    }

    private static long answer(List<RequestOp> branch, ReadView view) {
        long bytes = 0;
        for (RequestOp op : branch) {
            bytes +=
                    switch (op.getRequestCase()) {
                        case REQUEST_RANGE -> answer(RangeQueries.of(op.getRequestRange()), view);
                        case REQUEST_PUT -> answer(op.getRequestPut(), view);
                        case REQUEST_DELETE_RANGE -> answer(op.getRequestDeleteRange(), view);
                        case REQUEST_TXN -> answer(op.getRequestTxn(), view);
                        case REQUEST_NOT_SET -> 0;
                    };
        }
        return bytes;
    }

    static long answer(PutRequest request, ReadView view) {
        return request.getPrevKv()
                ? answer(RangeQuery.ofKey(request.getKey().toByteArray()), view)
                : 0;
    }

    static long answer(DeleteRangeRequest request, ReadView view) {
        RangeQuery query =
                RangeQuery.of(
                        request.getKey().toByteArray(),
                        RangeQueries.end(request.getRangeEnd()),
                        0,
                        0);
        return request.getPrevKv() ? answer(query, view) : found(query, view);
    }

    private static long answer(RangeQuery query, ReadView view) {
        return found(query, view) + pairs(query, view);
    }

    /** Whether a transaction reads or deletes intervals, so that the estimate may take a while. */
    static boolean isLong(TxnRequest request) {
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
