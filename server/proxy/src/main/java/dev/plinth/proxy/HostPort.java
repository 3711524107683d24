package dev.plinth.proxy;

import dev.plinth.server.outbound.RouteResolver;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * An address from a flag, in the form {@code host:port}. An IPv6 address needs brackets there:
 * {@code [::1]:2379}.
 *
 * @param host name or address, without brackets; empty in {@code :2379}
 * @param port 0 to 65535
 */
record HostPort(String host, int port) {
    private static final int PORT_MAX = 65_535;

    /** Parses {@code host:port}. Returns null if the text has another form. */
    static @Nullable HostPort parse(String text) {
        int colon = text.lastIndexOf(':');
        if (colon < 0 || !text.substring(colon + 1).matches("[0-9]{1,5}")) {
            return null;
        }
        int port = Integer.parseInt(text.substring(colon + 1));
        String host = text.substring(0, colon);
        boolean isBracketed = host.startsWith("[") && host.endsWith("]");
        if (port > PORT_MAX || (!isBracketed && host.matches(".*[:\\[\\]].*"))) {
            return null;
        }
        return new HostPort(isBracketed ? host.substring(1, host.length() - 1) : host, port);
    }

    /** Resolves the host. */
    List<InetAddress> addresses() throws UnknownHostException {
        if (host.isEmpty()) {
            throw new UnknownHostException("no host");
        }
        return List.of(RouteResolver.addresses(host));
    }

    /** The address in the form {@code host:port}. */
    String text() {
        return (host.indexOf(':') < 0 ? host : "[" + host + "]") + ":" + port;
    }
}
