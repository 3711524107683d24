package dev.plinth.keyspaces.catalog;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.plinth.server.observability.SafeText;
import dev.plinth.server.state.result.RefusedException;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.regex.Pattern;

/**
 * Checks the names of keyspaces, and the addresses by which clients select them: a port, TLS server
 * names, and client names (from the clients' certificates).
 */
public final class NameRules {
    /**
     * The limit for the total size of the names in one address. It keeps a copy of the whole
     * catalog small enough for one log entry.
     */
    private static final int ADDRESS_BYTES_MAX = 1024;

    private static final int PORT_MAX = 65_535;
    private static final int HOST_LENGTH_MAX = 253;
    private static final int QUOTED_LENGTH_MAX = 100;
    private static final Pattern KEYSPACE_NAME =
            Pattern.compile("[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?");
    private static final Pattern HOST_LABEL = Pattern.compile("[-_a-z0-9]{1,63}");
    private static final Pattern DIGITS_AND_DOTS = Pattern.compile("[0-9.]+");
    private static final Pattern CONTROL = Pattern.compile("[\\x00-\\x1f\\x7f-\\x9f]");

    private NameRules() {}

    public static void checkName(String name) throws RefusedException {
        if (name.equals(Catalog.MAIN)) {
            throw refused("the name \"main\" stands for the cluster's own store");
        }
        if (!KEYSPACE_NAME.matcher(name).matches()) {
            throw refused(
                    quoted(name)
                            + " is no name for a keyspace: use up to 63 lower-case letters, digits"
                            + " and hyphens, with no hyphen at either end");
        }
    }

    public static void checkAddress(Address address) throws RefusedException {
        if (address.port() < 0 || address.port() > PORT_MAX) {
            throw refused("port " + address.port() + " is not between 1 and " + PORT_MAX);
        }
        int bytes =
                checkDistinctAndCountBytes(address.serverNames())
                        + checkDistinctAndCountBytes(address.clientNames());
        if (bytes > ADDRESS_BYTES_MAX) {
            throw refused(
                    "the server names and client names have "
                            + bytes
                            + " bytes, and the limit is "
                            + ADDRESS_BYTES_MAX);
        }
        for (String name : address.serverNames()) {
            if (DIGITS_AND_DOTS.matcher(name).matches() || name.contains(":")) {
                throw refused(
                        quoted(name)
                                + " is no server name: TLS clients send neither IP addresses nor ports");
            }
            if (name.length() > HOST_LENGTH_MAX
                    || !Arrays.stream(name.split("\\.", -1))
                            .allMatch(HOST_LABEL.asMatchPredicate())) {
                throw refused(
                        quoted(name)
                                + " is no server name: use a host name in lower case, without a wildcard or a final dot");
            }
        }
        for (String name : address.clientNames()) {
            if (name.isEmpty() || CONTROL.matcher(name).find()) {
                throw refused(
                        quoted(name)
                                + " is no client name: it is empty or has a control character");
            }
        }
    }

    /** Refuses a list with duplicates, and returns the total size of the names in bytes. */
    private static int checkDistinctAndCountBytes(List<String> names) throws RefusedException {
        HashSet<String> seen = new HashSet<>();
        int bytes = 0;
        for (String name : names) {
            if (!seen.add(name)) {
                throw refused(quoted(name) + " is given twice");
            }
            bytes += name.getBytes(UTF_8).length;
        }
        return bytes;
    }

    /**
     * Refuses {@code wanted} if a connection could match both it and {@code other}, which is the
     * address of the store named {@code owner}.
     */
    public static void checkNoConflict(Address wanted, Address other, String owner)
            throws RefusedException {
        if (wanted.port() != 0 && wanted.port() == other.port()) {
            throw refused("port " + wanted.port() + " belongs to " + quoted(owner));
        }
        for (String name : wanted.serverNames()) {
            if (other.serverNames().contains(name)) {
                throw refused("the server name " + quoted(name) + " belongs to " + quoted(owner));
            }
        }
        for (String name : wanted.clientNames()) {
            if (other.clientNames().contains(name)
                    && hasOnlyClientNames(wanted)
                    && hasOnlyClientNames(other)) {
                throw refused(
                        "the client name "
                                + quoted(name)
                                + " already leads to "
                                + quoted(owner)
                                + "; add a port or a server name, so that the client can choose");
            }
        }
    }

    /**
     * Whether the address has neither a port nor a server name, so that only a client name could
     * select it.
     */
    static boolean hasOnlyClientNames(Address address) {
        return address.port() == 0 && address.serverNames().isEmpty();
    }

    /** Quotes a name for an error message, shortened and escaped. */
    static String quoted(String text) {
        return '"' + SafeText.of(SafeText.cutName(text, QUOTED_LENGTH_MAX)) + '"';
    }

    static RefusedException refused(String reason) {
        return RefusedException.withUnknownStatus(reason);
    }
}
