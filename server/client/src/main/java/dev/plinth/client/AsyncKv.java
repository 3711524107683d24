package dev.plinth.client;

import dev.plinth.api.etcdserverpb.CompactionRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeStreamResponse;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.TxnResponse;
import dev.plinth.client.engine.OrderingGuard;
import dev.plinth.client.engine.RpcClient;
import io.grpc.Status.Code;
import io.grpc.StatusException;
import io.grpc.stub.BlockingClientCall;
import io.grpc.stub.ClientCalls;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * Reads and writes keys without blocking. Futures fail with an {@link EtcdException}. Cancelling a
 * future cancels the call, but a write may still be carried out.
 *
 * <p>Reads are retried while servers are unavailable. A write that was sent is not retried: it
 * fails with {@link EtcdException.OutcomeUnknown} if no response arrives.
 */
public final class AsyncKv {
    private final Calls calls;
    private final CallOptions options;
    private final Namespace namespace;

    /**
     * Keeps reads from going back in time; null unless this belongs to a client from {@link
     * PlinthClient#ordered}.
     */
    private final @Nullable OrderingGuard ordering;

    AsyncKv(
            Calls calls,
            CallOptions options,
            Namespace namespace,
            @Nullable OrderingGuard ordering) {
        this.calls = calls;
        this.options = options;
        this.namespace = namespace;
        this.ordering = ordering;
    }

    /** Returns a key with its current value and revisions, if the key exists. */
    public CompletableFuture<Optional<KeyValue>> get(Bytes key) {
        if (ordering != null) {
            return range(Range.key(key)).thenApply(RangeResult::first);
        }
        // The same as above, without the second future that thenApply creates.
        return calls.call(
                KVGrpc.getRangeMethod(),
                Range.key(key).toRequest(namespace),
                options,
                response -> RangeResult.of(response, namespace).first());
    }

    /** Reads the items of a range. */
    public CompletableFuture<RangeResult> range(Range range) {
        return ordering == null
                ? sendRange(range)
                : ordering.retryWhileStale(
                        () -> sendRange(range), read -> read.header().revision());
    }

    private CompletableFuture<RangeResult> sendRange(Range range) {
        return calls.call(
                KVGrpc.getRangeMethod(),
                range.toRequest(namespace),
                options,
                response -> RangeResult.of(response, namespace));
    }

    /**
     * Whether to try a streamed read for this range. Servers do not stream reads that filter by
     * revisions. A client with {@link #ordering} does not stream either, because it may have to
     * repeat a read on another member.
     */
    boolean mayStream(Range range) {
        RangeRequest request = range.settings();
        boolean isFiltered =
                request.getMinModRevision() != 0
                        || request.getMaxModRevision() != 0
                        || request.getMinCreateRevision() != 0
                        || request.getMaxCreateRevision() != 0;
        return ordering == null
                && !isFiltered
                && !request.getCountOnly()
                && calls.mayStreamRanges();
    }

    /** Starts a streamed read of a range, which arrives in key order and all at one revision. */
    BlockingClientCall<?, RangeStreamResponse> openStream(Range range) {
        return ClientCalls.blockingV2ServerStreamingCall(
                calls.channelWithToken(options, Await.result(calls.streamToken())),
                KVGrpc.getRangeStreamMethod(),
                io.grpc.CallOptions.DEFAULT.withWaitForReady(),
                range.toRequest(namespace));
    }

    /** Waits for the next part of a streamed read. Returns null after the last one. */
    @Nullable RangeResult nextPart(BlockingClientCall<?, RangeStreamResponse> parts) {
        try {
            RangeStreamResponse part =
                    parts.read(calls.timeLimit(options).toNanos(), TimeUnit.NANOSECONDS);
            return part == null ? null : RangeResult.of(part.getRangeResponse(), namespace);
        } catch (StatusException e) {
            throw EtcdException.of(RpcClient.brokenConnectionAsUnavailable(e.getStatus()));
        } catch (TimeoutException _) {
            throw EtcdException.of(Reason.DEADLINE_EXCEEDED);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw EtcdException.interrupted(e);
        }
    }

    /**
     * Handles the failure of a streamed read. If the server does not support such reads (etcd
     * before 3.7), the client stops using them.
     */
    void streamFailed(EtcdException why) {
        if (why.code() == Code.UNIMPLEMENTED) {
            calls.disableRangeStreams();
        }
    }

    /** Writes a value. */
    public CompletableFuture<PutResult> put(Bytes key, Bytes value) {
        return put(Put.of(key, value));
    }

    /** Writes a key, with options. */
    public CompletableFuture<PutResult> put(Put put) {
        return calls.call(
                KVGrpc.getPutMethod(),
                put.toRequest(namespace),
                options,
                response -> noteRevision(PutResult.of(response, namespace)));
    }

    /** Deletes a key. */
    public CompletableFuture<DeleteResult> delete(Bytes key) {
        return delete(Delete.key(key));
    }

    /** Deletes a range of keys, with options. */
    public CompletableFuture<DeleteResult> delete(Delete delete) {
        return calls.call(
                KVGrpc.getDeleteRangeMethod(),
                delete.toRequest(namespace),
                options,
                response -> noteRevision(DeleteResult.of(response, namespace)));
    }

    /** Runs several operations as one transaction. */
    public CompletableFuture<TxnResult> txn(Txn txn) {
        return ordering != null && txn.isReadOnly()
                ? ordering.retryWhileStale(() -> sendTxn(txn), read -> read.header().revision())
                : sendTxn(txn);
    }

    private CompletableFuture<TxnResult> sendTxn(Txn txn) {
        return calls.call(
                KVGrpc.getTxnMethod(),
                txn.toRequest(namespace),
                options,
                response -> noteRevision(TxnResult.of(response, namespace)));
    }

    /** Sends a transaction as it is: its keys must already have the namespace's prefix. */
    CompletableFuture<TxnResponse> rawTxn(TxnRequest request) {
        return calls.call(
                KVGrpc.getTxnMethod(),
                request,
                options,
                response -> {
                    if (ordering != null) {
                        ordering.recordRevision(response.getHeader().getRevision());
                    }
                    return response;
                });
    }

    Namespace namespace() {
        return namespace;
    }

    /**
     * Discards the history before a revision.
     *
     * @param physical whether to wait until the history is also removed from the database
     */
    public CompletableFuture<Header> compact(long revision, boolean physical) {
        return calls.call(
                KVGrpc.getCompactMethod(),
                CompactionRequest.newBuilder().setRevision(revision).setPhysical(physical).build(),
                options,
                response -> Header.of(response.getHeader()));
    }

    /**
     * Tells {@link #ordering} the revision of a result, so that later reads are not older. Returns
     * the result.
     */
    private <R extends OpResult> R noteRevision(R result) {
        if (ordering != null) {
            ordering.recordRevision(result.header().revision());
        }
        return result;
    }
}
