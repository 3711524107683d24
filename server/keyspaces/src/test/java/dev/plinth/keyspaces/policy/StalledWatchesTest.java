package dev.plinth.keyspaces.policy;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.keyspaces.memory.OvercommitPool;
import dev.plinth.mvcc.watch.SomeEvents;
import dev.plinth.mvcc.watch.WatchEvents;
import dev.plinth.server.clients.api.ServiceSurroundings;
import dev.plinth.server.clients.budget.ConnectionBacklog;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.clients.call.Client;
import dev.plinth.server.clients.call.FakeCall;
import dev.plinth.server.clients.policy.WatchLimiter;
import dev.plinth.server.http2.ConnectionActivity;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.rpc.Headers;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Many watch streams that ask for history, and do not read it. */
final class StalledWatchesTest {
    private static final int BUDGET_BYTES = 8 << 20;
    private static final int VALUE_BYTES = 500_000;
    private static final int STREAMS = 40;

    private final MemoryBudget memory = new MemoryBudget(BUDGET_BYTES);
    private final ArrayDeque<Runnable> pool = new ArrayDeque<>();
    private final List<FakeCall> calls = new ArrayList<>();
    @TempDir private Path folder;
    private ServiceSurroundings around;
    private Call.Handler handler;

    @BeforeEach
    void start() {
        around = new ServiceSurroundings(folder, memory, pool::add);
        handler = around.newWatchHandler();
    }

    @AfterEach
    void allMemoryComesBack() {
        calls.forEach(FakeCall::cancel);
        around.serveWatches(pool);
        around.close();
        assertThat(memory.chargedBytes(Use.WATCHES)).isZero();
    }

    private void becomeKeyspace() {
        becomeKeyspace(/* overcommitBytes= */ Long.MAX_VALUE);
    }

    private void becomeKeyspace(long overcommitBytes) {
        Tenants.limit(around, new OvercommitPool(overcommitBytes, _ -> {}).open(() -> {}));
        handler = around.newWatchHandler();
    }

    /** The stream stalls once it has got its only event. */
    private FakeCall watch(int valueBytes) {
        return watch(valueBytes, Client.local(FakeCall.ORIGIN, null));
    }

    private FakeCall watch(int valueBytes, Client client) {
        ByteString key = ByteString.copyFromUtf8("k" + calls.size());
        around.put(key.toByteArray(), valueBytes);
        return watch(WatchCreateRequest.newBuilder().setKey(key), valueBytes, client);
    }

    private FakeCall watch(WatchCreateRequest.Builder create, int valueBytes, Client client) {
        FakeCall call = new FakeCall(WatchGrpc.getWatchMethod(), Headers.NONE, client);
        calls.add(call);
        call.receiver = response -> call.isReady = response.size() < valueBytes;
        create.setStartRevision(around.store.currentRevision());
        call.start(
                handler, WatchRequest.newBuilder().setCreateRequest(create).build().toByteArray());
        around.serveWatches(pool);
        return call;
    }

    private List<FakeCall> stalled() {
        return calls.stream().filter(call -> !call.isReady).toList();
    }

    private void flood() {
        for (int i = 0; i < STREAMS; i++) {
            var _ = watch(VALUE_BYTES);
        }
    }

    @Test
    void keyspaceHoldsALimitedAmountAndGoesOnWhenItIsRead() {
        becomeKeyspace();
        flood();
        assertThat(watch(1000).sent).as("short events pass").isEqualTo(2);
        readAll();
    }

    @Test
    void frozenConnectionLeavesTheReserveToOthers() {
        becomeKeyspace();
        Client frozen =
                Client.ofConnection(
                        new InetSocketAddress(InetAddress.getLoopbackAddress(), 1),
                        null,
                        false,
                        new ConnectionActivity());
        for (int i = 0; i < STREAMS; i++) {
            var _ = watch(VALUE_BYTES, frozen);
        }
        assertThat(watch(VALUE_BYTES).sent).isEqualTo(2);
        readAll();
    }

