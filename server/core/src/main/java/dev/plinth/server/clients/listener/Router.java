package dev.plinth.server.clients.listener;

import io.netty.channel.Channel;
import java.util.function.Consumer;

/** Decides what serves each connection of a listener. Called on the connection's event loop. */
@FunctionalInterface
public interface Router {
    /** The listener has accepted a connection, whose handshake is still to come. */
    default void accepted(Channel connection) {}

    /**
     * The handshake is done, or there is none. The connection waits until it is served or closed.
     *
     * @param serve takes the decision at most once, on any thread
     */
    void route(Channel connection, Consumer<Destination> serve);

    /** Leads all connections to one destination. */
    static Router to(Destination destination) {
        return (_, serve) -> serve.accept(destination);
    }
}
