package dev.plinth.server.state.apply;

import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.server.observability.Counter;
import dev.plinth.server.observability.Gauge;
import dev.plinth.server.observability.Metrics;

/**
 * Counts operations on keys as etcd's store does. There, a compare counts as a range, and so does
 * each lookup of an existing key-value pair for {@code prev_kv}, {@code ignore_value} or {@code
 * ignore_lease}. A <em>step</em> is what etcd does in one transaction of its store. A step with
 * more than one operation also counts as a transaction, whatever the request was. Any thread may
 * use this class.
 */
public final class OperationMetrics {
    private final Counter ranges;
    private final Counter puts;
    private final Counter deletes;
    private final Counter txns;
    private final Gauge putBytes;

    OperationMetrics(Metrics metrics) {
        ranges =
                metrics.counter(
                        "etcd_mvcc_range_total", "Total number of ranges seen by this member.");
        puts = metrics.counter("etcd_mvcc_put_total", "Total number of puts seen by this member.");
        deletes =
                metrics.counter(
                        "etcd_mvcc_delete_total", "Total number of deletes seen by this member.");
        txns = metrics.counter("etcd_mvcc_txn_total", "Total number of txns seen by this member.");
        putBytes =
                metrics.gauge(
                        "etcd_debugging_mvcc_total_put_size_in_bytes",
                        "The total size of put kv pairs seen by this member.");
    }

    /** The number of ranges, puts and deletes so far. */
    public long operationCount() {
        return ranges.value() + puts.value() + deletes.value();
    }

    public long ranges() {
        return ranges.value();
    }

    /** Counts one range. */
    public void recordRange() {
        ranges.increment();
    }

    void recordPut(PutRequest request) {
        endStep(countPut(request));
    }

    /** Counts a put without options, and the compare that may have guarded it. */
    void recordPlainPut(long bytes, boolean isGuarded) {
        puts.increment();
        putBytes.add(bytes);
        if (isGuarded) {
            ranges.increment();
        }
    }

    void recordDelete(DeleteRangeRequest request) {
        endStep(countDelete(request));
    }

    /** Counts the deletes of a lease's keys. */
    void recordRevoke(int keys) {
        deletes.add(keys);
        endStep(keys);
    }

    /** Counts a transaction that contains only ranges, which is a single step. */
    void recordReadTxn(TxnRequest request, TxnPath path) {
        path.rewind();
        endStep(countRanges(path.lookups()) + countBranch(request, path));
    }

    /**
     * Counts a transaction with writes. Its compares and checks are one step, and the operations of
     * its branches are another.
     */
    void recordWriteTxn(TxnRequest request, TxnPath path) {
        path.rewind();
        endStep(countRanges(path.lookups()));
        endStep(countBranch(request, path));
    }

    /** Counts the lookups that the compares and checks of a refused transaction have made. */
    void recordRefusedTxn(TxnPath path) {
        endStep(countRanges(path.lookups()));
    }

    /** Counts the value that a put with {@code ignore_value} writes again. */
    void recordKeptValue(int bytes) {
        putBytes.add(bytes);
    }

    private void endStep(int operations) {
        if (operations > 1) {
            txns.increment();
        }
    }

    /**
     * Counts the operations of the branch that {@code path} takes, and returns their number. The
     * other {@code count} methods below also return how many operations they have counted.
     */
    private int countBranch(TxnRequest request, TxnPath path) {
        int operations = 0;
        for (RequestOp op : TxnPath.branch(request, path.nextSucceeded())) {
            operations +=
                    switch (op.getRequestCase()) {
                        case REQUEST_RANGE -> countRanges(1);
                        case REQUEST_PUT -> countPut(op.getRequestPut());
                        case REQUEST_DELETE_RANGE -> countDelete(op.getRequestDeleteRange());
                        case REQUEST_TXN -> countBranch(op.getRequestTxn(), path);
                        case REQUEST_NOT_SET -> 0;
                    };
        }
        return operations;
    }

    private int countRanges(int count) {
        ranges.add(count);
        return count;
    }

    private int countPut(PutRequest request) {
        puts.increment();
        putBytes.add(request.getKey().size() + (long) request.getValue().size());
        boolean readsOldPair =
                request.getPrevKv() || request.getIgnoreValue() || request.getIgnoreLease();
        return 1 + countRanges(readsOldPair ? 1 : 0);
    }

    private int countDelete(DeleteRangeRequest request) {
        deletes.increment();
        return 1 + countRanges(request.getPrevKv() ? 1 : 0);
    }
}
