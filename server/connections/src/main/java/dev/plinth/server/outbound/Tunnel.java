package dev.plinth.server.outbound;

import io.netty.channel.ChannelHandler;
import io.netty.handler.proxy.HttpProxyHandler;
import io.netty.handler.proxy.ProxyHandler;
import io.netty.handler.proxy.Socks5ProxyHandler;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The address of a server that is reached through an HTTP or SOCKS5 proxy.
 *
 * <p>Plain HTTP gets a tunnel too, although Go would let the proxy forward each request. Without a
 * tunnel, a proxy's own response could be taken for a member's. That is dangerous, because the
 * status 403 tells a member that it was removed from the cluster.
 */
final class Tunnel extends SocketAddress {
    private static final long serialVersionUID = 1L;

    private final transient ProxyVariables.Proxy proxy;
    private final InetSocketAddress proxyAddress;
    private final transient Endpoint server;

    /** Creates the address of {@code server} behind {@code proxy}. */
    Tunnel(ProxyVariables.Proxy proxy, InetSocketAddress proxyAddress, Endpoint server) {
        this.proxy = proxy;
        this.proxyAddress = proxyAddress;
        this.server = server;
    }

    InetSocketAddress proxyAddress() {
        return proxyAddress;
    }

    /**
     * The server's unresolved address. The channel connects to it, and the {@link #handler}
     * redirects that to the proxy.
     */
    InetSocketAddress serverAddress() {
        return InetSocketAddress.createUnresolved(server.host(), server.port());
    }

    /**
     * Creates the handler that asks the proxy for the tunnel. Like gRPC for Go, it speaks plain
     * text even with a proxy whose URL begins with https.
     */
    ChannelHandler handler(int timeoutMillis) {
        boolean logsIn = !proxy.user().isEmpty();
        ProxyHandler handler;
        if (proxy.scheme().startsWith("socks")) {
            handler = new Socks5ProxyHandler(proxyAddress, proxy.user(), proxy.password());
        } else if (logsIn) {
            handler = new HttpProxyHandler(proxyAddress, proxy.user(), proxy.password());
        } else {
            handler = new HttpProxyHandler(proxyAddress);
        }
        handler.setConnectTimeoutMillis(timeoutMillis);
        return handler;
    }

    /**
     * Returns an exception that names the proxy, so that nobody blames the server for the failure.
     */
    static IOException failure(ProxyVariables.Proxy proxy, Endpoint server, Throwable cause) {
        // Remove the start of Netty's message, which is "http, none, PROXY => SERVER, ".
        String reason = String.valueOf(cause.getMessage()).replaceFirst("^.* => \\S+, ", "");
        return new IOException(
                "cannot reach %s through the proxy %s: %s; to go without it, add %s to NO_PROXY"
                        .formatted(server.authority(), proxy, reason, server.host()));
    }

    IOException failure(Throwable cause) {
        return failure(proxy, server, cause);
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof Tunnel that
                && proxy.equals(that.proxy)
                && proxyAddress.equals(that.proxyAddress)
                && server.equals(that.server);
    }

    @Override
    public int hashCode() {
        return Objects.hash(proxyAddress, server);
    }

    @Override
    public String toString() {
        return server.authority() + " through " + proxy;
    }
}
