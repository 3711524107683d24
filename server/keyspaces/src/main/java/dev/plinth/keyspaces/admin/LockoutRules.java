package dev.plinth.keyspaces.admin;

import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.server.clients.activity.Origin;
import dev.plinth.server.state.result.RefusedException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Keeps new names from locking clients out of the main store. As soon as a keyspace has names of a
 * kind, the main store admits only those that are listed for it.
 *
 * @param memberHosts the server names that always lead to the main store
 * @param ownServerNames as in {@link Change}
 */
record LockoutRules(
        Catalog now,
        Set<String> memberHosts,
        Doors doors,
        Origin caller,
        List<String> ownServerNames) {

    /** For a keyspace that is new, comes back, or gets another address. */
    MainAccess ofKeyspace(Keyspace changed) throws RefusedException {
        List<Keyspace> keyspaces = new ArrayList<>(now.keyspaces());
        keyspaces.removeIf(other -> other.clusterId() == changed.clusterId());
        keyspaces.add(changed);
        Address address = changed.address();
        Address own =
                lacking(
                        ownServerNames.stream()
                                .map(name -> new Doors.Names(name, caller.certificate()))
                                .toList(),
                        catalog(keyspaces, now.main()));
        // Only an operator may decide that a tenant's certificate opens the main store.
        boolean addsClient =
                !address.clientNames().isEmpty()
                        && keyspaces.stream()
                                .noneMatch(each ->
                                        each.address()
                                                .clientNames()
                                                .contains(caller.certificate()));
        Address added =
                new Address(
                        0,
                        address.serverNames().isEmpty() ? List.of() : own.serverNames(),
                        addsClient ? own.clientNames() : List.of());
        return judge(catalog(keyspaces, MainAccess.union(now.main(), added)), added, false);
    }

    MainAccess ofMain(Address after) throws RefusedException {
        return judge(catalog(now.keyspaces(), after), Address.NONE, true);
    }

    private Catalog catalog(List<Keyspace> keyspaces, Address main) {
        return new Catalog(keyspaces, main, now.leaving(), now.retired());
    }

    private MainAccess judge(Catalog next, Address added, boolean isOfMain)
            throws RefusedException {
        List<Doors.Names> shutOut = doors.lockedOut(next);
        for (Doors.Names names : shutOut) {
            if (isCaller(names)) {
                throw RefusedException.unmapped(
                        "this would lock you out of the main store ("
                                + MainAccess.text(names)
                                + "). "
                                + remedy(names, next, isOfMain));
            }
        }
        return new MainAccess(
                narrows(next, Address::serverNames) || narrows(next, Address::clientNames),
                added,
                shutOut,
                lacking(shutOut, next));
    }

    private boolean isCaller(Doors.Names names) {
        boolean isAlwaysAdmitted = caller.port() == 0 && caller.certificate().isEmpty();
        return !isAlwaysAdmitted
                && names.clientName().equals(caller.certificate())
                && (ownServerNames.contains(names.serverName())
                        || memberHosts.contains(names.serverName()));
    }

    private String remedy(Doors.Names names, Catalog next, boolean isOfMain) {
        if (names.clientName().isEmpty() && isStrict(next, Address::clientNames)) {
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
    private Address lacking(List<Doors.Names> clients, Catalog next) {
        List<Address> tenants =
                next.keyspaces().stream()
                        .filter(keyspace -> keyspace.state() != Keyspace.State.DELETED)
                        .map(Keyspace::address)
                        .toList();
        return new Address(
                0,
                unlisted(clients.stream().map(Doors.Names::serverName), next, Address::serverNames)
                        .filter(name -> !memberHosts.contains(name))
                        .filter(name ->
                                tenants.stream().noneMatch(one -> one.serverNames().contains(name)))
                        .toList(),
                unlisted(clients.stream().map(Doors.Names::clientName), next, Address::clientNames)
                        .filter(name ->
                                tenants.stream().noneMatch(one -> AddressRules.selects(name, one)))
                        .toList());
    }

    private static Stream<String> unlisted(
            Stream<String> names, Catalog next, Function<Address, List<String>> kind) {
        return isStrict(next, kind)
                ? names.filter(name -> !name.isEmpty() && !kind.apply(next.main()).contains(name))
                        .distinct()
                        .sorted()
                : Stream.empty();
    }

    private boolean narrows(Catalog next, Function<Address, List<String>> kind) {
        return isStrict(next, kind)
                && (!isStrict(now, kind)
                        || !kind.apply(next.main()).containsAll(kind.apply(now.main())));
    }

    private static boolean isStrict(Catalog catalog, Function<Address, List<String>> kind) {
        // A retired client name only keeps its own clients out.
        Address retired = new Address(0, catalog.retired().serverNames(), List.of());
        return !kind.apply(retired).isEmpty()
                || catalog.keyspaces().stream()
                        .anyMatch(keyspace -> !kind.apply(keyspace.address()).isEmpty());
    }
}
