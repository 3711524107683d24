package dev.plinth.proxy;

import io.grpc.BindableService;
import io.grpc.Channel;
import io.grpc.ClientInterceptors;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.Server;
import io.grpc.ServerInterceptors;
import io.grpc.inprocess.InProcessChannelBuilder;
import io.grpc.inprocess.InProcessServerBuilder;
import io.grpc.stub.MetadataUtils;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;

/**
 * A proxy between clients and a cluster that a test plays, all on the test's thread: nothing
 * happens before {@link #settle}.
 */
final class ClusterDouble implements AutoCloseable {
    private final Queue<Runnable> tasks = new ArrayDeque<>();
    private final List<Runnable> ends = new ArrayList<>();

    void settle() {
        for (Runnable task = tasks.poll(); task != null; task = tasks.poll()) {
            task.run();
        }
    }

    /** Runs delayed tasks as soon as all earlier tasks are done. */
    TaskScheduler scheduler() {
        return (_, what) -> tasks.add(what);
    }

    /** Serves as the cluster; the channel is for the proxy. */
    Channel cluster(BindableService played) throws IOException {
        return ClientInterceptors.intercept(
                connect(start("cluster", played)), new ClientIdentity.Outgoing());
    }

    Server start(String name, BindableService service) throws IOException {
        Server server =
                InProcessServerBuilder.forName(name + System.identityHashCode(this))
                        .executor(tasks::add)
                        .addService(
                                ServerInterceptors.intercept(
                                        service, new ClientIdentity.Incoming()))
                        .build()
                        .start();
        ends.add(server::shutdownNow);
        return server;
    }

    private ManagedChannel connect(Server server) {
        ManagedChannel channel =
                InProcessChannelBuilder.forAddress(server.getListenSockets().getFirst())
                        .executor(tasks::add)
                        .build();
        ends.add(channel::shutdownNow);
        return channel;
    }

    /** Calls the proxy with a token. */
    Channel client(Server proxy, String token) {
        Metadata headers = new Metadata();
        headers.put(Metadata.Key.of("token", Metadata.ASCII_STRING_MARSHALLER), token);
        return ClientInterceptors.intercept(
                connect(proxy), MetadataUtils.newAttachHeadersInterceptor(headers));
    }

    @Override
    public void close() {
        ends.reversed().forEach(Runnable::run);
        settle();
    }
}
