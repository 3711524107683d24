package dev.plinth.keyspaces.entrance;

import dev.plinth.server.shared.config.ListenUrl;
import dev.plinth.server.shared.observe.Log;
import io.netty.util.NetUtil;
import java.io.IOException;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.Comparator;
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
    private final Map<ListenUrl, AutoCloseable> open = new HashMap<>();
    private final Map<Integer, String> troubles = new ConcurrentHashMap<>();

    /** The open ports; null unless the last call has opened all of them. */
    private @Nullable Set<Integer> followed;

    OwnPorts(List<ListenUrl> clientUrls, Opener opener, Log log) {
        this.hosts = distinct(clientUrls);
        this.opener = opener;
        this.log = log;
    }

    /**
     * URLs that differ only in their ports would now need the same socket. The one with TLS wins,
     * so that no keyspace is easier to reach than the operator meant.
     */
    private static List<ListenUrl> distinct(List<ListenUrl> urls) {
        List<ListenUrl> chosen = new ArrayList<>();
        urls.stream()
                .filter(url -> !url.isUnix())
                .sorted(
                        Comparator.comparing((ListenUrl url) -> !url.isSecure())
                                .thenComparing(url -> url.plain() != null)
                                .thenComparing(url -> !address(url).isAnyLocalAddress()))
                .forEachOrdered(url -> {
                    if (chosen.stream().noneMatch(other -> overlap(address(url), address(other)))) {
                        chosen.add(url);
                    }
                });
        return chosen;
    }

    private static boolean overlap(InetAddress one, InetAddress other) {
        return one.equals(other) || one.isAnyLocalAddress() || other.isAnyLocalAddress();
    }

    /** The host of a URL to listen on is empty, an IP address or {@code localhost}. */
    private static InetAddress address(ListenUrl url) {
        return Objects.requireNonNullElse(
                NetUtil.createInetAddressFromIpAddressString(
                        url.host().isEmpty() ? "0.0.0.0" : url.host()),
                InetAddress.getLoopbackAddress());
    }

    private static ListenUrl at(ListenUrl url, int port) {
        String text = url.text().substring(0, url.text().lastIndexOf(':') + 1) + port;
        ListenUrl plain = url.plain();
        return new ListenUrl(
                url.scheme(), url.host(), port, text, plain == null ? null : at(plain, port));
    }

    /**
     * Opens these ports, and closes all others. This blocks.
     *
     * @return false if a port could not be opened, which the next call tries again
     */
    synchronized boolean follow(Set<Integer> ports) {
        // Each change of each replica comes here.
        if (ports.equals(followed)) {
            return true;
        }
        followed = null;
        for (ListenUrl url : List.copyOf(open.keySet())) {
            if (!ports.contains(url.port())) {
                close(url);
            }
        }
        troubles.keySet().retainAll(ports);
        for (int port : ports) {
            String trouble = open(port);
            if (trouble == null) {
                if (troubles.remove(port) != null) {
                    log.info("opened the port of a keyspace at last", "port", port);
                }
            } else if (!trouble.equals(troubles.put(port, trouble))) {
                log.warn(
                        "cannot open the port of a keyspace; will keep trying",
                        "port",
                        port,
                        "error",
                        trouble);
            }
        }
        followed = troubles.isEmpty() ? Set.copyOf(ports) : null;
        return troubles.isEmpty();
    }

    private @Nullable String open(int port) {
        String trouble = hosts.isEmpty() ? "--listen-client-urls has only Unix sockets" : null;
        for (ListenUrl host : hosts) {
            ListenUrl url = at(host, port);
            try {
                if (!open.containsKey(url)) {
                    open.put(url, opener.listen(url));
                }
            } catch (IOException e) {
                trouble = String.valueOf(e.getMessage());
            }
        }
        return trouble;
    }

    private void close(ListenUrl url) {
        try {
            Objects.requireNonNull(open.remove(url)).close();
        } catch (Exception e) {
            log.error("cannot close the port of a keyspace", e, "port", url.port());
        }
    }

    /** Why a port could not be opened; otherwise null. This does not block. */
    @Nullable String trouble(int port) {
        return troubles.get(port);
    }
}
