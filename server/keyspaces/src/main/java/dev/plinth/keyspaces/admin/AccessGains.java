package dev.plinth.keyspaces.admin;

import dev.plinth.keyspaces.catalog.AccessPolicy;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.routing.ClientInfo;
import dev.plinth.keyspaces.routing.RoutingDecision;
import dev.plinth.keyspaces.routing.RoutingRules;
import dev.plinth.server.observability.SafeText;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * Compares the catalogs before and after a change, and says which clients have gained access to
 * which store. It asks the {@link RoutingRules}, so it also finds side effects on stores that the
 * command does not name. Only <i>client names</i>, the common names in certificates, restrict
 * access, because any client may choose any port or server name.
 */
final class AccessGains {
    static final String STRANGERS_TEXT = "Every client that no keyspace lists or has listed";

    private static final int NAMES_MAX = 20;

    /**
     * The client name that stands for all <i>strangers</i>: the clients that the catalog does not
     * know. It is empty, because no list can contain the empty name.
     */
    private static final String STRANGER = "";

    private final RoutingRules before;
    private final RoutingRules after;

    /** All client names that either catalog mentions. */
    private final Set<String> knownClientNames = new TreeSet<>();

    private final List<String> sentences = new ArrayList<>();

    private AccessGains(Catalog earlier, Catalog later) {
        before = new RoutingRules(earlier, /* memberUrls= */ List.of());
        after = new RoutingRules(later, /* memberUrls= */ List.of());
        for (Catalog catalog : List.of(earlier, later)) {
            knownClientNames.addAll(catalog.mainAddress().clientNames());
            knownClientNames.addAll(catalog.retiredNames().clientNames());
            catalog.keyspaces()
                    .forEach(each -> knownClientNames.addAll(each.address().clientNames()));
        }
    }

    /** Returns a sentence for the operator about each gain of access. */
    static List<String> between(Catalog earlier, Catalog later) {
        AccessGains gains = new AccessGains(earlier, later);
        gains.addForMain();
        for (Keyspace keyspace : later.keyspaces()) {
            // Skip deleted keyspaces, and the new one of a restore in progress.
            if (keyspace.equals(later.byName(keyspace.name()))) {
                gains.addForKeyspace(earlier, keyspace);
            }
        }
        if (later.policy().olderMembers() == AccessPolicy.OlderMembers.ALLOWED
                && earlier.policy().olderMembers() != AccessPolicy.OlderMembers.ALLOWED) {
            gains.sentences.add(
                    "Every client, including tenants, gains access to the main store at any member"
                            + " that runs etcd or Plinth up to 0.3.0. At one that runs 0.4.0, clients"
                            + " that no keyspace has listed do so once no keyspace has client names.");
        }
        return List.copyOf(gains.sentences);
    }

    private void addForMain() {
        addSentences(
                "the main store",
                knownClientNames,
                name -> reachesMainStore(after, name) && !reachesMainStore(before, name));
    }

    private static boolean reachesMainStore(RoutingRules rules, String clientName) {
        return rules.choose(
                        new ClientInfo(
                                /* port= */ 0,
                                /* serverName= */ "",
                                clientName,
                                /* isPlainUnixSocket= */ false))
                .equals(RoutingDecision.MAIN);
    }

    private void addForKeyspace(Catalog earlier, Keyspace keyspace) {
        Keyspace former = earlier.byName(keyspace.name());
        List<String> listed = keyspace.address().clientNames();
        addSentences(
                "keyspace " + keyspace.name(),
                listed.isEmpty() ? knownClientNames : new TreeSet<>(listed),
                name ->
                        after.admits(keyspace, name)
                                && (former == null || !before.admits(former, name)));
    }

    private void addSentences(String store, Set<String> candidates, Predicate<String> gainsAccess) {
        if (gainsAccess.test(STRANGER)) {
            sentences.add(STRANGERS_TEXT + " gains access to " + store + ".");
        }
        // The sentence about strangers already covers the names that no keyspace has ever listed.
        List<String> names =
                candidates.stream()
                        .filter(gainsAccess)
                        .filter(name -> !gainsAccess.test(STRANGER) || before.isTenant(name))
                        .toList();
        if (!names.isEmpty()) {
            int more = names.size() - NAMES_MAX;
            sentences.add(
                    (names.size() == 1 ? "Client name %s%s gains" : "Client names %s%s gain")
                                    .formatted(
                                            names.stream()
                                                    .limit(NAMES_MAX)
                                                    .map(SafeText::of)
                                                    .collect(Collectors.joining(", ")),
                                            more > 0 ? " and " + more + " more" : "")
                            + " access to "
                            + store
                            + ".");
        }
    }
}
