package dev.plinth.keyspaces.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.keyspaces.catalog.AccessPolicy;
import dev.plinth.keyspaces.catalog.AccessPolicy.Decision;
import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.CatalogChange;
import dev.plinth.keyspaces.catalog.CatalogStore;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.catalog.Keyspace.State;
import dev.plinth.keyspaces.catalog.MemoryRows;
import dev.plinth.keyspaces.controller.ControllerEvents;
import dev.plinth.keyspaces.routing.ClientInfo;
import dev.plinth.keyspaces.routing.RoutingDecision;
import dev.plinth.keyspaces.routing.RoutingRules;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.result.RefusedException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Runs random commands, expiries, restarts and restores on a real catalog. After each step it tries
 * every certificate at every port and server name, also by the rules of release 0.4.0 while a
 * member may still run that. {@code -Dplinth.access.seeds} sets the number of histories.
 */
class AccessHistoryTest {
    private static final int SEEDS = Integer.getInteger("plinth.access.seeds", 150);
    private static final int STEPS = 80;
    private static final String STRANGER = "stranger";
    private static final List<String> KEYSPACES = List.of("shop", "blog", "events");
    private static final List<String> CLIENTS = List.of("alice", "bob", "carol");
    private static final List<String> HOSTS = List.of("", "x.test", "y.test");
    private static final int PORTS = 3;

    /** What release 0.4.0 did. */
    enum Bug {
        RELEASES_EVERY_RECORD,
        OPENS_WITH_THE_LAST_NAME,
        IGNORES_THE_POLICY
    }

    private record Access(String client, String store) {}

    @Test
    void onlyACommandWidensAccess_andItSaysWhoGainsWhat() throws IOException {
        int gains = 0;
        int releases = 0;
        for (int seed = 0; seed < SEEDS; seed++) {
            History history = new History(seed, null);
            history.run();
            gains += history.gains;
            releases += history.releases;
        }
        assertThat(gains).isGreaterThan(SEEDS);
        assertThat(releases).isGreaterThan(SEEDS);
    }

    @ParameterizedTest
    @EnumSource
    void plantedBugIsFound(Bug bug) {
        assertThatThrownBy(
                        () -> {
                            for (int seed = 0; seed < 1000; seed++) {
                                new History(seed, bug).run();
                            }
                        })
                .isInstanceOf(AssertionError.class)
                .satisfies(found ->
                        System.out.println(
                                bug + ": " + found.toString().lines().findFirst().orElse("")));
    }

    private static final class History {
        private final int seed;
        private final @Nullable Bug bug;
        private final SplittableRandom random;
        private final MemoryRows rows = new MemoryRows(Map.of());
        private final TreeMap<Long, ClusterMember> members = new TreeMap<>();
        private final List<Object> steps = new ArrayList<>();
        private CatalogStore store;
        private boolean hasOldMember;
        private long lastId = 10;
        int gains;
        int releases;

        History(int seed, @Nullable Bug bug) throws IOException {
            this.seed = seed;
            this.bug = bug;
            random = new SplittableRandom(seed);
            hasOldMember = seed % 3 == 0;
            join();
            store = open();
        }

        private void join() {
            members.put(++lastId, new ClusterMember(lastId, "m", List.of(), List.of(), false));
        }

        private CatalogStore open() throws IOException {
            CatalogStore opened =
                    new CatalogStore(
                            rows,
                            1,
                            () -> new ClusterView(members, Set.of(), null, null),
                            new ControllerEvents());
            opened.load();
            return opened;
        }

        void run() throws IOException {
            for (int step = 0; step < STEPS; step++) {
                Catalog before = store.catalog();
                try {
                    if (random.nextInt(5) < 2) {
                        boolean asksToOpen = command();
                        checkCommand(before, asksToOpen);
                    } else {
                        event();
                        checkEvent(before);
                    }
                } catch (RefusedException _) {
                    check(before.equals(store.catalog()), "a refused change has an effect");
                }
            }
        }

