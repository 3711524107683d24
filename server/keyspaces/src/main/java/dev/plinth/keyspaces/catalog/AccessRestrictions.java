package dev.plinth.keyspaces.catalog;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * What a restore adds to the catalog of an earlier state, so that the tenants of later keyspaces do
 * not gain access to another store. All lists are sorted, so equal restrictions have the same text.
 *
 * @param closesMain whether the main store begins to admit only the client names that it lists
 * @param mainNames the main store's names from now on
 * @param retiredNames the names that led to a keyspace later on, and lead to no store in the
 *     restored state
 */
public record AccessRestrictions(boolean closesMain, Address mainNames, Address retiredNames) {
    /**
     * Works out the restrictions.
     *
     * @param later the catalog that the cluster had last; {@link Catalog#EMPTY} if it is unknown
     * @param mainClients client names that the operator wants to admit. If there are any, the main
     *     store is closed to the others
     */
    public static AccessRestrictions of(Catalog restored, Catalog later, List<String> mainClients) {
        boolean wasClosed = restored.access().mainAdmitsOnlyListed();
        boolean takesLaterClients = !wasClosed && later.access().mainAdmitsOnlyListed();
        List<String> clients =
                sorted(
                        (takesLaterClients ? later : restored).mainAddress().clientNames(),
                        mainClients);
        List<String> retiredServers = laterTenantNames(restored, later, Address::serverNames);
        List<String> servers = restored.mainAddress().serverNames();
        if (!retiredServers.isEmpty()) {
            // Unknown server names are refused from now on, so the main store needs its later ones.
            List<String> added = new ArrayList<>(later.mainAddress().serverNames());
            added.removeAll(tenantNames(restored, Address::serverNames));
            servers = sorted(servers, added);
        }
        return new AccessRestrictions(
                takesLaterClients || (!wasClosed && !mainClients.isEmpty()),
                new Address(/* port= */ 0, sorted(servers, List.of()), clients),
                new Address(
                        /* port= */ 0,
                        retiredServers,
                        laterTenantNames(restored, later, Address::clientNames)));
    }

    /** Whether these restrictions leave a catalog as it is. */
    public boolean changeNothingIn(Catalog restored) {
        return equals(of(restored, Catalog.EMPTY, List.of()));
    }

    void applyTo(CatalogContent content) {
        content.setMainAddress(mainNames);
        if (closesMain) {
            content.setPolicy(content.policy().after(AccessPolicy.Decision.ADMIT_LISTED));
        }
        content.retire(retiredNames);
    }

    private static List<String> laterTenantNames(
            Catalog restored, Catalog later, Function<Address, List<String>> kind) {
        List<String> names = new ArrayList<>(tenantNames(later, kind));
        names.removeAll(tenantNames(restored, kind));
        // The main store serves a name that it lists, whether the name is retired or not.
        names.removeAll(kind.apply(later.mainAddress()));
        return names;
    }

    private static List<String> tenantNames(Catalog catalog, Function<Address, List<String>> kind) {
        return sorted(
                catalog.keyspaces().stream()
                        .flatMap(each -> kind.apply(each.address()).stream())
                        .toList(),
                kind.apply(catalog.retiredNames()));
    }

    private static List<String> sorted(List<String> some, List<String> more) {
        return Stream.concat(some.stream(), more.stream()).distinct().sorted().toList();
    }
}
