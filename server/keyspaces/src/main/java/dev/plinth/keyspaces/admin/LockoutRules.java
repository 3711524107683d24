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
 * Keeps new names from locking clients out of the main store. As soon as a keyspace has names of a
 * kind, the main store admits only those that are listed for it.
 *
 * @param memberHosts the server names that always lead to the main store
 * @param ownServerNames as in {@link ChangeRequest}
 */
record LockoutRules(
        Catalog now,
        Set<String> memberHosts,
        ClientListeners listeners,
        Origin caller,
        List<String> ownServerNames) {

    /** For a keyspace that is new, comes back, or gets another address. */
    MainAccess ofKeyspace(Keyspace changed) throws RefusedException {
        Catalog next = now.with(changed);
        Address address = changed.address();
        Address own =
                lacking(
                        ownServerNames.stream()
                                .map(name -> new ClientListeners.Names(name, caller.certificate()))
                                .toList(),
                        next);
        // Only an operator may decide that a tenant's certificate opens the main store.
        boolean addsClient =
                !address.clientNames().isEmpty()
                        && next.keyspaces().stream()
                                .noneMatch(each ->
                                        each.address()
                                                .clientNames()
                                                .contains(caller.certificate()));
        Address added =
                new Address(
                        0,
                        address.serverNames().isEmpty() ? List.of() : own.serverNames(),
                        addsClient ? own.clientNames() : List.of());
        return judge(next.withMain(MainAccess.union(now.main(), added)), added, false);
    }

    /** For other names or another policy of the main store. */
    MainAccess ofMain(Catalog next) throws RefusedException {
        return judge(next, Address.NONE, true);
    }

    private MainAccess judge(Catalog next, Address added, boolean isOfMain)
            throws RefusedException {
        List<ClientListeners.Names> shutOut = listeners.lockedOut(next);
        for (ClientListeners.Names names : shutOut) {
            if (isCaller(names)) {
                throw RefusedException.unmapped(
                        "this would lock you out of the main store ("
                                + MainAccess.text(names)
                                + "). "
                                + remedy(names, next, isOfMain));
            }
        }
        return new MainAccess(
                narrows(next, Kind.SERVER) || narrows(next, Kind.CLIENT),
                added,
                shutOut,
                lacking(shutOut, next));
    }

    private boolean isCaller(ClientListeners.Names names) {
        boolean isAlwaysAdmitted = caller.port() == 0 && caller.certificate().isEmpty();
        return !isAlwaysAdmitted
                && names.clientName().equals(caller.certificate())
                && (ownServerNames.contains(names.serverName())
                        || memberHosts.contains(names.serverName()));
    }

    private String remedy(ClientListeners.Names names, Catalog next, boolean isOfMain) {
        if (names.clientName().isEmpty() && Kind.CLIENT.isStrict(next)) {
            return "Once there are client names, it needs a certificate: connect with --cert, or"
                    + " through a unix:// client URL";
        }
        Address lacking = lacking(List.of(names), next);
        if (lacking.equals(Address.NONE)) {
            return "That name would lead to a keyspace: connect with another one";
        }
        return isOfMain
                ? "Keep your names in its list: " + MainAccess.flags("add", lacking)
                : "That name belongs to a keyspace. Connect with another one, or give it both with:"
                        + " plinth ctl keyspace update main "
                        + MainAccess.flags("add", lacking);
    }

    /** The names of these clients that the main store needs, and that it can have. */
    private Address lacking(List<ClientListeners.Names> clients, Catalog next) {
        List<Address> tenants =
                next.keyspaces().stream()
                        .filter(keyspace -> keyspace.state() != Keyspace.State.DELETED)
                        .map(Keyspace::address)
                        .toList();
        return new Address(
                0,
                unlisted(clients.stream().map(ClientListeners.Names::serverName), next, Kind.SERVER)
                        .filter(name -> !memberHosts.contains(name))
                        .filter(name ->
                                tenants.stream().noneMatch(one -> one.serverNames().contains(name)))
                        .toList(),
                unlisted(clients.stream().map(ClientListeners.Names::clientName), next, Kind.CLIENT)
                        .filter(name ->
                                tenants.stream().noneMatch(one -> AddressRules.selects(name, one)))
                        .toList());
    }

    private static Stream<String> unlisted(Stream<String> names, Catalog next, Kind kind) {
        return kind.isStrict(next)
                ? names.filter(name -> !name.isEmpty() && !kind.ofMain(next).contains(name))
                        .distinct()
                        .sorted()
                : Stream.empty();
    }

    private boolean narrows(Catalog next, Kind kind) {
        return kind.isStrict(next)
                && (!kind.isStrict(now) || !kind.ofMain(next).containsAll(kind.ofMain(now)));
    }

    private enum Kind {
        SERVER,
        CLIENT;

        List<String> ofMain(Catalog catalog) {
            return this == SERVER ? catalog.main().serverNames() : catalog.main().clientNames();
        }

        /** Whether the main store admits only the names of this kind that it lists. */
        boolean isStrict(Catalog catalog) {
            return this == CLIENT
                    ? catalog.access().guardsMain()
                    : !catalog.retired().serverNames().isEmpty()
                            || catalog.keyspaces().stream()
                                    .anyMatch(each -> !each.address().serverNames().isEmpty());
        }
    }
}
