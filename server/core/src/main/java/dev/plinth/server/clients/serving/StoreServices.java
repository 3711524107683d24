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
     * @param guard may replace the handler of each method, for gRPC and the gateway alike
     */
    public record Store(
            ServiceContext context,
            DiskWatchdog watchdog,
            Map<MethodDescriptor<StringValue, StringValue>, UnaryHandler.Method<StringValue>>
                    addedCalls,
            Map<MethodDescriptor<StringValue, ?>, ServerStreamHandler.Method<StringValue>>
                    addedStreams,
            UnaryOperator<ServedMethod> guard) {}

    private final ServiceContext context;
    private final CallMetrics calls;
    private final Services services;
    private final List<ServedMethod> methods;
    private final StatusEndpoints endpoints;
    private final Destination destination;

    /**
     * Builds the services. Their periodic checks only start with {@link #startTimers}.
     *
     * @param spans traces the calls of a method, if the configuration asks for that
     * @param sites further HTTP pages, such as the console
     */
    public StoreServices(
            Store store,
            ServerConfig config,
            Function<MethodDescriptor<?, ?>, Meter> spans,
            List<HttpPages> sites) {
        context = store.context();
        Measurements measured = context.measurements();
        ClientPortConfig clients = config.clients();
        int messageBytesMax = context.limits().messageBytesMax();
        services =
                new Services(
                        context,
                        config.gates().isOn(Gate.STOP_GRPC_SERVICE_ON_DEFRAG),
                        store.addedCalls());
        store.addedStreams().forEach(services::addStream);
        methods = services.methods(spans).stream().map(store.guard()).toList();
        calls =
                new CallMetrics(
                        measured.metrics(), clients.hasExtensiveMetrics(), measured.clock());
        MethodTable table =
                new MethodTable(
                        methods,
                        config.tracing() == null
                                ? calls::of
                                : method -> Meter.both(calls.of(method), spans.apply(method)),
                        messageBytesMax);
        endpoints =
                new StatusEndpoints(
                        context.state(), measured.metrics(), store.watchdog(), measured.log());
        HttpGateway gateway =
                new HttpGateway(
                        new LocalServices(table, context.threads().timer()),
                        endpoints,
                        new HttpOptions(
                                clients.hasGateway(),
                                clients.origins(),
                                clients.hosts(),
                                clients.usesCertificates(),
                                messageBytesMax,
                                context.state().policy(),
                                context.memory()),
                        context.state().auth()::isEnabled,
                        sites,
                        context.threads().background(),
                        context.threads().reads());
        destination = new Destination(table, gateway);
    }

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
     * Waits for the running calls that will end by themselves, unlike watches. Like etcd, it gives
     * a snapshot or a long list as long as a request may take. It gives up earlier if there is no
     * leader, which the calls may need.
     */
    public void awaitCalls() throws InterruptedException {
        CountDownLatch end = calls.endOfFiniteCalls();
        if (end.getCount() == 0) {
            return;
        }
        Log log = context.measurements().log();
        log.info("waiting for running calls to end");
        long step = context.limits().electionTimeoutNanos();
        long left = context.limits().requestTimeoutNanos();
        for (; left > 0 && context.state().member().expectsLeader(); left -= step) {
            if (end.await(Math.min(left, step), TimeUnit.NANOSECONDS)) {
                return;
            }
        }
        log.info("stopped waiting for running calls", "reason", left > 0 ? "no leader" : "timeout");
    }

    /**
     * Starts the periodic checks of the member's health and its leader. Returns a task that stops
     * them.
     */
    public Runnable startTimers() {
        return services.startTimers();
    }
}
