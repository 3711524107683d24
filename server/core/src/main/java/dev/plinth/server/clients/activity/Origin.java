package dev.plinth.server.clients.activity;

import io.netty.util.NetUtil;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import org.jspecify.annotations.Nullable;

/**
 * Where a call comes from.
 *
 * @param host the client's IP address, or {@code unix} for a Unix socket
 * @param port the client's port; 0 if it has none
 * @param commonName common name in the client's verified certificate; empty if there is none
 */
public record Origin(String host, int port, String commonName) {

    public static Origin of(@Nullable SocketAddress remote, String commonName) {
        return remote instanceof InetSocketAddress inet
                ? new Origin(NetUtil.toAddressString(inet.getAddress()), inet.getPort(), commonName)
                : new Origin("unix", /* port= */ 0, commonName);
    }

    public String address() {
        return port == 0 ? host : NetUtil.toSocketAddressString(host, port);
    }
}
