package dev.plinth.tools.direct;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.PutResponse;
import dev.plinth.api.mvccpb.KeyValue;
import dev.plinth.client.engine.TlsFiles;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.harness.PausingRelay;
import dev.plinth.server.pem.PemKeys;
import dev.plinth.server.x509.Identity;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.ClientSettings;
import dev.plinth.tools.client.EtcdClient;
import io.grpc.Deadline;
import io.grpc.InsecureServerCredentials;
import io.grpc.Metadata;
import io.grpc.Server;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerCredentials;
import io.grpc.ServerInterceptor;
import io.grpc.Status;
import io.grpc.TlsServerCredentials;
import io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.StreamObserver;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPairGenerator;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Timeout(60)
@Tag("slow")
class DirectCallsTest {
    private static final long LIMIT = TimeUnit.SECONDS.toNanos(10);
    private static final Path KEYS = Path.of("src/test/resources/keys");
    private static final Path CERTIFICATE = KEYS.resolve("loopback.crt");
    private static final Path KEY = KEYS.resolve("loopback.key");
    private static final String DIRECT = "plinth-ctl";
    private static final String GRPC = "grpc-java-netty";
    private static final String COPIES = "copies:";

    /** Who has made each call. */
    private final List<String> agents = new CopyOnWriteArrayList<>();

    private final List<Server> servers = new ArrayList<>();

    @AfterEach
    void stop() {
        servers.forEach(Server::shutdownNow);
    }

    /** Responds to a put with 1000 copies of its value, or fails with the value as the text. */
    private static final class Echo extends KVGrpc.KVImplBase {
        @Override
        public void put(PutRequest request, StreamObserver<PutResponse> response) {
            String value = request.getValue().toStringUtf8();
            if (!value.startsWith(COPIES)) {
                response.onError(Status.UNAVAILABLE.withDescription(value).asException());
                return;
            }
            ByteString copies = ByteString.copyFromUtf8(value.repeat(1000));
            response.onNext(
                    PutResponse.newBuilder()
                            .setPrevKv(KeyValue.newBuilder().setValue(copies))
                            .build());
            response.onCompleted();
        }
    }

    private final class Agents implements ServerInterceptor {
        @Override
        public <Q, A> ServerCall.Listener<Q> interceptCall(
                ServerCall<Q, A> call, Metadata headers, ServerCallHandler<Q, A> next) {
            var name = Metadata.Key.of("user-agent", Metadata.ASCII_STRING_MARSHALLER);
            agents.add(String.valueOf(headers.get(name)).replaceFirst("/.*", ""));
            return next.startCall(call, headers);
        }
    }

    private String serve(ServerCredentials credentials) throws IOException {
        InetSocketAddress any = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
        Server server =
                NettyServerBuilder.forAddress(any, credentials)
                        .addService(new Echo())
                        .intercept(new Agents())
                        .build()
                        .start();
        servers.add(server);
        return "127.0.0.1:" + server.getPort();
    }

    private String serveTls() throws IOException {
        return serve(
                TlsServerCredentials.newBuilder()
                        .keyManager(CERTIFICATE.toFile(), KEY.toFile())
                        .trustManager(CERTIFICATE.toFile())
                        .clientAuth(TlsServerCredentials.ClientAuth.REQUIRE)
                        .build());
    }

    private static ClientSettings settings(@Nullable TlsFiles tls, String... endpoints) {
        return new ClientSettings(
                List.of(endpoints), LIMIT, LIMIT, LIMIT, false, 0, 0, tls, "", "", "");
    }

    /** Returns the value in the response, or the error. */
    private static String put(EtcdClient client, String value, long nanos) {
        PutRequest put = PutRequest.newBuilder().setValue(ByteString.copyFromUtf8(value)).build();
        try {
            Deadline deadline = Deadline.after(nanos, TimeUnit.NANOSECONDS);
            PutResponse response = client.call(KVGrpc.getPutMethod(), put, deadline);
            return response.getPrevKv().getValue().toStringUtf8();
        } catch (CallFailure e) {
            return e.text();
        }
    }

    @Test
    void smallCallsGoDirectlyUntilOneIsTooLarge() throws Exception {
        String text = "100% + ü\n";
        try (EtcdClient client =
                EtcdClient.connectForFewCalls(
                        settings(null, serve(InsecureServerCredentials.create())))) {
            assertThat(put(client, COPIES, LIMIT)).isEqualTo(COPIES.repeat(1000));
            assertThat(put(client, text, LIMIT)).endsWith("Unavailable desc = " + text);
            String longer = COPIES + "x".repeat(200);
            assertThat(put(client, longer, LIMIT)).isEqualTo(longer.repeat(1000));
            assertThat(put(client, COPIES + "x".repeat(16 << 10), LIMIT)).startsWith(COPIES);
            assertThat(put(client, text, LIMIT)).endsWith("Unavailable desc = " + text);
        }
        assertThat(agents).containsExactly(DIRECT, DIRECT, DIRECT, GRPC, GRPC);
    }

    @Test
    void aSilentServerIsPassedOver() throws Exception {
        String working = serve(InsecureServerCredentials.create());
        try (ServerSocket silent = new ServerSocket(0, 8, InetAddress.getLoopbackAddress());
                EtcdClient client =
                        EtcdClient.connectForFewCalls(
                                settings(null, "127.0.0.1:" + silent.getLocalPort(), working))) {
            assertThat(put(client, COPIES, LIMIT)).startsWith(COPIES);
        }
        assertThat(agents).hasSize(1);
    }

