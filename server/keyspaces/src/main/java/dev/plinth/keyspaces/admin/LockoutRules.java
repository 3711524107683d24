package dev.plinth.keyspaces.admin;

import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.server.clients.activity.Origin;
import dev.plinth.server.state.result.RefusedException;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Keeps a change of names from locking clients out of the main store.
 *
 * <p>A connection has two names: the TLS server name that the client asks for, and the client name
 * in its certificate. Once a keyspace has names of one kind, the main store may admit only the
 * names of that kind that are listed for it. So a change can lock out clients that it does not
 * mention. These rules refuse a change that would lock out the operator who makes it. They report
 * the other affected clients in a {@link MainAccess}, and {@link ChangeExecutor} decides about
 * those.
 *
 * @param current the catalog before the change
 * @param memberHosts the server names that always lead to the main store
 * @param listeners knows the open connections of this member
 * @param caller the connection of the operator who makes the change
 * @param callerServerNames the TLS server names with which that operator connects. An empty name
 *     stands for a connection without one
 */
record LockoutRules(
        Catalog current,
        Set<String> memberHosts,
        ClientListeners listeners,
        Origin caller,
        List<String> callerServerNames) {

    /**
     * Works out how the main store's clients are affected when a keyspace is created, is undeleted,
     * or gets another address. The result also says which of the caller's names the main store must
     * list, so that it keeps admitting the caller.
     *
     * @throws RefusedException if the caller would be locked out even so
     */
    MainAccess assessKeyspaceChange(Keyspace changed) throws RefusedException {
        Catalog next = current.with(changed);
        Address address = changed.address();
        Address callerNames =
                namesToList(
                        callerServerNames.stream()
                                .map(name -> new ClientListeners.Names(name, caller.commonName()))
                                .toList(),
                        next);
        // Do not add the caller's client name if a keyspace lists it. Only an explicit command may
        // admit a keyspace's certificate to the main store.
        boolean addsClient =
                !address.clientNames().isEmpty()
                        && next.keyspaces().stream()
                                .noneMatch(each ->
                                        each.address().clientNames().contains(caller.commonName()));
        Address added =
                new Address(
                        /* port= */ 0,
                        address.serverNames().isEmpty() ? List.of() : callerNames.serverNames(),
                        addsClient ? callerNames.clientNames() : List.of());
        return assessOrRefuse(
                next.withMainAddress(MainAccess.union(current.mainAddress(), added)),
                added,
                /* changesMainStore= */ false);
    }

    /**
     * Works out what it means for the main store's clients if its names or its policy change.
     *
     * @throws RefusedException if the caller would be locked out
     */
    MainAccess assessMainStoreChange(Catalog next) throws RefusedException {
        return assessOrRefuse(next, /* added= */ Address.NONE, /* changesMainStore= */ true);
    }

    private MainAccess assessOrRefuse(Catalog next, Address added, boolean changesMainStore)
            throws RefusedException {
        List<ClientListeners.Names> lockedOut = listeners.clientsLockedOutBy(next);
        for (ClientListeners.Names names : lockedOut) {
            if (isCaller(names)) {
                throw RefusedException.withUnknownStatus(
                        "this would lock you out of the main store ("
                                + MainAccess.text(names)
                                + "). "
                                + remedy(names, next, changesMainStore));
            }
        }
        return new MainAccess(
                narrows(next, NameKind.SERVER) || narrows(next, NameKind.CLIENT),
                added,
                lockedOut,
                namesToList(lockedOut, next));
    }

    private boolean isCaller(ClientListeners.Names names) {
        // Port 0 means a Unix socket, where the main store admits a client without a certificate.
        boolean isAlwaysAdmitted = caller.port() == 0 && caller.commonName().isEmpty();
        return !isAlwaysAdmitted
                && names.clientName().equals(caller.commonName())
                && (callerServerNames.contains(names.serverName())
                        || memberHosts.contains(names.serverName()));
    }

    private String remedy(ClientListeners.Names names, Catalog next, boolean changesMainStore) {
        if (names.clientName().isEmpty() && NameKind.CLIENT.admitsOnlyListed(next)) {
            return "Once there are client names, it needs a certificate: connect with --cert, or"
                    + " through a unix:// client URL";
        }
        Address missing = namesToList(List.of(names), next);
        if (missing.equals(Address.NONE)) {
            return "That name would lead to a keyspace: connect with another one";
        }
        return changesMainStore
                ? "Keep your names in its list: " + MainAccess.flags("add", missing)
                : "That name belongs to a keyspace. Connect with another one, or give it both with:"
                        + " plinth ctl keyspace update main "
                        + MainAccess.flags("add", missing);
    }

    /**
     * Returns the names that the main store would have to list in order to admit these clients. It
     * leaves out the names that lead to a keyspace, because the main store cannot have those. The
     * result's port is 0, which means none.
     */
    private Address namesToList(List<ClientListeners.Names> clients, Catalog next) {
        List<Address> keyspaceAddresses =
                next.keyspaces().stream()
                        .filter(keyspace -> keyspace.state() != Keyspace.State.DELETED)
                        .map(Keyspace::address)
                        .toList();
        return new Address(
                /* port= */ 0,
                unlisted(
                                clients.stream().map(ClientListeners.Names::serverName),
                                next,
                                NameKind.SERVER)
                        .filter(name -> !memberHosts.contains(name))
                        .filter(name ->
                                keyspaceAddresses.stream()
                                        .noneMatch(one -> one.serverNames().contains(name)))
                        .toList(),
                unlisted(
                                clients.stream().map(ClientListeners.Names::clientName),
                                next,
                                NameKind.CLIENT)
                        .filter(name ->
                                keyspaceAddresses.stream()
                                        .noneMatch(one ->
                                                AddressRules.isReachedByClientNameAlone(name, one)))
                        .toList());
    }

    private static Stream<String> unlisted(Stream<String> names, Catalog next, NameKind kind) {
        return kind.admitsOnlyListed(next)
                ? names.filter(name -> !name.isEmpty() && !kind.listedForMain(next).contains(name))
                        .distinct()
                        .sorted()
                : Stream.empty();
    }

    /** Whether the main store would admit fewer names of this kind than it does now. */
    private boolean narrows(Catalog next, NameKind kind) {
        return kind.admitsOnlyListed(next)
                && (!kind.admitsOnlyListed(current)
                        || !kind.listedForMain(next).containsAll(kind.listedForMain(current)));
    }

    /** The two kinds of names: TLS server names, and the client names in certificates. */
    private enum NameKind {
        SERVER,
        CLIENT;

        List<String> listedForMain(Catalog catalog) {
            return this == SERVER
                    ? catalog.mainAddress().serverNames()
                    : catalog.mainAddress().clientNames();
        }

        /** Whether the main store admits only the names of this kind that it lists. */
        boolean admitsOnlyListed(Catalog catalog) {
            return this == CLIENT
                    ? catalog.access().mainAdmitsOnlyListed()
                    : !catalog.retiredNames().serverNames().isEmpty()
                            || catalog.keyspaces().stream()
                                    .anyMatch(each -> !each.address().serverNames().isEmpty());
        }
    }
}
