package dev.plinth.server.replication.peer.http;

import dev.plinth.server.outbound.Endpoint;
import dev.plinth.server.outbound.RouteResolver;
import java.net.UnknownHostException;
import java.util.Collection;
import java.util.Set;
import java.util.TreeSet;

/**
 * A URL at which other members reach a member, split into its parts as Go does it. {@link
 * java.net.URI} is not used, because it finds no host in {@code http://etcd_1:2380}, but names with
 * an underscore are common in containers.
 *
 * <p>Every text is accepted, because a member's URLs can be changed to anything. A connection to a
 * malformed one fails, as the host does not exist.
 *
 * @param text the URL
 * @param scheme what precedes {@code ://}
 * @param authority host and port as written; empty for some Unix sockets
 * @param host host name or address, without brackets
 * @param port -1 if there is none
 * @param path the rest, from the first slash on
 */
public record PeerUrl(
        String text, String scheme, String authority, String host, int port, String path) {
    private static final int PORT_MAX = 65_535;

    /** Takes a URL apart. */
    public static PeerUrl of(String text) {
        int colon = text.indexOf("://");
        String scheme = colon < 0 ? "" : text.substring(0, colon);
        String rest = colon < 0 ? text : text.substring(colon + 3);
        int slash = rest.indexOf('/');
        String authority = slash < 0 ? rest : rest.substring(0, slash);
        String path = slash < 0 ? "" : rest.substring(slash);
        int separator = authority.lastIndexOf(':');
        int port =
                separator > authority.lastIndexOf(']') ? parsePort(authority, separator + 1) : -1;
        String host = port < 0 ? authority : authority.substring(0, separator);
        if (host.startsWith("[") && host.endsWith("]")) {
            host = host.substring(1, host.length() - 1);
        }
        return new PeerUrl(text, scheme, authority, host, port, path);
    }

    private static int parsePort(String authority, int from) {
        try {
            int port = Integer.parseInt(authority, from, authority.length(), 10);
            return port <= PORT_MAX ? port : -1;
        } catch (NumberFormatException _) {
            return -1;
        }
    }

    /**
     * Replaces host names with addresses, to compare URLs that are written differently. Names that
     * cannot be resolved stay. Waits for DNS servers.
     */
    public static Set<String> resolved(Collection<String> urls) {
        Set<String> result = new TreeSet<>();
        for (String text : urls) {
            PeerUrl url = PeerUrl.of(text);
            String host = url.host();
            try {
                host = RouteResolver.addresses(host)[0].getHostAddress();
            } catch (UnknownHostException _) {
                // Compare it by name.
            }
            result.add(url.scheme() + "://" + host + ":" + url.port());
        }
        return result;
    }

    /** Whether connections use TLS. */
    boolean isSecure() {
        return scheme.equals("https") || scheme.equals("unixs");
    }

    /** Whether this is a socket in the file system. */
    boolean isUnixSocket() {
        return scheme.equals("unix") || scheme.equals("unixs");
    }

    /** The file of a Unix socket: {@code unix://name:1} is the file {@code name:1}. */
    String socketPath() {
        return authority + path;
    }

    /** The port to connect to. */
    int portOrDefault() {
        if (port > 0) {
            return port;
        }
        return isSecure() ? 443 : 80;
    }

    /** The server to connect to. */
    Endpoint endpoint() {
        if (isUnixSocket()) {
            return new Endpoint(scheme, socketPath());
        }
        // A URL escapes the % before the zone of an IPv6 address.
        String name = host.contains(":") ? "[" + host.replace("%25", "%") + "]" : host;
        return new Endpoint(scheme, name + ":" + portOrDefault());
    }

    /**
     * The value for a request's {@code Host} header. It is always valid in a header, even if this
     * URL is not.
     */
    public String hostHeader() {
        boolean isValid =
                !authority.isEmpty() && authority.chars().allMatch(c -> c > ' ' && c < 0x7f);
        return isValid ? authority : "localhost";
    }

    @Override
    public String toString() {
        return text;
    }
}
