package dev.plinth.keyspaces.catalog;

import static dev.plinth.keyspaces.catalog.NameRules.quoted;
import static dev.plinth.keyspaces.catalog.NameRules.refused;

import dev.plinth.keyspaces.catalog.AccessPolicy.MainStoreAccess;
import dev.plinth.keyspaces.catalog.AccessPolicy.OlderMembers;
import dev.plinth.keyspaces.catalog.Keyspace.State;
import dev.plinth.server.state.result.RefusedException;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Works out which restrictions of access are in force in a catalog. It also says which keyspaces
 * and records must stay, so that no restriction ends without an operator's command.
 *
 * <p>A keyspace is <i>live</i> if it is not deleted, and <i>expired</i> if it is deleted for good.
 * <i>Older members</i> run etcd, or Plinth up to 0.4.0, and ignore the {@link AccessPolicy}. A
 * <i>client name</i> is the common name in a client's certificate, and a <i>server name</i> is the
 * name that a client asks for in its TLS handshake.
 */
public record AccessRules(Catalog catalog) {
    /** Whether the main store admits only the client names that it lists. */
    public boolean mainAdmitsOnlyListed() {
        return switch (catalog.policy().main()) {
            case LISTED -> true;
            case UNDECIDED -> catalog.keyspaces().stream().anyMatch(AccessRules::hasClientNames);
            case ALL -> live().anyMatch(AccessRules::hasClientNames);
        };
    }

    /**
     * Whether client names or server names decide which store a client gets. A member that ignores
     * names would then give the main store to the clients of keyspaces.
     */
    public boolean routesByName() {
        return mainAdmitsOnlyListed()
                || live().anyMatch(each -> !each.address().serverNames().isEmpty());
    }

    /**
     * Whether the cluster needs to refuse older members, but is still waiting until it is known to
     * have none.
     */
    public boolean awaitsUpgrade() {
        return catalog.policy().olderMembers() == OlderMembers.UNDECIDED && routesByName();
    }

    /**
     * Whether only this keyspace's client names keep the main store closed to unlisted clients.
     * This can be so while older members may exist, because the stored policy is not in force yet.
     * Expired keyspaces do not count as keeping it closed, because their records may be removed at
     * any time.
     */
    public boolean isNeededToKeepMainClosed(Keyspace keyspace) {
        return hasClientNames(keyspace)
                && awaitsUpgrade()
                && mainAdmitsOnlyListed()
                && catalog.keyspaces().stream()
                        .filter(other -> !other.isExpired() && !sharesAddress(other, keyspace))
                        .noneMatch(AccessRules::hasClientNames);
    }

    /**
     * Whether the two are the same live keyspace, or the old and the new one of a restore. An
     * update changes the address of both.
     */
    private static boolean sharesAddress(Keyspace one, Keyspace other) {
        return one.state() != State.DELETED
                && other.state() != State.DELETED
                && one.name().equals(other.name());
    }

    /**
     * Whether the catalog must keep the record of an expired keyspace, although its files are
     * deleted.
     */
    public boolean needsRecordOf(Keyspace expired) {
        return isNeededToKeepMainClosed(expired) || preventsRerouting(expired);
    }

    /**
     * Whether dropping the record would lead a client to another keyspace. That can happen if the
     * client reached the expired keyspace by its client name alone, and another keyspace lists the
     * same name. An example is a second keyspace for that client's Kubernetes events.
     */
    private boolean preventsRerouting(Keyspace expired) {
        if (!NameRules.hasOnlyClientNames(expired.address())
                || catalog.byName(expired.name()) != null) {
            return false;
        }
        Predicate<String> wouldBeRerouted =
                name -> {
                    List<Address> addressesWithName =
                            live().map(Keyspace::address)
                                    .filter(address -> address.clientNames().contains(name))
                                    .toList();
                    return !addressesWithName.isEmpty()
                            && addressesWithName.stream().noneMatch(NameRules::hasOnlyClientNames)
                            && !catalog.mainAddress().clientNames().contains(name);
                };
        return expired.address().clientNames().stream().anyMatch(wouldBeRerouted);
    }

    /**
     * Returns the policy after a decision, or throws if the keyspaces do not allow the decision.
     */
    public AccessPolicy policyAfter(AccessPolicy.Decision decision) throws RefusedException {
        Keyspace withClientNames =
                live().filter(AccessRules::hasClientNames).findFirst().orElse(null);
        if (decision == AccessPolicy.Decision.ADMIT_ALL && withClientNames != null) {
            throw refused(
                    "the main store cannot admit all clients while a keyspace has client names, as "
                            + quoted(withClientNames.name())
                            + " does; first delete these keyspaces, or update them with --admit all");
        }
        return catalog.policy().after(decision);
    }

    /**
     * Returns the stored policy, adjusted to the keyspaces as they are after a change. If client
     * names of keyspaces have closed the main store, the policy becomes {@code LISTED}, so that the
     * store stays closed when those names are gone. This happens only once there is a decision
     * about older members.
     */
    AccessPolicy adjustedPolicy() {
        OlderMembers older = catalog.policy().olderMembers();
        MainStoreAccess main = catalog.policy().main();
        if (mainAdmitsOnlyListed() && main != MainStoreAccess.LISTED) {
            main =
                    older == OlderMembers.UNDECIDED
                            ? MainStoreAccess.UNDECIDED
                            : MainStoreAccess.LISTED;
        }
        // Once no names are in use, an etcd may join. So the decision is reset, and the members'
        // releases must be checked again before older members can be refused.
        return new AccessPolicy(main, routesByName() ? older : OlderMembers.UNDECIDED);
    }

    private Stream<Keyspace> live() {
        return catalog.keyspaces().stream().filter(each -> each.state() != State.DELETED);
    }

    private static boolean hasClientNames(Keyspace keyspace) {
        return !keyspace.address().clientNames().isEmpty();
    }
}