    @Test
    void streamThatReadsPassesFrozenConnectionsThatHoldTheReserve() {
        becomeKeyspace(VALUE_BYTES);
        while (memory.chargedBytes(Use.WATCHES) <= BUDGET_BYTES / 2) {
            var _ = watch(VALUE_BYTES);
        }
        FakeCall reading = watch(VALUE_BYTES);
        pass(4);
        assertThat(reading.sent).isEqualTo(1);
        pass(1);
        assertThat(reading.sent).isEqualTo(2);

        read(reading);
        assertThat(watch(VALUE_BYTES).sent).as("the next does not wait again").isEqualTo(2);
        assertThat(watch(VALUE_BYTES).sent).as("the loans have their limit").isEqualTo(1);
        readAll();
    }

    @Test
    void slowStreamsThatKeepReadingBorrowNothing() {
        becomeKeyspace(BUDGET_BYTES);
        flood();
        int usual = stalled().size();
        for (int i = 0; i < 3; i++) {
            pass(4);
            assertThat(stalled()).hasSize(usual);
            read(stalled().getFirst());
        }
        readAll();
    }

    private void pass(int seconds) {
        for (int i = 0; i < seconds; i++) {
            memory.secondPassed();
            around.serveWatches(pool);
        }
    }

    private void readAll() {
        while (!stalled().isEmpty()) {
            assertThat(stalled().size() * VALUE_BYTES).isLessThan(BUDGET_BYTES);
            read(stalled().getFirst());
        }
        assertThat(calls).allMatch(call -> call.sent == 2);
    }

    private void read(FakeCall call) {
        call.isReady = true;
        call.listener.onReady();
        around.serveWatches(pool);
    }

    @Test
    void endOfAStalledStreamMakesRoom() {
        becomeKeyspace();
        flood();
        List<FakeCall> first = stalled();
        calls.removeAll(first);
        first.forEach(FakeCall::cancel);
        around.serveWatches(pool);
        assertThat(stalled().size()).isEqualTo(first.size());
    }

    @Test
    void shortEventsWithLongPreviousValuesWaitWhenTheBudgetIsFull() {
        becomeKeyspace();
        int previousBytes = 60_000;
        for (int i = 0; i < 3 * BUDGET_BYTES / previousBytes; i++) {
            ByteString key = ByteString.copyFromUtf8("k" + i);
            around.put(key.toByteArray(), previousBytes);
            around.put(key.toByteArray(), 1);
            var _ =
                    watch(
                            WatchCreateRequest.newBuilder().setKey(key).setPrevKv(true),
                            previousBytes,
                            Client.local(FakeCall.ORIGIN, null));
        }
        // Responses keep a part of the budget, whatever the backlog holds.
        assertThat(stalled().size() * previousBytes).isLessThan(BUDGET_BYTES * 3 / 2);
        while (!stalled().isEmpty()) {
            read(stalled().getFirst());
        }
        assertThat(calls).allMatch(call -> call.sent == 2);
    }

    @Test
    void keyspacePaysForTheHeapOfManyShortEvents() {
        becomeKeyspace();
        WatchEvents events = SomeEvents.deletions(10_000);
        WatchLimiter limiter =
                around.context
                        .state()
                        .policy()
                        .newWatchLimiter(watch(1000), new ConnectionBacklog(), () -> {});

        assertThat(limiter.chargeOf(events, true))
                .isGreaterThanOrEqualTo(events.size() * events.get(0).heapBytes());
        assertThat(WatchLimiter.UNLIMITED.chargeOf(events, true)).isEqualTo(events.encodedBytes());
    }

    @Test
    void mainStoreServesEveryStreamThatCanSend() {
        flood();
        assertThat(stalled().size()).isEqualTo(STREAMS);
    }
}
