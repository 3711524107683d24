package dev.plinth.server.clients.listener;

import io.netty.channel.Channel;
import java.util.function.Consumer;

/** Decides what serves each connection of a listener. Called on the connection's event loop. */
@FunctionalInterface
public interface Router {
    /**
     * Called when the listener has accepted a connection, before its TLS handshake. Does nothing by
     * default.
     */
    default void accepted(Channel connection, boolean hasTls) {}

    /**
     * Chooses the destination of a connection, after its TLS handshake if it has one. The
     * connection waits until it is served or closed.
     *
     * @param serve receives the chosen destination; call it at most once, on any thread
     */
    void route(Channel connection, Consumer<Destination> serve);

    /** Returns a router that chooses the same destination for all connections. */
    static Router to(Destination destination) {
        return (_, serve) -> serve.accept(destination);
    }
}
