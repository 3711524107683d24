package dev.plinth.keyspaces.admin;

import dev.plinth.keyspaces.catalog.AccessPolicy;
import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.catalog.NameRules;
import dev.plinth.server.observability.SafeText;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.x509.CertificateNames;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Refuses a store's new address if it cannot work on this member. An address routes connections to
 * the store by port, by <em>server name</em> (TLS SNI), or by <em>client name</em> (the name in the
 * client's certificate). Most checks skip the port and the names that the store had before, so that
 * an old mistake does not block other changes.
 *
 * @param memberHosts the server names that always lead to the main store
 * @param certificateNames the names in the certificate of the client ports; null if the operator
 *     has not given a certificate, so that clients do not verify it
 */
record AddressRules(
        Catalog catalog,
        Set<String> memberHosts,
        ClientListeners listeners,
        @Nullable CertificateNames certificateNames) {

    /**
     * Whether clients reach this address by this client name alone, without a port or server name.
     */
    static boolean isReachedByClientNameAlone(String clientName, Address address) {
        return address.port() == 0
                && address.serverNames().isEmpty()
                && address.clientNames().contains(clientName);
    }

    /**
     * Checks the change of the named keyspace's address. {@code before} is {@link Address#NONE} for
     * a keyspace that is new or undeleted.
     */
    void checkKeyspace(String keyspace, Address before, Address after) throws RefusedException {
        checkValidAndDistinct(keyspace, after);
        require(
                !after.equals(Address.NONE),
                "clients could not reach this keyspace: it needs --port, --server-name or --client-name");
        if (after.port() != 0 && after.port() != before.port()) {
            String obstacle = listeners.whyPortIsUnavailable(after.port());
            require(obstacle == null, "--port " + after.port() + ": " + obstacle);
        }
        checkTls(before, after);
        for (String name : added(before.serverNames(), after.serverNames())) {
            String messagePrefix = "--server-name " + SafeText.of(name) + ": ";
            require(
                    !memberHosts.contains(name),
                    messagePrefix
                            + "this is the host of a member, and always leads to the main store");
            if (certificateNames != null) {
                require(
                        certificateNames.isValidFor(name),
                        messagePrefix
                                + "clients would reject the certificate of --cert-file, which is only valid for "
                                + SafeText.of(
                                        String.join(", ", certificateNames.alternativeNames()))
                                + ". Add the name or a wildcard to it on all members");
            }
        }
        for (String name : catalog.mainAddress().clientNames()) {
            require(
                    !isReachedByClientNameAlone(name, after)
                            || isReachedByClientNameAlone(name, before),
                    "--client-name "
                            + SafeText.of(name)
                            + ": this name leads to the main store. Remove it there, or give the"
                            + " keyspace a --port or a --server-name too");
        }
        NameRules.checkNoConflict(after, catalog.mainAddress(), Catalog.MAIN);
    }

    /**
     * Checks the main store's new address, and the changes of the access policy that come with it.
     */
    void checkMain(Address after, List<AccessPolicy.Decision> decisions) throws RefusedException {
        require(
                listeners.verifiesCertificates()
                        || !decisions.contains(AccessPolicy.Decision.ADMIT_LISTED),
                "--admit listed needs client certificates, but the member does not ask for any");
        require(after.port() == 0, "the main store has the ports of --listen-client-urls");
        checkTls(catalog.mainAddress(), after);
        for (String name : added(catalog.mainAddress().clientNames(), after.clientNames())) {
            for (Keyspace keyspace : catalog.keyspaces()) {
                require(
                        keyspace.state() == Keyspace.State.DELETED
                                || !isReachedByClientNameAlone(name, keyspace.address()),
                        "the client name "
                                + SafeText.of(name)
                                + " leads to keyspace "
                                + keyspace.name()
                                + ", whose clients would get the main store instead");
            }
        }
        checkValidAndDistinct(Catalog.MAIN, after);
    }

    /**
     * Refuses an address that is invalid or collides with another keyspace's. The catalog would
     * refuse it too, but only after the upload of a snapshot.
     */
    private void checkValidAndDistinct(String keyspace, Address address) throws RefusedException {
        NameRules.checkAddress(address);
        for (Keyspace other : catalog.keyspaces()) {
            if (other.state() != Keyspace.State.DELETED && !other.name().equals(keyspace)) {
                NameRules.checkNoConflict(address, other.address(), other.name());
            }
        }
    }

    /**
     * Refuses new server names if the member has no TLS, and new client names if it asks for no
     * certificates.
     */
    private void checkTls(Address before, Address after) throws RefusedException {
        require(
                listeners.hasTls() || added(before.serverNames(), after.serverNames()).isEmpty(),
                "server names need TLS, but the member has no https:// URL in --listen-client-urls."
                        + " Without TLS, use --port");
        require(
                listeners.verifiesCertificates()
                        || added(before.clientNames(), after.clientNames()).isEmpty(),
                "client names need client certificates, but the member does not ask for any. It needs"
                        + " an https:// URL, --trusted-ca-file and --client-cert-auth");
    }

    private static List<String> added(List<String> before, List<String> after) {
        return after.stream().filter(name -> !before.contains(name)).toList();
    }

    private static void require(boolean isMet, String complaint) throws RefusedException {
        if (!isMet) {
            throw RefusedException.withUnknownStatus(complaint);
        }
    }
}
