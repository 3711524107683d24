package dev.plinth.keyspaces.routing;

import dev.plinth.keyspaces.replica.Replica;

/**
 * A client connection, as the {@link ConnectionRouter} sees it. The router hands it to the main
 * store or to a keyspace's replica, or refuses it, at most once. Any thread may call these methods,
 * so {@link #abort} may overtake a call that the router decided on earlier.
 */
public interface RoutedConnection {
    void serveMain();

    void serve(Replica replica);

    void refuse(ClientInfo clientInfo, Refusal why);

    /**
     * Makes the connection wait, because its keyspace may be ready in a moment. The connection
     * calls {@link ConnectionRouter#waitTimedOut} after a while, and may be told to wait again.
     */
    void waitForKeyspace();

    /** Closes the connection without sending an error. */
    void abort();

    /**
     * Whether the client has made a call, with a login if its store requires one. Unlike the other
     * methods, this runs with the router's lock.
     */
    boolean isAdmitted();
}
