package dev.plinth.server.clients.gateway;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.Client;
import dev.plinth.server.clients.call.FakeCall;
import dev.plinth.server.clients.encoding.EncodedResponse;
import dev.plinth.server.clients.http.CollectedResponse;
import dev.plinth.server.clients.json.JsonResponses;
import dev.plinth.server.clients.json.JsonShape;
import dev.plinth.server.clients.local.LocalCall;
import dev.plinth.server.clients.local.LocalServices;
import dev.plinth.server.clients.policy.ClientPolicy;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.rpc.Headers;
import dev.plinth.server.rpc.Meter;
import dev.plinth.server.rpc.MethodTable;
import dev.plinth.server.rpc.ServedMethod;
import io.grpc.Status;
import io.netty.buffer.Unpooled;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import org.junit.jupiter.api.Test;

final class GatewayMemoryTest {
    private static final int MESSAGE_BYTES_MAX = 2 << 20;
    private static final String UNFINISHED = "{\"x\":\"" + "a".repeat(100_000);

    private static final ClientPolicy STRICT =
            new ClientPolicy() {

                @Override
                public boolean chargesBuffers() {
                    return true;
                }
            };

    private final MemoryBudget memory = new MemoryBudget(1 << 20);

    private final class Stream {
        final CollectedResponse response = new CollectedResponse();
        final GatewayCall call;
        final Queue<Runnable> loop = new ArrayDeque<>();
        final List<Call> served = new ArrayList<>();

        Stream() {
            this(STRICT);
        }

        Stream(ClientPolicy policy) {
            call =
                    new GatewayCall(
                            this::start,
                            HttpGateway.asMessageMethod(WatchGrpc.getWatchMethod()),
                            new JsonResponses(
                                    WatchResponse.getDescriptor(), true, new JsonShape.Cache()),
                            JsonDialect.CURRENT,
                            response,
                            loop::add,
                            Runnable::run,
                            Runnable::run,
                            MESSAGE_BYTES_MAX,
                            policy,
                            new BodyMemory(memory, loop::add, -1, MESSAGE_BYTES_MAX));
        }

        @SuppressWarnings("NullAway") // no deadline needs a timer
        private LocalCall start(LocalCall.Caller caller) {
            ServedMethod watch =
                    new ServedMethod(
                            WatchGrpc.getWatchMethod(),
                            begun -> {
                                served.add(begun);
                                begun.request(10);
                                return Call.Listener.NONE;
                            });
            MethodTable table = new MethodTable(List.of(watch), _ -> Meter.NONE, MESSAGE_BYTES_MAX);
            Client client = Client.local(FakeCall.ORIGIN, null);
            return new LocalServices(table, null)
                    .call(watch.descriptor(), Headers.NONE, client, null, loop::add, caller);
        }

        Stream send(String text) {
            call.content(Unpooled.copiedBuffer(text, UTF_8));
            runLoop();
            return this;
        }

        void runLoop() {
            while (!loop.isEmpty()) {
                loop.remove().run();
            }
        }
    }

    private long charged() {
        return memory.chargedBytes(MemoryBudget.Use.REQUESTS);
    }

    @Test
    void unfinishedDocumentsAreLimitedButShortOnesPass() {
        List<Stream> streams = new ArrayList<>();
        for (int i = 0; i < 10; i++) {
            streams.add(new Stream().send(UNFINISHED));
        }
        assertThat(streams.getFirst().response.text()).isEmpty();
        assertThat(streams.getLast().response.text()).contains("memory budget exceeded");
        assertThat(new Stream().send("{\"x\":").send("1}").served).hasSize(1);
        streams.forEach(stream -> stream.call.aborted());
        assertThat(charged()).isZero();
    }

    @Test
    void documentIsChargedUntilItOrItsCallEnds() {
        Stream stream = new Stream().send("{}").send(UNFINISHED);
        stream.served
                .getFirst()
                .sendMessage(EncodedResponse.of(WatchResponse.getDefaultInstance()));
        stream.runLoop();
        assertThat(charged()).isGreaterThan(UNFINISHED.length());
        stream.send("\"}");
        assertThat(charged()).isZero();

        stream.send(UNFINISHED).served.getFirst().close(Status.OK);
        stream.runLoop();
        assertThat(stream.response.isFinished).isTrue();
        assertThat(charged()).isZero();
    }

    private static String withValues(int count) {
        return "{\"x\":[" + "{},".repeat(count - 3) + "{}]}";
    }

    @Test
    void unknownFieldsMayHaveAnyNumberOfValues() {
        Stream stream = new Stream();
        assertThat(stream.send(withValues(108_000)).served).hasSize(1);
    }

    @Test
    void unfinishedFramesAreLimited() {
        Stream first = new Stream();
        Stream second = new Stream();
        Stream main = new Stream(ClientPolicy.UNLIMITED);
        for (Stream stream : List.of(first, second, main)) {
            stream.call.buffered(256 << 10);
            stream.call.buffered(512 << 10);
            stream.runLoop();
        }
        assertThat(first.response.text()).isEmpty();
        assertThat(second.response.text()).contains("memory budget exceeded");
        assertThat(main.response.text()).contains("memory budget exceeded");
        assertThat(charged()).isEqualTo(512 << 10);
        first.call.aborted();
        assertThat(charged()).isZero();
    }
}