        /** Returns whether the operator has asked for a store that admits strangers. */
        private boolean command() throws RefusedException {
            Catalog now = store.catalog();
            String name = pick(KEYSPACES);
            Keyspace live = now.byName(name);
            Keyspace any = now.keyspaces().isEmpty() ? null : pick(now.keyspaces());
            int kind = random.nextInt(8);
            if (kind == 0) {
                Address names = new Address(0, List.of(), some(CLIENTS));
                if (now.keyspaces().stream().noneMatch(each -> shadows(names, each.address()))) {
                    apply(new CatalogChange.Update(Catalog.MAIN, now.mainAddress(), names, 0));
                }
                return false;
            }
            if (kind == 1) {
                Decision decision = pick(List.of(Decision.values()));
                if (!hasOldMember || !decision.restricts()) {
                    apply(new CatalogChange.Decide(decision));
                }
                return !decision.restricts();
            }
            if (kind == 2 && any != null && !shadows(now.mainAddress(), any.address())) {
                apply(new CatalogChange.Undelete(any.clusterId()));
                return any.address().clientNames().isEmpty();
            }
            if (live == null) {
                Address address = address();
                apply(
                        new CatalogChange.Create(
                                name, ++lastId, address, 0, members.firstKey(), 0, 0));
                return address.clientNames().isEmpty();
            }
            if (kind == 3) {
                apply(
                        new CatalogChange.Create(
                                name,
                                ++lastId,
                                Address.NONE,
                                0,
                                members.firstKey(),
                                live.clusterId(),
                                1));
                return false;
            }
            if (kind < 6) {
                apply(new CatalogChange.Delete(live.clusterId(), 1, false));
                return false;
            }
            Address address = address();
            boolean admitsAll = random.nextBoolean();
            if (bug != Bug.OPENS_WITH_THE_LAST_NAME) {
                new OpeningRules(
                                now, admitsAll ? List.of(Decision.ADMIT_ALL) : List.of(), List.of())
                        .checkKeyspace(live, address);
            }
            apply(new CatalogChange.Update(name, live.address(), address, 0));
            return admitsAll && address.clientNames().isEmpty();
        }

        /** {@link AddressRules} refuses this. */
        private static boolean shadows(Address main, Address keyspace) {
            return main.clientNames().stream()
                    .anyMatch(name -> AddressRules.isReachedByClientNameAlone(name, keyspace));
        }

        private Address address() {
            while (true) {
                String host = random.nextBoolean() ? "" : pick(HOSTS);
                Address address =
                        new Address(
                                random.nextBoolean() ? 0 : random.nextInt(PORTS),
                                host.isEmpty() ? List.of() : List.of(host),
                                some(CLIENTS));
                if (!address.equals(Address.NONE)
                        && !shadows(store.catalog().mainAddress(), address)) {
                    return address;
                }
            }
        }

        /** What the members do by themselves, and what happens to them. */
        private void event() throws RefusedException, IOException {
            Catalog now = store.catalog();
            switch (random.nextInt(16)) {
                case 0 -> store = open();
                case 1 -> {
                    join();
                    members.pollFirstEntry();
                }
                case 2 -> hasOldMember &= random.nextInt(4) > 0;
                case 3, 4 -> {
                    if (!hasOldMember && now.access().awaitsUpgrade()) {
                        apply(new CatalogChange.Decide(Decision.REFUSE_OLDER_MEMBERS));
                    }
                }
                case 5 -> {
                    if (random.nextInt(8) == 0) {
                        store.markAllAsOrphans();
                    }
                }
                default -> {
                    if (!now.keyspaces().isEmpty()) {
                        tend(pick(now.keyspaces()));
                    }
                }
            }
        }

        private void tend(Keyspace keyspace) throws RefusedException {
            long id = keyspace.clusterId();
            if (keyspace.state() == State.CREATING) {
                apply(
                        random.nextInt(4) == 0
                                ? new CatalogChange.Delete(id, 1, true)
                                : new CatalogChange.Activate(id, 0));
            } else if (!keyspace.isExpired()) {
                apply(new CatalogChange.Expire(id, keyspace.keepUntilMillis()));
            } else if (bug == Bug.RELEASES_EVERY_RECORD
                    || !store.catalog().access().needsRecordOf(keyspace)) {
                Catalog before = store.catalog();
                apply(new CatalogChange.FilesDeleted(id, members.firstKey()));
                releases++;
                for (String client : CLIENTS) {
                    ClientInfo clientInfo = new ClientInfo(0, "", client, false);
                    String after = store(rules(store.catalog()).choose(clientInfo));
                    check(
                            after == null || after.equals(store(rules(before).choose(clientInfo))),
                            client + " has moved to " + after);
                }
            }
        }

