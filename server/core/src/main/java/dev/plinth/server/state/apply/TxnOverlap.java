package dev.plinth.server.state.apply;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.key.KeyBytes;
import dev.plinth.server.state.result.RefusedException;
import java.util.Comparator;
import java.util.List;

/**
 * Rejects a transaction branch that would write the same key twice in one revision.
 *
 * <p>A put conflicts with another put of the same key, and with a delete whose interval contains
 * the key. Deletes may overlap each other, and ranges never conflict. A nested transaction only
 * executes one of its branches. So both branches may put the same key, but neither may conflict
 * with the operations around it. Like in etcd, a range end of {@code \0} is taken literally here: a
 * delete with no end is an inverted interval and conflicts with nothing.
 *
 * <p>Takes n log² n time for n operations, however they are nested. This matters because clients
 * choose the number and the nesting. When two branches are combined, we only iterate over the
 * smaller one.
 */
final class TxnOverlap {
    private final Comparator<ByteString> order;

    private TxnOverlap(Comparator<ByteString> order) {
        this.order = order;
    }

    static void check(List<RequestOp> branch) throws RefusedException {
        check(branch, KeyIntervals.ORDER);
    }

    /** Checks a branch. {@code order} must compare keys as unsigned bytes. */
    static void check(List<RequestOp> branch, Comparator<ByteString> order)
            throws RefusedException {
        new TxnOverlap(order).checkAndCollectWrites(branch);
    }

    /** Checks a single branch. Returns everything that it writes, including nested transactions. */
    private WrittenKeys checkAndCollectWrites(List<RequestOp> branch) throws RefusedException {
        // Deletes come first, then nested transactions, then puts. In this order, each put is
        // compared with everything that it can conflict with.
        WrittenKeys written = new WrittenKeys(order);
        for (RequestOp op : branch) {
            if (op.hasRequestDeleteRange()) {
                addDelete(op.getRequestDeleteRange(), written);
            }
        }
        for (RequestOp op : branch) {
            if (op.hasRequestTxn()) {
                written = checkAndMergeNested(written, op.getRequestTxn());
            }
        }
        for (RequestOp op : branch) {
            if (op.hasRequestPut() && !written.put(op.getRequestPut().getKey())) {
                throw RefusedException.of(EtcdError.DUPLICATE_KEY);
            }
        }
        return written;
    }

    /**
     * Checks the puts of a nested transaction against {@code enclosing}, and returns the writes of
     * both. Do not use {@code enclosing} afterwards.
     */
    private WrittenKeys checkAndMergeNested(WrittenKeys enclosing, TxnRequest nested)
            throws RefusedException {
        WrittenKeys success = checkAndCollectWrites(nested.getSuccessList());
        WrittenKeys failure = checkAndCollectWrites(nested.getFailureList());
        if (enclosing.clashesWithPutsOf(success) || enclosing.clashesWithPutsOf(failure)) {
            throw RefusedException.of(EtcdError.DUPLICATE_KEY);
        }
        return WrittenKeys.union(enclosing, WrittenKeys.union(success, failure));
    }

    private static void addDelete(DeleteRangeRequest request, WrittenKeys written) {
        ByteString key = request.getKey();
        ByteString end =
                request.getRangeEnd().isEmpty() ? key.concat(KeyBytes.ZERO) : request.getRangeEnd();
        written.delete(key, end);
    }
}
