package dev.plinth.server.clients.serving;

import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.clients.status.DebugEndpoints;
import dev.plinth.server.clients.status.HttpPages;
import dev.plinth.server.clients.status.WebConsole;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.config.TracingConfig;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.Tracing;
import dev.plinth.server.rpc.Meter;
import dev.plinth.walio.io.Clock;
import io.grpc.MethodDescriptor;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Builds the services of each store of a member, and holds what all stores share: the tracing and
 * the web console's files. Thread-safe.
 */
public final class SharedServices implements AutoCloseable {
    private final ServerConfig config;
    private final Log log;
    private volatile LongSupplier droppedSpans = () -> 0;
    private @Nullable AutoCloseable tracing;
    private @Nullable Function<MethodDescriptor<?, ?>, Meter> tracingMeters;
    private @Nullable HttpPages console;

    public SharedServices(ServerConfig config, Log log) {
        this.config = config;
        this.log = log;
    }

    /**
     * Builds the services of the main store. Only the main store has the debug pages, which show
     * the whole process.
     */
    public StoreServices buildForMainStore(StoreServices.Store store) throws StartException {
        ServiceContext context = store.context();
        context.measurements()
                .metrics()
                .counter(
                        "plinth_tracing_dropped_spans_total",
                        "Spans that tracing has dropped, because the collector was slow or unreachable.",
                        () -> droppedSpans.getAsLong());
        HttpPages debug =
                new DebugEndpoints(
                        context.state().member(),
                        config.clients().hasProfiling(),
                        // /debug/vars shows this as the command line. The other flags are left out,
                        // because they may contain secrets.
                        List.of("etcd", "--name=" + config.identity().name()),
                        context.threads().background());
        return build(store, List.of(debug));
    }

    public StoreServices buildForKeyspace(StoreServices.Store store) throws StartException {
        return build(store, List.of());
    }

    private StoreServices build(StoreServices.Store store, List<HttpPages> ownPages)
            throws StartException {
        List<HttpPages> pages = new ArrayList<>(ownPages);
        if (config.clients().hasConsole()) {
            pages.add(console());
        }
        return new StoreServices(
                store, config, tracingMeters(store.context().measurements().clock()), pages);
    }

    private synchronized HttpPages console() throws StartException {
        if (console == null) {
            try {
                console = new WebConsole();
            } catch (IOException e) {
                throw new StartException(String.valueOf(e.getMessage()), e);
            }
        }
        return console;
    }

    /**
     * Returns a factory for the meters that trace a method's calls. The first call starts the
     * tracing. Tracing is optional; without it, none of its classes are loaded.
     */
    private synchronized Function<MethodDescriptor<?, ?>, Meter> tracingMeters(Clock clock)
            throws StartException {
        TracingConfig settings = config.tracing();
        if (settings == null) {
            return _ -> Meter.NONE;
        }
        if (tracingMeters == null) {
            tracingMeters = openTracing(settings, clock);
        }
        return tracingMeters;
    }

    private Function<MethodDescriptor<?, ?>, Meter> openTracing(TracingConfig settings, Clock clock)
            throws StartException {
        try {
            Tracing opened = Tracing.open(settings, clock, log);
            droppedSpans = opened::droppedSpans;
            tracing = opened;
            log.info(
                    "distributed tracing enabled",
                    "address",
                    settings.address(),
                    "service-name",
                    settings.serviceName(),
                    "service-instance-id",
                    settings.instanceId(),
                    "sampling-rate",
                    settings.samplesPerMillion());
            return opened::meterFor;
        } catch (IllegalArgumentException e) {
            throw new StartException(
                    "--distributed-tracing-address=%s: %s"
                            .formatted(settings.address(), e.getMessage()),
                    e);
        }
    }

    @Override
    public synchronized void close() {
        try {
            if (tracing != null) {
                tracing.close();
            }
        } catch (Exception e) {
            log.error("failed to stop", e, "part", "tracing");
        }
    }
}
