package dev.plinth.lab.load;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.tools.load.Latencies;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * Measures how soon each of many stores, such as keyspaces after a restart, acknowledges its first
 * put. The put is repeated only to stores that have not acknowledged one, and at most 1,000 times a
 * second in all, so that the measurement hardly slows the stores down. Connections stay open from
 * one measurement to the next.
 */
public final class FirstWrites implements AutoCloseable {
    static final PutRequest PUT =
            PutRequest.newBuilder().setKey(ByteString.copyFromUtf8("first-write")).build();

    private static final RangeRequest LOCAL_READ =
            RangeRequest.newBuilder().setKey(PUT.getKey()).setSerializable(true).build();

    private static final long TICK_MILLIS = 10;
    private static final int RETRIES_PER_TICK = 10;
    private static final long RETRY_DELAY_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    /**
     * A request without a response is retried after a timeout, because a put that a member has
     * passed to a dead leader may get no response for many seconds. The timeout doubles with each
     * retry, so that busy members can catch up.
     */
    private static final long RESPONSE_TIMEOUT_NANOS_MIN = TimeUnit.MILLISECONDS.toNanos(250);

    /**
     * The first timeout grows with the number of stores, because their puts wait for each other.
     * With hundreds of stores and a short timeout, retries would be most of the load.
     */
    private static final long RESPONSE_TIMEOUT_NANOS_PER_STORE = TimeUnit.MILLISECONDS.toNanos(2);

    private final LoopThread loop = new LoopThread();

    // Only the event loop uses this.
    private final Map<String, LoadConnection> connections = new HashMap<>();

    /**
     * Sends a put to each store. Returns for each store the time from {@code beginNanos} until it
     * has acknowledged one.
     *
     * @throws IOException with a store's last error if it takes longer than the limit
     */
    public Latencies putAndAwaitAll(List<String> endpoints, long beginNanos, Duration limit)
            throws IOException, InterruptedException {
        return await(new Round(KVGrpc.getPutMethod(), PUT, endpoints, beginNanos), limit);
    }

    /**
     * Opens the connections, and waits until each store serves a read from its own replica. Unlike
     * a put, that does not wake an idle keyspace.
     *
     * @throws IOException with a store's last error if it takes longer than the limit
     */
    public void connect(List<String> endpoints, Duration limit)
            throws IOException, InterruptedException {
        var _ =
                await(
                        new Round(
                                KVGrpc.getRangeMethod(), LOCAL_READ, endpoints, System.nanoTime()),
                        limit);
    }

    private Latencies await(Round round, Duration limit) throws IOException, InterruptedException {
        loop.group().execute(() -> round.waiting.forEach(Store::send));
        Future<?> ticks =
                loop.group()
                        .scheduleWithFixedDelay(
                                round::retryDueStores,
                                TICK_MILLIS,
                                TICK_MILLIS,
                                TimeUnit.MILLISECONDS);
        try {
            return round.complete.get(limit.toNanos(), TimeUnit.NANOSECONDS);
        } catch (ExecutionException | TimeoutException e) {
            String missingStores =
                    loop.group()
                            .submit(round::describeMissingStores)
                            .syncUninterruptibly()
                            .getNow();
            throw new IOException("after " + limit.toSeconds() + " s, " + missingStores, e);
        } finally {
            ticks.cancel(false);
        }
    }

    /** One wait for a response from each store. Only the event loop changes it. */
    private final class Round {
        final Queue<Store> waiting = new ArrayDeque<>();
        final Latencies times = new Latencies();
        final CompletableFuture<Latencies> complete = new CompletableFuture<>();
        final MethodDescriptor<?, ?> method;
        final MessageLite request;
        final long beginNanos;
        final long firstTimeoutNanos;
        final int storeCount;

        Round(
                MethodDescriptor<?, ?> method,
                MessageLite request,
                List<String> endpoints,
                long beginNanos) {
            this.method = method;
            this.request = request;
            this.beginNanos = beginNanos;
            this.storeCount = endpoints.size();
            this.firstTimeoutNanos =
                    Math.max(
                            RESPONSE_TIMEOUT_NANOS_MIN,
                            storeCount * RESPONSE_TIMEOUT_NANOS_PER_STORE);
            endpoints.forEach(endpoint -> waiting.add(new Store(this, endpoint)));
        }

        /** Sends the request again to some of the stores whose retry is due. */
        void retryDueStores() {
            long now = System.nanoTime();
            for (int left = waiting.size(), sent = 0; left > 0 && sent < RETRIES_PER_TICK; left--) {
                Store store = waiting.remove();
                if (!store.isDone) {
                    waiting.add(store);
                    if (now - store.retryAtNanos >= 0) {
                        store.send();
                        sent++;
                    }
                }
            }
        }

        String describeMissingStores() {
            return (storeCount - times.count())
                    + " of "
                    + storeCount
                    + " stores have served no "
                    + method.getBareMethodName()
                    + waiting.stream()
                            .filter(store -> !store.isDone)
                            .findFirst()
                            .map(store -> "; " + store.endpoint + ": " + store.lastError)
                            .orElse("");
        }
    }

    /** A store that gets the request until it has served it once. */
    private final class Store implements LoadStream.Listener {
        final Round round;
        final String endpoint;

        /** When the request is repeated, unless the store has served it by then. */
        long retryAtNanos;

        /** How long the next request may stay without a response before it is repeated. */
        long timeoutNanos;

        boolean isDone;
        String lastError = "no response";

        Store(Round round, String endpoint) {
            this.round = round;
            this.endpoint = endpoint;
            this.timeoutNanos = round.firstTimeoutNanos;
        }

        void send() {
            retryAtNanos = System.nanoTime() + timeoutNanos;
            LoadConnection connection = connections.get(endpoint);
            if (connection == null || connection.isLost()) {
                connection = loop.open(endpoint);
                connections.put(endpoint, connection);
            } else if (connection.isOpening()) {
                // The previous request still waits for the connection. Retries would queue up
                // behind it, and would all be sent once the connection opens.
                return;
            }
            timeoutNanos *= 2;
            connection.call(round.method, round.request, this);
        }

        @Override
        public void onData(ByteBuf bytes) {
            // Only the status matters.
        }

        @Override
        public void onEnd(Status status) {
            if (!status.isOk()) {
                lastError = LoadHeaderCodec.text(status);
                timeoutNanos = round.firstTimeoutNanos;
                retryAtNanos = System.nanoTime() + RETRY_DELAY_NANOS;
            } else if (!isDone) {
                isDone = true;
                round.times.record(round.beginNanos, System.nanoTime());
                if (round.times.count() == round.storeCount) {
                    round.complete.complete(round.times);
                }
            }
        }
    }

    @Override
    public void close() {
        loop.close();
    }
}
