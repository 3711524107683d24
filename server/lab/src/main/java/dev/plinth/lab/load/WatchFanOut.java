package dev.plinth.lab.load;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.IntFunction;

/**
 * Measures how fast events reach many watchers. A single event-loop thread sends the puts and
 * counts the events.
 */
public final class WatchFanOut implements AutoCloseable {
    private static final int TIMEOUT_SECONDS = 120;

    private final LoopThread loop = new LoopThread();
    private final ClosedLoop putClients;
    private final ByteString firstKey;
    private final Counts counts = new Counts();

    /**
     * Counts the created watches and the events since the start. Only the event loop changes the
     * counts.
     */
    private static final class Counts implements WatchEventCounter.Sink {
        private final CompletableFuture<Void> failure = new CompletableFuture<>();
        private CompletableFuture<Void> expectedCountsReached = new CompletableFuture<>();
        private long created;
        private long events;
        private long expectedCreated;
        private long expectedEvents;

        @Override
        public void add(int moreCreated, int moreEvents) {
            created += moreCreated;
            events += moreEvents;
            if (created >= expectedCreated && events >= expectedEvents) {
                expectedCountsReached.complete(null);
            }
        }

        @Override
        public void failed(String reason) {
            failure.completeExceptionally(new IOException(reason));
        }

        /** Raises the expected counts, and completes {@code signal} once they are reached. */
        void expect(int moreCreated, long moreEvents, CompletableFuture<Void> signal) {
            expectedCreated += moreCreated;
            expectedEvents += moreEvents;
            expectedCountsReached = signal;
            // The counts may have been reached already.
            add(0, 0);
        }

        /**
         * Describes the progress for an error message. Other threads than the event loop may see
         * slightly older values.
         */
        String text() {
            return String.format(
                    Locale.ROOT,
                    "watchers saw %d of %d",
                    created + events,
                    expectedCreated + expectedEvents);
        }
    }

    /** Opens watchers that all watch the same key. */
    public WatchFanOut(String endpoint, ByteString key, int watchers, int streams, int connections)
            throws IOException, InterruptedException {
        this(
                endpoint,
                _ -> WatchCreateRequest.newBuilder().setKey(key).build(),
                watchers,
                streams,
                connections);
    }

    /**
     * Opens the watchers, spread evenly over the streams, and the streams over the connections.
     * Returns when the server has confirmed all watchers. The puts use the same number of separate
     * connections.
     *
     * @param watch the request of each watcher, by its number from 0
     */
    public WatchFanOut(
            String endpoint,
            IntFunction<WatchCreateRequest> watch,
            int watchers,
            int streams,
            int connections)
            throws IOException, InterruptedException {
        firstKey = watch.apply(0).getKey();
        putClients = new ClosedLoop(loop, endpoint, connections);
        List<LoadConnection> opened = new ArrayList<>();
        for (int i = 0; i < connections; i++) {
            opened.add(loop.open(endpoint));
        }
        loop.group().execute(() -> createWatches(watch, watchers, streams, opened));
        try {
            await(watchers, /* moreEvents= */ 0);
        } catch (IOException | InterruptedException e) {
            close();
            throw e;
        }
    }

    private void createWatches(
            IntFunction<WatchCreateRequest> watch,
            int watchers,
            int streams,
            List<LoadConnection> connections) {
        for (int i = 0; i < streams; i++) {
            LoadStream stream =
                    new LoadStream(
                            connections.get(i % connections.size()),
                            WatchGrpc.getWatchMethod(),
                            new WatchEventCounter(counts));
            for (int number = i; number < watchers; number += streams) {
                stream.send(
                        WatchRequest.newBuilder().setCreateRequest(watch.apply(number)).build());
            }
        }
    }

    /**
     * Puts the first watcher's key {@code count} times, one after the other, and waits until every
     * watcher of that key has seen all puts.
     *
     * @param watchers how many of the watchers watch that key
     * @return nanoseconds from the first put to the last event
     */
    public long putAndAwaitEvents(int count, ByteString value, long watchers)
            throws IOException, InterruptedException {
        PutRequest put = PutRequest.newBuilder().setKey(firstKey).setValue(value).build();
        long start = System.nanoTime();
        if (count > 0) {
            putClients
                    .run(KVGrpc.getPutMethod(), _ -> put, /* clients= */ 1, count)
                    .requireNoFailure();
        }
        awaitEvents(count * watchers);
        return System.nanoTime() - start;
    }

    /** Puts each key once, and waits for one event per key. */
    public void putEachKey(Workload.Requests keys, int clients)
            throws IOException, InterruptedException {
        putClients.run(Workload.PUT, keys, clients, keys.keyCount()).requireNoFailure();
        awaitEvents(keys.keyCount());
    }

    /** Waits for {@code count} events in addition to those that earlier calls have waited for. */
    public void awaitEvents(long count) throws IOException, InterruptedException {
        await(/* moreCreated= */ 0, count);
    }

    private void await(int moreCreated, long moreEvents) throws IOException, InterruptedException {
        CompletableFuture<Void> reached = new CompletableFuture<>();
        loop.group().execute(() -> counts.expect(moreCreated, moreEvents, reached));
        try {
            CompletableFuture.anyOf(reached, counts.failure).get(TIMEOUT_SECONDS, TimeUnit.SECONDS);
        } catch (ExecutionException e) {
            throw new IOException(counts.text() + ": " + e.getMessage(), e);
        } catch (TimeoutException e) {
            throw new IOException(counts.text(), e);
        }
    }

    @Override
    public void close() {
        putClients.close();
    }
}
