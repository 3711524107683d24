package dev.plinth.server.boot;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.LogLevel;
import dev.plinth.server.observability.LogSink;
import dev.plinth.server.testing.TestAuthority;
import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests flags whose effect clients see in a running member. */
@Tag("slow")
class RunningFlagsTest {
    private static final Duration LIMIT = Duration.ofMinutes(3);

    @TempDir Path dir;
    private final HttpClient http = HttpClient.newHttpClient();
    private final ByteArrayOutputStream log = new ByteArrayOutputStream();

    /** A member and its client port. */
    private record Running(EmbeddedMember member, String peerUrl, int port)
            implements AutoCloseable {
        @Override
        public void close() {
            member.close();
        }
    }

    private Running start(String name, String... flags) throws Exception {
        int port = LoopbackPorts.free();
        String peer = "http://127.0.0.1:" + LoopbackPorts.free();
        List<String> all =
                new ArrayList<>(
                        List.of(
                                "--name=" + name,
                                "--data-dir=" + dir.resolve(name),
                                "--listen-peer-urls=" + peer,
                                "--initial-advertise-peer-urls=" + peer,
                                "--listen-client-urls=http://127.0.0.1:" + port,
                                "--advertise-client-urls=http://client.example:7"));
        all.addAll(Arrays.asList(flags));
        LogSink sink =
                new LogSink(
                        InstantSource.system(),
                        ZoneOffset.UTC,
                        new LogSink.Settings(LogLevel.INFO, LogSink.Format.JSON, List.of(log)));
        EmbeddedMember member = EmbeddedMember.start(all, sink, () -> {});
        member.awaitServing(LIMIT);
        return new Running(member, peer, port);
    }

