package dev.plinth.server.state.apply;

import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.mvcc.ReadView;
import java.util.ArrayList;
import java.util.List;

/**
 * The branches that a transaction takes, including nested transactions. All compares use the state
 * before the transaction. Callers walk through the transaction depth first, call {@link
 * #nextSucceeded} once for each transaction that they enter, and {@link #rewind} to walk again. Not
 * thread-safe.
 */
final class TxnPath {
    private final List<Boolean> compareResults = new ArrayList<>();
    private int next;
    private int lookups;

    private TxnPath() {}

    /** Evaluates the compares of the transaction, and of the nested ones in the chosen branches. */
    static TxnPath choose(TxnRequest request, ReadView view, CancellationCheck cancellation) {
        TxnPath path = new TxnPath();
        path.evaluate(request, view, cancellation);
        return path;
    }

    private void evaluate(TxnRequest request, ReadView view, CancellationCheck cancellation) {
        boolean succeeded = allComparesHold(request, view, cancellation);
        compareResults.add(succeeded);
        for (RequestOp op : branch(request, succeeded)) {
            if (op.hasRequestTxn()) {
                evaluate(op.getRequestTxn(), view, cancellation);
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

    /**
     * Counts, for the metrics, a read that the caller has made to validate this transaction's
     * operations.
     */
    void countLookup() {
        lookups++;
    }

    /** How many reads of the store the compares and the validation have made. */
    int lookups() {
        return lookups;
    }

    /**
     * Advances to the next transaction on the walk, and returns whether it takes its success
     * branch.
     */
    boolean nextSucceeded() {
        return compareResults.get(next++);
    }

    /** Starts a new walk at the first transaction. */
    void rewind() {
        next = 0;
    }

    static List<RequestOp> branch(TxnRequest request, boolean succeeded) {
        return succeeded ? request.getSuccessList() : request.getFailureList();
    }
}
