package dev.plinth.server.process.hostile;

import static dev.plinth.server.harness.RawConnection.ascii;
import static dev.plinth.server.harness.RawConnection.bytes;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.clients.call.LoginRequirement;
import dev.plinth.server.clients.gateway.GatewayRoutes;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.harness.RawConnection;
import dev.plinth.server.process.hostile.ExtremeRequests.Case;
import dev.plinth.server.rpc.Call;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.Compressor;
import io.grpc.CompressorRegistry;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.health.v1.HealthCheckRequest;
import io.grpc.health.v1.HealthGrpc;
import io.grpc.netty.NettyChannelBuilder;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;

/** Sends extreme requests and headers. Calls that do not end stay open until it is closed. */
final class ExtremeClient implements AutoCloseable {
    static final Metadata.Key<String> TOKEN =
            Metadata.Key.of("token", Metadata.ASCII_STRING_MARSHALLER);

    private static final int AT_ONCE = 32;
    private static final int FRAME_BYTES = 16 << 10;
    private static final int FRAME_HEAD_BYTES = 9;

    /** A connection takes this many calls with the longest headers. */
    private static final int CALLS_PER_CONNECTION = 7;

    /** Fewer than one connection may have. */
    private static final int IDLE_STREAMS = 2000;

    /** These calls may wait for other clients, or get no response at all. */
    private static final Set<String> WAITING_METHODS =
            Set.of("Lock", "Campaign", "Observe", "Watch");

    private static final String OPEN = "open";

    /** A keyspace refuses a call with this text at its start, before it has seen the request. */
    private static final String NO_ROOM_WITHOUT_LOGIN = "calls without a login of this keyspace";

    private static final String NO_ROOM = "no room without a login";

    /** A request waits for the memory of all those before it. */
    private static final int RESPONSE_MILLIS = 60_000;

    /** A call's memory is released just after its refusal is sent. */
    private static final int RELEASE_MILLIS = 5000;

    /** The longest error, if each of its characters is escaped, and the rest of its response. */
    private static final int ERROR_BYTES_MAX = 4 * Call.ERROR_CHARS_MAX;

    private final int port;
    private final String token;
    private final boolean needsLogin;
    private final ManagedChannel channel;
    private final Queue<RawConnection> connections = new ConcurrentLinkedQueue<>();

    /**
     * @param token empty for a client that has not logged in
     * @param needsLogin whether the server must refuse this client's long requests
     */
    ExtremeClient(int port, String token, boolean needsLogin) {
        this.needsLogin = needsLogin;
        this.port = port;
        this.token = token;
        CompressorRegistry compressors = CompressorRegistry.newEmptyInstance();
        compressors.register(Precompressed.GZIP);
        this.channel =
                NettyChannelBuilder.forAddress("127.0.0.1", port)
                        .usePlaintext()
                        .disableRetry()
                        .compressorRegistry(compressors)
                        .maxInboundMessageSize(Integer.MAX_VALUE)
                        .maxInboundMetadataSize(Integer.MAX_VALUE)
                        .build();
    }

    /** Sends the requests of a case, and returns their different outcomes. */
    Set<String> send(Case form) throws Exception {
        List<Callable<String>> calls =
                IntStream.range(0, form.count())
                        .<Callable<String>>mapToObj(number ->
                                () -> {
                                    byte[] request = form.request().apply(number);
                                    return form.format() == RequestFormat.GRPC
                                            ? call(form, request)
                                            : post(form, request);
                                })
                        .toList();
        Set<String> outcomes = new TreeSet<>();
        try (ExecutorService threads = Executors.newFixedThreadPool(AT_ONCE)) {
            for (Future<String> outcome : threads.invokeAll(calls)) {
                outcomes.add(outcome.get().replaceAll("(?<!HTTP/1.1 )\\b\\d{3,}", "N"));
            }
        }
        if (form.isHeld()) {
            awaitEarlierCalls();
        }
        if (outcomes.contains(NO_ROOM)) {
            outcomes.add(callOnceThereIsRoom(form));
        }
        return outcomes;
    }

