package dev.plinth.server.clients.concurrency;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.DeleteRangeResponse;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.LeaseGrantRequest;
import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.TxnResponse;
import dev.plinth.server.queue.ContenderQueue;
import dev.plinth.server.queue.WatchingStore;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.StatusRuntimeException;

/** Reads and changes the keys of locks and elections with the permissions of a caller. */
final class Contenders extends WatchingStore<StatusException> {
    private static final long SESSION_SECONDS = 60;

    /** Cleans up after a call that has ended. */
    interface Cleanup {
        void run() throws StatusException;
    }

    private final OwnCalls own;

    Contenders(OwnCalls own) {
        this.own = own;
    }

    static StatusException unknown(String text) {
        return Status.UNKNOWN.withDescription(text).asException();
    }

    boolean isCallerGone() {
        return own.isCallerGone();
    }

    /** Withdraws the key of a caller, even if that has disconnected. */
    void withdraw(Cleanup cleanup) {
        own.isDetached = true;
        try {
            cleanup.run();
        } catch (StatusException | StatusRuntimeException _) {
            // The key will be deleted with its lease.
        }
    }

    /**
     * Returns the lease for a contender's key. If the client gave none (0), this is a new lease of
     * 60 s, which the client must renew.
     */
    long session(long lease) throws StatusException {
        if (lease != 0) {
            return lease;
        }
        return own.call(
                        LeaseGrpc.getLeaseGrantMethod(),
                        LeaseGrantRequest.newBuilder().setTTL(SESSION_SECONDS).build())
                .getID();
    }

    @Override
    public TxnResponse txn(TxnRequest request) throws StatusException {
        return own.call(KVGrpc.getTxnMethod(), request);
    }

    /**
     * Adds a contender. This continues even if the caller disconnects in the meantime. Otherwise,
     * we would not know whether the key exists and must be withdrawn.
     */
    ContenderQueue.Entry enter(ByteString name, long lease, ByteString value)
            throws StatusException {
        own.isDetached = true;
        try {
            return queue(name).enter(lease, value);
        } finally {
            own.isDetached = false;
        }
    }

    @Override
    protected RangeResponse range(RangeRequest request) throws StatusException {
        return own.call(KVGrpc.getRangeMethod(), request);
    }

    DeleteRangeResponse delete(ByteString key) throws StatusException {
        return own.call(
                KVGrpc.getDeleteRangeMethod(), DeleteRangeRequest.newBuilder().setKey(key).build());
    }

    @Override
    protected KeyWatch watch(ByteString key, ByteString end, long startRevision)
            throws StatusException, InterruptedException {
        return new KeyWatch(own, key, end, startRevision);
    }

    ContenderQueue<StatusException> queue(ByteString name) {
        return new ContenderQueue<>(name, this);
    }
}
