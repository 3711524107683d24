package dev.plinth.keyspaces.catalog;

import java.util.List;
import java.util.stream.Stream;

/** A port, a TLS server name or a client name, by which a connection chooses its store. */
public record ClientRoute(Kind kind, String name) {
    /** The kind of route. The texts are part of stored keys, and must not change. */
    public enum Kind {
        PORT("port "),
        SERVER_NAME("server name "),
        CLIENT_NAME("client name ");

        private final String text;

        Kind(String text) {
            this.text = text;
        }

        List<String> namesIn(Address address) {
            return switch (this) {
                case PORT ->
                        address.port() == 0 ? List.of() : List.of(Integer.toString(address.port()));
                case SERVER_NAME -> address.serverNames();
                case CLIENT_NAME -> address.clientNames();
            };
        }
    }

    public static List<ClientRoute> of(Address address) {
        return Stream.of(Kind.values())
                .flatMap(kind ->
                        kind.namesIn(address).stream().map(name -> new ClientRoute(kind, name)))
                .toList();
    }

    boolean isIn(Address address) {
        return kind.namesIn(address).contains(name);
    }

    /** Returns this route's key in {@link Catalog#fences}, such as {@code port 2479}. */
    public String key() {
        return kind.text + name;
    }
}
