package dev.plinth.keyspaces.catalog;

import static dev.plinth.keyspaces.catalog.NameRules.quoted;
import static dev.plinth.keyspaces.catalog.NameRules.refused;

import dev.plinth.keyspaces.catalog.AccessPolicy.Main;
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
 * <i>Older members</i> run etcd, or Plinth up to 0.4.0, and ignore the {@link AccessPolicy}.
 */
public record AccessRules(Catalog catalog) {
    /** Whether the main store admits only the client names that it lists. */
    public boolean guardsMain() {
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
    public boolean usesNames() {
        return guardsMain() || live().anyMatch(each -> !each.address().serverNames().isEmpty());
    }

    /** Whether older members are to be refused as soon as the cluster is known to have none. */
    public boolean awaitsUpgrade() {
        return catalog.policy().olderMembers() == OlderMembers.UNDECIDED && usesNames();
    }

    /**
     * Whether the main store would open to all clients without this keyspace's client names,
     * because older members may still exist. The client names of other keyspaces prevent that,
     * unless these have expired: their records may be removed at any time.
     */
    public boolean isLastGuardOfMain(Keyspace keyspace) {
        return hasClientNames(keyspace)
                && awaitsUpgrade()
                && guardsMain()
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
        return isLastGuardOfMain(expired) || keepsClientFromMoving(expired);
    }

    /**
     * Whether dropping the record would lead a client to another keyspace. That can happen if only
     * its certificate has led the client to the expired keyspace, and another keyspace lists the
     * same client name, such as a keyspace for that client's Kubernetes events.
     */
    private boolean keepsClientFromMoving(Keyspace expired) {
        if (!NameRules.hasOnlyClientNames(expired.address())
                || catalog.byName(expired.name()) != null) {
            return false;
        }
        Predicate<String> wouldMove =
                name -> {
                    List<Address> listing =
                            live().map(Keyspace::address)
                                    .filter(address -> address.clientNames().contains(name))
                                    .toList();
                    return !listing.isEmpty()
                            && listing.stream().noneMatch(NameRules::hasOnlyClientNames)
                            && !catalog.main().clientNames().contains(name);
                };
        return expired.address().clientNames().stream().anyMatch(wouldMove);
    }

    /**
     * Returns the policy after a decision, or throws if the keyspaces do not allow the decision.
     */
    public AccessPolicy decide(AccessPolicy.Decision decision) throws RefusedException {
        Keyspace named = live().filter(AccessRules::hasClientNames).findFirst().orElse(null);
        if (decision == AccessPolicy.Decision.ADMIT_ALL && named != null) {
            throw refused(
                    "the main store cannot admit all clients while a keyspace has client names, as "
                            + quoted(named.name())
                            + " does; first delete these keyspaces, or update them with --admit all");
        }
        return catalog.policy().after(decision);
    }

    /**
     * Returns the stored policy, adjusted to the keyspaces as they are after a change. If client
     * names of keyspaces have closed the main store, it becomes {@code LISTED}, so that it stays
     * closed without them. That has to wait until there is a decision about older members.
     */
    AccessPolicy settledPolicy() {
        OlderMembers older = catalog.policy().olderMembers();
        Main main = catalog.policy().main();
        if (guardsMain() && main != Main.LISTED) {
            main = older == OlderMembers.UNDECIDED ? Main.UNDECIDED : Main.LISTED;
        }
        // Once no names are in use, an etcd may join, so the members must be asked again before the
        // next refusal.
        return new AccessPolicy(main, usesNames() ? older : OlderMembers.UNDECIDED);
    }

    private Stream<Keyspace> live() {
        return catalog.keyspaces().stream().filter(each -> each.state() != State.DELETED);
    }

    private static boolean hasClientNames(Keyspace keyspace) {
        return !keyspace.address().clientNames().isEmpty();
    }
}
