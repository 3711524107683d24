package dev.plinth.server.clients.policy;

import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.state.apply.TxnRanges;
import dev.plinth.server.state.result.RefusedException;

/**
 * Limits a transaction's compares and operations over ranges of keys. Each may read all keys while
 * other writes wait, and nesting gets around {@code --max-txn-ops}.
 *
 * @param txnOperationsMax the value of that flag
 */
public record TxnRangeLimit(int txnOperationsMax) {
    private static final int ALWAYS_ALLOWED = 1024;

    public void check(TxnRequest txn) throws RefusedException {
        // Without nesting, the compares and each of the two branches may have txnOperationsMax.
        long allowed = Math.max(ALWAYS_ALLOWED, 3L * txnOperationsMax);
        int ranges = TxnRanges.count(txn);
        if (ranges > allowed) {
            throw RefusedException.of(
                    EtcdError.TOO_MANY_OPERATIONS,
                    EtcdError.TOO_MANY_OPERATIONS.status().getDescription()
                            + ": it has "
                            + ranges
                            + " compares and operations with a range_end, including nested ones,"
                            + " and the limit is "
                            + allowed);
        }
    }
}
