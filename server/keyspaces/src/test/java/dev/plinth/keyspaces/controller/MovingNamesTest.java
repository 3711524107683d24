package dev.plinth.keyspaces.controller;

import static java.util.Objects.requireNonNull;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.replica.Replica;
import dev.plinth.keyspaces.routing.ClientInfo;
import dev.plinth.keyspaces.routing.ConnectionRouter;
import dev.plinth.keyspaces.routing.Refusal;
import dev.plinth.keyspaces.routing.RoutedConnection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * An address moves from the main store to one keyspace and on to another. Once any member has led a
 * client to the next store, none may lead it to an earlier one.
 */
class MovingNamesTest {
    private static final Address MOVING = new Address(11, List.of("a.db"), List.of("api"));
    private static final List<ClientInfo> CLIENT_INFOS =
            List.of(
                    new ClientInfo(11, "", "api", false),
                    new ClientInfo(0, "a.db", "api", false),
                    new ClientInfo(0, "", "api", false));
    private static final List<String> STORES = List.of("main", "shop", "blog");
    private static final String NOWHERE = "nowhere";

    private static final class Run {
        final FakeCluster cluster;
        final FakeMember last;
        final Map<ClientInfo, Integer> reached = new HashMap<>();
        private final Map<FakeMember.Life, ConnectionRouter> routers = new HashMap<>();

        Run(long seed) {
            cluster = new FakeCluster(seed, 3);
            last = cluster.members.getLast();
            for (String name : List.of("shop", "blog")) {
                var _ = cluster.members.getFirst().control().create(name, Address.NONE, 0, null);
            }
            cluster.run(0);
            cluster.members.forEach(FakeMember::saveCheckpoint);
        }

        Keyspace keyspace(String name) {
            return requireNonNull(cluster.truth().catalog().byName(name));
        }

        /** Repeats the call until the catalog shows its effect, as an operator would. */
        void give(String name, Address address) {
            for (int attempt = 0; !keyspace(name).address().equals(address); attempt++) {
                assertTrue(attempt < 8);
                var _ =
                        cluster.members
                                .getFirst()
                                .control()
                                .update(name, keyspace(name).address(), address, 0);
                watch();
            }
        }

        void watch() {
            var _ = cluster.runUntil(this::check, 20);
        }

        private boolean check() {
            for (FakeMember member : cluster.members) {
                for (ClientInfo clientInfo : CLIENT_INFOS) {
                    String store = lead(member, clientInfo);
                    int rank = STORES.indexOf(store);
                    if (rank >= 0 && rank < reached.merge(clientInfo, rank, Math::max)) {
                        cluster.check(false, member.id + " leads " + clientInfo + " to " + store);
                    }
                }
            }
            return false;
        }

        String lead(FakeMember member, ClientInfo clientInfo) {
            FakeMember.Life life = member.life;
            if (life == null) {
                return NOWHERE;
            }
            ConnectionRouter router =
                    routers.computeIfAbsent(
                            life, _ -> new ConnectionRouter(life.state, List.of(), 1000, 1000));
            Client client = new Client(life);
            router.route(client, clientInfo);
            router.remove(client);
            return client.store;
        }

        void requireServedBy(String store) {
            for (FakeMember member : cluster.members) {
                CLIENT_INFOS.forEach(clientInfo -> assertEquals(store, lead(member, clientInfo)));
            }
        }
    }

    private static final class Client implements RoutedConnection {
        private final FakeMember.Life life;
        String store = NOWHERE;

        Client(FakeMember.Life life) {
            this.life = life;
        }

        @Override
        public void serveMain() {
            store = life.applied > life.announcement ? "main" : NOWHERE;
        }

        @Override
        public void serve(Replica replica) {
            store = requireNonNull(life.store.get(replica.clusterId())).name();
        }

        @Override
        public void refuse(ClientInfo clientInfo, Refusal why) {}

        @Override
        public void waitForKeyspace() {}

        @Override
        public boolean isAdmitted() {
            return true;
        }

        @Override
        public void abort() {}
    }

    static LongStream seeds() {
        return LongStream.rangeClosed(1, Long.getLong("plinth.keeper.seeds", 1));
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void noMemberLeadsToAnEarlierStore_despiteACrashAtEveryStep(long seed) {
        long steps = move(seed, Long.MAX_VALUE / 2);
        assertTrue(steps > 30, () -> "only " + steps + " steps");
        for (long step = 0; step < steps; step++) {
            var _ = move(seed, step);
        }
    }

    /** Returns the number of steps. */
    private static long move(long seed, long crashAfter) {
        Run run = new Run(seed);
        long first = run.cluster.steps;
        run.cluster.crashAt = first + crashAfter;
        run.cluster.lossPercent = seed % 2 == 0 ? 0 : 10;

        run.last.isCutOff = true;
        run.give("shop", MOVING);
        run.last.isCutOff = false;
        run.watch();
        run.watch();
        run.requireServedBy("shop");

        run.last.saveCheckpoint();
        run.last.isCutOff = true;
        run.give("shop", Address.NONE);
        run.give("blog", MOVING);
        run.last.isCutOff = false;
        run.watch();
        run.watch();
        run.requireServedBy("blog");

        // Its replicas start by what its database has, without the main store's log.
        run.last.isCutOff = true;
        run.last.restart();
        run.watch();
        return run.cluster.steps - first;
    }

    @Test
    void undeletedKeyspaceWaitsForAllMembersOnlyIfAnotherHasHadItsAddress() {
        Run run = new Run(1);
        FakeMember first = run.cluster.members.getFirst();
        run.give("blog", MOVING);
        long blog = run.keyspace("blog").clusterId();
        run.last.isCutOff = true;
        var _ = first.control().delete(blog, 600_000);
        run.cluster.run(5);
        var _ = first.control().undelete(blog);
        run.cluster.run(5);
        run.requireServedBy("blog");

        run.last.isCutOff = false;
        var _ = first.control().delete(blog, 600_000);
        run.cluster.run(5);
        var _ = first.control().update("shop", Address.NONE, MOVING, 0);
        run.cluster.run(5);
        run.requireServedBy("shop");
        run.reached.clear();
        run.last.isCutOff = true;
        run.give("shop", Address.NONE);
        var _ = first.control().undelete(blog);
        run.watch();
        run.last.isCutOff = false;
        run.watch();
        run.requireServedBy("blog");
    }

    @Test
    void sharedClientNameStaysWhereItLeads_andMovesOnlyWithAllMembers() {
        Run run = new Run(1);
        ClientInfo byCertificate = CLIENT_INFOS.getLast();
        FakeMember first = run.cluster.members.getFirst();
        run.give("shop", new Address(0, List.of(), List.of("api")));
        run.last.isCutOff = true;
        run.give("blog", MOVING);
        assertEquals("shop", run.lead(first, byCertificate));
        run.last.isCutOff = false;
        run.watch();

        run.last.isCutOff = true;
        run.give("shop", Address.NONE);
        assertEquals("blog", run.lead(first, CLIENT_INFOS.getFirst()));
        run.last.isCutOff = false;
        run.watch();
        run.requireServedBy("blog");
    }

    @Test
    void memberThatLacksTheCatalogLeadsNoNameToTheMainStore() {
        Run run = new Run(1);
        run.give("shop", MOVING);
        FakeMember etcd = new FakeMember(run.cluster, 9, run.last.up().view);
        etcd.start();
        run.cluster.run(0);
        etcd.up().applied = run.cluster.entries.size();
        run.last.installSnapshotOf(etcd);
        run.watch();
        assertFalse(run.last.store().isBehind());
        run.requireServedBy("shop");
    }
}
