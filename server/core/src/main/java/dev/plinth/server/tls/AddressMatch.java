package dev.plinth.server.tls;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;

/**
 * Tests whether a peer's certificate names the address from which its connection comes. {@code
 * --peer-skip-client-san-verification} turns this off.
 *
 * @param hosts the certificate's DNS names
 * @param addresses the certificate's IP addresses
 */
record AddressMatch(List<String> hosts, List<InetAddress> addresses) {
    /** The host name in lower case, and without a final dot. */
    private static String normalized(String host) {
        String lower = host.toLowerCase(Locale.ROOT);
        return lower.endsWith(".") ? lower.substring(0, lower.length() - 1) : lower;
    }

    /**
     * Whether the certificate matches the peer's address. A certificate without names and addresses
     * matches any peer. This does DNS lookups, so it blocks. As in etcd, the star in a name such as
     * {@code *.example.com} stands for any number of labels here.
     */
    boolean matches(InetAddress remote, ReverseDns reverseDns) {
        if (addresses.isEmpty() && hosts.isEmpty()) {
            return true;
        }
        if (addresses.contains(remote)) {
            return true;
        }
        // Try the address's main name, then the addresses of the certificate's names, and last the
        // address's other names.
        return !hosts.isEmpty()
                && (coversName(reverseDns.canonicalName(remote))
                        || hosts.stream().anyMatch(host -> resolvesTo(host, remote))
                        || reverseDns.allNames(remote).stream().anyMatch(this::coversName));
    }

    private boolean coversName(String reverseName) {
        String name = normalized(reverseName);
        for (String host : hosts) {
            String pattern = normalized(host);
            if (pattern.startsWith("*.")
                    ? name.endsWith(pattern.substring(1))
                    : name.equals(pattern)) {
                return true;
            }
        }
        return false;
    }

    private static boolean resolvesTo(String host, InetAddress remote) {
        if (host.startsWith("*.")) {
            return false;
        }
        try {
            return Arrays.asList(InetAddress.getAllByName(host)).contains(remote);
        } catch (UnknownHostException _) {
            return false;
        }
    }
}
