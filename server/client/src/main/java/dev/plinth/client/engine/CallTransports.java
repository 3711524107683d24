package dev.plinth.client.engine;

import io.grpc.Status;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Decides how the calls of an {@link RpcClient} reach a server. A command-line tool starts with a
 * {@link Shortcut}: a minimal transport that starts faster, because it does not use the gRPC
 * library. At the first call that the shortcut cannot make, this class opens the gRPC {@link
 * Connection}, and uses only that from then on. Other clients have the connection from the start.
 * Thread-safe.
 */
final class CallTransports implements AutoCloseable {
    private final RpcClientSettings settings;
    private volatile @Nullable Connection connection;

    /**
     * Null while a call uses the shortcut, after it was closed, and if the client never had one.
     */
    private @Nullable Shortcut shortcut;

    /** The event loop of a connection that has replaced the shortcut; null until then. */
    private @Nullable EventLoops loops;

    private volatile boolean isClosed;

    CallTransports(RpcClientSettings settings, Connection connection) {
        this.settings = settings;
        this.connection = connection;
    }

    CallTransports(RpcClientSettings settings, Shortcut shortcut) {
        this.settings = settings;
        this.shortcut = shortcut;
    }

    boolean hasConnection() {
        return connection != null;
    }

    /** Makes a call on the shortcut. Returns null if the connection must make it. */
    <A> Shortcut.@Nullable Outcome<A> tryShortcut(
            Function<Shortcut, Shortcut.@Nullable Outcome<A>> call) {
        Shortcut taken = takeShortcut();
        if (taken == null) {
            return null;
        }
        Shortcut.Outcome<A> outcome = null;
        try {
            outcome = call.apply(taken);
            return outcome;
        } finally {
            if (outcome == null || !putBack(taken)) {
                taken.close();
            }
        }
    }

    private synchronized @Nullable Shortcut takeShortcut() {
        Shortcut taken = shortcut;
        shortcut = null;
        return taken;
    }

    /**
     * Makes the shortcut available again. Returns false if it is no longer wanted, and the caller
     * must close it.
     */
    private synchronized boolean putBack(Shortcut taken) {
        shortcut = isClosed || hasConnection() ? null : taken;
        return shortcut != null;
    }

    /** Closes the shortcut, so that later calls use the connection. */
    void closeShortcut() {
        Shortcut taken = takeShortcut();
        if (taken != null) {
            taken.close();
        }
    }

    /**
     * Returns the connection. If there is none yet, opens it and closes the shortcut.
     *
     * @throws IllegalStateException if a file for TLS has become unusable since the client was made
     */
    Connection connection() {
        Connection open = connection;
        return open == null ? openConnection() : open;
    }

    private synchronized Connection openConnection() {
        Connection open = connection;
        if (open == null) {
            closeShortcut();
            loops = loops == null ? EventLoops.selector() : loops;
            try {
                open = Connection.open(settings, loops);
            } catch (IOException | GeneralSecurityException e) {
                throw new IllegalStateException(e.toString(), e);
            }
            connection = open;
            if (isClosed) {
                close();
            }
        }
        return open;
    }

    int serverCount() {
        Connection open = connection;
        return (open == null ? settings.endpoints() : open.endpoints().current()).size();
    }

    /** Adds the reason why connecting fails, if it is known, to a status that reports a timeout. */
    Status withConnectFailure(Status status) {
        Connection open = connection;
        return open == null ? status : open.withConnectFailure(status);
    }

    boolean isClosed() {
        return isClosed;
    }

    @Override
    public void close() {
        EventLoops own;
        synchronized (this) {
            isClosed = true;
            own = loops;
        }
        closeShortcut();
        Connection open = connection;
        if (open != null) {
            open.close();
        }
        if (own != null) {
            own.close();
        }
    }
}
