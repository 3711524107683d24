package dev.plinth.server.concurrency;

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
import dev.plinth.server.queue.ContenderKeys;
import dev.plinth.server.queue.ContenderQueue;
import io.grpc.Channel;
import io.grpc.Context;
import io.grpc.StatusException;

/**
 * Reads and changes the keys of a lock or an election on behalf of a caller, whose rights apply.
 */
final class Contenders implements ContenderQueue.Store<StatusException> {
    private static final long SESSION_SECONDS = 60;

    private final Channel channel;
    private final KVGrpc.KVBlockingV2Stub kv;
    private final ContenderKeys keys;

    /**
     * @param channel sends calls with the caller's credentials
     * @param name of the lock or election
     */
    Contenders(Channel channel, ByteString name) {
        this.channel = channel;
        this.kv = KVGrpc.newBlockingV2Stub(channel);
        this.keys = new ContenderKeys(name);
    }

    ContenderKeys keys() {
        return keys;
    }

    /**
     * Returns the lease for a contender's key. If the client gave none (0), this is a new lease of
     * 60 s, which the client must renew.
     */
    static long session(Channel channel, long lease) throws StatusException {
        if (lease != 0) {
            return lease;
        }
        return LeaseGrpc.newBlockingV2Stub(channel)
                .leaseGrant(LeaseGrantRequest.newBuilder().setTTL(SESSION_SECONDS).build())
                .getID();
    }

    TxnResponse txn(TxnRequest request) throws StatusException {
        return kv.txn(request);
    }

    /**
     * Adds a contender. This continues even if the caller disconnects in the meantime. Otherwise,
     * we would not know whether the key exists and must be withdrawn.
     */
    TxnResponse enter(TxnRequest request) throws StatusException {
        Context caller = Context.ROOT.attach();
        try {
            return kv.txn(request);
        } finally {
            Context.ROOT.detach(caller);
        }
    }

    @Override
    public RangeResponse range(RangeRequest request) throws StatusException {
        return kv.range(request);
    }

    DeleteRangeResponse delete(ByteString key) throws StatusException {
        return kv.deleteRange(DeleteRangeRequest.newBuilder().setKey(key).build());
    }

    @Override
    public KeyWatch watch(ByteString key, ByteString end, long startRevision)
            throws StatusException, InterruptedException {
        return new KeyWatch(channel, key, end, startRevision);
    }

    /** The queue in which contenders wait. */
    ContenderQueue<StatusException> queue() {
        return new ContenderQueue<>(keys, this);
    }
}
