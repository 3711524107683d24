package dev.plinth.keyspaces.routing;

import static dev.plinth.keyspaces.catalog.Keyspace.State.ACTIVE;
import static dev.plinth.keyspaces.catalog.Keyspace.State.CREATING;
import static dev.plinth.keyspaces.routing.FakeKeyspaces.address;
import static dev.plinth.keyspaces.routing.FakeKeyspaces.keyspace;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.replica.Replica;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ConnectionRouterTest {
    private static final int FILES = 200;

    private final FakeKeyspaces keyspaces = new FakeKeyspaces();
    private final ConnectionRouter router = new ConnectionRouter(keyspaces, List.of(), FILES, 1000);

    private static final class Client implements RoutedConnection {
        final ClientInfo clientInfo;
        String state = "new";
        boolean isAdmitted = true;
        @Nullable Replica replica;

        Client(ClientInfo clientInfo) {
            this.clientInfo = clientInfo;
        }

        private void decided(String next) {
            assertThat(state).isIn("new", "waiting");
            state = next;
        }

        @Override
        public void serveMain() {
            decided("main");
        }

        @Override
        public void serve(Replica chosen) {
            decided("served");
            replica = chosen;
        }

        @Override
        public void refuse(ClientInfo same, Refusal why) {
            decided(why.label());
        }

        @Override
        public void waitForKeyspace() {
            decided("waiting");
        }

        @Override
        public boolean isAdmitted() {
            return isAdmitted;
        }

        @Override
        public void abort() {
            state = "cut";
        }
    }

    private Client connect(int port, String clientName) {
        Client client = new Client(new ClientInfo(port, "", clientName, false));
        router.addHandshaking(client);
        router.route(client, client.clientInfo);
        return client;
    }

    private Keyspace running(int id, String clientNames) {
        keyspaces.running.put((long) id, FakeKeyspaces.replica(id, null));
        return keyspace("k" + id, id, ACTIVE, address(id, "", clientNames));
    }

    @Test
    void connectionsThatHaveDoneNoWorkGiveWayBeforeAnyIsRefused() {
        keyspaces.set(Address.NONE, running(1, ""));
        Client working = connect(1, "");
        List<Client> idle = new ArrayList<>();
        for (int i = 0; i < FILES; i++) {
            idle.add(connect(1, ""));
            idle.getLast().isAdmitted = false;
        }

        assertThat(connect(1, "").state).isEqualTo("served");
        assertThat(List.of(working.state, idle.getFirst().state, idle.getLast().state))
                .containsExactly("served", "cut", "served");
        assertThat(router.isAtConnectionLimit(1)).isFalse();

        idle.forEach(each -> each.isAdmitted = true);
        assertThat(router.isAtConnectionLimit(1)).isTrue();
        assertThat(connect(1, "").state).isEqualTo(Refusal.TOO_MANY_CONNECTIONS.label());
    }

    @Test
    void clientWaitsBrieflyForAKeyspaceThatStarts() {
        keyspaces.set(Address.NONE, keyspace("k1", 1, CREATING, address(1, "", "")));
        Client patient = connect(1, "");
        Client late = connect(1, "");
        router.waitTimedOut(late);
        assertThat(List.of(patient.state, late.state)).containsExactly("waiting", "creating");

        keyspaces.set(Address.NONE, running(1, ""));
        router.review(_ -> true);
        router.waitTimedOut(patient);
        assertThat(List.of(patient.state, late.state)).containsExactly("served", "cut");

        keyspaces.running.clear();
        keyspaces.troubles.put(1L, "damaged");
        router.review(_ -> true);
        assertThat(patient.state).isEqualTo("cut");
        assertThat(connect(1, "").state).isEqualTo("not-running-here");
    }

    @Test
    void clientWaitsForAsLongAsItsReplicaIsOnItsWay() {
        keyspaces.set(Address.NONE, running(1, ""), running(2, ""));
        keyspaces.running.clear();
        keyspaces.starting.addAll(List.of(1L, 2L));
        List<Client> clients = List.of(connect(1, ""), connect(2, ""));
        clients.forEach(router::waitTimedOut);
        assertThat(clients).extracting(each -> each.state).containsOnly("waiting");

        var _ = running(1, "");
        keyspaces.starting.clear();
        clients.forEach(router::waitTimedOut);

        assertThat(clients)
                .extracting(each -> each.state)
                .containsExactly("served", "not-running-here");
    }

    @Test
    void reviewSkipsOtherKeyspacesOnlyWhileTheRulesStayTheSame() {
        keyspaces.set(Address.NONE, running(1, "a"), running(2, "b"));
        Client first = connect(1, "a");
        Client second = connect(2, "b");
        router.review(_ -> false);

        keyspaces.running.clear();
        router.review(id -> id == 1);
        assertThat(List.of(first.state, second.state)).containsExactly("cut", "served");

        keyspaces.set(Address.NONE, running(1, "a"), running(2, "other"));
        router.review(_ -> false);
        assertThat(second.state).isEqualTo("cut");
    }

    @Test
    void newReplicaOfAVoterServesOnlyOnceItVotes() {
        AtomicBoolean isLearner = new AtomicBoolean(true);
        keyspaces.set(Address.NONE, running(1, ""));
        keyspaces.running.put(1L, FakeKeyspaces.replica(1, null, isLearner::get));
        Client client = connect(1, "");
        assertThat(client.state).isEqualTo("waiting");
        assertThat(keyspaces.serves(1)).isFalse();

        isLearner.set(false);
        assertThat(keyspaces.serves(1)).isTrue();
        router.review(_ -> true);
        assertThat(client.state).isEqualTo("served");
    }

    @Test
    void greedyClientsLeaveRoomForOthersAndForFiles() {
        keyspaces.set(Address.NONE, running(1, ""), running(2, ""), running(3, ""));
        List<Client> all = new ArrayList<>();
        for (int i = 0; i < 3 * FILES; i++) {
            all.add(connect(1 + i % 2, ""));
            Client silent = new Client(new ClientInfo(0, "", "", false));
            router.addHandshaking(silent);
            all.add(silent);
        }
        assertThat(all).extracting(each -> each.state).contains("too-many-connections");
        assertThat(all.stream().filter(each -> !each.state.equals("cut")).count())
                .isLessThan(FILES - 3 * ConnectionQuotas.FILES_PER_KEYSPACE);
        assertThat(router.isAtConnectionLimit(3)).isFalse();
        assertThat(connect(3, "").state).isEqualTo("served");
        assertThat(connect(0, "").state).isEqualTo("main");
    }

    @Test
    void keyspaceIsFullExactlyWhileItsConnectionsAreRefused() {
        keyspaces.set(Address.NONE, running(1, ""));
        List<Client> served = new ArrayList<>();
        while (!router.isAtConnectionLimit(1)) {
            served.add(connect(1, ""));
            assertThat(served.getLast().state).isEqualTo("served");
        }
        assertThat(connect(1, "").state).isEqualTo("too-many-connections");
        served.forEach(router::remove);
        assertThat(router.isAtConnectionLimit(1)).isFalse();
        assertThat(connect(1, "").state).isEqualTo("served");
    }

    @Test
    void manyGreedyKeyspacesLeaveEqualSharesAndRoomForHandshakes() {
        ConnectionRouter large = new ConnectionRouter(keyspaces, List.of(), 1000, 1000);
        keyspaces.set(
                Address.NONE,
                IntStream.rangeClosed(1, 20)
                        .mapToObj(id -> running(id, ""))
                        .toArray(Keyspace[]::new));
        List<Client> all = new ArrayList<>();
        for (int port = 1; port <= 20; port++) {
            for (int i = 0; i < 400; i++) {
                all.add(new Client(new ClientInfo(port, "", "", false)));
                large.route(all.getLast(), all.getLast().clientInfo);
                if (all.getLast().replica == null) {
                    large.remove(all.getLast());
                }
            }
        }
        assertThat(large.connectionCount(20)).isGreaterThan(30);
        assertThat(all.stream().filter(each -> each.state.equals("served")).count())
                .isLessThan(1000 - 20 * ConnectionQuotas.FILES_PER_KEYSPACE);
        List<Client> ofMain =
                Stream.generate(() -> new Client(new ClientInfo(0, "", "", false)))
                        .limit(20)
                        .toList();
        ofMain.forEach(large::addHandshaking);
        ofMain.forEach(each -> large.route(each, each.clientInfo));
        assertThat(ofMain).extracting(each -> each.state).containsOnly("main");
    }

    @Test
    void disconnectCutsOnlyOneKeyspace() {
        keyspaces.set(Address.NONE, running(1, ""), running(2, ""));
        List<Client> all = List.of(connect(0, ""), connect(1, ""), connect(2, ""));
        router.disconnect(1);
        assertThat(all).extracting(each -> each.state).containsExactly("main", "cut", "served");
    }

    /** Keyspaces are restored, renamed and deleted, replicas crash, and reviews come late. */
    @ParameterizedTest
    @ValueSource(ints = {1, 2, 3})
    void noConnectionOutlivesItsRight(int seed) {
        Random random = new Random(seed);
        List<String> names = List.of("", "a", "b", "c");
        List<Keyspace.State> states = List.of(ACTIVE, ACTIVE, CREATING, Keyspace.State.DELETED);
        List<Client> open = new ArrayList<>();
        int served = 0;
        for (int step = 0; step < 1500; step++) {
            switch (random.nextInt(12)) {
                case 0 ->
                        keyspaces.set(
                                address(0, "", "c"),
                                Stream.of(1, 2, 3)
                                        .map(port ->
                                                keyspace(
                                                        "k" + port,
                                                        port + 3L * random.nextInt(2),
                                                        states.get(random.nextInt(4)),
                                                        address(
                                                                port,
                                                                "",
                                                                names.get(random.nextInt(3)))))
                                        .toArray(Keyspace[]::new));
                case 1, 2 -> running(1 + random.nextInt(6), "");
                case 3 -> keyspaces.running.remove(1L + random.nextInt(6));
                case 4 -> open.stream().findAny().ifPresent(router::waitTimedOut);
                case 5 -> {
                    router.review(_ -> true);
                    open.removeIf(each -> each.state.equals("cut"));
                    open.forEach(this::checkRight);
                    served += (int) open.stream().filter(each -> each.replica != null).count();
                }
                case 6 -> {
                    if (!open.isEmpty()) {
                        router.remove(open.remove(random.nextInt(open.size())));
                    }
                }
                default -> open.add(connect(random.nextInt(4), names.get(random.nextInt(4))));
            }
        }
        assertThat(served).isPositive();
        open.forEach(router::remove);
        for (long id = 1; id <= 6; id++) {
            assertThat(router.connectionCount(id)).isZero();
        }
    }

    private void checkRight(Client client) {
        RoutingDecision choice =
                new RoutingRules(keyspaces.catalog(), List.of()).choose(client.clientInfo);
        if (client.state.equals("main")) {
            assertThat(choice).isEqualTo(RoutingDecision.MAIN);
        } else if (client.replica != null) {
            Keyspace keyspace = ((RoutingDecision.ToKeyspace) choice).keyspace();
            assertThat(keyspace.state()).isEqualTo(ACTIVE);
            assertThat(client.replica).isSameAs(keyspaces.replica(keyspace.clusterId()));
        }
    }
}
