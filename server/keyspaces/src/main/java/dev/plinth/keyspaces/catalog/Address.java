package dev.plinth.keyspaces.catalog;

import java.util.List;

/**
 * The port and the names by which clients choose a keyspace.
 *
 * @param port the keyspace's own port, on the addresses of the member's client URLs; 0 if it has
 *     none
 * @param serverNames TLS server names that lead to the keyspace on the member's client ports, in
 *     lower case
 * @param clientNames if not empty, only certificates with one of these common names get in
 */
public record Address(int port, List<String> serverNames, List<String> clientNames) {
    public static final Address NONE = new Address(0, List.of(), List.of());

    public Address {
        serverNames = List.copyOf(serverNames);
        clientNames = List.copyOf(clientNames);
    }
}