    /**
     * Repeats one call until the keyspace has room for it. Lock and election calls are charged so
     * much that {@link #AT_ONCE} of them fill the room for calls without a login. The room must
     * come back once they are refused, while their connection is still open.
     */
    private String callOnceThereIsRoom(Case form) throws Exception {
        byte[] request = form.request().apply(0);
        long endNanos = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(RELEASE_MILLIS);
        String outcome;
        do {
            outcome = call(form, request);
        } while (outcome.equals(NO_ROOM) && System.nanoTime() - endNanos < 0);
        assertThat(outcome).as("after the other calls have ended").isNotEqualTo(NO_ROOM);
        return outcome;
    }

    /** Makes a call that the server reads after all that were sent before. */
    private void awaitEarlierCalls() {
        try {
            var _ =
                    SmallServer.patient(HealthGrpc.newBlockingStub(channel))
                            .check(HealthCheckRequest.getDefaultInstance());
        } catch (StatusRuntimeException refused) {
            assertThat(refused.getStatus().getCode()).isNotEqualTo(Status.Code.DEADLINE_EXCEEDED);
        }
    }

    private static boolean mayWait(Case form) {
        return form.isHeld() || WAITING_METHODS.contains(form.method().getBareMethodName());
    }

    private String call(Case form, byte[] request) throws Exception {
        // For a unary method, gRPC would keep the request to itself until the call is finished.
        MethodDescriptor.MethodType type =
                form.isHeld()
                        ? MethodDescriptor.MethodType.BIDI_STREAMING
                        : form.method().getType();
        ClientCall<byte[], byte[]> call =
                channel.newCall(
                        form.method().toBuilder(Bytes.MARSHALLER, Bytes.MARSHALLER)
                                .setType(type)
                                .build(),
                        form.isHeld()
                                ? CallOptions.DEFAULT.withCompression("gzip")
                                : CallOptions.DEFAULT);
        CompletableFuture<Status> end = new CompletableFuture<>();
        Metadata headers = new Metadata();
        if (!token.isEmpty()) {
            headers.put(TOKEN, token);
        }
        call.start(
                new ClientCall.Listener<>() {
                    @Override
                    public void onMessage(byte[] response) {
                        end.complete(Status.OK);
                    }

                    @Override
                    public void onClose(Status status, Metadata trailers) {
                        end.complete(status);
                    }
                },
                headers);
        call.request(2);
        call.sendMessage(request);
        if (!form.isHeld()) {
            call.halfClose();
        }
        boolean isTooLong =
                needsLogin
                        && (form.isHeld() || request.length > LoginRequirement.ANONYMOUS_BYTES_MAX);
        if (mayWait(form) && !isTooLong) {
            // No event says that the server has read a request to which it does not respond.
            var _ =
                    end.completeOnTimeout(
                            Status.OK.withDescription(OPEN),
                            form.isHeld() ? 20 : 500,
                            TimeUnit.MILLISECONDS);
        }
        Status status = end.get(RESPONSE_MILLIS, TimeUnit.MILLISECONDS);
        String text = Objects.requireNonNullElse(status.getDescription(), "");
        assertThat(text.length()).as("length of the error").isLessThan(Call.ERROR_CHARS_MAX + 100);
        // A keyspace refuses the cluster's methods before it looks at the login.
        boolean isOffered =
                status.getCode() != Status.Code.UNIMPLEMENTED
                        && !text.contains("is not available in a keyspace");
        if (isTooLong && text.contains(NO_ROOM_WITHOUT_LOGIN)) {
            return NO_ROOM;
        }
        if (isTooLong && isOffered) {
            assertThat(text).as("without a login").isEqualTo(EtcdError.USER_NAME_EMPTY.text());
        }
        return status.getCode() + " " + text.substring(0, Math.min(text.length(), 120));
    }

    private String post(Case form, byte[] body) {
        String path =
                GatewayRoutes.paths().entrySet().stream()
                        .filter(route -> route.getValue().equals(form.method()))
                        .findFirst()
                        .orElseThrow()
                        .getKey();
        RawConnection connection = post(path, Map.of(), body);
        if (mayWait(form)) {
            return OPEN;
        }
        try (connection) {
            return statusLine(connection);
        }
    }

