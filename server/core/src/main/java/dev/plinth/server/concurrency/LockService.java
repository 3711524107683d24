package dev.plinth.server.concurrency;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.ResponseHeader;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.TxnResponse;
import dev.plinth.api.v3lockpb.LockGrpc;
import dev.plinth.api.v3lockpb.LockRequest;
import dev.plinth.api.v3lockpb.LockResponse;
import dev.plinth.api.v3lockpb.UnlockRequest;
import dev.plinth.api.v3lockpb.UnlockResponse;
import dev.plinth.server.queue.ContenderKeys;
import io.grpc.Channel;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.StreamObserver;

/**
 * Mutual exclusion by name. The caller whose key was created first has the lock. Calls with the
 * same lease share a key. So locking again succeeds immediately if the first call has the lock, and
 * waits like the first call otherwise. Unlocking deletes the given key, whoever owns it.
 */
final class LockService extends LockGrpc.LockImplBase {
    private final Channel own;

    /** Uses the member's own services. */
    LockService(Channel own) {
        this.own = own;
    }

    @Override
    public void lock(LockRequest request, StreamObserver<LockResponse> observer) {
        ConcurrencyCalls.answer(own, observer, channel -> lock(request, channel));
    }

    @Override
    public void unlock(UnlockRequest request, StreamObserver<UnlockResponse> observer) {
        ConcurrencyCalls.answer(
                own,
                observer,
                channel ->
                        UnlockResponse.newBuilder()
                                .setHeader(
                                        new Contenders(channel, ByteString.EMPTY)
                                                .delete(request.getKey())
                                                .getHeader())
                                .build());
    }

    private static LockResponse lock(LockRequest request, Channel channel)
            throws StatusException, InterruptedException {
        Contenders contenders = new Contenders(channel, request.getName());
        long lease = Contenders.session(channel, request.getLease());
        ByteString key = contenders.keys().key(lease);
        TxnResponse entered = contenders.enter(entry(contenders, key, lease));
        if (entered.getSucceeded() && ConcurrencyCalls.isCallerGone()) {
            // This call has created the key, and no one would delete it before the lease ends.
            ConcurrencyCalls.withdraw(contenders, own -> own.delete(key));
            throw Status.CANCELLED.asException();
        }
        long createRevision = ContenderKeys.createRevision(entered);
        RangeResponse oldest = entered.getResponses(1).getResponseRange();
        ResponseHeader header =
                oldest.getKvsCount() == 0 || oldest.getKvs(0).getCreateRevision() == createRevision
                        ? entered.getHeader()
                        : awaitTurn(contenders, key, createRevision);
        return LockResponse.newBuilder().setHeader(header).setKey(key).build();
    }

    private static TxnRequest entry(Contenders contenders, ByteString key, long lease) {
        RequestOp oldest =
                RequestOp.newBuilder().setRequestRange(contenders.keys().oldest()).build();
        return ContenderKeys.entry(key, ByteString.EMPTY, lease)
                .addSuccess(oldest)
                .addFailure(oldest)
                .build();
    }

    private static ResponseHeader awaitTurn(
            Contenders contenders, ByteString key, long createRevision)
            throws StatusException, InterruptedException {
        RangeResponse mine;
        try {
            var _ = contenders.queue().awaitTurn(createRevision);
            mine = contenders.range(RangeRequest.newBuilder().setKey(key).build());
        } catch (StatusException | StatusRuntimeException | InterruptedException e) {
            // Like etcd, this deletes the key even if another call with the same lease uses it.
            ConcurrencyCalls.withdraw(contenders, own -> own.delete(key));
            throw e;
        }
        if (mine.getKvsCount() == 0) {
            throw ConcurrencyCalls.unknown("mutex: session is expired");
        }
        return mine.getHeader();
    }
}
