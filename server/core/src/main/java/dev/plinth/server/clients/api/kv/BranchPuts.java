package dev.plinth.server.clients.api.kv;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.server.state.apply.RangeQueries;
import dev.plinth.server.state.apply.RangeSize;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Helps {@link ResponseSizes} to estimate a transaction's response. A range in a transaction may
 * return key-value pairs that the same branch has just put, and that the store does not have yet.
 * This class finds an upper bound for their size. It ignores the order of the operations, and takes
 * both branches of nested transactions. The puts are sorted at the first call of {@link
 * #returnedBytes}, and each call then takes logarithmic time. Not thread-safe.
 */
final class BranchPuts {
    /**
     * The size of one pair, or the total of several. The overhead is that of a decoded pair's Java
     * objects.
     */
    private record Size(long keyAndOverheadBytes, long valueBytes) {
        static final Size NONE = new Size(0, 0);

        long bytes(RangeRequest range) {
            return keyAndOverheadBytes + (range.getKeysOnly() ? 0 : valueBytes);
        }
    }

    private final List<RequestOp> branch;

    /**
     * For each key that is put, the sum of all pairs up to and including it; null until it is
     * needed.
     */
    private @Nullable NavigableMap<ByteString, Size> runningTotals;

    /** The largest key size and the largest value size among the puts. */
    private Size largest = Size.NONE;

    private BranchPuts(List<RequestOp> branch) {
        this.branch = branch;
    }

    /**
     * Creates the estimator for a branch. Returns null for the usual branch with a single
     * operation, which cannot read what it writes.
     */
    static @Nullable BranchPuts of(List<RequestOp> branch) {
        boolean isShort =
                branch.isEmpty() || (branch.size() == 1 && !branch.get(0).hasRequestTxn());
        return isShort ? null : new BranchPuts(branch);
    }

    /** The most that these puts add to the memory for a range's response. */
    long returnedBytes(RangeRequest range) {
        // A range at a given revision cannot see the puts of its own transaction.
        if (range.getCountOnly() || range.getRevision() > 0) {
            return 0;
        }
        NavigableMap<ByteString, Size> totals = runningTotals();
        // The end is null for a single key, and empty for a range without an end.
        byte[] end = RangeQueries.end(range.getRangeEnd());
        Map.Entry<ByteString, Size> last;
        if (end == null) {
            last = totals.floorEntry(range.getKey());
        } else {
            last = end.length == 0 ? totals.lastEntry() : totals.lowerEntry(range.getRangeEnd());
        }
        long bytesInRange =
                bytesUpTo(last, range) - bytesUpTo(totals.lowerEntry(range.getKey()), range);
        long pairsMax =
                range.getLimit() > 0 ? Math.min(range.getLimit(), totals.size()) : totals.size();
        // The difference is negative if the range's end is below its key.
        return Math.clamp(bytesInRange, 0, pairsMax * largest.bytes(range));
    }

    private static long bytesUpTo(Map.@Nullable Entry<ByteString, Size> upTo, RangeRequest range) {
        return upTo == null ? 0 : upTo.getValue().bytes(range);
    }

    private NavigableMap<ByteString, Size> runningTotals() {
        if (runningTotals != null) {
            return runningTotals;
        }
        NavigableMap<ByteString, Size> all =
                new TreeMap<>(ByteString.unsignedLexicographicalComparator());
        collect(branch, all);
        Size sum = Size.NONE;
        for (Map.Entry<ByteString, Size> entry : all.entrySet()) {
            Size pair = entry.getValue();
            largest = max(largest, pair);
            sum =
                    new Size(
                            sum.keyAndOverheadBytes() + pair.keyAndOverheadBytes(),
                            sum.valueBytes() + pair.valueBytes());
            entry.setValue(sum);
        }
        runningTotals = all;
        return all;
    }

    /**
     * Adds the size of each put in {@code ops} to {@code pairs}. If a key is put several times, the
     * larger sizes count.
     */
    private static void collect(List<RequestOp> ops, Map<ByteString, Size> pairs) {
        for (RequestOp op : ops) {
            if (op.hasRequestPut()) {
                PutRequest put = op.getRequestPut();
                long keyAndOverheadBytes =
                        (long) put.getKey().size() + RangeSize.DECODED_PAIR_OVERHEAD_BYTES;
                pairs.merge(
                        put.getKey(),
                        new Size(keyAndOverheadBytes, put.getValue().size()),
                        BranchPuts::max);
            } else if (op.hasRequestTxn()) {
                collect(op.getRequestTxn().getSuccessList(), pairs);
                collect(op.getRequestTxn().getFailureList(), pairs);
            }
        }
    }

    private static Size max(Size a, Size b) {
        return new Size(
                Math.max(a.keyAndOverheadBytes(), b.keyAndOverheadBytes()),
                Math.max(a.valueBytes(), b.valueBytes()));
    }
}
