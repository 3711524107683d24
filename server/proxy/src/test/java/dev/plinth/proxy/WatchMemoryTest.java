package dev.plinth.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.proxy.PlayedWatches.Line;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.clients.budget.Reservation;
import dev.plinth.server.observability.Metrics;
import io.grpc.Server;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class WatchMemoryTest {
    private static final int ALL = 1_000;
    private static final int BUDGET = 3 << 20;
    private static final int PART = BUDGET / 10;

    private final ClusterDouble wires = new ClusterDouble();
    private final PlayedWatches cluster = new PlayedWatches();
    private final MemoryBudget memory = new MemoryBudget(BUDGET);
    private final List<Runnable> delayedTasks = new ArrayList<>();
    private Server proxy;

    @BeforeEach
    void startProxy() throws IOException {
        TaskScheduler scheduler =
                (nanos, task) -> {
                    if (nanos == 0) {
                        wires.scheduler().schedule(nanos, task);
                    } else {
                        delayedTasks.add(task);
                    }
                };
        proxy =
                wires.start(
                        "proxy",
                        new WatchProxy(
                                wires.cluster(cluster),
                                new KeyNamespace(ByteString.EMPTY),
                                new ProxyMetrics(new Metrics()),
                                memory,
                                scheduler));
    }

    @AfterEach
    void allMemoryComesBack() {
        wires.close();
        assertThat(memory.takenFromPoolsBytes()).isZero();
        assertThat(memory.chargedBytes(Use.READS)).isZero();
        assertThat(memory.chargedBytes(Use.WATCHES)).isZero();
    }

    private static List<WatchCreateRequest> creations(Line line) {
        return line.requests().stream()
                .filter(WatchRequest::hasCreateRequest)
                .map(WatchRequest::getCreateRequest)
                .toList();
    }

    private WatchingClient watching(String key, int messages) {
        WatchingClient client = new WatchingClient(wires.client(proxy, "ann"), messages);
        client.watch(key, 0);
        wires.settle();
        cluster.line().created(5, creations(cluster.line()).getLast().getWatchId());
        wires.settle();
        assertThat(client.heard()).containsExactly("0@5 created");
        return client;
    }

    private void send(Line line, long id, long revision, int parts) {
        for (int i = 1; i <= parts; i++) {
            line.changedTo(PART, revision, id, /* isFragment= */ i < parts);
            wires.settle();
            assertThat(memory.takenFromPoolsBytes()).isLessThanOrEqualTo(BUDGET);
        }
    }

    /** Confirms the only watch of the newest stream, which must resume at this revision. */
    private Line resumedAt(long revision) {
        Line line = cluster.line();
        assertThat(creations(line))
                .extracting(WatchCreateRequest::getStartRevision)
                .containsExactly(revision);
        line.created(9, 1);
        wires.settle();
        return line;
    }

    private Reservation otherResponse(long bytes) {
        Reservation other = new Reservation(memory, Use.READS);
        assertThat(other.tryAcquire(bytes)).isTrue();
        return other;
    }

    private static void assertCancelled(WatchingClient client, long compactRevision) {
        assertThat(client.heard())
                .singleElement()
                .asString()
                .contains("canceled", "memory budget exceeded")
                .endsWith("compacted " + compactRevision);
    }

    @Test
    void aRevisionThatCanNeverFitCancelsOnlyItsWatchers() {
        WatchingClient concerned = watching("k", ALL);
        WatchingClient other = watching("other", ALL);
        Line line = cluster.line();
        assertThat(creations(line)).allMatch(WatchCreateRequest::getFragment);
        send(line, 1, 8, 30);
        assertCancelled(concerned, 9);
        line.changed(9, 2, 9);
        wires.settle();
        assertThat(other.heard()).containsExactly("0@9 9");
        assertThat(cluster.lines()).hasSize(1);
        assertThat(memory.takenFromPoolsBytes()).isZero();
    }

    @Test
    void aRevisionThatDoesNotFitNowWaitsAndArrivesWhole() {
        WatchingClient client = watching("k", ALL);
        watching("other", ALL);
        try (Reservation _ = otherResponse(BUDGET * 8 / 10)) {
            send(cluster.line(), 1, 6, 9);
            assertThat(client.heard()).isEmpty();
            assertThat(memory.waitingCalls()).isOne();
        }
        wires.settle();
        send(resumedAt(6), 1, 6, 9);
        assertThat(client.heard()).containsExactly("0@6" + " 6".repeat(9));
        assertThat(memory.takenFromPoolsBytes()).isZero();
    }

    @Test
    void oneMessageThatCanNeverFitCancelsOnlyItsWatchers() {
        WatchingClient concerned = watching("k", ALL);
        WatchingClient other = watching("other", ALL);
        cluster.line().changedTo(2 * BUDGET, 6, 1, /* isFragment= */ false);
        wires.settle();
        assertThat(cluster.lines()).hasSize(3);
        for (Line line : cluster.lines().subList(1, 3)) {
            WatchCreateRequest creation = creations(line).getFirst();
            assertThat(creation.getStartRevision()).isEqualTo(6);
            line.created(7, 1);
            wires.settle();
            boolean isConcerned = creation.getKey().toStringUtf8().equals("k");
            line.changedTo(isConcerned ? 2 * BUDGET : 1, isConcerned ? 6 : 7, 1, false);
            wires.settle();
        }
        assertCancelled(concerned, 7);
        assertThat(other.heard()).containsExactly("0@7 7");
        assertThat(cluster.lines()).hasSize(3);
    }

    @Test
    void aFullPoolDoesNotDelayShortEvents() {
        WatchingClient client = watching("k", ALL);
        try (Reservation _ = otherResponse(memory.callBytesMax())) {
            cluster.line().changedTo(20_000, 6, 1, /* isFragment= */ false);
            wires.settle();
            assertThat(client.heard()).containsExactly("0@6 6");
        }
    }

    @Test
    void eachClientsCopyIsChargedAndThoseWithoutRoomGetTheirsLater() {
        List<WatchingClient> clients = new ArrayList<>();
        for (int i = 0; i < 3; i++) {
            // It takes the creation and one more response, and is not ready after that.
            clients.add(watching("k", 2));
        }
        send(cluster.line(), 1, 6, 4);
        assertThat(clients).map(client -> client.heard().size()).containsExactly(1, 0, 1);
        assertThat(memory.takenFromPoolsBytes()).isGreaterThan(8 * PART);
        assertThat(memory.waitingCalls()).isOne();

        clients.getFirst().take(ALL);
        clients.getLast().take(ALL);
        wires.settle();
        send(resumedAt(6), 1, 6, 4);
        assertThat(clients.get(1).heard()).containsExactly("0@6 6 6 6 6");
    }

    @Test
    void aSlowClientKeepsNoStreamOpenWithoutMemoryForItsWindow() {
        WatchingClient slow = watching("k", 1);
        cluster.line().changed(6, 1, 6);
        wires.settle();
        Line own = resumedAt(6);
        assertThat(own.requests().getLast().hasCancelRequest()).isTrue();

        slow.take(ALL);
        wires.settle();
        assertThat(cluster.lines()).hasSize(3);
        resumedAt(6).changed(9, 1, 6, 9);
        wires.settle();
        assertThat(slow.heard()).containsExactly("0@9 6 9");
    }

    @Test
    void memoryForEventsThatDoNotComeIsGivenBack() {
        watching("k", ALL);
        try (Reservation _ = otherResponse(BUDGET * 8 / 10)) {
            send(cluster.line(), 1, 6, 9);
        }
        wires.settle();
        resumedAt(6);
        assertThat(memory.takenFromPoolsBytes()).isPositive();
        List.copyOf(delayedTasks).forEach(Runnable::run);
        assertThat(memory.takenFromPoolsBytes()).isZero();
    }

    @Test
    void aWatcherWhoseMemoryNeverComesIsCancelled() {
        WatchingClient client = watching("k", ALL);
        try (Reservation _ = otherResponse(BUDGET * 8 / 10)) {
            send(cluster.line(), 1, 6, 9);
            for (int second = 0; second < 30; second++) {
                memory.secondPassed();
            }
            wires.settle();
        }
        assertCancelled(client, 7);
    }
}
