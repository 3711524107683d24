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
 * Reads, changes and watches the keys of a lock or an election, for {@code ctl lock} and {@code ctl
 * elect}. It is the store behind a {@link ContenderQueue}, the queue of clients that wait for the
 * lock or for leadership.
 */
public final class QueueStore extends WatchingStore<CallFailure> {
    private final EtcdClient client;
    private final UnaryOperator<String> watchErrorText;

    /**
     * {@code watchErrorText} converts the server's reason for ending a watch into an error message.
     */
    public QueueStore(EtcdClient client, UnaryOperator<String> watchErrorText) {
        this.client = client;
        this.watchErrorText = watchErrorText;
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
                            throw CallFailure.local(watchErrorText.apply(ended.reason()));
                };
            }

            @Override
            public void close() {
                watch.close();
            }
        };
    }
}
