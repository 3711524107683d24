package dev.plinth.lab.bench;

import dev.plinth.client.engine.EventLoops;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.ClientSettings;
import dev.plinth.tools.client.EtcdClient;
import io.netty.channel.EventLoop;
import java.util.ArrayList;
import java.util.List;

/**
 * The gRPC connections of a benchmark to the servers, each served by one of a few threads. They are
 * spread evenly over the endpoints. Thread-safe.
 */
final class Connections implements AutoCloseable {
    /**
     * A connection, and the thread that serves it.
     *
     * @param threadIndex number of the thread that serves it
     * @param loop the event loop that runs on that thread
     */
    record Connection(int threadIndex, EventLoop loop, EtcdClient client) {}

    private final List<EventLoops> loops = new ArrayList<>();
    private final List<Connection> connections = new ArrayList<>();

    private Connections() {}

    /** Creates the connections. Each one connects at its first call. */
    static Connections open(ClientSettings settings, int count, int threadCount)
            throws CallFailure {
        Connections all = new Connections();
        try {
            List<String> endpoints = settings.endpoints();
            for (int i = 0; i < Math.min(threadCount, count); i++) {
                // Each EventLoops has one thread.
                all.loops.add(EventLoops.fastest());
            }
            for (int i = 0; i < count; i++) {
                int thread = i % all.loops.size();
                EventLoops loop = all.loops.get(thread);
                ClientSettings oneEndpoint =
                        settings.withEndpoints(List.of(endpoints.get(i % endpoints.size())));
                all.connections.add(
                        new Connection(
                                thread,
                                loop.group().next(),
                                EtcdClient.connect(oneEndpoint, loop)));
            }
            return all;
        } catch (CallFailure | RuntimeException e) {
            all.close();
            throw e;
        }
    }

    int threadCount() {
        return loops.size();
    }

    /** The connection of a client. Clients share the connections evenly. */
    Connection connection(int clientIndex) {
        return connections.get(clientIndex % connections.size());
    }

    @Override
    public void close() {
        connections.forEach(connection -> connection.client().close());
        loops.forEach(EventLoops::close);
    }
}
