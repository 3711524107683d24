package dev.plinth.server.state.apply;

import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.mvcc.ReadView;
import java.util.ArrayList;
import java.util.List;

/**
 * The branches that a transaction takes, including nested transactions. All compares use the state
 * before the transaction. Callers walk through the transaction depth first, as many times as they
 * need. One thread.
 */
final class TxnPath {
    private final List<Boolean> branches = new ArrayList<>();
    private int next;
    private int lookups;

    private TxnPath() {}

    static TxnPath choose(TxnRequest request, ReadView view, CancellationCheck cancellation) {
        TxnPath path = new TxnPath();
        path.add(request, view, cancellation);
        return path;
    }

    private void add(TxnRequest request, ReadView view, CancellationCheck cancellation) {
        boolean succeeded = compare(request, view, cancellation);
        branches.add(succeeded);
        for (RequestOp op : branch(request, succeeded)) {
            if (op.hasRequestTxn()) {
                add(op.getRequestTxn(), view, cancellation);
            }
        }
    }

    private boolean compare(TxnRequest request, ReadView view, CancellationCheck cancellation) {
        for (Compare compare : request.getCompareList()) {
            lookups++;
            if (!Comparison.holds(compare, view, cancellation)) {
                return false;
            }
        }
        return true;
    }

    void lookedUp() {
        lookups++;
    }

    /** How many compares and checks have read from the store. */
    int lookups() {
        return lookups;
    }

    /** Whether the next transaction on the walk takes its success branch. */
    boolean take() {
        return branches.get(next++);
    }

    /** Starts a new walk at the first transaction. */
    void rewind() {
        next = 0;
    }

    static List<RequestOp> branch(TxnRequest request, boolean succeeded) {
        return succeeded ? request.getSuccessList() : request.getFailureList();
    }
}
