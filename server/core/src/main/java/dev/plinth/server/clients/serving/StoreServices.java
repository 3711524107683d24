package dev.plinth.server.clients.serving;

import com.google.protobuf.StringValue;
import dev.plinth.server.clients.api.CallMetrics;
import dev.plinth.server.clients.api.Services;
import dev.plinth.server.clients.call.Measurements;
import dev.plinth.server.clients.call.ServerStreamHandler;
import dev.plinth.server.clients.call.UnaryHandler;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.clients.gateway.HttpGateway;
import dev.plinth.server.clients.gateway.HttpOptions;
import dev.plinth.server.clients.listener.Destination;
import dev.plinth.server.clients.local.LocalServices;
import dev.plinth.server.clients.status.DiskWatchdog;
import dev.plinth.server.clients.status.HttpPages;
import dev.plinth.server.clients.status.StatusEndpoints;
import dev.plinth.server.config.ClientPortConfig;
import dev.plinth.server.config.FeatureGates.Gate;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.observability.Log;
import dev.plinth.server.rpc.Meter;
import dev.plinth.server.rpc.MethodTable;
import dev.plinth.server.rpc.ServedMethod;
import io.grpc.MethodDescriptor;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.UnaryOperator;

/**
 * Builds and holds all that one store offers to its clients: the gRPC methods, the JSON gateway,
 * and status paths such as {@code /health}.
 */
public final class StoreServices {
    /**
     * A store to serve.
     *
     * @param addedCalls the unary methods that extensions add
     * @param addedStreams the server-streaming methods that extensions add
     * @param methodDecorator may replace the handler of each method, for gRPC and the gateway alike
     */
    public record Store(
            ServiceContext context,
            DiskWatchdog watchdog,
            Map<MethodDescriptor<StringValue, StringValue>, UnaryHandler.Method<StringValue>>
                    addedCalls,
            Map<MethodDescriptor<StringValue, ?>, ServerStreamHandler.Method<StringValue>>
                    addedStreams,
            UnaryOperator<ServedMethod> methodDecorator) {}

    private final ServiceContext context;
    private final CallMetrics callMetrics;
    private final Services services;
    private final List<ServedMethod> methods;
    private final StatusEndpoints endpoints;
    private final Destination destination;

    /**
     * Builds the services. Their periodic checks only start with {@link #startTimers}.
     *
     * @param tracingMeters traces the calls of a method, if the configuration asks for that
     * @param extraPages further HTTP pages, such as the console
     */
    public StoreServices(
            Store store,
            ServerConfig config,
            Function<MethodDescriptor<?, ?>, Meter> tracingMeters,
            List<HttpPages> extraPages) {
        context = store.context();
        Measurements measurements = context.measurements();
        ClientPortConfig clients = config.clients();
        int messageBytesMax = context.limits().messageBytesMax();
        services =
                new Services(
                        context,
                        config.gates().isOn(Gate.STOP_GRPC_SERVICE_ON_DEFRAG),
                        store.addedCalls());
        store.addedStreams().forEach(services::addStream);
        methods = services.methods(tracingMeters).stream().map(store.methodDecorator()).toList();
        callMetrics =
                new CallMetrics(
                        measurements.metrics(),
                        clients.hasExtensiveMetrics(),
                        measurements.clock());
        MethodTable table =
                new MethodTable(
                        methods,
                        config.tracing() == null
                                ? callMetrics::meterFor
                                : method ->
                                        Meter.both(
                                                callMetrics.meterFor(method),
                                                tracingMeters.apply(method)),
                        messageBytesMax);
        endpoints =
                new StatusEndpoints(
                        context.state(),
                        measurements.metrics(),
                        store.watchdog(),
                        measurements.log());
        HttpGateway gateway =
                new HttpGateway(
                        new LocalServices(table, context.threads().timer()),
                        endpoints,
                        new HttpOptions(
                                clients.hasGateway(),
                                clients.corsOrigins(),
                                clients.hostWhitelist(),
                                clients.hasClientCertAuth(),
                                messageBytesMax,
                                context.state().policy(),
                                context.memory()),
                        context.state().auth()::isEnabled,
                        extraPages,
                        context.threads().background(),
                        context.threads().reads());
        destination = new Destination(table, gateway);
    }

    /** Where a client port sends the gRPC calls and HTTP requests for this store. */
    public Destination destination() {
        return destination;
    }

    public List<ServedMethod> methods() {
        return methods;
    }

    public StatusEndpoints endpoints() {
        return endpoints;
    }

    /**
     * Waits for the running calls to end, except for open-ended ones such as watches. As in etcd, a
     * snapshot or a long list gets one request timeout to finish. The wait ends earlier if there is
     * no leader, because the calls may need one.
     */
    public void awaitCalls() throws InterruptedException {
        CountDownLatch end = callMetrics.endOfFiniteCalls();
        if (end.getCount() == 0) {
            return;
        }
        Log log = context.measurements().log();
        log.info("waiting for running calls to end");
        long stepNanos = context.limits().electionTimeoutNanos();
        long remainingNanos = context.limits().requestTimeoutNanos();
        for (;
                remainingNanos > 0 && context.state().member().expectsLeader();
                remainingNanos -= stepNanos) {
            if (end.await(Math.min(remainingNanos, stepNanos), TimeUnit.NANOSECONDS)) {
                return;
            }
        }
        log.info(
                "stopped waiting for running calls",
                "reason",
                remainingNanos > 0 ? "no leader" : "timeout");
    }

    /**
     * Starts the periodic checks of the member's health and its leader. Returns a task that stops
     * them.
     */
    public Runnable startTimers() {
        return services.startTimers();
    }
}
