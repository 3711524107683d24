package dev.plinth.tools.client;

import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.api.mvccpb.Event;
import dev.plinth.client.engine.ResumableWatch;
import dev.plinth.client.engine.WatchListener;
import dev.plinth.client.engine.WatchMultiplexer;
import dev.plinth.server.error.EtcdError;
import java.util.List;
import java.util.function.Consumer;

/**
 * A watch that passes a consumer those responses of the server that etcdctl would print. It does
 * not limit how many updates wait for a slow reader.
 */
public final class Watch implements AutoCloseable {
    private final WatchMultiplexer multiplexer;
    private final ResumableWatch resumableWatch;

    private Watch(WatchMultiplexer multiplexer, ResumableWatch resumableWatch) {
        this.multiplexer = multiplexer;
        this.resumableWatch = resumableWatch;
    }

    /**
     * Starts a watch.
     *
     * @param requiresLeader whether the watch ends when its member loses the leader
     * @param consumer receives one update at a time on the connection's thread, so it must not
     *     block
     */
    public static Watch start(
            EtcdClient client,
            WatchCreateRequest request,
            boolean requiresLeader,
            Consumer<WatchUpdate> consumer) {
        WatchMultiplexer multiplexer = client.multiplexer(requiresLeader);
        return new Watch(multiplexer, multiplexer.watch(request, new ForwardingListener(consumer)));
    }

    @Override
    public void close() {
        multiplexer.cancel(resumableWatch);
    }

    /**
     * Passes the multiplexer's callbacks on to the consumer. It never pauses the watch, so {@code
     * changed} and {@code hasRoom} always return true.
     */
    private record ForwardingListener(Consumer<WatchUpdate> consumer) implements WatchListener {
        @Override
        public void created(WatchResponse response) {
            // etcdctl prints nothing for this.
        }

        @Override
        public boolean changed(WatchResponse response, List<Event> events) {
            // The response may have more events than the list, such as repeated ones after a
            // reconnection.
            consumer.accept(
                    new WatchUpdate.Received(
                            events.size() == response.getEventsCount()
                                    ? response
                                    : response.toBuilder()
                                            .clearEvents()
                                            .addAllEvents(events)
                                            .build()));
            return true;
        }

        @Override
        public void progressed(WatchResponse response) {
            consumer.accept(new WatchUpdate.Received(response));
        }

        @Override
        public boolean hasRoom() {
            return true;
        }

        @Override
        public void refused(WatchResponse response) {
            consumer.accept(new WatchUpdate.Ended(response, reason(response)));
        }

        @Override
        public void failed(Throwable failure) {
            consumer.accept(
                    new WatchUpdate.Ended(
                            WatchResponse.newBuilder().setCanceled(true).build(),
                            String.valueOf(failure.getMessage())));
        }

        /** etcdctl's message for a watch that the server ended. */
        private static String reason(WatchResponse response) {
            String reason = response.getCancelReason();
            // A response that both creates and cancels the watch means that the server has refused
            // it.
            if (response.getCreated() && !reason.isEmpty()) {
                return reason;
            }
            if (response.getCompactRevision() != 0) {
                return EtcdError.COMPACTED.text();
            }
            // Like etcd's client, blame the start revision if there is no reason.
            return reason.isEmpty()
                    ? EtcdError.FUTURE_REVISION.text()
                    : CallFailure.watchCancelText(reason);
        }
    }
}
