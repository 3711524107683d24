package dev.plinth.server.state.apply;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.DeleteRangeResponse;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.PutResponse;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.ResponseHeader;
import dev.plinth.api.etcdserverpb.ResponseOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.TxnResponse;
import dev.plinth.api.mvccpb.KeyValue;
import dev.plinth.mvcc.RangeQuery;
import dev.plinth.mvcc.RangeResult;
import dev.plinth.mvcc.ReadView;
import dev.plinth.mvcc.WriteView;
import dev.plinth.mvcc.codec.ValueBytes;
import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.state.result.ApplyResult;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.state.result.ResponseBody;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Executes puts, deletes, ranges and transactions on a view of the store.
 *
 * <p>A transaction runs in three passes. The first evaluates the compares, including nested ones,
 * on the state before the transaction. The branches that they choose are its <em>path</em>. The
 * second pass runs all checks that could reject an operation on that path. The third executes the
 * operations, each of which sees the previous ones' writes. So nothing is rejected after the first
 * change, and all members decide the same way, including those that do not need the result.
 *
 * <p>Only the member that responds reads the key-value pairs for the response. So what a write does
 * must not depend on whether these pairs are on a damaged page, or on whether there is memory for
 * them; see {@link #takeDamagedPage} and {@link ResponseMemoryCheck}.
 *
 * <p>Writes run in the apply loop, reads on any thread.
 */
public final class TxnExecutor {
    private final Lessor lessor;
    private final NamespaceCheck namespaceQuotas;
    private final OperationMetrics metrics;

    /**
     * The damaged page that kept the last write's response from being read. Only for the apply
     * thread.
     */
    private DatabaseException.@Nullable Corrupted damagedPage;

    private final ResponseMemoryCheck responseMemory;
    private BooleanSupplier showsLeases = () -> false;

    /** Creates an executor whose responses to writes may have any size. */
    public TxnExecutor(Lessor lessor, NamespaceCheck namespaceQuotas, OperationMetrics metrics) {
        this(lessor, namespaceQuotas, metrics, new ResponseMemoryCheck(_ -> true));
    }

    TxnExecutor(
            Lessor lessor,
            NamespaceCheck namespaceQuotas,
            OperationMetrics metrics,
            ResponseMemoryCheck responseMemory) {
        this.responseMemory = responseMemory;
        this.lessor = lessor;
        this.namespaceQuotas = namespaceQuotas;
        this.metrics = metrics;
    }

    /**
     * Sets whether keys-only ranges return the leases of their keys. That changes only responses.
     * Call this before the first request.
     */
    public void showLeasesIf(BooleanSupplier condition) {
        showsLeases = condition;
    }

    private RangeQuery query(RangeRequest request) {
        return RangeQueries.withLeasesIf(showsLeases, RangeQueries.of(request));
    }

    /**
     * Executes a put.
     *
     * @param withPairs false if no one waits for the result; it then lacks the previous pair
     */
    public ApplyResult.Done put(PutRequest request, WriteView view, boolean withPairs)
            throws RefusedException {
        checkLease(request);
        try {
            checkKeyExistsIfNeeded(request, view);
        } catch (RefusedException e) {
            // The failed lookup of the key counts as a range.
            metrics.recordRange();
            throw e;
        }
        namespaceQuotas.check(request, view);
        KeyValue previous = executePut(request, view, withPairs);
        metrics.recordPut(request);
        return new ApplyResult.Done(
                view.revision(),
                previous == null
                        ? ResponseBody.EMPTY
                        : ResponseBody.of(PutResponse.newBuilder().setPrevKv(previous).build()));
    }

    /**
     * Executes a delete.
     *
     * @param withPairs false if no one waits for the result; it then lacks the deleted pairs
     */
    public ApplyResult.Done delete(DeleteRangeRequest request, WriteView view, boolean withPairs) {
        DeleteRangeResponse response = executeDelete(request, view, withPairs).build();
        metrics.recordDelete(request);
        return new ApplyResult.Done(view.revision(), ResponseBody.of(response));
    }

    /**
     * Executes a transaction that contains writes.
     *
     * @param isAwaited false if no one waits for the result; it is then empty, and ranges are
     *     checked but not read
     */
    public ApplyResult.Done write(TxnRequest request, WriteView view, boolean isAwaited)
            throws RefusedException {
        TxnPath path = chooseAndCheckPath(request, view, CancellationCheck.NONE);
        namespaceQuotas.check(request, view, path);
        ResponseBody body = ResponseBody.EMPTY;
        if (isAwaited) {
            body = ResponseBody.of(execute(request, view, path).build());
        } else {
            executeWithoutResponse(request, view, path);
        }
        metrics.recordWriteTxn(request, path);
        return new ApplyResult.Done(view.revision(), body);
    }

    /** Makes the changes of {@link #execute}, without a response. */
    private void executeWithoutResponse(TxnRequest request, WriteView view, TxnPath path) {
        for (RequestOp op : TxnPath.branch(request, path.nextSucceeded())) {
            switch (op.getRequestCase()) {
                case REQUEST_PUT -> executePut(op.getRequestPut(), view, /* withPairs= */ false);
                case REQUEST_DELETE_RANGE ->
                        executeDelete(op.getRequestDeleteRange(), view, /* withPairs= */ false);
                case REQUEST_TXN -> executeWithoutResponse(op.getRequestTxn(), view, path);
                case REQUEST_RANGE, REQUEST_NOT_SET -> {}
            }
        }
    }

    /**
     * Executes a transaction that contains only ranges.
     *
     * @throws dev.plinth.mvcc.error.MvccException if a range's revision was compacted or is in the
     *     future
     */
    public ApplyResult.Done read(TxnRequest request, ReadView view, CancellationCheck cancellation)
            throws RefusedException {
        return new ApplyResult.Done(
                view.revision(), ResponseBody.of(readAsMessage(request, view, cancellation)));
    }

    /** Like {@link #read}, but returns the response as a message without a header. */
    public TxnResponse readAsMessage(
            TxnRequest request, ReadView view, CancellationCheck cancellation)
            throws RefusedException {
        TxnPath path = chooseAndCheckPath(request, view, cancellation);
        boolean succeeded = path.nextSucceeded();
        TxnResponse.Builder response = TxnResponse.newBuilder().setSucceeded(succeeded);
        for (RequestOp op : TxnPath.branch(request, succeeded)) {
            cancellation.throwIfCancelled();
            RangeResponse range = rangeResponse(view.range(query(op.getRequestRange())), view);
            response.addResponses(ResponseOp.newBuilder().setResponseRange(range));
        }
        metrics.recordReadTxn(request, path);
        return response.build();
    }

    /**
     * Returns and clears the error if a damaged page has left the last write's result incomplete.
     * Otherwise returns null.
     */
    DatabaseException.@Nullable Corrupted takeDamagedPage() {
        DatabaseException.Corrupted taken = damagedPage;
        damagedPage = null;
        return taken;
    }

    /**
     * Runs a read that only the response needs. If it meets a damaged page, this saves the error
     * for {@link #takeDamagedPage} and returns null, so that the write goes on.
     */
    private <T> @Nullable T readForResponse(Supplier<@Nullable T> reading) {
        try {
            return reading.get();
        } catch (DatabaseException.Corrupted e) {
            damagedPage = e;
            return null;
        }
    }

    /**
     * Evaluates the compares, and returns the branches that they choose. Throws if the transaction
     * is rejected. Its reads count in the metrics even then, as in etcd.
     */
    private TxnPath chooseAndCheckPath(
            TxnRequest request, ReadView view, CancellationCheck cancellation)
            throws RefusedException {
        TxnPath path = TxnPath.choose(request, view, cancellation);
        try {
            check(request, view, path);
        } catch (RefusedException e) {
            metrics.recordRefusedTxn(path);
            throw e;
        }
        path.rewind();
        return path;
    }

    /** Throws if the transaction would be rejected in this state. */
    public void check(TxnRequest request, ReadView view, CancellationCheck cancellation)
            throws RefusedException {
        check(request, view, TxnPath.choose(request, view, cancellation));
    }

    /**
     * Checks the operations in their order. etcd 3.5 checks all puts first, which changes only the
     * error of a transaction with several faults, and never the state.
     */
    private void check(TxnRequest request, ReadView view, TxnPath path) throws RefusedException {
        for (RequestOp op : TxnPath.branch(request, path.nextSucceeded())) {
            switch (op.getRequestCase()) {
                case REQUEST_PUT -> {
                    PutRequest put = op.getRequestPut();
                    checkLease(put);
                    if (needsExistingKey(put) || put.getPrevKv()) {
                        // For the metrics, the lookup of the existing pair counts as a range.
                        path.countLookup();
                    }
                    checkKeyExistsIfNeeded(put, view);
                }
                case REQUEST_RANGE -> checkRevision(op.getRequestRange().getRevision(), view);
                case REQUEST_TXN -> check(op.getRequestTxn(), view, path);
                case REQUEST_DELETE_RANGE, REQUEST_NOT_SET -> {}
            }
        }
    }

    /**
     * Throws if the revision of a range is in the future or was compacted. In a transaction, only 0
     * means the current revision, and a negative one is compared like any other. In a separate
     * range request, a negative one means the current revision too.
     */
    private static void checkRevision(long revision, ReadView view) throws RefusedException {
        if (revision != 0 && revision > view.revision()) {
            throw RefusedException.of(EtcdError.FUTURE_REVISION);
        }
        if (revision != 0 && revision < view.compactRevision()) {
            throw RefusedException.of(EtcdError.COMPACTED);
        }
    }

    private void checkLease(PutRequest request) throws RefusedException {
        if (request.getLease() != 0 && !lessor.exists(request.getLease())) {
            throw RefusedException.of(EtcdError.LEASE_NOT_FOUND);
        }
    }

    private static boolean needsExistingKey(PutRequest request) {
        return request.getIgnoreValue() || request.getIgnoreLease();
    }

    private static void checkKeyExistsIfNeeded(PutRequest request, ReadView view)
            throws RefusedException {
        if (needsExistingKey(request)
                && view.range(RangeQuery.ofKey(request.getKey().toByteArray())).size() == 0) {
            throw RefusedException.of(EtcdError.KEY_NOT_FOUND);
        }
    }

    private TxnResponse.Builder execute(TxnRequest request, WriteView view, TxnPath path) {
        boolean succeeded = path.nextSucceeded();
        TxnResponse.Builder response = TxnResponse.newBuilder().setSucceeded(succeeded);
        // All writes of a transaction have the same revision, so puts without a previous pair share
        // one response.
        ResponseOp sharedPutResponse = null;
        for (RequestOp op : TxnPath.branch(request, succeeded)) {
            if (!op.hasRequestPut()) {
                response.addResponses(executeNonPut(op, view, path));
                continue;
            }
            KeyValue previous = executePut(op.getRequestPut(), view, /* withPairs= */ true);
            if (previous != null) {
                response.addResponses(
                        putResponse(PutResponse.newBuilder().setPrevKv(previous), view.revision()));
                continue;
            }
            if (sharedPutResponse == null) {
                sharedPutResponse = putResponse(PutResponse.newBuilder(), view.revision());
            }
            response.addResponses(sharedPutResponse);
        }
        return response;
    }

    static ResponseOp putResponse(PutResponse.Builder put, long revision) {
        return ResponseOp.newBuilder().setResponsePut(put.setHeader(header(revision))).build();
    }

    private ResponseOp executeNonPut(RequestOp op, WriteView view, TxnPath path) {
        ResponseOp.Builder response = ResponseOp.newBuilder();
        if (op.hasRequestRange()) {
            RangeResponse range = readForResponse(() -> executeRange(op.getRequestRange(), view));
            response.setResponseRange(range == null ? RangeResponse.getDefaultInstance() : range);
        } else if (op.hasRequestDeleteRange()) {
            DeleteRangeResponse.Builder delete =
                    executeDelete(op.getRequestDeleteRange(), view, /* withPairs= */ true);
            response.setResponseDeleteRange(delete.setHeader(header(view.revision())));
        } else if (op.hasRequestTxn()) {
            TxnResponse.Builder nested = execute(op.getRequestTxn(), view, path);
            // As in etcd, a nested response has an empty header.
            response.setResponseTxn(nested.setHeader(ResponseHeader.getDefaultInstance()));
        }
        return response.build();
    }

    private static ResponseHeader header(long revision) {
        return ResponseHeader.newBuilder().setRevision(revision).build();
    }

    private @Nullable RangeResponse executeRange(RangeRequest request, WriteView view) {
        RangeResult result = responseMemory.read(query(request), view);
        return result == null ? null : rangeResponse(result, view);
    }

    private static RangeResponse rangeResponse(RangeResult result, ReadView view) {
        return StoredPairs.response(result).setHeader(header(view.revision())).build();
    }

    /** Executes a put. Returns the previous pair, if there is one and the response needs it. */
    private @Nullable KeyValue executePut(PutRequest request, WriteView view, boolean withPairs) {
        boolean withPrevious = withPairs && request.getPrevKv();
        KeyValue replaced = null;
        byte[] key = request.getKey().toByteArray();
        long lease = request.getLease();
        byte[] keptValue = null;
        if (needsExistingKey(request)) {
            RangeResult previous = view.range(RangeQuery.ofKey(key));
            if (previous.size() != 0) {
                keptValue = request.getIgnoreValue() ? previous.value(0) : null;
                metrics.recordKeptValue(keptValue == null ? 0 : keptValue.length);
                lease = request.getIgnoreLease() ? previous.lease(0) : lease;
                if (withPrevious && responseMemory.tryAdd(previous)) {
                    replaced = StoredPairs.decodePair(previous, 0);
                }
                // Throws if the previous pair came from a damaged page.
                previous.recheck();
            }
        } else if (withPrevious) {
            replaced =
                    readForResponse(() ->
                            readPairs(view, RangeQuery.ofKey(key)).stream().findAny().orElse(null));
        }
        view.put(
                key,
                keptValue == null ? new RequestValue(request.getValue()) : ValueBytes.of(keptValue),
                lease);
        return replaced;
    }

    /** The value of a put request. The store copies it straight from the log entry. */
    private record RequestValue(ByteString bytes) implements ValueBytes {
        @Override
        public int length() {
            return bytes.size();
        }

        @Override
        public void copyTo(byte[] target, int offset) {
            bytes.copyTo(target, offset);
        }
    }

    private List<KeyValue> readPairs(WriteView view, RangeQuery query) {
        RangeResult result = responseMemory.read(query, view);
        return result == null ? List.of() : StoredPairs.response(result).getKvsList();
    }

    private DeleteRangeResponse.Builder executeDelete(
            DeleteRangeRequest request, WriteView view, boolean withPairs) {
        DeleteRangeResponse.Builder response = DeleteRangeResponse.newBuilder();
        ByteString key = request.getKey();
        byte[] from = key.toByteArray();
        byte[] end = RangeQueries.end(request.getRangeEnd());
        if (withPairs && request.getPrevKv()) {
            var _ =
                    readForResponse(() ->
                            response.addAllPrevKvs(
                                    readPairs(
                                            view,
                                            RangeQuery.of(
                                                    from,
                                                    end,
                                                    /* limit= */ 0,
                                                    /* revision= */ 0))));
        }
        return response.setDeleted(view.deleteRange(from, end));
    }
}
