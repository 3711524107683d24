package dev.plinth.server.state.apply;

import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import java.util.List;

/**
 * Counts the key ranges in a transaction. A range may cover any number of keys, so even a small
 * transaction that has one may take long.
 */
public final class TxnRanges {
    private TxnRanges() {}

    /** Whether a transaction may compare, read or delete a range of keys. */
    static boolean hasAny(TxnRequest txn) {
        return count(txn) > 0;
    }

    /** How many compares and operations have a range of keys, in all branches and levels. */
    public static int count(TxnRequest txn) {
        int count = 0;
        for (int i = 0; i < txn.getCompareCount(); i++) {
            if (!txn.getCompare(i).getRangeEnd().isEmpty()) {
                count++;
            }
        }
        return count + count(txn.getSuccessList()) + count(txn.getFailureList());
    }

    private static int count(List<RequestOp> operations) {
        int count = 0;
        for (int i = 0; i < operations.size(); i++) {
            RequestOp operation = operations.get(i);
            if (operation.hasRequestTxn()) {
                count += count(operation.getRequestTxn());
            } else if (!operation.getRequestRange().getRangeEnd().isEmpty()
                    || !operation.getRequestDeleteRange().getRangeEnd().isEmpty()) {
                count++;
            }
        }
        return count;
    }
}
