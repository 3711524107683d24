package dev.plinth.server.clients.api;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.plinth.server.clients.encoding.ErrorMapping;
import dev.plinth.server.observability.Buckets;
import dev.plinth.server.observability.Counter;
import dev.plinth.server.observability.Histogram;
import dev.plinth.server.observability.Labeled;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.observability.SafeText;
import dev.plinth.server.rpc.Headers;
import dev.plinth.server.rpc.Meter;
import dev.plinth.walio.io.Clock;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Counts calls, their messages, sizes and results, under the same names as etcd. A member that
 * stops also uses this class to wait for its running calls ({@link #endOfFiniteCalls}). Any thread.
 *
 * <p>A call only increments a few counters. The counters for each combination of labels are looked
 * up only once per method.
 */
public final class CallMetrics {
    private static final Buckets CALL_SECONDS =
            Buckets.of(0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10);

    /**
     * Each client version becomes a label value, so a limit prevents clients from creating too
     * many.
     */
    private static final int CLIENT_VERSIONS_MAX = 64;

    /** A longer client version is cut. */
    private static final int CLIENT_VERSION_BYTES_MAX = 64;

    private static final String UNKNOWN = "unknown";

    /**
     * Go's names of the status codes, indexed by the codes' numbers. All methods of all keyspaces
     * share these strings.
     */
    private static final List<String> GO_NAMES =
            Stream.of(Status.Code.values()).map(CallMetrics::goName).toList();

    /**
     * The methods whose calls do not end by themselves, but last until some client does something.
     */
    private static final Set<String> OPEN_ENDED =
            Set.of("Watch", "LeaseKeepAlive", "Lock", "Campaign", "Observe");

    private final Metrics metrics;
    private final Clock clock;

    /**
     * The methods whose calls end by themselves. A member that stops waits for their running calls.
     */
    private final List<LazyMeter> finiteMethods = new ArrayList<>();

    /** The latch of {@link #endOfFiniteCalls}; null until the member stops. */
    private volatile @Nullable CountDownLatch finiteCallsEnded;

    private final Map<String, Counter> unaryRequestsByVersion = new ConcurrentHashMap<>();
    private final Map<String, Counter> streamRequestsByVersion = new ConcurrentHashMap<>();
    private final Labeled<Counter> started;
    private final Labeled<Counter> received;
    private final Labeled<Counter> sent;
    private final Labeled<Counter> handled;
    private final @Nullable Labeled<Histogram> handlingSeconds;

    private final Labeled<Counter> clientRequests;
    private final Labeled<Counter> streamFailures;
    private final Counter receivedBytes;
    private final Counter sentBytes;

    /**
     * Registers the metrics.
     *
     * @param isExtensive whether to measure the duration of every call, {@code --metrics=extensive}
     */
    public CallMetrics(Metrics metrics, boolean isExtensive, Clock clock) {
        this.metrics = metrics;
        this.clock = clock;
        String[] labels = {"grpc_type", "grpc_service", "grpc_method"};
        String[] withCode = {"grpc_type", "grpc_service", "grpc_method", "grpc_code"};
        started =
                metrics.counters(
                        "grpc_server_started_total",
                        "Total number of RPCs started on the server.",
                        labels);
        received =
                metrics.counters(
                        "grpc_server_msg_received_total",
                        "Total number of RPC stream messages received on the server.",
                        labels);
        sent =
                metrics.counters(
                        "grpc_server_msg_sent_total",
                        "Total number of gRPC stream messages sent by the server.",
                        labels);
        handled =
                metrics.counters(
                        "grpc_server_handled_total",
                        "Total number of RPCs completed on the server, regardless of success or"
                                + " failure.",
                        withCode);
        handlingSeconds =
                isExtensive
                        ? metrics.histograms(
                                "grpc_server_handling_seconds",
                                "Histogram of response latency (seconds) of gRPC that had been"
                                        + " application-level handled by the server.",
                                CALL_SECONDS,
                                labels)
                        : null;
        clientRequests =
                metrics.counters(
                        "etcd_server_client_requests_total",
                        "The total number of client requests per client version.",
                        "type",
                        "client_api_version");
        streamFailures =
                metrics.counters(
                        "etcd_network_server_stream_failures_total",
                        "The total number of stream failures from the local server.",
                        "Type",
                        "API");
        receivedBytes =
                metrics.counter(
                        "etcd_network_client_grpc_received_bytes_total",
                        "The total number of bytes received from grpc clients.");
        sentBytes =
                metrics.counter(
                        "etcd_network_client_grpc_sent_bytes_total",
                        "The total number of bytes sent to grpc clients.");
    }

    /**
     * Returns the meter of a method. Its series are created only at the first call or the first
     * scrape, because all methods together have about a thousand series. Most clusters never call
     * Plinth's own services, so a scrape does not create their series, except for those of {@link
     * InsightCalls}.
     */
    public Meter meterFor(MethodDescriptor<?, ?> method) {
        String service = String.valueOf(method.getServiceName());
        boolean isRare = service.startsWith("plinth.") && !service.equals(InsightCalls.SERVICE);
        LazyMeter lazy = new LazyMeter(method);
        if (isRare) {
            return lazy;
        }
        metrics.registerLazily(lazy::getOrCreate);
        if (!OPEN_ENDED.contains(String.valueOf(method.getBareMethodName()))) {
            synchronized (finiteMethods) {
                finiteMethods.add(lazy);
            }
        }
        return lazy;
    }

    /** Whether a call is running that will end by itself, unlike a watch or the wait for a lock. */
    private boolean hasFiniteCalls() {
        synchronized (finiteMethods) {
            return finiteMethods.stream().anyMatch(LazyMeter::hasRunningCalls);
        }
    }

    /**
     * Returns a latch that opens once all calls of the {@link #finiteMethods} have ended. A
     * stopping member waits for it.
     */
    public CountDownLatch endOfFiniteCalls() {
        CountDownLatch latch = new CountDownLatch(1);
        finiteCallsEnded = latch;
        openLatchIfIdle();
        return latch;
    }

    private void openLatchIfIdle() {
        CountDownLatch latch = finiteCallsEnded;
        if (latch != null && latch.getCount() > 0 && !hasFiniteCalls()) {
            latch.countDown();
        }
    }

    /**
     * Returns the counter of requests for a client's API version. Beyond the limit, new versions
     * count as unknown. Bytes that are not printable are escaped in the label.
     */
    private Counter requestCounter(MethodMeter method, @Nullable String version) {
        String versionLabel =
                version == null ? UNKNOWN : SafeText.cutName(version, CLIENT_VERSION_BYTES_MAX);
        Map<String, Counter> countersByVersion =
                method.isUnary ? unaryRequestsByVersion : streamRequestsByVersion;
        Counter known = countersByVersion.get(versionLabel);
        if (known != null) {
            return known;
        }
        String kind = method.isUnary ? "unary" : "stream";
        return unaryRequestsByVersion.size() + streamRequestsByVersion.size() < CLIENT_VERSIONS_MAX
                ? countersByVersion.computeIfAbsent(
                        versionLabel,
                        _ ->
                                clientRequests.with(
                                        kind, SafeText.of(versionLabel.getBytes(ISO_8859_1))))
                : clientRequests.with(kind, UNKNOWN);
    }

    /** The meter of a method whose series may not exist yet. */
    private final class LazyMeter implements Meter {
        private final MethodDescriptor<?, ?> descriptor;
        private volatile @Nullable MethodMeter delegate;

        LazyMeter(MethodDescriptor<?, ?> descriptor) {
            this.descriptor = descriptor;
        }

        boolean hasRunningCalls() {
            MethodMeter method = delegate;
            return method != null
                    && Stream.of(method.outcomes).mapToLong(Counter::value).sum()
                            < method.startedCalls.value();
        }

        /**
         * Creates the series if necessary. A race does no harm, because both threads get the same
         * counters from the registry.
         */
        MethodMeter getOrCreate() {
            MethodMeter method = delegate;
            if (method == null) {
                method = new MethodMeter(descriptor);
                delegate = method;
            }
            return method;
        }

        @Override
        public Meter onCallStarted(Headers headers) {
            return getOrCreate().onCallStarted(headers);
        }
    }

    /** The meter of one gRPC method, with its counters. */
    private final class MethodMeter implements Meter {
        final boolean isUnary;
        final Counter startedCalls;
        final Counter receivedMessages;
        final Counter sentMessages;
        final @Nullable Histogram seconds;

        /** The label for failures of this method's streams; null if they are not counted. */
        final @Nullable String streamApi;

        private final String[] labels;
        private final Counter[] outcomes = new Counter[Status.Code.values().length];

        MethodMeter(MethodDescriptor<?, ?> descriptor) {
            String service = String.valueOf(descriptor.getServiceName());
            String name = String.valueOf(descriptor.getBareMethodName());
            isUnary = descriptor.getType() == MethodDescriptor.MethodType.UNARY;
            labels = new String[] {type(descriptor), service, name};
            startedCalls = started.with(labels);
            receivedMessages = received.with(labels);
            sentMessages = sent.with(labels);
            for (Status.Code code : Status.Code.values()) {
                outcomes[code.value()] =
                        handled.with(labels[0], labels[1], labels[2], GO_NAMES.get(code.value()));
            }
            seconds = handlingSeconds == null ? null : handlingSeconds.with(labels);
            streamApi =
                    switch (name) {
                        case "Watch" -> "watch";
                        case "LeaseKeepAlive" -> "lease-keepalive";
                        default -> null;
                    };
        }

        @Override
        public Meter onCallStarted(Headers headers) {
            requestCounter(this, headers.get("client-api-version")).increment();
            startedCalls.increment();
            return seconds == null
                    ? this
                    : Meter.both(this, new Timer(seconds, clock, clock.monotonicNanos()));
        }

        @Override
        public void onRequestAnnounced() {
            receivedMessages.increment();
        }

        @Override
        public void onRequestReceived(int bytes) {
            receivedBytes.add(bytes);
        }

        @Override
        public void onResponseSent(int bytes) {
            sentMessages.increment();
            sentBytes.add(bytes);
        }

        @Override
        public void onCallEnded(Status status) {
            outcomes[outcome(status).value()].increment();
            openLatchIfIdle();
            if (streamApi != null && isStreamFailure(status)) {
                streamFailures.with("receive", streamApi).increment();
            }
        }
    }

    private static String type(MethodDescriptor<?, ?> descriptor) {
        return switch (descriptor.getType()) {
            case UNARY -> "unary";
            case CLIENT_STREAMING -> "client_stream";
            case SERVER_STREAMING -> "server_stream";
            case BIDI_STREAMING, UNKNOWN -> "bidi_stream";
        };
    }

    /**
     * Go's name for a code, such as {@code NotFound} for {@code NOT_FOUND}. {@code OK} and {@code
     * Canceled} do not follow this rule.
     */
    static String goName(Status.Code code) {
        if (code == Status.Code.OK) {
            return "OK";
        }
        if (code == Status.Code.CANCELLED) {
            return "Canceled";
        }
        StringBuilder name = new StringBuilder();
        for (String word : code.name().split("_", -1)) {
            name.append(word.charAt(0)).append(word.substring(1).toLowerCase(Locale.ROOT));
        }
        return name.toString();
    }

    /**
     * The code under which a call is counted. A lost connection counts as cancelled by the client,
     * as in etcd, whose alerts treat {@code Unavailable} as a server problem.
     */
    private static Status.Code outcome(Status status) {
        return status.getCode() == Status.Code.UNAVAILABLE && !ErrorMapping.isFromService(status)
                ? Status.Code.CANCELLED
                : status.getCode();
    }

    /**
     * Whether etcd counts this as a failure of the stream. It does not count a stream that the
     * client has ended, a message that was too large, or an error that a service has returned.
     */
    private static boolean isStreamFailure(Status status) {
        return switch (outcome(status)) {
            case OK, CANCELLED, DEADLINE_EXCEEDED, RESOURCE_EXHAUSTED -> false;
            default -> !ErrorMapping.isFromService(status);
        };
    }

    /** Measures the duration of one call. */
    private record Timer(Histogram seconds, Clock clock, long startNanos) implements Meter {
        @Override
        public void onCallEnded(Status status) {
            seconds.observeNanos(clock.monotonicNanos() - startNanos);
        }
    }
}
