package dev.plinth.keyspaces.replica;

import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.server.config.ListenUrl;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Works out the client URLs that a replica publishes in its keyspace's member list. Clients that
 * follow the member list switch to them, so none may lead to the main store.
 */
final class ClientUrls {
    private ClientUrls() {}

    /**
     * Returns the URLs at which clients reach the keyspace on this member. It derives them from the
     * member's own URLs. It skips Unix sockets. It also skips a URL without TLS if the keyspace's
     * port on that host requires TLS.
     *
     * @param address the port, TLS server names and client names that lead to the keyspace
     * @param advertised the member's own client URLs
     * @param listening the URLs on which the member listens for clients
     */
    static List<String> of(Address address, List<ListenUrl> advertised, List<ListenUrl> listening) {
        return advertised.stream()
                .flatMap(url -> url.servedUrls().stream())
                .filter(url ->
                        !url.isUnix()
                                && (url.isSecure() || PortHosts.mayServePlain(listening, url)))
                .flatMap(url -> Stream.ofNullable(keyspaceUrl(address, url)))
                .distinct()
                .toList();
    }

    /**
     * Returns the URL that leads to the keyspace in place of a member's URL; null if there is none.
     */
    private static @Nullable String keyspaceUrl(Address address, ListenUrl url) {
        // Client names come from certificates, so they need TLS.
        if (!url.isSecure() && !address.clientNames().isEmpty()) {
            return null;
        }
        if (address.port() != 0) {
            return withHostAndPort(url, url.host(), address.port());
        }
        // On the member's own port, only a name from the TLS handshake can lead to the keyspace.
        if (!url.isSecure()) {
            return null;
        }
        if (!address.serverNames().isEmpty()) {
            return withHostAndPort(url, address.serverNames().getFirst(), url.port());
        }
        return address.clientNames().isEmpty() ? null : url.text();
    }

    private static String withHostAndPort(ListenUrl url, String host, int port) {
        // The temporary ListenUrl only formats the host and port.
        return url.scheme()
                + "://"
                + new ListenUrl(url.scheme(), host, port, /* text= */ "", /* plain= */ null)
                        .address();
    }
}
