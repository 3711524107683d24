package dev.plinth.server.outbound;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.plinth.server.x509.CertificateNames;
import java.io.IOException;
import java.math.BigInteger;
import java.net.InetAddress;
import java.net.URLDecoder;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Chooses a proxy by {@code HTTPS_PROXY}, {@code HTTP_PROXY} and {@code NO_PROXY}, with the rules
 * of Go, which etcd follows. It never makes a DNS lookup. Thread-safe.
 */
public final class ProxyVariables {
    private static final Pattern URL =
            Pattern.compile(
                    "(?:(?<scheme>\\w+)://)?+(?:(?<user>[^:]*)(?::(?<password>.*))?@)?"
                            + "(?<host>[\\w.-]+|\\[[\\p{XDigit}:.]+])(?::(?<port>\\d{1,5}))?(?:/.*)?");
    private static final Map<String, Integer> DEFAULT_PORTS =
            Map.of("http", 80, "https", 443, "socks5", 1080, "socks5h", 1080);
    private static final Pattern WITH_PORT = Pattern.compile("([^:]+|\\[.+]):(\\d*)");
    private static final Pattern CIDR = Pattern.compile("(.+)/(\\d{1,3})");

    /**
     * A proxy server. Its {@code toString} leaves out the login.
     *
     * @param variable the environment variable that names it, for messages
     * @param scheme {@code http}, {@code https}, {@code socks5} or {@code socks5h}
     * @param host without brackets
     * @param user empty if the proxy needs no login
     */
    public record Proxy(
            String variable, String scheme, String host, int port, String user, String password) {
        @Override
        public String toString() {
            String name = host.contains(":") ? "[" + host + "]" : host;
            return scheme + "://" + name + ":" + port + " (" + variable + ")";
        }
    }

    private final Map<String, String> environment;

    public ProxyVariables(Map<String, String> environment) {
        this.environment = environment;
    }

    /**
     * The proxy for a server, or null for a direct connection.
     *
     * @param isSecure whether the connection has TLS, so that {@code HTTPS_PROXY} applies instead
     *     of {@code HTTP_PROXY}
     * @throws IOException if that variable's value is not the URL of a proxy. Go would silently
     *     connect directly
     */
    public @Nullable Proxy proxyFor(boolean isSecure, String host, int port) throws IOException {
        String variable = nameInUse(isSecure ? "HTTPS_PROXY" : "HTTP_PROXY");
        String url = value(variable);
        return url.isEmpty() || isExempt(normalizedHost(host), port) ? null : parse(variable, url);
    }

    /** Whether the variable for this kind of connection is set. */
    boolean isProxySet(boolean isSecure) {
        return !value(nameInUse(isSecure ? "HTTPS_PROXY" : "HTTP_PROXY")).isEmpty();
    }

    /**
     * Returns the given upper-case name if that variable has a value, and otherwise the name in
     * lower case.
     */
    private String nameInUse(String variable) {
        return value(variable).isEmpty() ? variable.toLowerCase(Locale.ROOT) : variable;
    }

    private String value(String variable) {
        return environment.getOrDefault(variable, "").strip();
    }

    /**
     * Whether a server is reached without a proxy: it is on this machine, or {@code NO_PROXY}
     * covers it.
     */
    private boolean isExempt(String host, int port) {
        InetAddress address = CertificateNames.parseAddress(host);
        if (host.equals("localhost") || (address != null && address.isLoopbackAddress())) {
            return true;
        }
        return Stream.of(value(nameInUse("NO_PROXY")).split(","))
                .anyMatch(entry -> covers(entry.strip(), host, address, port));
    }

    /**
     * Whether an entry of {@code NO_PROXY} matches a server. {@code address} is the host as an IP
     * address, or null if the host is a name.
     */
    private static boolean covers(
            String entry, String host, @Nullable InetAddress address, int port) {
        if (entry.equals("*")) {
            return true;
        }
        Matcher network = CIDR.matcher(entry);
        if (network.matches()) {
            return isInNetwork(
                    address,
                    CertificateNames.parseAddress(network.group(1)),
                    Integer.parseInt(network.group(2)));
        }
        Matcher withPort = WITH_PORT.matcher(entry);
        boolean hasPort = withPort.matches();
        if (hasPort && !withPort.group(2).isEmpty() && !withPort.group(2).equals("" + port)) {
            return false;
        }
        String name = normalizedHost(hasPort ? withPort.group(1) : entry);
        if (address != null) {
            return address.equals(CertificateNames.parseAddress(name));
        }
        String domain = name.startsWith("*.") ? name.substring(1) : name;
        return domain.startsWith(".")
                ? host.endsWith(domain)
                : !domain.isEmpty() && (host.equals(domain) || host.endsWith("." + domain));
    }

    /** Whether the address begins with the same {@code bits} bits as the network. */
    private static boolean isInNetwork(
            @Nullable InetAddress address, @Nullable InetAddress network, int bits) {
        if (address == null || network == null || address.getClass() != network.getClass()) {
            return false;
        }
        int hostBits = Byte.SIZE * network.getAddress().length - bits;
        BigInteger difference =
                new BigInteger(1, address.getAddress())
                        .xor(new BigInteger(1, network.getAddress()));
        return difference.bitLength() <= hostBits;
    }

    private static String normalizedHost(String host) {
        return host.replaceAll("^\\[|]$", "").toLowerCase(Locale.ROOT);
    }

    private static Proxy parse(String variable, String text) throws IOException {
        Matcher url = URL.matcher(text);
        if (url.matches()) {
            String scheme = Objects.toString(url.group("scheme"), "http").toLowerCase(Locale.ROOT);
            Integer defaultPort = DEFAULT_PORTS.get(scheme);
            if (defaultPort != null) {
                int port =
                        url.group("port") == null
                                ? defaultPort
                                : Integer.parseInt(url.group("port"));
                if (port <= 65_535) {
                    return new Proxy(
                            variable,
                            scheme,
                            normalizedHost(url.group("host")),
                            port,
                            decode(url.group("user")),
                            decode(url.group("password")));
                }
            }
        }
        // The message omits the value, which may contain a password.
        throw new IOException(variable + " must look like http://[USER:PASSWORD@]HOST[:PORT]");
    }

    /**
     * Decodes the %-escapes in a user name or password. A plus sign does not stand for a space
     * here, and a lone % stays as it is.
     */
    private static String decode(@Nullable String text) {
        String escaped = Objects.toString(text, "").replaceAll("%(?!\\p{XDigit}{2})", "%25");
        return URLDecoder.decode(escaped.replace("+", "%2B"), UTF_8);
    }
}
