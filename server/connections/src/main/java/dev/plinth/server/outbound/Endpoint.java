package dev.plinth.server.outbound;

import java.util.Locale;

/**
 * The address of a server as the user wrote it: {@code host:port}, or a URL. The scheme {@code
 * unix} is a Unix domain socket; {@code https} and {@code unixs} require TLS, {@code http} and
 * {@code unix} exclude it. Without a scheme, the client's settings decide.
 *
 * <p>{@link java.net.URI} cannot parse these addresses: it finds no host in {@code
 * http://etcd_1:2379}.
 *
 * @param scheme empty if the user gave none
 * @param address {@code host:port}, or the path of the socket
 */
public record Endpoint(String scheme, String address) {
    private static final int DEFAULT_PORT = 2379;

    /**
     * Parses an address. The port may be missing, which means 2379. The host may be missing too,
     * which means this machine: {@code :2379}.
     *
     * @throws IllegalArgumentException if it is not valid
     */
    public static Endpoint of(String written) {
        String text = written.strip();
        int colon = text.indexOf("://");
        if (colon < 0) {
            // gRPC also writes sockets without slashes: unix:PATH.
            return text.startsWith("unix:") || text.startsWith("unixs:")
                    ? new Endpoint(
                            text.substring(0, text.indexOf(':')),
                            text.substring(text.indexOf(':') + 1))
                    : checked(new Endpoint(/* scheme= */ "", text));
        }
        String scheme = text.substring(0, colon).toLowerCase(Locale.ROOT);
        String rest = text.substring(colon + 3);
        return switch (scheme) {
            case "unix", "unixs" -> new Endpoint(scheme, rest);
            // A URL escapes the % before the zone of an IPv6 address.
            case "http", "https" ->
                    checked(
                            new Endpoint(
                                    scheme, rest.replaceFirst("[/?#].*", "").replace("%25", "%")));
            default -> throw new IllegalArgumentException("unknown scheme: " + text);
        };
    }

    /**
     * Parses an address as etcd's client does: if there are settings for TLS, the scheme {@code
     * unix} means {@code unixs}.
     *
     * @param hasTlsSettings whether the user gave settings for TLS
     * @return an endpoint with a scheme, unless the user gave none
     */
    public static Endpoint of(String written, boolean hasTlsSettings) {
        Endpoint endpoint = of(written);
        return hasTlsSettings && endpoint.isUnix()
                ? endpoint.withTls(/* isEncrypted= */ true)
                : endpoint;
    }

    private static Endpoint checked(Endpoint endpoint) {
        if (endpoint.address.isEmpty() || endpoint.port() < 0 || endpoint.port() > 65535) {
            throw new IllegalArgumentException("expected host:port or a URL: " + endpoint.address);
        }
        return endpoint;
    }

    public boolean isUnix() {
        return scheme.equals("unix") || scheme.equals("unixs");
    }

    /**
     * Whether connections use TLS.
     *
     * @param hasTlsSettings whether there are settings for TLS; this matters only if there is no
     *     scheme
     */
    public boolean usesTls(boolean hasTlsSettings) {
        return scheme.isEmpty() ? hasTlsSettings : scheme.equals("https") || scheme.equals("unixs");
    }

    /** Returns the same address with a scheme that requires or excludes TLS. */
    public Endpoint withTls(boolean isEncrypted) {
        String plain = isUnix() ? "unix" : "http";
        return new Endpoint(isEncrypted ? plain + "s" : plain, address);
    }

    /** Position of the colon before the port; -1 if there is no port, as in {@code [::1]}. */
    private int colonOfPort() {
        int colon = address.lastIndexOf(':');
        return address.endsWith("]") ? -1 : colon;
    }

    /**
     * The host, without brackets. For a Unix socket, it is the file's name up to any colon, because
     * etcd looks for that name in the server's certificate. If that is not a valid host name, the
     * result is {@code localhost}.
     */
    public String host() {
        if (isUnix()) {
            String name = address.substring(address.lastIndexOf('/') + 1).replaceFirst(":.*", "");
            return name.matches("[\\w.-]+") ? name : "localhost";
        }
        int colon = colonOfPort();
        String host = colon < 0 ? address : address.substring(0, colon);
        if (host.startsWith("[") && host.endsWith("]")) {
            return host.substring(1, host.length() - 1);
        }
        return host.isEmpty() ? "localhost" : host;
    }

    /** The port: 0 for a Unix socket, and -1 if it is not a number. */
    public int port() {
        if (isUnix()) {
            return 0;
        }
        int colon = colonOfPort();
        try {
            return colon < 0 ? DEFAULT_PORT : Integer.parseInt(address.substring(colon + 1));
        } catch (NumberFormatException _) {
            return -1;
        }
    }

    /** The endpoint as text that {@link #of} accepts. */
    public String text() {
        return scheme.isEmpty() ? address : scheme + "://" + address;
    }

    /**
     * Host and port for the {@code Host} or {@code :authority} header of a request. The zone of an
     * IPv6 address is left out, because it names an interface of this machine.
     */
    public String authority() {
        String host = host().replaceFirst("%.*", "");
        return (host.contains(":") ? "[" + host + "]" : host) + ":" + port();
    }
}
