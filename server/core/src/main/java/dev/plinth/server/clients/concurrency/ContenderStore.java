package dev.plinth.server.clients.concurrency;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.DeleteRangeResponse;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.LeaseGrantRequest;
import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.ResponseHeader;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.TxnResponse;
import dev.plinth.server.clients.encoding.ErrorMapping;
import dev.plinth.server.locks.ContenderQueue;
import dev.plinth.server.locks.WatchingStore;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.StatusRuntimeException;
import org.jspecify.annotations.Nullable;

/**
 * Reads, changes and watches the keys of locks and elections for one call, with that caller's
 * permissions. A <i>contender</i> is a client that holds or waits for a lock, or a candidate in an
 * election. Its <i>place</i> is its key in the queue.
 */
final class ContenderStore extends WatchingStore<StatusException> {
    private static final long SESSION_SECONDS = 60;

    /** Cleans up after a call that has ended. */
    interface Cleanup {
        void run() throws StatusException;
    }

    /**
     * The result of {@link #enter}. A contender keeps it while it waits, so it contains no values
     * of the store.
     *
     * @param isFirst whether no other contender is ahead, so that this one has the lock or leads
     * @param isNew whether the lease had no place before
     * @param hasOtherValue whether the lease had a place already, whose value differs from the
     *     requested one
     */
    record Contender(
            ContenderQueue.Place place,
            ResponseHeader header,
            boolean isFirst,
            boolean isNew,
            boolean hasOtherValue) {}

    private final OwnCalls localCalls;

    ContenderStore(OwnCalls localCalls) {
        this.localCalls = localCalls;
    }

    /** Creates an error with the gRPC code UNKNOWN. */
    static StatusException unknownError(String text) {
        return Status.UNKNOWN.withDescription(text).asException();
    }

    boolean isCallerGone() {
        return localCalls.isCallerGone();
    }

    /**
     * Counts a response against the memory quota while the call retains it. This replaces the
     * call's previous charge. Throws if the quota has no room.
     */
    void chargeRetainedResponse(MessageLite response) throws StatusException {
        localCalls.chargeKept(response.getSerializedSize());
    }

    /**
     * Replaces the call's charge against the memory quota with the size of a key that it watches.
     */
    void chargeOnlyKey(ByteString key) throws StatusException {
        localCalls.chargeKept(key.size());
    }

    /**
     * Runs {@code cleanup}, which deletes the caller's key, even if the caller has disconnected, or
     * this member sends calls away. Errors are ignored. There is no second attempt, because the
     * client may have begun to use the same key again by then.
     */
    void withdraw(Cleanup cleanup) {
        localCalls.isCleaningUp = true;
        localCalls.isDetached = true;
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
    long leaseOrGrant(long lease) throws StatusException {
        if (lease != 0) {
            return lease;
        }
        return localCalls
                .call(
                        LeaseGrpc.getLeaseGrantMethod(),
                        LeaseGrantRequest.newBuilder().setTTL(SESSION_SECONDS).build())
                .getID();
    }

    @Override
    public TxnResponse txn(TxnRequest request) throws StatusException {
        return localCalls.call(KVGrpc.getTxnMethod(), request);
    }

    /**
     * Adds a contender. This continues even if the caller disconnects in the meantime. Otherwise,
     * we would not know whether the key exists and must be withdrawn.
     */
    Contender enter(ByteString name, long lease, ByteString value) throws StatusException {
        localCalls.isDetached = true;
        try {
            ContenderQueue.Entry entry = queue(name).enter(lease, value);
            TxnResponse txn = entry.response();
            boolean isNew = txn.getSucceeded();
            // If the key existed, the transaction's first response has read it.
            ByteString storedValue =
                    isNew ? value : txn.getResponses(0).getResponseRange().getKvs(0).getValue();
            return new Contender(
                    entry.place(),
                    txn.getHeader(),
                    entry.isFirst(),
                    isNew,
                    !storedValue.equals(value));
        } finally {
            localCalls.isDetached = false;
        }
    }

    /**
     * Like {@link ContenderQueue#awaitTurn}, but goes on waiting while this member sends calls
     * away. A client that is sent away may repeat its call with the same key, or not. So the key
     * could neither be deleted nor stay. Each attempt begins with a read, which such a member holds
     * for a tick.
     */
    @Nullable RangeResponse awaitTurn(
            ContenderQueue<StatusException> queue, ContenderQueue.Place place)
            throws StatusException, InterruptedException {
        while (true) {
            try {
                return queue.awaitTurn(place);
            } catch (StatusException e) {
                if (!ErrorMapping.isSentAway(e.getStatus())) {
                    throw e;
                }
            }
        }
    }

    @Override
    protected RangeResponse range(RangeRequest request) throws StatusException {
        return localCalls.call(KVGrpc.getRangeMethod(), request);
    }

    DeleteRangeResponse delete(ByteString key) throws StatusException {
        return localCalls.call(
                KVGrpc.getDeleteRangeMethod(), DeleteRangeRequest.newBuilder().setKey(key).build());
    }

    @Override
    protected KeyWatch watch(ByteString key, ByteString end, long startRevision)
            throws StatusException, InterruptedException {
        // Charge the key, because it may belong to another contender and be longer than the
        // caller's request.
        chargeOnlyKey(key);
        return new KeyWatch(localCalls, key, end, startRevision);
    }

    ContenderQueue<StatusException> queue(ByteString name) {
        return new ContenderQueue<>(name, this);
    }
}
