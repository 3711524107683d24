package dev.plinth.server.state.apply;

import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.mvcc.ReadView;
import java.util.ArrayList;
import java.util.List;

/**
 * The branches that a transaction takes, including nested transactions. All compares use the state
 * before the transaction. Callers walk through the transaction depth first, call {@link #take} once
 * for each transaction that they enter, and {@link #rewind} to walk again. Not thread-safe.
 */
final class TxnPath {
    private final List<Boolean> branches = new ArrayList<>();
    private int next;
    private int lookups;

    private TxnPath() {}

    /** Evaluates the compares of the transaction, and of the nested ones in the chosen branches. */
    static TxnPath choose(TxnRequest request, ReadView view, CancellationCheck cancellation) {
        TxnPath path = new TxnPath();
        path.add(request, view, cancellation);
        return path;
    }

    private void add(TxnRequest request, ReadView view, CancellationCheck cancellation) {
        boolean succeeded = allComparesHold(request, view, cancellation);
        branches.add(succeeded);
        for (RequestOp op : branch(request, succeeded)) {
            if (op.hasRequestTxn()) {
                add(op.getRequestTxn(), view, cancellation);
            }
        }
    }

    private boolean allComparesHold(
            TxnRequest request, ReadView view, CancellationCheck cancellation) {
        for (Compare compare : request.getCompareList()) {
            lookups++;
            if (!Comparison.holds(compare, view, cancellation)) {
                return false;
            }
        }
        return true;
    }

    /** Counts a read of the store that a check of this transaction has made, for the metrics. */
    void lookedUp() {
        lookups++;
    }

    /** How many compares and checks have read from the store. */
    int lookups() {
        return lookups;
    }

    /**
     * Advances to the next transaction on the walk, and returns whether it takes its success
     * branch.
     */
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
