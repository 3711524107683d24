package dev.plinth.keyspaces.routing;

import dev.plinth.keyspaces.replica.Replica;

/**
 * A connection, as the {@link ConnectionRouter} sees it. It is served or refused at most once. Any
 * thread may call these methods, and {@link #cut} may arrive before a call that was decided
 * earlier.
 */
public interface RoutedConnection {
    void serveMain();

    void serve(Replica replica);

    void refuse(ClientInfo clientInfo, Refusal why);

    /**
     * Makes the connection wait, because its keyspace may be ready in a moment. The connection
     * calls {@link ConnectionRouter#giveUp} after a while, and may be told to wait again.
     */
    void await();

    /** Closes the connection without sending an error. */
    void cut();
}
