package dev.plinth.lab.bench;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.WireFormat;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.load.Latencies;
import dev.plinth.walio.io.Clock;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/**
 * The watch streams of {@link WatchCommands}, with many watchers each. A stream belongs to the
 * thread of its connection. Responses are not decoded into objects: only their events are counted.
 */
final class WatchStreams implements AutoCloseable {
    private static final MethodDescriptor<WatchRequest, Response> WATCH =
            WatchGrpc.getWatchMethod().toBuilder(
                            WatchGrpc.getWatchMethod().getRequestMarshaller(), new ResponseReader())
                    .build();

    /** Receives events on the thread of a stream's connection. */
    @FunctionalInterface
    interface EventListener {
        /**
         * A watcher has received its next events.
         *
         * @param earlierEvents number of events that the watcher had received before
         */
        void received(int threadIndex, int earlierEvents, int events, long nowNanos);
    }

    /** The parts of a response that the benchmark needs. */
    private record Response(boolean isCreated, boolean isCanceled, long watchId, int events) {}

    private final Clock clock;
    private final EventListener listener;
    private final List<Stream> streams = new ArrayList<>();
    private final LongAdder createdWatchers = new LongAdder();
    private final LongAdder receivedEvents = new LongAdder();
    private final AtomicReference<@Nullable Status> failure = new AtomicReference<>();
    private volatile @Nullable Expectation expected;

    /**
     * A number of events or confirmations to wait for.
     *
     * @param counter counts them since the first watcher was opened
     * @param met at zero once the counter has reached the number, or a stream has failed
     */
    record Expectation(LongAdder counter, long count, CountDownLatch met) {}

    WatchStreams(Connections connections, Clock clock, int streamCount, EventListener listener) {
        this.clock = clock;
        this.listener = listener;
        for (int i = 0; i < streamCount; i++) {
            streams.add(new Stream(connections.connection(i)));
        }
    }

    /**
     * Opens the watchers and returns when the server has confirmed all of them. Each stream opens
     * one watcher at a time.
     *
     * @param keys one for each watcher; the watchers are spread evenly over the streams
     * @param startRevision 0 for new events only
     * @return how long the confirmations took
     */
    Latencies createWatchers(
            List<ByteString> keys, long startRevision, boolean withPrevious, RunProgress progress)
            throws CallFailure, InterruptedException {
        for (int i = 0; i < keys.size(); i++) {
            WatchCreateRequest request =
                    WatchCreateRequest.newBuilder()
                            .setKey(keys.get(i))
                            .setStartRevision(startRevision)
                            .setPrevKv(withPrevious)
                            .build();
            streams.get(i % streams.size())
                    .creationRequests
                    .add(WatchRequest.newBuilder().setCreateRequest(request).build());
        }
        Expectation all = expect(createdWatchers, keys.size());
        streams.forEach(Stream::begin);
        await(all, progress);
        Latencies latencies = new Latencies();
        streams.forEach(stream -> latencies.add(stream.creationLatencies));
        return latencies;
    }

    /** Expects this many events since the first watcher was opened. */
    Expectation expectEvents(long count) {
        return expect(receivedEvents, count);
    }

    private Expectation expect(LongAdder counter, long count) {
        Expectation expectation = new Expectation(counter, count, new CountDownLatch(1));
        expected = expectation;
        signalIfMet();
        return expectation;
    }

    private void signalIfMet() {
        Expectation current = expected;
        if (current != null
                && (failure.get() != null || current.counter().sum() >= current.count())) {
            current.met().countDown();
        }
    }

    /** Waits until the expectation is met. */
    void await(Expectation expectation, RunProgress progress)
            throws CallFailure, InterruptedException {
        progress.await(expectation.met(), expectation.counter()::sum, expectation.count());
        Status status = failure.get();
        if (status != null) {
            throw CallFailure.of(status);
        }
    }

    private void failed(Status status) {
        failure.compareAndSet(null, status);
        signalIfMet();
    }

    private final class Stream extends ClientCall.Listener<Response> {
        private final Connections.Connection connection;
        private final ClientCall<WatchRequest, Response> call;
        private final List<WatchRequest> creationRequests = new ArrayList<>();
        private final Latencies creationLatencies = new Latencies();
        private final Map<Long, Integer> eventsByWatcher = new HashMap<>();
        private int sentRequests;
        private long sentNanos;

        Stream(Connections.Connection connection) {
            this.connection = connection;
            this.call = connection.client().channelWithToken().newCall(WATCH, CallOptions.DEFAULT);
        }

        void begin() {
            connection
                    .loop()
                    .execute(() -> {
                        call.start(this, new Metadata());
                        call.request(Integer.MAX_VALUE);
                        createNextWatcher();
                    });
        }

        /** Asks for the next watcher of this stream, if any is left. */
        private void createNextWatcher() {
            if (sentRequests < creationRequests.size()) {
                sentNanos = clock.monotonicNanos();
                call.sendMessage(creationRequests.get(sentRequests++));
            }
        }

        @Override
        public void onMessage(Response response) {
            long now = clock.monotonicNanos();
            if (response.isCanceled()) {
                failed(Status.ABORTED.withDescription("the server has cancelled a watcher"));
            } else if (response.isCreated()) {
                creationLatencies.record(sentNanos, now);
                createdWatchers.increment();
                createNextWatcher();
            } else {
                int watcherTotal =
                        eventsByWatcher.merge(response.watchId(), response.events(), Integer::sum);
                listener.received(
                        connection.threadIndex(),
                        watcherTotal - response.events(),
                        response.events(),
                        now);
                receivedEvents.add(response.events());
            }
            signalIfMet();
        }

        @Override
        public void onClose(Status status, Metadata trailers) {
            failed(
                    status.isOk()
                            ? Status.ABORTED.withDescription("a watch stream has ended")
                            : status);
        }
    }

    /** Counts the events of a watch response without decoding them. */
    private static final class ResponseReader implements MethodDescriptor.Marshaller<Response> {
        private static final int BUFFER_BYTES = 512;

        @Override
        public InputStream stream(Response response) {
            throw new UnsupportedOperationException("responses are only read here");
        }

        @Override
        public Response parse(InputStream stream) {
            try {
                CodedInputStream in = CodedInputStream.newInstance(stream, BUFFER_BYTES);
                boolean isCreated = false;
                boolean isCanceled = false;
                long watchId = 0;
                int events = 0;
                for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
                    switch (WireFormat.getTagFieldNumber(tag)) {
                        case WatchResponse.WATCH_ID_FIELD_NUMBER -> watchId = in.readInt64();
                        case WatchResponse.CREATED_FIELD_NUMBER -> isCreated = in.readBool();
                        case WatchResponse.CANCELED_FIELD_NUMBER -> isCanceled = in.readBool();
                        case WatchResponse.EVENTS_FIELD_NUMBER -> {
                            in.skipRawBytes(in.readRawVarint32());
                            events++;
                        }
                        default -> in.skipField(tag);
                    }
                }
                return new Response(isCreated, isCanceled, watchId, events);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }

    @Override
    public void close() {
        streams.forEach(stream -> stream.call.cancel("the benchmark is over", null));
    }
}
