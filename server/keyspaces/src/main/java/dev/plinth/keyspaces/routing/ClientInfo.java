package dev.plinth.keyspaces.routing;

import io.netty.util.NetUtil;
import java.util.Locale;

/**
 * The port and the names by which a client's connection chooses its store.
 *
 * @param port a keyspace's own port; 0 for any client port of the member
 * @param serverName the name that the client asks for in its TLS handshake (SNI), in lower case and
 *     without a final dot; empty for none
 * @param clientName the common name in its verified certificate; empty for none
 * @param isPlainUnixSocket whether it uses a Unix socket without TLS
 */
public record ClientInfo(
        int port, String serverName, String clientName, boolean isPlainUnixSocket) {
    public ClientInfo {
        serverName = normalizeServerName(serverName);
    }

    /**
     * Returns a server name in lower case and without a final dot. An IP address becomes empty,
     * because only some clients send it as the server name.
     */
    static String normalizeServerName(String serverName) {
        String name = serverName.toLowerCase(Locale.ROOT);
        if (NetUtil.isValidIpV4Address(name) || NetUtil.isValidIpV6Address(name)) {
            return "";
        }
        return name.length() > 1 && name.endsWith(".")
                ? name.substring(0, name.length() - 1)
                : name;
    }
}
