package dev.plinth.server.rpc;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.http2.ConnectionMemory;
import dev.plinth.server.http2.TestClient;
import io.grpc.MethodDescriptor.MethodType;
import io.grpc.Status;
import io.netty.channel.Channel;
import io.netty.handler.codec.http2.Http2FrameTypes;
import io.netty.handler.codec.http2.Http2Settings;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class ConnectionMemoryTest {
    private static final int LIMIT = 1 << 20;
    private static final String IDLE = "Idle/BIDI_STREAMING";

    private final List<Channel> cut = new ArrayList<>();
    private final ConnectionMemory memory = new ConnectionMemory(LIMIT, cut::add);
    private final List<TestClient> clients = new ArrayList<>();
    private final List<Call> calls = new ArrayList<>();

    private TestClient connect(String owner) {
        return connect(owner, true);
    }

    private TestClient connect(String owner, boolean areCallsCharged) {
        Call.Handler idle =
                call -> {
                    calls.add(call);
                    return Call.Listener.NONE;
                };
        Call.Handler refusing =
                call -> {
                    call.close(Status.RESOURCE_EXHAUSTED);
                    return Call.Listener.NONE;
                };
        MethodTable methods =
                new MethodTable(
                        List.of(
                                new ServedMethod(
                                        Methods.of("Idle", MethodType.BIDI_STREAMING), idle),
                                new ServedMethod(Methods.of("Full", MethodType.UNARY), refusing),
                                Methods.echo(MethodType.UNARY)),
                        _ -> Meter.NONE,
                        4 * LIMIT);
        TestClient client =
                new TestClient(
                        TestClient.LENIENT,
                        new GrpcRequestHandler(methods, "client", null),
                        socket -> memory.add(socket, owner, areCallsCharged));
        client.preface().settings(new Http2Settings()).exchange();
        clients.add(client);
        return client;
    }

    /** Its zeros are empty messages, for which nobody asks. */
    private TestClient holding(String owner, int bytes) {
        TestClient client = connect(owner);
        client.headers(1, Methods.headers(IDLE), false).data(1, new byte[bytes], false).exchange();
        return client;
    }

    private long buffers() {
        clients.forEach(TestClient::exchange);
        return clients.stream().mapToLong(TestClient::heldBytes).sum();
    }

    @AfterEach
    void closedConnectionsHoldNothing() {
        clients.forEach(TestClient::close);
        assertThat(memory.heldBytes()).isZero();
    }

    @Test
    void unreadRequestsAreBoundedWhateverTheConnections() {
        for (int i = 0; i < 20; i++) {
            holding("greedy", LIMIT / 4);
        }
        assertThat(buffers()).isBetween(LIMIT / 2L, (long) LIMIT);
    }

    @Test
    void theOwnerThatHoldsMostLosesItsLargestConnection() {
        TestClient largest = holding("greedy", 300 << 10);
        holding("greedy", 200 << 10);
        holding("greedy", 200 << 10);
        TestClient modest = holding("modest", 400 << 10);

        assertThat(cut).containsExactly(largest.socket());
        assertThat(largest.socket().isOpen()).isFalse();
        assertThat(modest.socket().isOpen()).isTrue();
    }

    @Test
    void unfinishedHeaderBlocksAreBounded() {
        for (int i = 0; i < 20; i++) {
            TestClient client = connect("greedy");
            client.frame(Http2FrameTypes.HEADERS, 0, 1, new byte[16 << 10]);
            for (int part = 0; part < 10; part++) {
                client.frame(Http2FrameTypes.CONTINUATION, 0, 1, new byte[16 << 10]);
            }
            client.exchange();
        }
        assertThat(buffers()).isLessThanOrEqualTo(LIMIT);
    }

    @Test
    void unreadResponsesToPingsAreBounded() {
        for (int i = 0; i < 20; i++) {
            TestClient client = connect("greedy");
            client.setReading(false);
            for (int ping = 0; ping < 4000; ping++) {
                client.ping(false, ping);
            }
            // The responses to so many just outgrow a small buffer.
            client.exchange(31 * 17);
        }
        assertThat(buffers()).isLessThanOrEqualTo(LIMIT);
    }

    @Test
    void buffersThatOneByteKeepsAreBounded() {
        TestClient client = connect("greedy");
        byte[] bytes = ByteBuffer.allocate(16_000).put((byte) 0).putInt(16_000 - 6).array();
        for (int i = 0; i < 200 && client.socket().isOpen(); i++) {
            client.headers(2 * i + 1, Methods.headers(IDLE), false);
            client.data(2 * i + 1, bytes, false).exchange();
            calls.getLast().request(1);
        }
        assertThat(buffers()).isLessThanOrEqualTo(LIMIT);
    }

    @Test
    void refusedCallsCountWhileTheirClientDoesNotRead() {
        TestClient client = connect("greedy");
        client.setReading(false);
        for (int i = 0; i < 5000; i++) {
            client.headers(2 * i + 1, Methods.headers("Full/UNARY"), false);
        }
        client.exchange();
        assertThat(cut).containsExactly(client.socket());
    }

    @Test
    void openCallsCountOnlyIfNothingElseChargesThem() {
        TestClient server = connect("kubernetes");
        TestClient stranger = connect("strangers", false);
        for (TestClient client : List.of(server, stranger)) {
            for (int i = 0; i < 5000; i++) {
                client.headers(2 * i + 1, Methods.headers(IDLE), false);
            }
            client.exchange();
        }
        assertThat(cut).containsExactly(stranger.socket());
        assertThat(memory.heldBytes()).isZero();
    }

    @Test
    void aRequestThatIsReadMayExceedTheLimit() {
        TestClient client = connect("loader");
        byte[] message = ByteBuffer.allocate(5 + 2 * LIMIT).put((byte) 0).putInt(2 * LIMIT).array();
        client.wideWindows().headers(1, Methods.headers("Echo/UNARY"), false);
        client.data(1, message, true).exchange();

        assertThat(client.body(1)).hasSize(message.length);
        assertThat(cut).isEmpty();
    }

    @Test
    void whatAHandlerReadsLaterNoLongerCounts() {
        TestClient client = holding("slow", 100_000);
        assertThat(memory.heldBytes()).isGreaterThan(90_000);

        calls.getLast().request(20_000);
        client.exchange();
        client.after(Duration.ofSeconds(1));
        assertThat(memory.heldBytes()).isZero();
    }
}
