package dev.plinth.server.clients.concurrency;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.server.clients.encoding.EncodedResponse;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.locks.WatchingStore;
import io.grpc.Status;
import io.grpc.StatusException;
import java.io.IOException;

/**
 * A watch on this member's own Watch service, with which a lock or an election waits for changes of
 * keys. Only the thread that opened it reads it.
 */
final class KeyWatch implements WatchingStore.Changes<StatusException> {
    private final OwnCalls.InnerCall call;

    /** Opens a watcher. An empty {@code rangeEnd} watches a single key. */
    KeyWatch(OwnCalls localCalls, ByteString key, ByteString rangeEnd, long startRevision)
            throws StatusException {
        call =
                localCalls.open(
                        WatchGrpc.getWatchMethod(),
                        WatchRequest.newBuilder()
                                .setCreateRequest(
                                        WatchCreateRequest.newBuilder()
                                                .setKey(key)
                                                .setRangeEnd(rangeEnd)
                                                .setStartRevision(startRevision))
                                .build());
    }

    /**
     * Waits for the next response with events.
     *
     * @throws StatusException if the watcher has ended because its history was compacted, the
     *     caller may not read the key, or the member is stopping
     */
    @Override
    public WatchResponse next() throws InterruptedException, StatusException {
        while (true) {
            EncodedResponse encoded = call.next();
            if (encoded == null) {
                // The stream has ended. This is etcd's text, which speaks of a delete because locks
                // wait for the deletion of a key.
                throw Status.UNKNOWN
                        .withDescription("lost watcher waiting for delete")
                        .asException();
            }
            WatchResponse response = decode(encoded);
            if (response.getCanceled()) {
                throw Status.UNKNOWN.withDescription(reason(response)).asException();
            }
            if (response.getEventsCount() > 0) {
                return response;
            }
        }
    }

    private static WatchResponse decode(EncodedResponse encoded) {
        try {
            return encoded.toWatchResponse();
        } catch (IOException e) {
            throw new IllegalStateException("the store returned an event that is damaged", e);
        }
    }

    private static String reason(WatchResponse response) {
        if (response.getCompactRevision() != 0) {
            return EtcdError.COMPACTED.text();
        }
        return response.getCancelReason();
    }

    @Override
    public void close() {
        call.close();
    }
}