    /** Reads the head of a response, and checks that an error is short. */
    private static String statusLine(RawConnection connection) {
        String status = connection.statusLine();
        if (!status.contains(" 200 ")) {
            // Each further line begins with the line feed of the one before.
            for (String line = status; !line.isBlank(); line = connection.statusLine()) {
                if (line.toLowerCase(Locale.ROOT).startsWith("\ncontent-length:")) {
                    assertThat(Integer.parseInt(line.replaceAll("\\D", "")))
                            .as("length of the error")
                            .isLessThan(ERROR_BYTES_MAX);
                }
            }
        }
        return status;
    }

    private RawConnection post(String path, Map<String, String> moreHeaders, byte[] body) {
        Map<String, String> headers =
                new LinkedHashMap<>(
                        Map.of("host", "localhost", "content-length", "" + body.length));
        if (!token.isEmpty()) {
            headers.put("authorization", token);
        }
        headers.putAll(moreHeaders);
        StringBuilder head = new StringBuilder("POST " + path + " HTTP/1.1\r\n");
        headers.forEach((name, value) -> head.append(name + ": " + value + "\r\n"));
        RawConnection connection = connect();
        // The server may refuse the request and close the connection before it has all of it.
        var _ = connection.send(ascii(head + "\r\n"), body);
        return connection;
    }

    private RawConnection connect() {
        RawConnection connection = new RawConnection(port, RESPONSE_MILLIS);
        connections.add(connection);
        return connection;
    }

    /** Makes calls with a long header, whose value differs each time, over HTTP/1.1 and gRPC. */
    void sendLongHeader(String name, int count) {
        List<Map<String, String>> forHttp = new ArrayList<>();
        RawConnection connection = null;
        for (int number = 0; number < count; number++) {
            if (connection == null || number % CALLS_PER_CONNECTION == 0) {
                connection = connectOverHttp2();
            }
            String value = "/" + number + "x".repeat(1_000_000);
            startCall(connection, 1 + 2 * number, headerBlock(Map.of(name, value)));
            forHttp.add(
                    Map.of(
                            name.replace(":authority", "host").replace(":", ""),
                            value.substring(0, 30_000),
                            "grpc-metadata-" + name.replace(":", ""),
                            value.substring(0, 30_000)));
        }
        for (Map<String, String> headers : forHttp) {
            try (RawConnection http = post("/v3/kv/range", headers, ascii("{}"))) {
                var _ = statusLine(http);
            }
        }
    }

    /** Makes calls with as many headers as fit. */
    void sendManyHeaders(int count) {
        // HPACK counts 32 bytes more for each header.
        byte[] block = bytes(headerBlock(Map.of()), ascii("\0\1x\0".repeat(30_000)));
        RawConnection connection = null;
        for (int number = 0; number < count; number++) {
            if (connection == null || number % CALLS_PER_CONNECTION == 0) {
                connection = connectOverHttp2();
            }
            startCall(connection, 1 + 2 * number, block);
        }
    }

    /**
     * Opens streams that send nothing, on several connections, and leaves them open. Their headers
     * are too long to be shared between calls, and too short to count as long.
     */
    void openIdleStreams(int connectionCount) {
        byte[] block =
                headerBlock(
                        Map.of(":path", "/etcdserverpb.Watch/Watch", "other", "x".repeat(7000)));
        for (int i = 0; i < connectionCount; i++) {
            RawConnection connection = connectOverHttp2();
            for (int number = 0; number < IDLE_STREAMS; number++) {
                int stream = 1 + 2 * number;
                var _ =
                        connection.send(
                                RawConnection.frame(
                                        RawConnection.HEADERS,
                                        RawConnection.END_HEADERS,
                                        stream,
                                        block));
                if (number % 50 == 49) {
                    awaitRead(connection);
                }
            }
        }
    }

    /** Begins a long block of headers on each of many connections, and never ends it. */
    void beginHeaders(int connectionCount) {
        byte[] part = new byte[FRAME_BYTES];
        for (int i = 0; i < connectionCount; i++) {
            RawConnection connection = connectOverHttp2();
            boolean isOpen =
                    connection.send(RawConnection.frame(RawConnection.HEADERS, 0, 1, part));
            for (int frames = 0; isOpen && frames < 60; frames++) {
                isOpen =
                        connection.send(
                                RawConnection.frame(RawConnection.CONTINUATION, 0, 1, part));
            }
        }
    }