    @Test
    void bothSidesShowTheirCertificates() throws Exception {
        TlsFiles files = new TlsFiles(CERTIFICATE, CERTIFICATE, KEY, null, false);
        String value = COPIES + "x".repeat(200);
        try (EtcdClient client = EtcdClient.connectForFewCalls(settings(files, serveTls()))) {
            assertThat(put(client, value, LIMIT)).isEqualTo(value.repeat(1000));
        }
        assertThat(agents).containsExactly(DIRECT);
    }

    /** TLS would not notice bytes that are mixed up before or after it. */
    @Test
    void everyByteArrivesThroughARelayThatPauses() throws Exception {
        Random random = new Random(Long.getLong("plinth.seed", 1));
        TlsFiles files = new TlsFiles(CERTIFICATE, CERTIFICATE, KEY, null, false);
        int serverPort = Integer.parseInt(serveTls().replace("127.0.0.1:", ""));
        int relayPort = LoopbackPorts.free();
        ClientSettings settings = settings(files, "127.0.0.1:" + relayPort);
        try (var _ = new PausingRelay(relayPort, serverPort, random.nextLong())) {
            for (int clients = 0; clients < 10; clients++) {
                try (EtcdClient client = EtcdClient.connectForFewCalls(settings)) {
                    String unit = COPIES + randomLetters(random, 1 << random.nextInt(12));
                    assertThat(put(client, unit, LIMIT)).isEqualTo(unit.repeat(1000));
                    // The error repeats the request.
                    String text = randomLetters(random, 6000);
                    assertThat(put(client, text, LIMIT)).endsWith("Unavailable desc = " + text);
                }
            }
        }
        assertThat(agents).hasSize(20).containsOnly(DIRECT);
    }

    private static String randomLetters(Random random, int countMax) {
        StringBuilder letters = new StringBuilder();
        random.ints(1 + random.nextInt(countMax), 'a', 'z' + 1).forEach(letters::appendCodePoint);
        return letters.toString();
    }

    @ParameterizedTest
    @CsvSource({"rsa.crt, 127.0.0.1", "loopback.crt, localhost"})
    void aServerOfAnotherAuthorityOrNameGetsNoCall(String trusted, String host) throws Exception {
        TlsFiles files = new TlsFiles(KEYS.resolve(trusted), CERTIFICATE, KEY, null, false);
        String endpoint = serveTls().replace("127.0.0.1", host);
        try (EtcdClient client = EtcdClient.connectForFewCalls(settings(files, endpoint))) {
            assertThat(put(client, COPIES, TimeUnit.SECONDS.toNanos(1)))
                    .startsWith("context deadline exceeded");
        }
        assertThat(agents).isEmpty();
    }

    @Test
    void onlyTheKeyOfACertificateIsAccepted() throws Exception {
        Path file = KEYS.resolve("ec.crt");
        var chain = PemKeys.certificates(Files.readAllBytes(file));
        var own = PemKeys.privateKey(Files.readAllBytes(KEYS.resolve("ec.key")), "EC");
        KeyPairGenerator others = KeyPairGenerator.getInstance("EC");
        others.initialize(256);
        assertThat(NativeTls.confirmsKeyMatch(new Identity(file, chain, own))).isTrue();
        assertThat(
                        NativeTls.confirmsKeyMatch(
                                new Identity(file, chain, others.genKeyPair().getPrivate())))
                .isFalse();
    }

    @ParameterizedTest
    @CsvSource({"0", "126", "127", "128", "254", "255", "5000"})
    void headersOfAnyLengthAreEncoded(int length) throws IOException {
        Map<String, String> headers = Map.of("token", "t".repeat(length));
        assertThat(new HeaderCodec().decode(HeaderCodec.encode(headers))).isEqualTo(headers);
    }

    /** The server's last frames are in hexadecimal, with S for the stream. */
    @ParameterizedTest
    @CsvSource({
        "nothing, ''",
        "reset, 000004 03 00 S 00000002",
        "cancelled, 000004 03 00 S 00000008",
        "going away, 000008 07 00 00000000 S 00000000"
    })
    void aBrokenWriteFailsAsWithGrpcAndIsNotRepeated(String name, String frames) throws Exception {
        AtomicInteger puts = new AtomicInteger();
        try (ServerSocket server = new ServerSocket(0, 8, InetAddress.getLoopbackAddress())) {
            var _ = Thread.ofPlatform().daemon().start(() -> breakCalls(server, frames, puts));
            ClientSettings settings = settings(null, "127.0.0.1:" + server.getLocalPort());
            try (EtcdClient brief = EtcdClient.connectForFewCalls(settings);
                    EtcdClient full = EtcdClient.connect(settings)) {
                String error = put(brief, "v", LIMIT);
                assertThat(puts).as(name).hasValue(1);
                assertThat(error).isEqualTo(put(full, "v", LIMIT));
            }
        }
    }

    private static void breakCalls(ServerSocket server, String frames, AtomicInteger puts) {
        while (!server.isClosed()) {
            try (Socket client = server.accept()) {
                client.getOutputStream().write(HexFormat.of().parseHex("000000040000000000"));
                DataInputStream in = new DataInputStream(client.getInputStream());
                in.skipNBytes(24);
                int stream = 0;
                for (boolean isLast = false; !isLast; ) {
                    int head = in.readInt();
                    isLast = in.read() == Frames.END_STREAM && (head & 0xFF) == Frames.DATA;
                    stream = in.readInt();
                    in.skipNBytes(head >>> Byte.SIZE);
                }
                puts.incrementAndGet();
                String last = frames.replace("S", HexFormat.of().toHexDigits(stream));
                client.getOutputStream().write(HexFormat.of().parseHex(last.replace(" ", "")));
                client.shutdownOutput();
                var _ = in.readAllBytes();
            } catch (IOException _) {
                // The client or the test has ended.
            }
        }
    }
}
