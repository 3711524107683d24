package dev.plinth.keyspaces.routing;

import dev.plinth.keyspaces.replica.PortHosts;
import dev.plinth.server.config.ListenUrl;
import dev.plinth.server.observability.Log;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/** Keeps the keyspaces' own ports open, on the hosts of the member's client URLs. Thread-safe. */
final class OwnPorts {
    /** Opens a listener. */
    interface Opener {
        AutoCloseable listen(ListenUrl url) throws IOException;
    }

    private final List<ListenUrl> hosts;
    private final Opener opener;
    private final Log log;
    private final Map<ListenUrl, AutoCloseable> listeners = new HashMap<>();
    private final Map<Integer, String> errorsByPort = new ConcurrentHashMap<>();

    /** The ports of the last {@link #openExactly}; null unless it has opened all of them. */
    private @Nullable Set<Integer> settledPorts;

    OwnPorts(List<ListenUrl> clientUrls, Opener opener, Log log) {
        this.hosts = PortHosts.of(clientUrls);
        this.opener = opener;
        this.log = log;
    }

    private static ListenUrl withPort(ListenUrl url, int port) {
        String text = url.text().substring(0, url.text().lastIndexOf(':') + 1) + port;
        ListenUrl plain = url.plain();
        return new ListenUrl(
                url.scheme(), url.host(), port, text, plain == null ? null : withPort(plain, port));
    }

    /**
     * Opens these ports, and closes all others. This blocks.
     *
     * @return false if a port could not be opened, which the next call tries again
     */
    synchronized boolean openExactly(Set<Integer> ports) {
        // This is the usual case, because every change of a replica causes a call with the same
        // ports.
        if (ports.equals(settledPorts)) {
            return true;
        }
        settledPorts = null;
        for (ListenUrl url : List.copyOf(listeners.keySet())) {
            if (!ports.contains(url.port())) {
                close(url);
            }
        }
        errorsByPort.keySet().retainAll(ports);
        for (int port : ports) {
            String error = open(port);
            if (error == null) {
                if (errorsByPort.remove(port) != null) {
                    log.info("opened the port of a keyspace at last", "port", port);
                }
            } else if (!error.equals(errorsByPort.put(port, error))) {
                // The error is new or has changed.
                log.warn(
                        "cannot open the port of a keyspace; will keep trying",
                        "port",
                        port,
                        "error",
                        error);
            }
        }
        settledPorts = errorsByPort.isEmpty() ? Set.copyOf(ports) : null;
        return errorsByPort.isEmpty();
    }

    /** Opens a port on each host, and returns why that has failed; null if it has succeeded. */
    private @Nullable String open(int port) {
        String error = hosts.isEmpty() ? "--listen-client-urls has only Unix sockets" : null;
        for (ListenUrl host : hosts) {
            ListenUrl url = withPort(host, port);
            try {
                if (!listeners.containsKey(url)) {
                    listeners.put(url, opener.listen(url));
                }
            } catch (IOException e) {
                error = String.valueOf(e.getMessage());
            }
        }
        return error;
    }

    private void close(ListenUrl url) {
        try {
            Objects.requireNonNull(listeners.remove(url)).close();
        } catch (Exception e) {
            log.error("cannot close the port of a keyspace", e, "port", url.port());
        }
    }

    /** Why a port could not be opened; otherwise null. This does not block. */
    @Nullable String whyNotOpen(int port) {
        return errorsByPort.get(port);
    }
}