    /** Opens watches over JSON, each on its own connection, and leaves them open. */
    void openJsonWatches(int count) {
        for (int i = 0; i < count; i++) {
            var _ =
                    post(
                                    "/v3/watch",
                                    Map.of(
                                            "grpc-metadata-other",
                                            "x".repeat(7000),
                                            "other",
                                            "x".repeat(50_000)),
                                    ascii("{\"create_request\":{\"key\":\"eA==\"}}"))
                            .statusLine();
        }
    }

    private RawConnection connectOverHttp2() {
        RawConnection connection = connect();
        var _ = connection.send(RawConnection.opening());
        awaitSettingsAck(connection);
        return connection;
    }

    /**
     * Reads until the server confirms the last settings or closes, and checks that it says little.
     */
    private static void awaitSettingsAck(RawConnection connection) {
        int bytes = 0;
        while (true) {
            byte[] head = connection.read(FRAME_HEAD_BYTES);
            if (head.length < FRAME_HEAD_BYTES
                    || (head[3] == RawConnection.SETTINGS && head[4] == RawConnection.ACK)) {
                return;
            }
            bytes += connection.read(ByteBuffer.wrap(head).getInt() >>> 8).length;
            assertThat(bytes).as("length of the error").isLessThan(ERROR_BYTES_MAX);
        }
    }

    private byte[] headerBlock(Map<String, String> changed) {
        Map<String, String> headers = new LinkedHashMap<>();
        headers.put(":method", "POST");
        headers.put(":scheme", "http");
        headers.put(":path", "/etcdserverpb.KV/Range");
        headers.put(":authority", "localhost");
        headers.put("content-type", "application/grpc");
        if (!token.isEmpty()) {
            headers.put("token", token);
        }
        headers.putAll(changed);
        ByteArrayOutputStream block = new ByteArrayOutputStream();
        headers.forEach(
                (name, value) -> block.writeBytes(bytes(new byte[1], hpack(name), hpack(value))));
        return block.toByteArray();
    }

    private static byte[] hpack(String text) {
        return text.length() < 127
                ? bytes(new byte[] {(byte) text.length()}, ascii(text))
                : bytes(new byte[] {127}, RequestFormat.varint(text.length() - 127), ascii(text));
    }

    /** Sends only the headers, so that the call stays open, and waits until they are read. */
    private static void startCall(RawConnection connection, int stream, byte[] block) {
        for (int at = 0; at < block.length; at += FRAME_BYTES) {
            int end = Math.min(at + FRAME_BYTES, block.length);
            var _ =
                    connection.send(
                            RawConnection.frame(
                                    at == 0 ? RawConnection.HEADERS : RawConnection.CONTINUATION,
                                    end == block.length ? RawConnection.END_HEADERS : 0,
                                    stream,
                                    Arrays.copyOfRange(block, at, end)));
        }
        awaitRead(connection);
    }

    private static void awaitRead(RawConnection connection) {
        var _ = connection.send(RawConnection.frame(RawConnection.SETTINGS, 0, 0, new byte[0]));
        awaitSettingsAck(connection);
    }

    @Override
    public void close() {
        channel.shutdownNow();
        connections.forEach(RawConnection::close);
    }

    /** Marks a request as compressed, which it is already. */
    private enum Precompressed implements Compressor {
        GZIP;

        @Override
        public String getMessageEncoding() {
            return "gzip";
        }

        @Override
        public OutputStream compress(OutputStream out) {
            return out;
        }
    }

    /** Sends bytes as they are, and ignores the content of responses. */
    private enum Bytes implements MethodDescriptor.Marshaller<byte[]> {
        MARSHALLER;

        @Override
        public InputStream stream(byte[] request) {
            return new ByteArrayInputStream(request);
        }

        @Override
        public byte[] parse(InputStream response) {
            return new byte[0];
        }
    }
}