    private HttpRequest.Builder request(Running server, String path) {
        return HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + server.port() + path))
                .timeout(LIMIT);
    }

    private HttpResponse<String> post(Running server, String path, String body) throws Exception {
        return http.send(
                request(server, path).POST(HttpRequest.BodyPublishers.ofString(body)).build(),
                HttpResponse.BodyHandlers.ofString());
    }

    private String get(Running server, String path) throws Exception {
        return http.send(request(server, path).build(), HttpResponse.BodyHandlers.ofString())
                .body();
    }

    private static String base64(String text) {
        return Base64.getEncoder().encodeToString(text.getBytes(UTF_8));
    }

    /** The status line for a request with this Host header. */
    private static String statusFor(Running server, String host) throws Exception {
        try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), server.port())) {
            socket.getOutputStream()
                    .write(
                            "GET /version HTTP/1.1\r\nHost: %s\r\nConnection: close\r\n\r\n"
                                    .formatted(host)
                                    .getBytes(UTF_8));
            return new BufferedReader(new InputStreamReader(socket.getInputStream(), UTF_8))
                    .readLine();
        }
    }

    @Test
    void pathsGatewayHostsAndMetrics() throws Exception {
        Path wal = dir.resolve("wal");
        try (Running server =
                start(
                        "a",
                        "--wal-dir=" + wal,
                        "--enable-grpc-gateway=false",
                        "--host-whitelist=good.example",
                        "--metrics=extensive")) {
            try (Stream<Path> files = Files.list(wal)) {
                assertThat(files).anyMatch(file -> file.toString().endsWith(".wal"));
            }
            assertThat(statusFor(server, "good.example")).contains(" 200 ");
            assertThat(statusFor(server, "bad.example")).doesNotContain(" 200 ");
        }
        try (Running server = start("b", "--metrics=extensive", "--enable-grpc-gateway=false")) {
            assertThat(post(server, "/v3/kv/range", "{\"key\":\"YQ==\"}").statusCode())
                    .isEqualTo(404);
            assertThat(get(server, "/metrics")).contains("TYPE grpc_server_handling_seconds");
        }
    }

    @Test
    void nameUrlsLimitsAndProgress() throws Exception {
        try (Running server =
                start(
                        "m7",
                        "--max-txn-ops=1",
                        "--max-request-bytes=100",
                        "--max-learners=0",
                        "--quota-backend-bytes=123456789",
                        "--watch-progress-notify-interval=100ms")) {
            assertThat(post(server, "/v3/cluster/member/list", "{}").body())
                    .contains("\"name\":\"m7\"", server.peerUrl(), "http://client.example:7");
            String get = "{\"requestRange\":{\"key\":\"YQ==\"}}";
            assertThat(
                            post(server, "/v3/kv/txn", "{\"success\":[%s,%s]}".formatted(get, get))
                                    .body())
                    .contains("too many operations");
            String value = base64("v".repeat(200));
            assertThat(
                            post(
                                            server,
                                            "/v3/kv/put",
                                            "{\"key\":\"YQ==\",\"value\":\"%s\"}".formatted(value))
                                    .body())
                    .contains("request is too large");
            assertThat(
                            post(
                                            server,
                                            "/v3/cluster/member/add",
                                            "{\"peerURLs\":[\"http://127.0.0.1:1\"],\"isLearner\":true}")
                                    .body())
                    .contains("too many learner");
            assertThat(post(server, "/v3/maintenance/status", "{}").body()).contains("123456789");
            assertThat(progressOf(server)).doesNotContain("events").contains("revision");
        }
    }

    /** The second response of a watch on a key that is never written. */
    private String progressOf(Running server) throws Exception {
        HttpResponse<Stream<String>> lines =
                http.send(
                        request(server, "/v3/watch")
                                .POST(
                                        HttpRequest.BodyPublishers.ofString(
                                                "{\"create_request\":{\"key\":\"YQ==\",\"progress_notify\":true}}"))
                                .build(),
                        HttpResponse.BodyHandlers.ofLines());
        try (Stream<String> body = lines.body()) {
            return body.skip(1).findFirst().orElseThrow();
        }
    }

    /** Opens a call on a plain socket, so that no library answers pings or sends its own. */
    private static Socket openCall(Running server) throws Exception {
        Socket socket = new Socket(InetAddress.getLoopbackAddress(), server.port());
        socket.setSoTimeout((int) LIMIT.toMillis());
        ByteArrayOutputStream headers = new ByteArrayOutputStream();
        headers.write(0x83); // :method POST
        headers.write(0x86); // :scheme http
        literal(headers, new byte[] {0x04}, "/etcdserverpb.Watch/Watch"); // :path
        literal(headers, new byte[] {0x01}, "a"); // :authority
        literal(headers, new byte[] {0x0f, 0x10}, "application/grpc"); // content-type
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        out.writeBytes("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".getBytes(UTF_8));
        frame(out, 4, 0, 0, new byte[0]);
        frame(out, 1, 4, 1, headers.toByteArray());
        socket.getOutputStream().write(out.toByteArray());
        return socket;
    }

    private static void literal(ByteArrayOutputStream out, byte[] name, String value) {
        out.writeBytes(name);
        out.write(value.length());
        out.writeBytes(value.getBytes(UTF_8));
    }

    private static void frame(
            ByteArrayOutputStream out, int type, int flags, int stream, byte[] body) {
        out.writeBytes(
                ByteBuffer.allocate(9)
                        .putInt(body.length << 8 | type)
                        .put((byte) flags)
                        .putInt(stream)
                        .array());
        out.writeBytes(body);
    }

    /** Reads until a frame of this type that is not an acknowledgement, and returns its body. */
    private static String awaitFrame(DataInputStream in, int type) throws IOException {
        while (true) {
            int head = in.readInt();
            int flags = in.readUnsignedByte();
            var _ = in.readInt();
            byte[] body = in.readNBytes(head >>> 8);
            if ((head & 0xff) == type && (flags & 1) == 0) {
                return new String(body, UTF_8);
            }
        }
    }

    @Test
    void grpcKeepaliveFlagsSetThePingsOfBothSides() throws Exception {
        int ping = 6;
        int goAway = 7;
        try (Running server =
                start("pings", "--grpc-keepalive-interval=1s", "--grpc-keepalive-min-time=1h")) {
            try (Socket silent = openCall(server)) {
                var _ = awaitFrame(new DataInputStream(silent.getInputStream()), ping);
            }
            try (Socket busy = openCall(server)) {
                ByteArrayOutputStream pings = new ByteArrayOutputStream();
                for (int i = 0; i < 5; i++) {
                    frame(pings, ping, 0, 0, new byte[8]);
                }
                busy.getOutputStream().write(pings.toByteArray());
                DataInputStream in = new DataInputStream(busy.getInputStream());
                assertThat(awaitFrame(in, goAway)).contains("too_many_pings");
                // The call is not canceled: etcd's client would not repeat it elsewhere.
                assertThat(in.readAllBytes()).isEmpty();
            }
        }
    }

    /**
     * The member with the long timeout is called first. With equal timeouts, it would disconnect
     * first.
     */
    @Test
    void grpcKeepaliveTimeoutDisconnectsASilentClient() throws Exception {
        int ping = 6;
        String interval = "--grpc-keepalive-interval=1s";
        try (Running patient = start("patient", interval, "--grpc-keepalive-timeout=1h");
                Running hasty = start("hasty", interval, "--grpc-keepalive-timeout=1s");
                Socket kept = openCall(patient);
                Socket lost = openCall(hasty)) {
            DataInputStream fromPatient = new DataInputStream(kept.getInputStream());
            var _ = awaitFrame(fromPatient, ping);
            DataInputStream fromHasty = new DataInputStream(lost.getInputStream());
            var _ = awaitFrame(fromHasty, ping);
            while (fromHasty.read() >= 0) {
                // Skip what the server sends before it closes.
            }
            ByteArrayOutputStream question = new ByteArrayOutputStream();
            frame(question, ping, 0, 0, new byte[8]);
            kept.getOutputStream().write(question.toByteArray());
            // If the connection were closed, this would throw.
            int head = fromPatient.readInt();
            assertThat(head & 0xff).isEqualTo(ping);
        }
    }

    /** The discovery service requires a client certificate and a password. */
    @Test
    void discoveryWithCertificatesAndAPassword() throws Exception {
        TestAuthority authority = new TestAuthority(dir, "one");
        TestAuthority.Identity server = authority.issue("server", "server", "127.0.0.1");
        TestAuthority.Identity client = authority.issue("client", "client", "127.0.0.1");
        int secure = LoopbackPorts.free();
        int clear = LoopbackPorts.free();
        try (Running service =
                start(
                        "service",
                        "--listen-client-urls=https://127.0.0.1:%d,http://127.0.0.1:%d"
                                .formatted(secure, clear),
                        "--cert-file=" + server.certificate(),
                        "--key-file=" + server.key(),
                        "--trusted-ca-file=" + authority.certificate(),
                        "--bcrypt-cost=4")) {
            Running api = new Running(service.member(), service.peerUrl(), clear);
            for (String token : List.of("t1", "t2")) {
                String key = base64("/_etcd/registry/" + token + "/_config/size");
                assertThat(put(api, key, "1")).isEqualTo(200);
            }
            for (String[] call :
                    new String[][] {
                        {"role/add", "{\"name\":\"root\"}"},
                        {"user/add", "{\"name\":\"root\",\"password\":\"secret\"}"},
                        {"user/grant", "{\"user\":\"root\",\"role\":\"root\"}"},
                        {"enable", "{}"}
                    }) {
                assertThat(post(api, "/v3/auth/" + call[0], call[1]).statusCode()).isEqualTo(200);
            }
            List<String> flags =
                    List.of(
                            "--discovery-endpoints=https://127.0.0.1:" + secure,
                            "--discovery-insecure-transport=false",
                            "--discovery-cert=" + client.certificate(),
                            "--discovery-key=" + client.key(),
                            "--discovery-user=root",
                            "--discovery-password=secret");
            List<String> verified = new ArrayList<>(flags);
            verified.add("--discovery-token=t1");
            verified.add("--discovery-cacert=" + authority.certificate());
            start("founder", verified.toArray(String[]::new)).close();
            List<String> unverified = new ArrayList<>(flags);
            unverified.add("--discovery-token=t2");
            unverified.add("--discovery-insecure-skip-tls-verify");
            start("careless", unverified.toArray(String[]::new)).close();
            List<String> late = new ArrayList<>(verified);
            assertThatThrownBy(() -> start("late", late.toArray(String[]::new)))
                    .isInstanceOf(StartException.class)
                    .hasMessageContaining("cluster is full");
        }
    }

    private int put(Running server, String key, String value) throws Exception {
        return post(
                        server,
                        "/v3/kv/put",
                        "{\"key\":\"%s\",\"value\":\"%s\"}".formatted(key, base64(value)))
                .statusCode();
    }

    @Test
    void smallSnapshotCountIsExactAndALateMemberGetsASnapshot() throws Exception {
        try (Running server = start("a", "--snapshot-count=10", "--snapshot-catchup-entries=10")) {
            for (int i = 0; i < 30; i++) {
                post(server, "/v3/kv/put", "{\"key\":\"YQ==\"}");
            }
            String peer = "http://127.0.0.1:" + LoopbackPorts.free();
            post(
                    server,
                    "/v3/cluster/member/add",
                    "{\"peerURLs\":[\"%s\"],\"isLearner\":true}".formatted(peer));
            try (Stream<Path> files = Files.list(dir.resolve("a/member/snap"))) {
                assertThat(files.map(file -> file.toString().replaceFirst(".*-0*", "")))
                        .contains("b.snap", "16.snap", "21.snap");
            }
            try (Running _ =
                    start(
                            "b",
                            "--listen-peer-urls=" + peer,
                            "--initial-advertise-peer-urls=" + peer,
                            "--initial-cluster=a=%s,b=%s".formatted(server.peerUrl(), peer),
                            "--initial-cluster-state=existing")) {
                assertThat(log.toString(UTF_8)).contains("received and saved database snapshot");
            }
        }
    }
}
