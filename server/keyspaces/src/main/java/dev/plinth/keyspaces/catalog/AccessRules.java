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

/** Which restrictions a catalog has, and what keeps them from ending without a command. */
public record AccessRules(Catalog catalog) {
    /** Whether the main store admits only the client names that it lists. */
    public boolean guardsMain() {
        return switch (catalog.policy().main()) {
            case LISTED -> true;
            case UNDECIDED -> catalog.keyspaces().stream().anyMatch(AccessRules::hasClientNames);
            case ALL -> live().anyMatch(AccessRules::hasClientNames);
        };
    }

    /** Whether a member that ignores names would give the main store to clients of others. */
    public boolean usesNames() {
        return guardsMain() || live().anyMatch(each -> !each.address().serverNames().isEmpty());
    }

    /** Whether older members are to be refused as soon as the cluster is known to have none. */
    public boolean awaitsUpgrade() {
        return catalog.policy().olderMembers() == OlderMembers.UNDECIDED && usesNames();
    }

    /**
     * Whether the main store would open without this keyspace's client names, because the policy
     * does not hold on every member yet. Expired records do not count, since they may go at once.
     */
    public boolean isLastGuardOfMain(Keyspace keyspace) {
        return hasClientNames(keyspace)
                && awaitsUpgrade()
                && guardsMain()
                && catalog.keyspaces().stream()
                        .filter(other -> !other.isExpired() && !sharesAddress(other, keyspace))
                        .noneMatch(AccessRules::hasClientNames);
    }

    /** An update during a restore changes both groups. */
    private static boolean sharesAddress(Keyspace one, Keyspace other) {
        return one.state() != State.DELETED
                && other.state() != State.DELETED
                && one.name().equals(other.name());
    }

    /** Whether the record of an expired keyspace must stay, although its files go. */
    public boolean needsRecordOf(Keyspace expired) {
        return isLastGuardOfMain(expired) || keepsClientFromMoving(expired);
    }

    /**
     * A client that only its certificate has led to this keyspace would otherwise get another one
     * that lists it, such as that for its events.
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

    /** The policy that a decision leads to. */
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

    /** The policy that goes with the keyspaces as they are after a change. */
    AccessPolicy settledPolicy() {
        OlderMembers older = catalog.policy().olderMembers();
        Main main = catalog.policy().main();
        if (guardsMain() && main != Main.LISTED) {
            main = older == OlderMembers.UNDECIDED ? Main.UNDECIDED : Main.LISTED;
        }
        // An etcd may join from now on, so the members must be asked again before the next refusal.
        return new AccessPolicy(main, usesNames() ? older : OlderMembers.UNDECIDED);
    }

    private Stream<Keyspace> live() {
        return catalog.keyspaces().stream().filter(each -> each.state() != State.DELETED);
    }

    private static boolean hasClientNames(Keyspace keyspace) {
        return !keyspace.address().clientNames().isEmpty();
    }
}
