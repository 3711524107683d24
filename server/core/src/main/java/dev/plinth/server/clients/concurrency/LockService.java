package dev.plinth.server.clients.concurrency;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.v3lockpb.LockRequest;
import dev.plinth.api.v3lockpb.LockResponse;
import dev.plinth.api.v3lockpb.UnlockRequest;
import dev.plinth.api.v3lockpb.UnlockResponse;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.StatusRuntimeException;

/**
 * Implements etcd's gRPC service {@code Lock}. Each caller, a <em>contender</em>, creates a key
 * below the lock's name, and the oldest key has the lock. Calls with the same lease share a key. So
 * locking again succeeds immediately if the first call has the lock, and waits like the first call
 * otherwise. Unlocking deletes the given key, whoever owns it.
 */
final class LockService {
    private LockService() {}

    static UnlockResponse unlock(UnlockRequest request, ContenderStore contenders)
            throws StatusException {
        return UnlockResponse.newBuilder()
                .setHeader(contenders.delete(request.getKey()).getHeader())
                .build();
    }

    static LockResponse lock(LockRequest request, ContenderStore contenders)
            throws StatusException, InterruptedException {
        long lease = contenders.leaseOrGrant(request.getLease());
        ContenderStore.Contender contender =
                contenders.enter(request.getName(), lease, ByteString.EMPTY);
        ByteString key = contender.place().key();
        LockResponse.Builder response = LockResponse.newBuilder().setKey(key);
        if (contender.isNew() && contenders.isCallerGone()) {
            // This call has created the key, and no one would delete it before the lease ends.
            contenders.withdraw(() -> contenders.delete(key));
            throw Status.CANCELLED.asException();
        }
        if (contender.isFirst()) {
            return response.setHeader(contender.header()).build();
        }
        RangeResponse ownKey;
        try {
            ownKey = contenders.awaitTurn(contenders.queue(request.getName()), contender.place());
        } catch (StatusException | StatusRuntimeException | InterruptedException e) {
            // Like etcd, this deletes the key even if another call with the same lease uses it.
            contenders.withdraw(() -> contenders.delete(key));
            throw e;
        }
        if (ownKey == null) {
            // The key was deleted during the wait, as when its lease has ended.
            throw ContenderStore.unknownError("mutex: session is expired");
        }
        return response.setHeader(ownKey.getHeader()).build();
    }
}
