package dev.plinth.server.clients.budget;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.clients.budget.ConnectionPool.Port;
import dev.plinth.server.http2.ConnectionActivity;
import dev.plinth.server.memory.MemoryPlan;
import dev.plinth.server.memory.StoreQuotas;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

final class ConnectionPoolTest {
    private static final MemoryPlan PLAN = new MemoryPlan(88 << 20);
    private static final long ROOM_BYTES = PLAN.sharedBytes() - MemoryPlan.REQUEST_BYTES_MIN;
    private static final long BYTES = MemoryPlan.connectionBytes(/* hasTls= */ true);

    private long leaseBytes;
    private MemoryBudget memory = budget(PLAN);
    private final List<Connection> all = new ArrayList<>();

    private final class Connection {
        final ConnectionActivity activity = new ConnectionActivity();
        final ConnectionPool.Entry entry;
        boolean isOpen = true;

        Connection(Port port) {
            entry =
                    memory.connections()
                            .add(port, /* hasTls= */ true, activity, () -> isOpen = false);
            all.add(this);
        }
    }

    private MemoryBudget budget(MemoryPlan plan) {
        return new MemoryBudget(plan.budgetBytes(), plan, () -> leaseBytes, new StoreQuotas());
    }

    @AfterEach
    void allMemoryComesBack() {
        all.forEach(each -> each.entry.remove());
        assertThat(memory.connections().usedBytes()).isZero();
    }

    private Connection silent() {
        return new Connection(Port.CLIENTS);
    }

    private Connection withoutLogin() {
        Connection connection = silent();
        connection.activity.countRequest();
        return connection;
    }

    private Connection watching() {
        Connection connection = withoutLogin();
        connection.activity.admit();
        return connection;
    }

    private Connection idleAfterOneCall() {
        Connection connection = watching();
        connection.activity.markIdle();
        return connection;
    }

    private static List<Connection> many(int count, Supplier<Connection> kind) {
        return Stream.generate(kind).limit(count).toList();
    }

    private long openBytes() {
        return BYTES * all.stream().filter(each -> each.isOpen).count();
    }

    @Test
    void floodClosesOnlyTheOldestOfItsOwnKind() {
        List<Connection> others =
                List.of(
                        watching(),
                        idleAfterOneCall(),
                        withoutLogin(),
                        new Connection(Port.PEERS),
                        new Connection(Port.METRICS));

        List<Connection> flood = many(5000, this::silent);

        assertThat(others).allMatch(each -> each.isOpen);
        assertThat(flood.subList(0, 4000)).noneMatch(each -> each.isOpen);
        assertThat(flood.subList(4400, 5000)).allMatch(each -> each.isOpen);
    }

    @Test
    void requestsWithoutALoginCloseNeitherUsersNorNewConnections() {
        List<Connection> others = List.of(idleAfterOneCall(), silent());

        var _ = many(5000, this::withoutLogin);

        assertThat(others).allMatch(each -> each.isOpen);
        assertThat(openBytes()).isLessThan(ROOM_BYTES / 2);
    }

    @Test
    void provisionalConnectionsGiveWayUntilOnlyTheirMinimumIsLeft() {
        var _ = many(5000, this::silent);

        while (memory.lasting().roomForLeasesAndSettings() > 0) {
            leaseBytes += memory.lasting().roomForLeasesAndSettings();
            memory.secondPassed();
        }

        assertThat(openBytes())
                .isBetween(
                        MemoryPlan.NEW_CONNECTION_BYTES - BYTES, MemoryPlan.NEW_CONNECTION_BYTES);
        assertThat(watching().isOpen).isTrue();
    }

    @Test
    void newConnectionsAreServedAndCountedWhenOthersHaveFilledTheSharedMemory() {
        leaseBytes = ROOM_BYTES;

        assertThat(many(5000, this::watching).getLast().isOpen).isTrue();

        assertThat(leaseBytes + openBytes() + memory.callBytesMax())
                .isLessThanOrEqualTo(PLAN.sharedBytes());
    }

    @Test
    void idleConnectionsWithTheFewestCallsGiveWayAtHalfOfTheRoom() {
        Connection watcher = watching();
        Connection regular = watching();
        regular.activity.countRequest();
        regular.activity.markIdle();

        List<Connection> flood = many(5000, this::idleAfterOneCall);

        assertThat(List.of(watcher, regular, flood.getLast())).allMatch(each -> each.isOpen);
        assertThat(openBytes()).isBetween(ROOM_BYTES / 2 - BYTES, ROOM_BYTES / 2);
    }

    @Test
    void busyConnectionsThatAreEstablishedAreNeverClosed() {
        List<Connection> established = many((int) (ROOM_BYTES / 2 / BYTES), this::watching);

        assertThat(many(5000, this::watching).getLast().isOpen).isTrue();

        assertThat(established).allMatch(each -> each.isOpen);
        assertThat(openBytes()).isLessThan(ROOM_BYTES * 3 / 4);
    }

    @Test
    void fileDescriptorsAreLeftForANewConnection() {
        memory.connections().limitCount(100);

        var _ = many(200, this::watching);
        var _ = many(200, this::silent);

        assertThat(openBytes()).isEqualTo(99 * BYTES);
        assertThat(all.getLast().isOpen).isTrue();
    }

    /** They connect all at once, and each connection has a watch stream and a unary call. */
    @Test
    void memberWith4GiBHasRoomFor100ApiServers() throws Exception {
        memory = budget(new MemoryPlan(1012L << 20));

        for (Connection connection : many(100 * 100, this::silent)) {
            connection.activity.countRequest();
            connection.activity.admit();
            memory.openCalls().charge(OpenCallMemory.Kind.STREAM, OpenCallMemory.USUAL_BYTES);
            memory.lasting().chargeWatcher(1024);
            var _ = memory.openCalls().chargeUsual();
            memory.secondPassed();
        }
        List<Connection> servers = List.copyOf(all);
        var _ = many(30_000, this::silent);

        assertThat(servers).allMatch(each -> each.isOpen);
        assertThat(memory.callBytesMax()).isGreaterThan(100 * (3L << 20) / 2);
    }
}
