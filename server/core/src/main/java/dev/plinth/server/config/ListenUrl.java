package dev.plinth.server.config;

import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A URL on which a member listens, or which it advertises.
 *
 * @param scheme {@code http}, {@code https}, {@code unix} or {@code unixs}
 * @param host host name or address, without brackets; for Unix sockets, host and path as written
 * @param port port, -1 for Unix sockets
 * @param text the URL as given, trimmed and with the scheme in lower case
 * @param plain a URL without TLS that shares the listener of this secure one; usually null
 */
public record ListenUrl(
        String scheme, String host, int port, String text, @Nullable ListenUrl plain) {
    private static final String HOST_PUNCTUATION = "-_.~!$&'()*+,;=:[]<>\"%@";

    /** Parses a URL. The error messages are etcd's. */
    public static ListenUrl parse(String given) {
        String trimmed = given.strip();
        int schemeEnd = trimmed.indexOf("://");
        String scheme =
                schemeEnd < 0 ? "" : trimmed.substring(0, schemeEnd).toLowerCase(Locale.ROOT);
        String rest = schemeEnd < 0 ? trimmed : trimmed.substring(schemeEnd + 3);
        String urlText = schemeEnd < 0 ? trimmed : scheme + "://" + rest;
        return switch (scheme) {
            case "http", "https" -> parseNetwork(urlText, scheme, rest);
            case "unix", "unixs" ->
                    new ListenUrl(scheme, rest, /* port= */ -1, urlText, /* plain= */ null);
            default ->
                    throw new IllegalArgumentException(
                            "URL scheme must be http, https, unix, or unixs: " + urlText);
        };
    }

    /** Parses comma-separated URLs. The result is sorted by their text. */
    public static List<ListenUrl> parseList(String text) {
        return Stream.of(text.split(",", -1))
                .map(ListenUrl::parse)
                .sorted(Comparator.comparing(ListenUrl::text))
                .toList();
    }

    /** The URLs as text, in the same order. A shared listener contributes both of its URLs. */
    public static List<String> texts(List<ListenUrl> urls) {
        return urls.stream()
                .flatMap(url -> url.servedUrls().stream())
                .map(ListenUrl::text)
                .toList();
    }

    /**
     * Returns a copy of this TLS URL whose listener also serves {@code plainUrl}, which has the
     * same address without TLS.
     */
    ListenUrl sharedWith(ListenUrl plainUrl) {
        return new ListenUrl(scheme, host, port, text, plainUrl);
    }

    /** The one or two URLs that this URL's listener serves. */
    public List<ListenUrl> servedUrls() {
        return plain == null ? List.of(this) : List.of(plain, this);
    }

    public boolean isSecure() {
        return scheme.equals("https") || scheme.equals("unixs");
    }

    public boolean isUnix() {
        return port < 0;
    }

    /** {@code host:port}, with brackets around IPv6 addresses. */
    public String address() {
        if (isUnix()) {
            return host;
        }
        return host.indexOf(':') >= 0 ? "[" + host + "]:" + port : host + ":" + port;
    }

    /** Rejects what Go does not accept in a host, most often a blank from a copied list. */
    private static void checkHost(String urlText, String authority) {
        for (int i = 0; i < authority.length(); i++) {
            char c = authority.charAt(i);
            boolean isValid =
                    c >= 0x80 || Character.isLetterOrDigit(c) || HOST_PUNCTUATION.indexOf(c) >= 0;
            if (!isValid) {
                throw new IllegalArgumentException(
                        "parse \"" + urlText + "\": invalid character \"" + c + "\" in host name");
            }
        }
    }

    private static ListenUrl parseNetwork(String urlText, String scheme, String rest) {
        int slash = rest.indexOf('/');
        String authority = slash < 0 ? rest : rest.substring(0, slash);
        checkHost(urlText, authority);
        int separator = authority.lastIndexOf(':');
        boolean isBracketed = authority.startsWith("[");
        int closing = authority.indexOf(']');
        boolean hasPort =
                separator >= 0
                        && (isBracketed
                                ? closing == separator - 1
                                : authority.indexOf(':') == separator);
        if (!hasPort) {
            throw new IllegalArgumentException(
                    "URL address does not have the form \"host:port\": " + urlText);
        }
        String digits = authority.substring(separator + 1);
        int port = 0;
        for (int i = 0; i < digits.length(); i++) {
            int digit = digits.charAt(i) - '0';
            if (digit < 0 || digit > 9) {
                throw new IllegalArgumentException(
                        "parse \"" + urlText + "\": invalid port \":" + digits + "\" after host");
            }
            // The limit prevents an overflow, however many digits there are.
            port = Math.min(65_536, port * 10 + digit);
        }
        if (port > 65_535) {
            throw new IllegalArgumentException("address " + digits + ": invalid port");
        }
        if (slash >= 0) {
            throw new IllegalArgumentException("URL must not contain a path: " + urlText);
        }
        String host =
                isBracketed ? authority.substring(1, closing) : authority.substring(0, separator);
        return new ListenUrl(scheme, host, port, urlText, /* plain= */ null);
    }
}
