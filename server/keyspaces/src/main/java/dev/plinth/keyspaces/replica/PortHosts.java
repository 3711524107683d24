package dev.plinth.keyspaces.replica;

import dev.plinth.server.config.ListenUrl;
import io.netty.util.NetUtil;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;

/**
 * Chooses the hosts on which a keyspace's own port listens, from the URLs on which the member
 * listens for clients.
 */
public final class PortHosts {
    private PortHosts() {}

    /**
     * Returns one URL for each host, because URLs with overlapping hosts would need the same socket
     * on the keyspace's port. A URL with TLS wins, so that no keyspace is easier to reach than the
     * operator meant.
     */
    public static List<ListenUrl> of(List<ListenUrl> urls) {
        List<ListenUrl> chosen = new ArrayList<>();
        // False sorts first. So prefer TLS, then a listener that serves only TLS, then the wildcard
        // address.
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

    /**
     * Whether a client without TLS can use a keyspace's port on an advertised host. If the host is
     * a name, it may stand for any of the addresses.
     */
    static boolean mayServePlain(List<ListenUrl> listening, ListenUrl advertised) {
        InetAddress host = NetUtil.createInetAddressFromIpAddressString(advertised.host());
        List<ListenUrl> all = of(listening);
        List<ListenUrl> onHost =
                all.stream().filter(url -> host != null && overlap(host, address(url))).toList();
        return (onHost.isEmpty() ? all : onHost)
                .stream().anyMatch(url -> !url.isSecure() || url.plain() != null);
    }

    private static boolean overlap(InetAddress one, InetAddress other) {
        return one.equals(other) || one.isAnyLocalAddress() || other.isAnyLocalAddress();
    }

    /**
     * Returns the address on which a URL listens. Its host is empty (all addresses), an IP address
     * or {@code localhost}.
     */
    private static InetAddress address(ListenUrl url) {
        return Objects.requireNonNullElse(
                NetUtil.createInetAddressFromIpAddressString(
                        url.host().isEmpty() ? "0.0.0.0" : url.host()),
                InetAddress.getLoopbackAddress());
    }
}
