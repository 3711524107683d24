package dev.plinth.server.clients.gateway;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.Message;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutResponse;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.Client;
import dev.plinth.server.clients.call.FakeCall;
import dev.plinth.server.clients.http.CollectedResponse;
import dev.plinth.server.clients.json.JsonResponses;
import dev.plinth.server.clients.json.JsonShape;
import dev.plinth.server.clients.json.JsonSplitter;
import dev.plinth.server.clients.local.LocalCall;
import dev.plinth.server.clients.local.LocalServices;
import dev.plinth.server.clients.policy.ClientPolicy;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.rpc.Headers;
import dev.plinth.server.rpc.Meter;
import dev.plinth.server.rpc.MethodTable;
import dev.plinth.server.rpc.ServedMethod;
import io.grpc.MethodDescriptor;
import io.netty.buffer.Unpooled;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import org.junit.jupiter.api.Test;

final class GatewayCallTest {
    private static final int MESSAGE_BYTES_MAX = 100;

    private final Services services = new Services();
    private final CollectedResponse response = new CollectedResponse();
    private final Queue<Runnable> parsers = new ArrayDeque<>();
    private Executor pool = parsers::add;

    @Test
    @SuppressWarnings("unchecked") // all messages of the API are protobuf messages
    void tooLargeRequestEndsTheWatchesOfItsStream() {
        MethodDescriptor<?, ?> method = WatchGrpc.getWatchMethod();
        GatewayCall call =
                new GatewayCall(
                        caller -> services.start(method, MESSAGE_BYTES_MAX, caller),
                        (MethodDescriptor<Message, Message>) method,
                        new JsonResponses(
                                WatchResponse.getDescriptor(), true, new JsonShape.Cache()),
                        JsonDialect.CURRENT,
                        response,
                        Runnable::run,
                        Runnable::run,
                        Runnable::run,
                        MESSAGE_BYTES_MAX,
                        ClientPolicy.UNLIMITED,
                        new BodyMemory(
                                MemoryBudget.unbounded(), Runnable::run, -1, MESSAGE_BYTES_MAX));
        call.content(Unpooled.copiedBuffer("{\"create_request\":{\"key\":\"aw==\"}}", UTF_8));
        assertThat(services.sent).isEqualTo(1);
        assertThat(services.cancelled).isFalse();

        String key = "AAAA".repeat(MESSAGE_BYTES_MAX / 3 + 1);
        call.content(
                Unpooled.copiedBuffer("{\"create_request\":{\"key\":\"" + key + "\"}}", UTF_8));
        assertThat(response.text()).contains("grpc: received message larger than max (");
        assertThat(response.isFinished).isTrue();
        assertThat(services.sent).isEqualTo(1);
        assertThat(services.cancelled).isTrue();
    }

    @Test
    void longRequestIsParsedOffTheEventLoop() {
        var _ = longPut("\"aw==\"");
        assertThat(services.sent).isZero();
        parsers.remove().run();
        assertThat(services.sent).isEqualTo(1);
    }

    @Test
    void longRequestIsDroppedIfItsClientLeavesMeanwhile() {
        longPut("\"aw==\"").aborted();
        parsers.remove().run();
        assertThat(services.sent).isZero();
    }

    @Test
    void malformedLongRequestGetsItsError() {
        var _ = longPut("\"!\"");
        parsers.remove().run();
        assertThat(response.text()).startsWith("{\"code\":3,");
        assertThat(services.sent).isZero();
    }

    @Test
    void longRequestIsRefusedOnceThePoolHasStopped() {
        pool =
                _ -> {
                    throw new RejectedExecutionException();
                };
        var _ = longPut("\"aw==\"");
        assertThat(response.text()).contains("etcdserver: server stopped");
    }

    private GatewayCall longPut(String key) {
        String value = "AAAA".repeat(JsonSplitter.SMALL_BYTES / 2);
        String body = "{\"key\":" + key + ",\"value\":\"" + value + "\"}";
        GatewayCall call =
                new GatewayCall(
                        caller -> services.start(KVGrpc.getPutMethod(), body.length(), caller),
                        HttpGateway.asMessageMethod(KVGrpc.getPutMethod()),
                        new JsonResponses(
                                PutResponse.getDescriptor(), false, new JsonShape.Cache()),
                        JsonDialect.CURRENT,
                        response,
                        Runnable::run,
                        Runnable::run,
                        pool,
                        body.length(),
                        ClientPolicy.UNLIMITED,
                        new BodyMemory(
                                MemoryBudget.unbounded(), Runnable::run, -1, 2 * body.length()));
        call.content(Unpooled.copiedBuffer(body, UTF_8));
        call.end();
        return call;
    }

    /** A service with one call, which nobody answers. */
    private static final class Services implements Call.Listener {
        int sent;
        boolean cancelled;

        @SuppressWarnings("NullAway") // no deadline needs a timer
        LocalCall start(MethodDescriptor<?, ?> method, int bytesMax, LocalCall.Caller caller) {
            ServedMethod served =
                    new ServedMethod(
                            method,
                            call -> {
                                call.request(2);
                                return this;
                            });
            return new LocalServices(
                            new MethodTable(List.of(served), _ -> Meter.NONE, bytesMax), null)
                    .call(
                            served.descriptor(),
                            Headers.NONE,
                            Client.local(FakeCall.ORIGIN, null),
                            null,
                            _ -> {},
                            caller);
        }

        @Override
        public void onMessage(byte[] array, int offset, int length) {
            sent++;
        }

        @Override
        public void onEnded() {
            cancelled = true;
        }
    }
}
