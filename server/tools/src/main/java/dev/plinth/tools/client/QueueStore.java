package dev.plinth.tools.client;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.TxnResponse;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.server.locks.ContenderQueue;
import dev.plinth.server.locks.WatchingStore;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.UnaryOperator;

/**
 * Connects a {@link ContenderQueue}, the queue of clients that wait for a lock or for leadership,
 * to a cluster, for {@code ctl lock} and {@code ctl elect}. It reads, changes and watches the keys
 * of the lock or the election.
 */
public final class QueueStore extends WatchingStore<CallFailure> {
    private final EtcdClient client;
    private final UnaryOperator<String> onLoss;

    /** {@code onLoss} converts the server's reason for ending a watch into an error message. */
    public QueueStore(EtcdClient client, UnaryOperator<String> onLoss) {
        this.client = client;
        this.onLoss = onLoss;
    }

    public static ContenderQueue<CallFailure> queue(EtcdClient client, ByteString name) {
        return new ContenderQueue<>(name, new QueueStore(client, UnaryOperator.identity()));
    }

    @Override
    public TxnResponse txn(TxnRequest request) throws CallFailure {
        return client.call(KVGrpc.getTxnMethod(), request, /* deadline= */ null);
    }

    @Override
    protected RangeResponse range(RangeRequest request) throws CallFailure {
        return client.call(KVGrpc.getRangeMethod(), request, /* deadline= */ null);
    }

    @Override
    protected Changes<CallFailure> watch(ByteString key, ByteString end, long startRevision) {
        WatchCreateRequest request =
                WatchCreateRequest.newBuilder()
                        .setKey(key)
                        .setRangeEnd(end)
                        .setStartRevision(startRevision)
                        .build();
        BlockingQueue<WatchUpdate> updates = new LinkedBlockingQueue<>();
        Watch watch = Watch.start(client, request, /* requiresLeader= */ false, updates::add);
        return new Changes<>() {
            @Override
            public WatchResponse next() throws CallFailure, InterruptedException {
                return switch (updates.take()) {
                    case WatchUpdate.Received received -> received.response();
                    case WatchUpdate.Ended ended ->
                            throw CallFailure.local(onLoss.apply(ended.reason()));
                };
            }

            @Override
            public void close() {
                watch.close();
            }
        };
    }
}
