package dev.plinth.lab.load;

import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Keeps many connections open with one watch on each, as a Kubernetes API server does. {@code bench
 * keyspaces} uses it to find out whether a member serves all of them.
 */
public final class OpenWatches implements AutoCloseable {
    private static final WatchRequest WATCH =
            WatchRequest.newBuilder()
                    .setCreateRequest(
                            WatchCreateRequest.newBuilder().setKey(FirstWrites.PUT.getKey()))
                    .build();
    private static final Duration TIMEOUT = Duration.ofMinutes(1);

    private final LoopThread loop = new LoopThread();

    /**
     * Opens {@code connectionsPerStore} watches at one store after the other, and then puts the
     * watched key into each store. Returns the number of stores in which every watch has got that
     * event. The connections stay open.
     */
    public int openAndCountServedStores(List<String> endpoints, int connectionsPerStore)
            throws IOException, InterruptedException {
        List<List<Watch>> stores = new ArrayList<>();
        // The connections for the puts are opened first, because the watches may use up the
        // member's limit of connections.
        try (FirstWrites writes = new FirstWrites()) {
            var _ = writes.putAndAwaitAll(endpoints, System.nanoTime(), TIMEOUT);
            for (String endpoint : endpoints) {
                List<Watch> watches = new ArrayList<>();
                while (watches.size() < connectionsPerStore) {
                    watches.add(open(endpoint));
                }
                var _ = awaitAllTrue(watches.stream().map(watch -> watch.created).toList());
                stores.add(watches);
            }
            var _ = writes.putAndAwaitAll(endpoints, System.nanoTime(), TIMEOUT);
        }
        int served = 0;
        for (List<Watch> watches : stores) {
            served += awaitAllTrue(watches.stream().map(watch -> watch.gotEvent).toList()) ? 1 : 0;
        }
        return served;
    }

    private Watch open(String endpoint) {
        Watch watch = new Watch();
        LoadConnection connection = loop.open(endpoint);
        connection
                .eventLoop()
                .execute(() ->
                        new LoadStream(connection, WatchGrpc.getWatchMethod(), watch).send(WATCH));
        return watch;
    }

    /** Waits for all results. A result that does not come in time counts as false. */
    private static boolean awaitAllTrue(List<CompletableFuture<Boolean>> results) {
        for (CompletableFuture<Boolean> result : results) {
            var _ = result.completeOnTimeout(false, TIMEOUT.toSeconds(), TimeUnit.SECONDS);
        }
        return results.stream().filter(CompletableFuture::join).count() == results.size();
    }

    private static final class Watch implements LoadStream.Listener {
        final CompletableFuture<Boolean> created = new CompletableFuture<>();
        final CompletableFuture<Boolean> gotEvent = new CompletableFuture<>();

        @Override
        public void onData(ByteBuf bytes) {
            // Each response is small enough for one frame. The first confirms the watch, and the
            // next is an event.
            if (!created.complete(true)) {
                gotEvent.complete(true);
            }
        }

        @Override
        public void onEnd(Status status) {
            created.complete(false);
            gotEvent.complete(false);
        }
    }

    @Override
    public void close() {
        loop.close();
    }
}
