package dev.plinth.keyspaces.policy;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchProgressRequest;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.keyspaces.memory.OvercommitPool;
import dev.plinth.server.clients.api.ServiceSurroundings;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.clients.call.Client;
import dev.plinth.server.http2.ConnectionActivity;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.rpc.GrpcRequestHandler;
import dev.plinth.server.rpc.Meter;
import dev.plinth.server.rpc.MethodTable;
import dev.plinth.server.rpc.ServedMethod;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Short messages on the watch streams of an HTTP/2 connection whose windows are closed. */
final class UnreadWatchStreamsTest {
    private static final int BUDGET_BYTES = 512 << 10;
    private static final int STREAMS = 100;

    /** What the charge for an open call has room for. */
    private static final int STREAM_BYTES = 3 << 10;

    private static final ByteString KEY = ByteString.copyFromUtf8("k");

    private final MemoryBudget memory = new MemoryBudget(BUDGET_BYTES);
    private final ArrayDeque<Runnable> pool = new ArrayDeque<>();
    private final OvercommitPool overcommit = new OvercommitPool(BUDGET_BYTES / 4, _ -> {});
    @TempDir private Path folder;
    private ServiceSurroundings around;
    private PausedClient client;
    private Call.Handler handler;

    /** What the streams were given to send. */
    private long sentBytes;

    private final class SentBytes implements Meter {
        @Override
        public void onResponseSent(int bytes) {
            sentBytes += bytes;
        }
    }

    @BeforeEach
    void connect() {
        around = new ServiceSurroundings(folder, memory, pool::add);
        handler = around.newWatchHandler();
        ServedMethod watch =
                new ServedMethod(WatchGrpc.getWatchMethod(), call -> handler.start(call));
        MethodTable methods = new MethodTable(List.of(watch), _ -> new SentBytes(), 1 << 20);
        var address = new InetSocketAddress(InetAddress.getLoopbackAddress(), 1);
        client =
                new PausedClient(
                        new GrpcRequestHandler(
                                methods,
                                Client.ofConnection(address, null, false, new ConnectionActivity()),
                                null));
    }

    @AfterEach
    void allMemoryComesBack() {
        client.close();
        around.serveWatches(pool);
        around.close();
        assertThat(memory.chargedBytes(Use.WATCHES)).isZero();
        assertThat(overcommit.open(() -> {}).tryBorrow(BUDGET_BYTES, () -> {})).isNotNull();
    }

    private void becomeKeyspace() {
        Tenants.limit(around, overcommit.open(() -> {}));
        handler = around.newWatchHandler();
    }

    private void watch(boolean previousPairs) {
        var create = WatchCreateRequest.newBuilder().setKey(KEY).setPrevKv(previousPairs);
        for (int i = 0; i < STREAMS; i++) {
            client.open(2 * i + 1, "/etcdserverpb.Watch/Watch");
            ask(i, WatchRequest.newBuilder().setCreateRequest(create).build(), 1);
        }
        settle();
    }

    private void ask(int stream, WatchRequest request, int times) {
        byte[] bytes = request.toByteArray();
        ByteBuffer all = ByteBuffer.allocate(times * (5 + bytes.length));
        for (int i = 0; i < times; i++) {
            all.put((byte) 0).putInt(bytes.length).put(bytes);
        }
        client.data(2 * stream + 1, all.array());
    }

    private void settle() {
        for (boolean isBusy = true; isBusy; ) {
            around.serveWatches(pool);
            isBusy = client.exchange() || !pool.isEmpty();
            isBusy |= around.store.watchHub().doWork(0) > 0;
        }
    }

    private void put(int times, int valueBytes) {
        for (int i = 0; i < times; i++) {
            around.put(KEY.toByteArray(), valueBytes);
            settle();
        }
    }

    private List<WatchResponse> received(int stream) throws IOException {
        List<WatchResponse> all = new ArrayList<>();
        for (ByteBuffer body = ByteBuffer.wrap(client.body(2 * stream + 1));
                body.hasRemaining(); ) {
            byte[] message = new byte[body.position(body.position() + 1).getInt()];
            body.get(message);
            all.add(WatchResponse.parseFrom(message));
        }
        return all;
    }

    private void assertBounded() {
        long freeBytes = (long) STREAMS * STREAM_BYTES;
        assertThat(sentBytes).isLessThan(BUDGET_BYTES * 3 / 2 + freeBytes);
        assertThat(sentBytes).isLessThan(memory.chargedBytes(Use.WATCHES) + freeBytes);
    }

    @ParameterizedTest
    @CsvSource({"70, 500, false", "4, 15000, false", "6, 5000, true"})
    void keyspaceHoldsLittleBeyondItsBudgetAndLosesNoEvent(
            int puts, int valueBytes, boolean previousPairs) throws IOException {
        becomeKeyspace();
        around.put(KEY.toByteArray(), valueBytes);
        watch(previousPairs);
        put(puts, valueBytes);
        assertBounded();

        client.resume();
        settle();
        put(1, valueBytes);
        for (int i = 0; i < STREAMS; i++) {
            assertThat(received(i).stream().mapToInt(WatchResponse::getEventsCount).sum())
                    .isEqualTo(puts + 1);
        }
        assertThat(memory.chargedBytes(Use.WATCHES)).as("only the watchers").isLessThan(100_000);
    }

    @Test
    void responsesToRequestsAreBoundedTooAndAllArrive() throws IOException {
        becomeKeyspace();
        watch(false);
        var progress = WatchProgressRequest.getDefaultInstance();
        for (int i = 0; i < STREAMS; i++) {
            ask(i, WatchRequest.newBuilder().setProgressRequest(progress).build(), 600);
        }
        settle();
        assertBounded();
        assertThat(memory.chargedBytes(Use.WATCHES)).isLessThan(2 * BUDGET_BYTES);

        client.resume();
        settle();
        for (int i = 0; i < STREAMS; i++) {
            assertThat(received(i)).hasSize(601);
        }
    }

    @Test
    void mainStoreFillsTheQueueOfEveryStream() {
        watch(false);
        put(4, 15_000);
        assertThat(sentBytes).isGreaterThan(STREAMS * 45_000L);
    }
}
