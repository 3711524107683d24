package dev.plinth.proxy;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.CompactionRequest;
import dev.plinth.api.etcdserverpb.CompactionResponse;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.DeleteRangeResponse;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.PutResponse;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.ResponseHeader;
import dev.plinth.api.etcdserverpb.ResponseOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.TxnResponse;
import dev.plinth.proxy.memory.ResponseCharge;
import dev.plinth.server.state.apply.RequestValidator;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.MethodDescriptor;
import io.grpc.StatusRuntimeException;
import io.grpc.protobuf.ProtoUtils;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import java.util.List;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The gRPC proxy's KV service, which handles reads and writes of keys. The cache responds to
 * serializable reads if it can, and the cluster responds to everything else. Each write drops the
 * outdated responses with {@link ResponseCache#invalidate}. A failed write does so too, with the
 * revision 0, because it may still have taken effect.
 */
final class KvProxy extends KVGrpc.KVImplBase {
    /**
     * Decodes a response of any depth that a request can cause. Otherwise a deep transaction would
     * be applied, and its client would get an error.
     */
    private static final MethodDescriptor<TxnRequest, TxnResponse> TXN_METHOD =
            KVGrpc.getTxnMethod().toBuilder()
                    .setResponseMarshaller(
                            ProtoUtils.marshallerWithRecursionLimit(
                                    TxnResponse.getDefaultInstance(),
                                    RequestValidator.NESTED_MESSAGES_MAX + 1))
                    .build();

    private final Channel cluster;
    private final KeyNamespace namespace;
    private final ReadOrder readOrder;
    private final ResponseCache cache;

    KvProxy(Channel cluster, KeyNamespace namespace, ReadOrder readOrder, ResponseCache cache) {
        this.readOrder = readOrder;
        this.cluster = cluster;
        this.namespace = namespace;
        this.cache = cache;
    }

    @Override
    public void range(RangeRequest request, StreamObserver<RangeResponse> client) {
        String token = ClientIdentity.current().token();
        if (request.getSerializable()) {
            RangeResponse cached;
            try {
                cached = cache.get(token, request);
            } catch (StatusRuntimeException e) {
                client.onError(e);
                return;
            }
            ResponseCharge charge = ResponseCharge.CURRENT.get();
            // Without memory for a copy, the read goes to the cluster, where it can wait its turn.
            if (cached != null
                    && (charge == null || charge.tryAcquire(cached.getSerializedSize()))) {
                client.onNext(cached);
                client.onCompleted();
                return;
            }
        }
        call(
                KVGrpc.getRangeMethod(),
                request,
                namespace::withPrefix,
                () -> {},
                client,
                response -> {
                    RangeResponse forClient = namespace.withoutPrefix(response);
                    cache.add(token, request, forClient);
                    return forClient;
                });
    }

    @Override
    public void put(PutRequest request, StreamObserver<PutResponse> client) {
        call(
                KVGrpc.getPutMethod(),
                request,
                namespace::withPrefix,
                () -> cache.invalidate(request.getKey(), ByteString.EMPTY, /* revision= */ 0),
                client,
                response -> {
                    long revision = response.getHeader().getRevision();
                    cache.invalidate(request.getKey(), ByteString.EMPTY, revision);
                    return namespace.withoutPrefix(response);
                });
    }

    @Override
    public void deleteRange(
            DeleteRangeRequest request, StreamObserver<DeleteRangeResponse> client) {
        call(
                KVGrpc.getDeleteRangeMethod(),
                request,
                namespace::withPrefix,
                () -> cache.invalidate(request.getKey(), request.getRangeEnd(), /* revision= */ 0),
                client,
                response -> {
                    long revision = response.getHeader().getRevision();
                    cache.invalidate(request.getKey(), request.getRangeEnd(), revision);
                    return namespace.withoutPrefix(response);
                });
    }

    @Override
    public void txn(TxnRequest request, StreamObserver<TxnResponse> client) {
        String token = ClientIdentity.current().token();
        call(
                TXN_METHOD,
                request,
                namespace::withPrefix,
                () -> invalidateBothBranches(request),
                client,
                response -> {
                    TxnResponse forClient = namespace.withoutPrefix(response);
                    updateCache(token, request, forClient, response.getHeader());
                    return forClient;
                });
    }

    /**
     * Drops the cached responses that a transaction may have made outdated, if its outcome is
     * unknown.
     */
    private void invalidateBothBranches(TxnRequest request) {
        for (List<RequestOp> branch : List.of(request.getSuccessList(), request.getFailureList())) {
            for (RequestOp operation : branch) {
                if (operation.hasRequestTxn()) {
                    invalidateBothBranches(operation.getRequestTxn());
                } else {
                    invalidate(operation, /* revision= */ 0);
                }
            }
        }
    }

    /**
     * Drops the cached responses that a transaction made outdated, and caches its reads, in the
     * order of its operations. It also drops the responses for compared keys: a client that loses a
     * race reads them next, and must see who won.
     *
     * @param header contains the revision of the whole transaction
     */
    private void updateCache(
            String token, TxnRequest request, TxnResponse response, ResponseHeader header) {
        long revision = header.getRevision();
        request.getCompareList()
                .forEach(compare ->
                        cache.invalidate(compare.getKey(), compare.getRangeEnd(), revision));
        List<RequestOp> executed =
                response.getSucceeded() ? request.getSuccessList() : request.getFailureList();
        for (int i = 0; i < executed.size(); i++) {
            RequestOp operation = executed.get(i);
            ResponseOp result = response.getResponses(i);
            if (operation.hasRequestTxn()) {
                updateCache(token, operation.getRequestTxn(), result.getResponseTxn(), header);
            } else if (operation.hasRequestRange()) {
                cache.add(
                        token,
                        operation.getRequestRange(),
                        result.getResponseRange().toBuilder().setHeader(header).build());
            } else {
                invalidate(operation, revision);
            }
        }
    }

    private void invalidate(RequestOp operation, long revision) {
        if (operation.hasRequestPut()) {
            cache.invalidate(operation.getRequestPut().getKey(), ByteString.EMPTY, revision);
        } else if (operation.hasRequestDeleteRange()) {
            DeleteRangeRequest deletion = operation.getRequestDeleteRange();
            cache.invalidate(deletion.getKey(), deletion.getRangeEnd(), revision);
        }
    }

    @Override
    public void compact(CompactionRequest request, StreamObserver<CompactionResponse> client) {
        call(
                KVGrpc.getCompactMethod(),
                request,
                UnaryOperator.identity(),
                () -> {},
                client,
                response -> {
                    cache.recordCompaction(request.getRevision());
                    return response;
                });
    }

    /**
     * Passes a call on to the cluster.
     *
     * @param convertRequest converts the request for the cluster; a {@link StatusRuntimeException}
     *     rejects the call
     * @param invalidateOnFailure drops cached responses if the call fails, since it may still have
     *     changed something
     * @param convertResponse converts the response for the client, and may update the cache
     */
    private <Q, A> void call(
            MethodDescriptor<Q, A> method,
            Q request,
            UnaryOperator<Q> convertRequest,
            Runnable invalidateOnFailure,
            StreamObserver<A> client,
            UnaryOperator<A> convertResponse) {
        Q converted;
        try {
            converted = convertRequest.apply(request);
        } catch (StatusRuntimeException e) {
            client.onError(e);
            return;
        }
        // With this handler, gRPC drops a response if the client has gone. Otherwise it would throw
        // an exception.
        ((ServerCallStreamObserver<A>) client).setOnCancelHandler(() -> {});
        send(method, converted, invalidateOnFailure, client, convertResponse);
    }

    /**
     * Sends the request to the cluster. If {@link ReadOrder} finds that a serializable read has
     * reached a member that is behind, this drops the response and sends a linearizable read.
     */
    private <Q, A> void send(
            MethodDescriptor<Q, A> method,
            Q converted,
            Runnable invalidateOnFailure,
            StreamObserver<A> client,
            UnaryOperator<A> convertResponse) {
        long revisionFloor = readOrder.revisionFloor();
        ClientCalls.asyncUnaryCall(
                cluster.newCall(method, CallOptions.DEFAULT),
                converted,
                new StreamObserver<>() {
                    private @Nullable Q retryRequest;

                    @Override
                    public void onNext(A response) {
                        retryRequest =
                                readOrder.retryRequestIfStale(converted, response, revisionFloor);
                        if (retryRequest == null) {
                            client.onNext(convertResponse.apply(response));
                        }
                    }

                    @Override
                    public void onError(Throwable failure) {
                        invalidateOnFailure.run();
                        client.onError(failure);
                    }

                    @Override
                    public void onCompleted() {
                        Q again = retryRequest;
                        if (again == null) {
                            client.onCompleted();
                        } else {
                            send(method, again, invalidateOnFailure, client, convertResponse);
                        }
                    }
                });
    }
}
