package dev.plinth.server.outbound;

import io.netty.resolver.HostsFileEntriesProvider;
import io.netty.util.NetUtil;
import java.io.File;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.UnixDomainSocketAddress;
import java.net.UnknownHostException;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Finds the <i>routes</i> to a server, which are the socket addresses through which it can be
 * reached: a Unix socket, the addresses of its host, or a {@link Tunnel} through a proxy.
 * Thread-safe.
 */
public final class RouteResolver {
    /** Uses no proxy. */
    public static final RouteResolver DIRECT = of(Map.of());

    /** Finds the addresses of a host, like {@link InetAddress#getAllByName}. */
    @FunctionalInterface
    public interface Lookup {
        /** Returns at least one address. */
        InetAddress[] find(String host) throws UnknownHostException;
    }

    private final ProxyVariables proxies;
    private final Lookup lookup;

    /**
     * Creates a resolver that obeys the proxy variables in {@code environment}, and finds the
     * addresses of hosts with {@code lookup}.
     */
    public RouteResolver(Map<String, String> environment, Lookup lookup) {
        this.proxies = new ProxyVariables(environment);
        this.lookup = lookup;
    }

    /**
     * Creates a resolver that obeys the proxy variables in {@code environment}, and asks the system
     * for addresses.
     */
    public static RouteResolver of(Map<String, String> environment) {
        return new RouteResolver(environment, RouteResolver::addresses);
    }

    /**
     * Asks the system for the addresses of a host, which may block. If a name with a final dot is
     * not found, this looks for it in the hosts file without the dot. Go does the same, but the C
     * library does not.
     */
    public static InetAddress[] addresses(String host) throws UnknownHostException {
        try {
            return InetAddress.getAllByName(host);
        } catch (UnknownHostException unknown) {
            InetAddress[] listed = host.endsWith(".") ? inHostsFile(host) : new InetAddress[0];
            if (listed.length == 0) {
                throw unknown;
            }
            return listed;
        }
    }

    private static InetAddress[] inHostsFile(String nameWithDot) {
        String name = nameWithDot.substring(0, nameWithDot.length() - 1).toLowerCase(Locale.ROOT);
        HostsFileEntriesProvider hosts =
                HostsFileEntriesProvider.parser()
                        .parseSilently(
                                new File(System.getProperty("jdk.net.hosts.file", "/etc/hosts")));
        return Stream.of(hosts.ipv4Entries(), hosts.ipv6Entries())
                .flatMap(entries -> entries.getOrDefault(name, List.of()).stream())
                .toArray(InetAddress[]::new);
    }

    /** Whether gRPC reaches a server by TCP, without a proxy. */
    public boolean isDirect(Endpoint server) {
        return !server.isUnix() && proxyFor(server, /* isSecure= */ true) == null;
    }

    /** Whether gRPC may go through a proxy for some server. */
    boolean hasProxyForGrpc() {
        return proxies.isProxySet(/* isSecure= */ true);
    }

    /**
     * The proxy for a server; null for none.
     *
     * @param isSecure whether to use {@code HTTPS_PROXY} instead of {@code HTTP_PROXY}. gRPC uses
     *     {@code HTTPS_PROXY} even without TLS
     */
    ProxyVariables.@Nullable Proxy proxyFor(Endpoint server, boolean isSecure) {
        try {
            return server.isUnix()
                    ? null
                    : proxies.proxyFor(isSecure, server.host(), server.port());
        } catch (IOException _) {
            // Like etcd, connect directly if the variable's value is not the URL of a proxy.
            return null;
        }
    }

    static boolean needsLookup(Endpoint server, ProxyVariables.@Nullable Proxy proxy) {
        String host = proxy == null ? server.host() : proxy.host();
        return !server.isUnix()
                && !NetUtil.isValidIpV4Address(host)
                && !NetUtil.isValidIpV6Address(host);
    }

    /**
     * Returns the routes to a server, at least one. May block. With a proxy, only the proxy's name
     * is looked up, because the server's name may be known only to the proxy.
     */
    List<SocketAddress> resolve(Endpoint server, ProxyVariables.@Nullable Proxy proxy)
            throws UnknownHostException {
        if (server.isUnix()) {
            return List.of(UnixDomainSocketAddress.of(server.address()));
        }
        return Stream.of(lookup.find(proxy == null ? server.host() : proxy.host()))
                .<SocketAddress>map(one ->
                        proxy == null
                                ? new InetSocketAddress(one, server.port())
                                : new Tunnel(
                                        proxy, new InetSocketAddress(one, proxy.port()), server))
                .toList();
    }

    /**
     * A placeholder for a server or proxy whose name cannot be resolved. Connecting to it fails
     * with "no such host".
     */
    static SocketAddress unresolved(Endpoint server, ProxyVariables.@Nullable Proxy proxy) {
        return proxy == null
                ? InetSocketAddress.createUnresolved(server.host(), server.port())
                : new Tunnel(
                        proxy,
                        InetSocketAddress.createUnresolved(proxy.host(), proxy.port()),
                        server);
    }
}