        private void apply(CatalogChange change) throws RefusedException {
            store.apply(store.encode(change));
            steps.add(change);
        }

        private void checkEvent(Catalog before) {
            Set<Access> gained = gained(before, store.catalog());
            gained.addAll(gainedAtOldMember(before));
            check(gained.isEmpty(), "without a command, " + gained);
        }

        private void checkCommand(Catalog before, boolean asksToOpen) {
            Catalog after = store.catalog();
            List<String> said = AccessGains.between(before, after);
            Set<Access> gained = gained(before, after);
            gains += gained.size();
            for (Access access : gained) {
                boolean isNamed =
                        said.stream()
                                .anyMatch(line ->
                                        line.contains(access.client()) && isOf(line, access));
                boolean isStranger =
                        !rules(before).isTenant(access.client())
                                || before.byName(access.store()) == null;
                boolean isCovered =
                        isStranger
                                && said.stream()
                                        .anyMatch(line ->
                                                line.startsWith(AccessGains.STRANGERS_TEXT)
                                                        && isOf(line, access));
                check(isNamed || isCovered, access + " is missing in " + said);
                check(
                        asksToOpen || !access.client().equals(STRANGER),
                        "nobody has asked for " + access);
            }
            if (before.policy().olderMembers() == after.policy().olderMembers()) {
                check(gained.isEmpty() == said.isEmpty(), said + " for " + gained);
            }
            Access mainForAll = new Access(STRANGER, Catalog.MAIN);
            check(
                    steps.isEmpty()
                            || steps.getLast() instanceof CatalogChange.Decide
                            || !(gained.contains(mainForAll)
                                    || gainedAtOldMember(before).contains(mainForAll)),
                    "a change of names has opened the main store");
        }

        private static boolean isOf(String sentence, Access access) {
            return sentence.endsWith(
                    access.store().equals(Catalog.MAIN) ? "the main store." : access.store() + ".");
        }

        /** An operator who opens the main store, or allows older members, has accepted the rest. */
        private Set<Access> gainedAtOldMember(Catalog before) {
            return hasOldMember && before.policy().equals(AccessPolicy.NONE)
                    ? gained(before, store.catalog().with(AccessPolicy.NONE))
                    : Set.of();
        }

        private Set<Access> gained(Catalog before, Catalog after) {
            Set<Access> gained = admitted(after);
            gained.removeAll(admitted(before));
            return gained;
        }

        private Set<Access> admitted(Catalog catalog) {
            RoutingRules rules = rules(catalog);
            Set<Access> all = new HashSet<>();
            List<String> clients = new ArrayList<>(CLIENTS);
            clients.add(STRANGER);
            for (String client : clients) {
                for (int port = 0; port < PORTS; port++) {
                    for (String host : port == 0 ? HOSTS : List.of("")) {
                        String store =
                                store(rules.choose(new ClientInfo(port, host, client, false)));
                        if (store != null) {
                            all.add(new Access(client, store));
                        }
                    }
                }
            }
            return all;
        }

        private RoutingRules rules(Catalog catalog) {
            return new RoutingRules(
                    bug == Bug.IGNORES_THE_POLICY ? catalog.with(AccessPolicy.NONE) : catalog,
                    List.of());
        }

        private static @Nullable String store(RoutingDecision choice) {
            return switch (choice) {
                case RoutingDecision.Main _ -> Catalog.MAIN;
                case RoutingDecision.ToKeyspace(Keyspace keyspace) ->
                        keyspace.state() == State.DELETED ? null : keyspace.name();
                case RoutingDecision.Refused _ -> null;
            };
        }

        private void check(boolean holds, String violation) {
            if (!holds) {
                throw new AssertionError("seed " + seed + ": " + violation + "\nafter " + steps);
            }
        }

        private <T> T pick(List<T> all) {
            return all.get(random.nextInt(all.size()));
        }

        private List<String> some(List<String> all) {
            return all.stream().filter(_ -> random.nextInt(4) == 0).toList();
        }
    }
}
