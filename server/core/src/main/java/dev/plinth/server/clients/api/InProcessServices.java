package dev.plinth.server.clients.api;

import io.grpc.Channel;
import io.grpc.ManagedChannel;
import io.grpc.Server;
import io.grpc.ServerServiceDefinition;
import io.grpc.ServerStreamTracer;
import io.grpc.inprocess.InProcessChannelBuilder;
import io.grpc.inprocess.InProcessServerBuilder;
import io.grpc.util.MutableHandlerRegistry;
import java.io.IOException;
import java.util.List;

/** The services for callers in the same process: the JSON gateway, locks and elections. */
public final class InProcessServices implements AutoCloseable {
    private final Server server;
    private final ManagedChannel channel;
    private final MutableHandlerRegistry added;

    private InProcessServices(Server server, ManagedChannel channel, MutableHandlerRegistry added) {
        this.server = server;
        this.added = added;
        this.channel = channel;
    }

    /**
     * Starts the services.
     *
     * @param executors run the calls
     * @param tracers observe each call
     */
    public static InProcessServices start(
            Services services, CallExecutors executors, List<ServerStreamTracer.Factory> tracers)
            throws IOException {
        String name = InProcessServerBuilder.generateName();
        MutableHandlerRegistry added = new MutableHandlerRegistry();
        InProcessServerBuilder builder =
                InProcessServerBuilder.forName(name)
                        .directExecutor()
                        .fallbackHandlerRegistry(added)
                        .callExecutor(executors);
        tracers.forEach(builder::addStreamTracerFactory);
        services.inProcessDefinitions().forEach(builder::addService);
        Server server = builder.build().start();
        ManagedChannel channel =
                InProcessChannelBuilder.forName(name)
                        .directExecutor()
                        .maxInboundMessageSize(Integer.MAX_VALUE)
                        .build();
        return new InProcessServices(server, channel, added);
    }

    /**
     * Adds services that call the ones passed to {@link #start}, such as locks. They need {@link
     * #channel} and can therefore only be created later.
     */
    public void add(List<ServerServiceDefinition> services) {
        services.forEach(added::addService);
    }

    public Channel channel() {
        return channel;
    }

    @Override
    public void close() {
        channel.shutdownNow();
        server.shutdownNow();
    }
}
