package dev.plinth.server.rpc;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.http2.TestClient;
import io.grpc.MethodDescriptor.MethodType;
import io.grpc.Status;
import io.netty.handler.codec.http2.Http2Headers;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;

/**
 * A connection with gRPC's services. The calls of {@code Loop} are only recorded, and the test
 * itself answers them. {@code Echo} answers by itself.
 */
abstract class OpenCalls {
    static final String UNARY = "Loop/UNARY";
    static final String STREAM = "Loop/BIDI_STREAMING";

    static final int MESSAGE_BYTES_MAX = 2 << 20;
    static final String HEAD = "HEADERS 1 :status=200 content-type=application/grpc";

    final List<Begun> calls = new ArrayList<>();
    final List<String> traced = new ArrayList<>();

    TestClient client = connect();

    /** What a handler has been told. It asks for no messages by itself. */
    static final class Begun implements Call.Listener {
        final Call server;
        final List<String> events = new ArrayList<>();
        final List<byte[]> arrays = new ArrayList<>();
        Call.MemoryState memory = Call.MemoryState.UNRESERVED;
        Runnable afterMessage = () -> {};
        boolean dependsOnClient;

        Begun(Call server) {
            this.server = server;
        }

        @Override
        public Call.MemoryState onLengthAnnounced(
                int length, @Nullable LongSupplier connectionBytes) {
            dependsOnClient = connectionBytes != null;
            return memory;
        }

        @Override
        public byte[] allocateArray(int length) {
            arrays.add(new byte[offsetFor(length) + length]);
            return arrays.getLast();
        }

        @Override
        public int offsetFor(int length) {
            return 3;
        }

        @Override
        public void onMessage(byte[] array, int offset, int length) {
            events.add("message " + new String(array, offset, length, ISO_8859_1));
            afterMessage.run();
        }

        @Override
        public void onHalfClose() {
            events.add("half close");
        }

        @Override
        public void onReady() {
            events.add("ready");
        }

        @Override
        public void onEnded() {
            events.add(server.isCancelled() ? "cancel" : "complete");
        }

        void send(byte[] message) {
            send(new Methods.Plain(message));
        }

        void send(EncodableMessage message) {
            server.sendMessage(message);
        }

        void close(Status status) {
            server.close(status);
        }
    }

    private final class Tracer implements Meter {
        @Override
        public Meter onCallStarted(Headers headers) {
            traced.add("start");
            return this;
        }

        @Override
        public void onRequestReceived(int bytes) {
            traced.add("in " + bytes);
        }

        @Override
        public void onResponseSent(int bytes) {
            traced.add("out " + bytes);
        }

        @Override
        public void onCallEnded(Status status) {
            traced.add("end " + status.getCode());
        }
    }

    final TestClient connect() {
        MethodTable methods =
                new MethodTable(
                        List.of(
                                recording(MethodType.UNARY),
                                recording(MethodType.BIDI_STREAMING),
                                Methods.echo(MethodType.UNARY),
                                Methods.echo(MethodType.BIDI_STREAMING)),
                        _ -> new Tracer(),
                        MESSAGE_BYTES_MAX);
        return TestClient.greeted(
                TestClient.LENIENT, new GrpcRequestHandler(methods, "client", null));
    }

    private ServedMethod recording(MethodType type) {
        return new ServedMethod(
                Methods.of("Loop", type),
                call -> {
                    calls.add(new Begun(call));
                    return calls.getLast();
                });
    }

    /** Starts a call on stream 1. */
    Begun start(String method) {
        return start(Methods.headers(method));
    }

    Begun start(Http2Headers headers) {
        client.headers(1, headers, false).exchange();

        return calls.getLast();
    }

    /** The only frame of a response without messages on stream 1. */
    static String trailersOnly(Status.Code code, String text) {
        return HEAD + " grpc-status=" + code.value() + " grpc-message=" + text + " END";
    }

    /** Checks all frames of a connection whose client was up to no good. */
    final void assertOnlyProtocolErrors(List<String> frames) {
        // These stand for an exception in the server.
        assertThat(frames)
                .noneMatch(frame -> frame.matches("(?s)(RESET|GOAWAY) \\d+ INTERNAL_ERROR.*"))
                .noneMatch(frame ->
                        frame.startsWith(" grpc-status=2 ", frame.indexOf(" grpc-status=")))
                .noneMatch(frame ->
                        frame.startsWith(
                                " grpc-status=13 grpc-message=grpc: error while marshaling",
                                frame.indexOf(" grpc-status=")));
        if (!client.socket().isOpen()) {
            assertThat(frames).last().asString().startsWith("GOAWAY");
        }
    }

    @AfterEach
    final void everyCallEndsOnceAndLast() {
        client.disconnect();

        client.close();
        for (Begun call : calls) {
            assertThat(call.events)
                    .filteredOn(event -> event.equals("complete") || event.equals("cancel"))
                    .containsExactly(call.events.getLast());
        }
        assertThat(traced)
                .filteredOn(event -> event.startsWith("end"))
                .hasSameSizeAs(traced.stream().filter("start"::equals).toList());
    }
}
