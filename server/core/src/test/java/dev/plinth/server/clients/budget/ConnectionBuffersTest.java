package dev.plinth.server.clients.budget;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.clients.budget.ConnectionPool.Port;
import dev.plinth.server.http2.ConnectionActivity;
import dev.plinth.server.http2.ConnectionMeter;
import dev.plinth.server.memory.MemoryPlan;
import dev.plinth.server.memory.StoreQuotas;
import dev.plinth.server.state.result.RefusedException;
import io.netty.channel.embedded.EmbeddedChannel;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

final class ConnectionBuffersTest {
    /** A connection whose socket is full holds about this much. */
    private static final long FULL_BYTES = 80 << 10;

    private final List<EmbeddedChannel> all = new ArrayList<>();
    private long leaseBytes;
    private MemoryBudget memory = budget(/* heapMiB= */ 88);

    private MemoryBudget budget(long heapMiB) {
        MemoryPlan plan = new MemoryPlan(heapMiB << 20);
        return new MemoryBudget(plan.budgetBytes(), plan, () -> leaseBytes, new StoreQuotas());
    }

    @AfterEach
    void allMemoryComesBack() {
        all.forEach(EmbeddedChannel::finishAndReleaseAll);
        assertThat(memory.buffers().usedBytes()).isZero();
        assertThat(memory.chargedBytes(MemoryBudget.Use.CALLS)).isZero();
    }

    private EmbeddedChannel holding(long bytes, Port port, boolean isAdmitted) {
        EmbeddedChannel connection = new EmbeddedChannel();
        all.add(connection);
        memory.buffers().add(connection, port);
        if (isAdmitted) {
            ConnectionActivity.of(connection).admit();
        }
        ConnectionMeter.include(connection, () -> bytes);
        connection.runPendingTasks();
        return connection;
    }

    private void flood(int connections, long bytes, boolean isAdmitted) {
        for (int i = 0; i < connections; i++) {
            var _ = holding(bytes, Port.CLIENTS, isAdmitted);
        }
    }

    private long openConnections() {
        return all.stream().filter(EmbeddedChannel::isOpen).count();
    }

    private void passASecond() {
        for (EmbeddedChannel connection : all) {
            connection.advanceTimeBy(1, TimeUnit.SECONDS);
            connection.runPendingTasks();
        }
    }

    @Test
    void buffersTakeThreeQuartersOfTheFreeRoom() {
        long fitting = memory.lasting().roomForWatchers() * 3 / 4 / FULL_BYTES;

        flood(400, FULL_BYTES, /* isAdmitted= */ true);

        assertThat(openConnections()).isEqualTo(fitting).isGreaterThan(200);
        assertThat(memory.refusals(MemoryBudget.Use.CALLS)).isEqualTo(400 - fitting);
    }

    @Test
    void clientsWithoutALoginLoseTheirConnectionsBeforeAUserOrAProbeThatHoldsMore() {
        EmbeddedChannel user = holding(4 << 20, Port.CLIENTS, /* isAdmitted= */ true);
        EmbeddedChannel probe = holding(1 << 20, Port.METRICS, /* isAdmitted= */ false);

        flood(400, FULL_BYTES, /* isAdmitted= */ false);

        assertThat(openConnections()).isLessThan(200);
        assertThat(user.isOpen()).isTrue();
        assertThat(probe.isOpen()).isTrue();
    }

    @Test
    void buffersGiveWayUntilOnlyTheirMinimumIsLeft() {
        flood(200, FULL_BYTES, /* isAdmitted= */ true);

        leaseBytes = memory.lasting().bytesMax();
        passASecond();

        assertThat(openConnections())
                .isEqualTo(MemoryPlan.CONNECTION_BUFFER_BYTES_MIN / FULL_BYTES);
    }

    @Test
    void largeMemberThatIsFullOfWatchersKeepsTheSlowConnectionsOf100ApiServers()
            throws RefusedException {
        memory = budget(/* heapMiB= */ 1012);
        memory.lasting().chargeWatcher(memory.lasting().roomForWatchers());

        flood(200, FULL_BYTES, /* isAdmitted= */ true);

        assertThat(openConnections()).isEqualTo(200);
        assertThat(memory.lasting().roomForLeasesAndSettings()).isPositive();
    }
}
