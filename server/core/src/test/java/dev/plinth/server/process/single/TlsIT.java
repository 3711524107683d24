package dev.plinth.server.process.single;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.server.harness.CommandRun;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.harness.RawConnection;
import dev.plinth.server.harness.ServerProcess;
import dev.plinth.server.harness.TlsContexts;
import dev.plinth.server.testing.TestAuthority;
import dev.plinth.walio.peers.Launcher;
import dev.plinth.walio.peers.Peers;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SNIServerName;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests client connections over TLS with the real etcdctl and the JDK's HTTP client. */
@Timeout(180)
class TlsIT {
    private static final int PINGS = 20;
    private static final int GOAWAY = 7;

    @TempDir Path dir;
    private TestAuthority authority;
    private TestAuthority.Identity server;
    private int port;

    @BeforeEach
    void makeCertificates() {
        authority = new TestAuthority(dir, "one");
        server = authority.issue("server", "server", "127.0.0.1", "localhost");
        port = LoopbackPorts.free();
    }

    private ServerProcess start(String... flags) {
        List<String> all = new ArrayList<>();
        all.add("--listen-client-urls=https://127.0.0.1:" + port);
        all.add("--advertise-client-urls=https://127.0.0.1:" + port);
        all.addAll(List.of(flags));
        return ServerProcess.plinth(dir.resolve("data"), all.toArray(String[]::new));
    }

    private String certFlag() {
        return "--cert-file=" + server.certificate();
    }

    private String keyFlag() {
        return "--key-file=" + server.key();
    }

    /** etcdctl goes on dialling until its time is over, so that is short. */
    private void assertCannotConnect(TestAuthority.@Nullable Identity as) {
        assertThat(etcdctl(as, "get", "k", "--command-timeout=3s", "--dial-timeout=3s").exitCode())
                .isNotZero();
    }

    private CommandRun etcdctl(TestAuthority.@Nullable Identity as, String... arguments) {
        List<String> command = new ArrayList<>();
        command.add(Peers.etcdctl().toString());
        command.add("--endpoints=https://127.0.0.1:" + port);
        command.add("--cacert=" + authority.certificate());
        command.add("--command-timeout=30s");
        command.add("--dial-timeout=30s");
        if (as != null) {
            command.add("--cert=" + as.certificate());
            command.add("--key=" + as.key());
        }
        command.addAll(Arrays.asList(arguments));
        return CommandRun.of(command, Map.of(), "");
    }

    private SSLContext context(TestAuthority.@Nullable Identity as) throws Exception {
        return TlsContexts.of(authority, as);
    }

    private HttpResponse<String> http(
            HttpClient.Version version,
            TestAuthority.@Nullable Identity as,
            String path,
            @Nullable String body)
            throws Exception {
        try (HttpClient client =
                HttpClient.newBuilder().sslContext(context(as)).version(version).build()) {
            HttpRequest.Builder request =
                    HttpRequest.newBuilder(URI.create("https://127.0.0.1:" + port + path));
            if (body != null) {
                request.POST(HttpRequest.BodyPublishers.ofString(body));
            }
            return client.send(request.build(), HttpResponse.BodyHandlers.ofString());
        }
    }

    /** The serial number of the certificate that the server currently presents. */
    private String shownSerial(SSLContext context) throws IOException {
        try (SSLSocket socket =
                (SSLSocket) context.getSocketFactory().createSocket("127.0.0.1", port)) {
            socket.startHandshake();
            return ((X509Certificate) socket.getSession().getPeerCertificates()[0])
                    .getSerialNumber()
                    .toString();
        }
    }

    @Test
    void grpcAndHttpOfBothVersionsShareThePort() throws Exception {
        try (ServerProcess plinth = start(certFlag(), keyFlag())) {
            assertThat(etcdctl(null, "put", "k", "v").succeeded().stdout()).isEqualTo("OK\n");
            assertThat(etcdctl(null, "get", "k").succeeded().stdout()).isEqualTo("k\nv\n");
            etcdctl(null, "endpoint", "health").succeeded();
            for (HttpClient.Version version :
                    List.of(HttpClient.Version.HTTP_1_1, HttpClient.Version.HTTP_2)) {
                HttpResponse<String> health = http(version, null, "/health", null);
                assertThat(health.version()).isEqualTo(version);
                assertThat(health.body()).isEqualTo("{\"health\":\"true\",\"reason\":\"\"}");
                assertThat(http(version, null, "/metrics", null).body())
                        .contains("etcd_server_has_leader 1");
                assertThat(http(version, null, "/v3/kv/range", "{\"key\":\"aw==\"}").body())
                        .contains("\"value\":\"dg==\"");
                assertThat(http(version, null, "/nowhere", null).statusCode()).isEqualTo(404);
            }
            assertThat(plinth.log())
                    .anyMatch(line -> line.contains("serving client traffic securely"));
        }
    }

    /** Without TLS, both servers close a connection after a few pings without a call. */
    @Test
    void pingsOverTlsAreNotLimited() throws Exception {
        String[] flags = {
            "--listen-client-urls=https://127.0.0.1:" + port,
            "--advertise-client-urls=https://127.0.0.1:" + port,
            certFlag(),
            keyFlag()
        };
        try (ServerProcess _ = ServerProcess.etcd(dir.resolve("etcd"), flags)) {
            assertThat(answeredPings()).isEqualTo(PINGS);
        }
        try (ServerProcess _ = ServerProcess.plinth(dir.resolve("data"), flags)) {
            assertThat(answeredPings()).isEqualTo(PINGS);
        }
    }

    /** Sends pings one after the other and counts the responses until the server sends GOAWAY. */
    private int answeredPings() throws Exception {
        try (SSLSocket socket =
                (SSLSocket) context(null).getSocketFactory().createSocket("127.0.0.1", port)) {
            SSLParameters parameters = socket.getSSLParameters();
            parameters.setApplicationProtocols(new String[] {"h2"});
            socket.setSSLParameters(parameters);
            socket.setSoTimeout(20_000);
            socket.getOutputStream().write(RawConnection.opening());
            DataInputStream in = new DataInputStream(socket.getInputStream());
            byte[] ping = RawConnection.frame(RawConnection.PING, 0, 0, new byte[8]);
            socket.getOutputStream().write(ping);
            int answered = 0;
            while (answered < PINGS) {
                int lengthAndType = in.readInt();
                in.skipNBytes(5);
                in.skipNBytes(lengthAndType >>> 8);
                int type = lengthAndType & 0xFF;
                if (type == GOAWAY) {
                    break;
                }
                if (type == RawConnection.PING) {
                    answered++;
                    socket.getOutputStream().write(ping);
                }
            }
            return answered;
        }
    }

    /** On HTTP/2, each request is routed by its own content type, not by that of the first one. */
    @Test
    void grpcAndJsonShareAConnectionLikeInEtcd() throws Exception {
        for (boolean isGrpcFirst : List.of(true, false)) {
            List<String> ours;
            try (ServerProcess plinth = start(certFlag(), keyFlag())) {
                ours = mixedCalls(isGrpcFirst);
                assertThat(plinth.log()).noneMatch(line -> line.contains("Exception"));
            }
            String url = "https://127.0.0.1:" + port;
            try (ServerProcess etcd =
                    ServerProcess.etcd(
                            dir.resolve("etcd"),
                            certFlag(),
                            keyFlag(),
                            "--listen-client-urls=" + url,
                            "--advertise-client-urls=" + url)) {
                assertThat(ours).isEqualTo(mixedCalls(isGrpcFirst));
                assertThat(etcd.handle().isAlive()).isTrue();
            }
        }
    }

    /** The responses to gRPC and JSON calls on one connection. */
    private List<String> mixedCalls(boolean isGrpcFirst) throws Exception {
        String large = Base64.getEncoder().encodeToString(new byte[1 << 20]);
        byte[] rangeOfK = {0, 0, 0, 0, 3, 10, 1, 'k'};
        List<String> responses = new ArrayList<>();
        Set<String> connections = new HashSet<>();
        try (HttpClient client = HttpClient.newBuilder().sslContext(context(null)).build()) {
            for (int round = 0; round < 3; round++) {
                List<HttpRequest> requests =
                        new ArrayList<>(
                                List.of(
                                        call(
                                                "/etcdserverpb.KV/Range",
                                                "application/grpc",
                                                rangeOfK),
                                        json(
                                                "/v3/kv/put",
                                                "{\"key\":\"aw==\",\"value\":\"" + large + "\"}"),
                                        json("/v3/kv/range", "{\"key\":\"aw==\"}"),
                                        json("/v3/kv/nosuch", "{}"),
                                        request("/health").build(),
                                        request("/nowhere").build(),
                                        request("/health").HEAD().build()));
                if (!isGrpcFirst) {
                    Collections.reverse(requests);
                }
                for (HttpRequest request : requests) {
                    HttpResponse<byte[]> response =
                            client.send(request, HttpResponse.BodyHandlers.ofByteArray());
                    connections.add(response.connectionLabel().orElseThrow());
                    responses.add(
                            "%s %d %s %s"
                                    .formatted(
                                            request.uri().getPath(),
                                            response.statusCode(),
                                            response.headers().firstValue("content-type"),
                                            response.body().length >> 10));
                }
            }
            responses.add(firstOfWatch(client));
            List<CompletableFuture<HttpResponse<byte[]>>> crowd = new ArrayList<>();
            for (int i = 0; i < 50; i++) {
                HttpRequest request =
                        i % 2 == 0
                                ? json("/v3/kv/range", "{\"key\":\"aw==\"}")
                                : call("/etcdserverpb.KV/Range", "application/grpc", rangeOfK);
                crowd.add(client.sendAsync(request, HttpResponse.BodyHandlers.ofByteArray()));
            }
            for (CompletableFuture<HttpResponse<byte[]>> one : crowd) {
                HttpResponse<byte[]> response = one.get(1, TimeUnit.MINUTES);
                connections.add(response.connectionLabel().orElseThrow());
                responses.add(response.statusCode() + " " + (response.body().length >> 10));
            }
        }
        assertThat(connections).hasSize(1);
        return responses;
    }

    /** Waits until a watch is created, then cancels the request but keeps the connection. */
    private String firstOfWatch(HttpClient client) throws Exception {
        HttpResponse<InputStream> response =
                client.send(
                        json("/v3/watch", "{\"create_request\":{\"key\":\"aw==\"}}"),
                        HttpResponse.BodyHandlers.ofInputStream());
        try (InputStream body = response.body()) {
            byte[] first = new byte["{\"result\":{\"header\":{".length()];
            assertThat(body.readNBytes(first, 0, first.length)).isEqualTo(first.length);
            return response.statusCode() + new String(first, StandardCharsets.UTF_8);
        }
    }

    private HttpRequest.Builder request(String path) {
        return HttpRequest.newBuilder(URI.create("https://127.0.0.1:" + port + path));
    }

    private HttpRequest json(String path, String body) {
        return call(path, "application/json", body.getBytes(StandardCharsets.UTF_8));
    }

    private HttpRequest call(String path, String contentType, byte[] body) {
        return request(path)
                .header("content-type", contentType)
                .header("te", "trailers")
                .POST(HttpRequest.BodyPublishers.ofByteArray(body))
                .build();
    }

    @Test
    void plaintextRequestsAreRefused() throws Exception {
        try (ServerProcess plinth = start(certFlag(), keyFlag())) {
            try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port)) {
                socket.getOutputStream()
                        .write(
                                "GET /version HTTP/1.1\r\nHost: x\r\n\r\n"
                                        .getBytes(StandardCharsets.US_ASCII));
                byte[] response = socket.getInputStream().readAllBytes();
                assertThat(new String(response, StandardCharsets.ISO_8859_1))
                        .doesNotContain("HTTP");
            }
            plinth.awaitLine("rejected connection on client endpoint");
            etcdctl(null, "put", "still", "served").succeeded();
        }
    }

    @Test
    @Tag("gate")
    void clientCertificatesAreRequiredRevokedAndCheckedByName() throws Exception {
        TestAuthority.Identity good = authority.issue("good", "good", "good.example.org");
        TestAuthority.Identity bad = authority.issue("bad", "bad", "bad.example.org");
        TestAuthority.Identity foreign =
                new TestAuthority(dir, "other").issue("foreign", "x", "good.example.org");
        TestAuthority.Identity lost = authority.issue("lost", "lost", "good.example.org");
        Path revoked = dir.resolve("revoked.pem");
        authority.revoke(revoked);
        try (ServerProcess plinth =
                start(
                        certFlag(),
                        keyFlag(),
                        "--trusted-ca-file=" + authority.certificate(),
                        "--client-cert-allowed-hostname=good.example.org",
                        "--client-crl-file=" + revoked)) {
            assertCannotConnect(null);
            assertCannotConnect(foreign);
            assertCannotConnect(bad);
            plinth.awaitLine("client certificate authentication failed");
            etcdctl(good, "put", "k", "v").succeeded();
            etcdctl(lost, "put", "k", "v").succeeded();
            authority.revoke(revoked, lost.serial());
            assertCannotConnect(lost);
            plinth.awaitLine("certificate serial " + lost.serial().toString(16) + " revoked");
            etcdctl(good, "put", "k", "v").succeeded();
            Files.delete(revoked);
            assertCannotConnect(good);
        }
    }

    @Test
    void configurationFileRestrictsCommonNamesAndRevokes() throws Exception {
        TestAuthority.Identity good = authority.issue("good", "listed");
        TestAuthority.Identity lost = authority.issue("lost", "listed");
        Path revoked = dir.resolve("revoked.pem");
        authority.revoke(revoked, lost.serial());
        String settings =
                """
                data-dir: %s
                listen-client-urls: https://127.0.0.1:%d
                advertise-client-urls: https://127.0.0.1:%2$d
                listen-peer-urls: http://127.0.0.1:%d
                client-crl-file: %s
                client-transport-security:
                  cert-file: %s
                  key-file: %s
                  trusted-ca-file: %s
                  allowed-cn: [listed]
                """
                        .formatted(
                                dir.resolve("data"),
                                port,
                                LoopbackPorts.free(),
                                revoked,
                                server.certificate(),
                                server.key(),
                                authority.certificate());
        Path file = Files.writeString(dir.resolve("member.yaml"), settings);
        try (ServerProcess plinth = start("--config-file=" + file)) {
            etcdctl(good, "put", "k", "v").succeeded();
            assertCannotConnect(authority.issue("other", "unlisted"));
            plinth.awaitLine("client certificate authentication failed");
            assertCannotConnect(lost);
        }
    }

    @Test
    void certificateIdentifiesTheUser() throws Exception {
        TestAuthority.Identity root = authority.issue("root", "root");
        TestAuthority.Identity alice = authority.issue("alice", "alice");
        TestAuthority.Identity nameless = authority.issue("nameless", "");
        try (ServerProcess plinth =
                start(
                        certFlag(),
                        keyFlag(),
                        "--client-cert-auth",
                        "--bcrypt-cost=4",
                        "--trusted-ca-file=" + authority.certificate())) {
            for (String name : List.of("root", "alice")) {
                etcdctl(root, "user", "add", name, "--no-password").succeeded();
                etcdctl(root, "role", "add", name).succeeded();
                etcdctl(root, "user", "grant-role", name, name).succeeded();
            }
            etcdctl(root, "role", "grant-permission", "alice", "readwrite", "a").succeeded();
            assertThat(
                            http(
                                            HttpClient.Version.HTTP_1_1,
                                            alice,
                                            "/v3/kv/range",
                                            "{\"key\":\"YQ==\"}")
                                    .statusCode())
                    .isEqualTo(200);
            etcdctl(root, "auth", "enable").succeeded();
            etcdctl(alice, "put", "a", "v").succeeded();
            assertThat(etcdctl(alice, "put", "b", "v").stderr()).contains("permission denied");
            etcdctl(root, "put", "b", "v").succeeded();
            assertThat(etcdctl(nameless, "put", "a", "v").stderr()).contains("permission denied");
            CommandRun lock = etcdctl(alice, "lock", "b", "true");
            assertThat(lock.stderr()).contains("permission denied");
            HttpResponse<String> refused =
                    http(HttpClient.Version.HTTP_2, alice, "/v3/kv/range", "{\"key\":\"YQ==\"}");
            assertThat(refused.statusCode()).isEqualTo(400);
            assertThat(refused.body()).startsWith("CommonName of client sending a request");
            assertThat(plinth.log()).noneMatch(line -> line.contains("request failed"));
        }
    }

    @Test
    void renewedCertificateIsUsedAtOnceAndAHalfRenewedOneNever() throws Exception {
        try (ServerProcess plinth = start(certFlag(), keyFlag())) {
            SSLContext context = context(null);
            assertThat(shownSerial(context)).isEqualTo(server.serial().toString());
            byte[] oldKey = Files.readAllBytes(server.key());
            TestAuthority.Identity renewed = authority.issue("server", "server", "127.0.0.1");
            byte[] newKey = Files.readAllBytes(server.key());
            Files.write(server.key(), oldKey);
            assertThat(shownSerial(context)).isEqualTo(server.serial().toString());
            plinth.awaitLine("the previous ones stay in use");
            Files.delete(server.key());
            assertThat(shownSerial(context)).isEqualTo(server.serial().toString());
            Files.write(server.key(), newKey);
            assertThat(shownSerial(context)).isEqualTo(renewed.serial().toString());
            etcdctl(null, "put", "k", "v").succeeded();
        }
    }

    /**
     * It would double the time of a start. A release's runtime has fewer providers than a JDK. A
     * unary call uses ctl's own connection, and a streaming call uses grpc-java.
     */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    @Tag("archive")
    void ctlDoesNotLoadBouncyCastle(boolean isStreaming) {
        TestAuthority.Identity client = authority.issue("client", "client");
        try (ServerProcess _ =
                start(certFlag(), keyFlag(), "--trusted-ca-file=" + authority.certificate())) {
            List<String> command =
                    List.of(
                            Launcher.program().toString(),
                            "ctl",
                            "--endpoints=https://127.0.0.1:" + port,
                            "--cacert=" + authority.certificate(),
                            "--cert=" + client.certificate(),
                            "--key=" + client.key(),
                            isStreaming ? "snapshot" : "put",
                            isStreaming ? "save" : "k",
                            isStreaming ? dir.resolve("saved.db").toString() : "v");
            CommandRun run =
                    CommandRun.of(command, Map.of("PLINTH_TOOL_OPTS", "-Xlog:class+load"), "");
            assertThat(run.succeeded().stdout().lines())
                    .anyMatch(line -> line.contains(isStreaming ? "SslHandler" : "NativeTls"))
                    .noneMatch(line -> line.contains("org.bouncycastle"));
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void serverNameMayHaveAnUnderscoreAndClientsCannotRenegotiate(boolean isJdk) throws Exception {
        Path classes = dir.resolve("classes");
        Map<String, String> options =
                Map.of(
                        "PLINTH_JAVA_OPTS",
                        "-Xlog:class+load:file="
                                + classes
                                + " -Dio.netty.handler.ssl.noOpenSsl="
                                + isJdk);
        String urls = "--listen-client-urls=https://127.0.0.1:" + port;
        try (ServerProcess plinth =
                        ServerProcess.plinthIn(
                                options, dir.resolve("data"), urls, certFlag(), keyFlag());
                SSLSocket socket =
                        (SSLSocket)
                                context(null).getSocketFactory().createSocket("127.0.0.1", port)) {
            assertThat(hasBoringSsl(plinth)).isEqualTo(!isJdk);
            SSLParameters parameters = socket.getSSLParameters();
            parameters.setProtocols(new String[] {"TLSv1.2"});
            // SNIHostName refuses the underscore.
            parameters.setServerNames(
                    List.of(new SNIServerName(0, "etcd_1".getBytes(StandardCharsets.US_ASCII)) {}));
            socket.setSSLParameters(parameters);
            socket.setSoTimeout(20_000);
            socket.startHandshake();
            assertThat(Files.readString(classes).contains("org.bouncycastle"))
                    .as("Bouncy Castle is loaded")
                    .isFalse();
            assertThatThrownBy(
                            () -> {
                                socket.startHandshake();
                                var _ = socket.getInputStream().read();
                            })
                    .isInstanceOf(SSLException.class);
        }
    }

    @Test
    void memberWithoutTlsDoesNotLoadBoringSsl() throws IOException {
        try (ServerProcess plinth = ServerProcess.plinth(dir.resolve("data"))) {
            assertThat(hasBoringSsl(plinth)).isFalse();
        }
    }

    private static boolean hasBoringSsl(ServerProcess member) throws IOException {
        return Files.readString(Path.of("/proc/" + member.handle().pid() + "/maps"))
                .contains("libnetty_tcnative");
    }

    @Test
    void tlsVersionsCanBeRestricted() throws Exception {
        try (ServerProcess plinth =
                start(
                        certFlag(),
                        keyFlag(),
                        "--tls-max-version=TLS1.2",
                        "--cipher-suites=TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384")) {
            try (SSLSocket socket =
                    (SSLSocket) context(null).getSocketFactory().createSocket("127.0.0.1", port)) {
                socket.startHandshake();
                assertThat(socket.getSession().getProtocol()).isEqualTo("TLSv1.2");
                assertThat(socket.getSession().getCipherSuite())
                        .isEqualTo("TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384");
            }
            etcdctl(null, "put", "k", "v").succeeded();
            try (SSLSocket socket =
                    (SSLSocket) context(null).getSocketFactory().createSocket("127.0.0.1", port)) {
                socket.setEnabledProtocols(new String[] {"TLSv1.3"});
                assertThatThrownBy(socket::startHandshake).isInstanceOf(IOException.class);
            }
            assertThat(plinth.handle().isAlive()).isTrue();
        }
    }

    /** etcd uses the certificate that Plinth generated, and vice versa. */
    @Test
    void generatedCertificateIsReusedByBothPrograms() throws Exception {
        String[] flags = {
            "--listen-client-urls=https://127.0.0.1:" + port,
            "--advertise-client-urls=https://127.0.0.1:" + port,
            "--auto-tls"
        };
        Path data = dir.resolve("data");
        String[] asPeer = Arrays.copyOf(flags, flags.length + 1);
        asPeer[flags.length] = "--compat-version=3.5";
        try (ServerProcess plinth = ServerProcess.plinth(data, asPeer)) {
            insecure("put", "k", "v").succeeded();
            assertThat(plinth.stop()).isEqualTo(143);
        }
        Path made = data.resolve("fixtures/client/cert.pem");
        byte[] before = Files.readAllBytes(made);
        try (ServerProcess etcd = ServerProcess.etcd(data, flags)) {
            assertThat(insecure("get", "k").succeeded().stdout()).isEqualTo("k\nv\n");
            assertThat(
                            CommandRun.of(
                                            List.of(
                                                    Peers.etcdctl().toString(),
                                                    "--endpoints=https://127.0.0.1:" + port,
                                                    "--cacert=" + made,
                                                    "get",
                                                    "k"),
                                            Map.of(),
                                            "")
                                    .succeeded()
                                    .stdout())
                    .isEqualTo("k\nv\n");
            etcd.stop();
        }
        assertThat(Files.readAllBytes(made)).isEqualTo(before);
    }

    private CommandRun insecure(String... arguments) {
        List<String> command =
                new ArrayList<>(
                        List.of(
                                Peers.etcdctl().toString(),
                                "--endpoints=https://127.0.0.1:" + port,
                                "--insecure-transport=false",
                                "--insecure-skip-tls-verify"));
        command.addAll(List.of(arguments));
        return CommandRun.of(command, Map.of(), "");
    }

    @Test
    void unixSocketsAreServed() throws Exception {
        Path clear = dir.resolve("clear.sock");
        Path secure = dir.resolve("secure.sock");
        Files.writeString(clear, "left by an earlier process");
        String urls = "unix://" + clear + ",unixs://" + secure;
        try (ServerProcess plinth =
                ServerProcess.plinth(
                        dir.resolve("data"),
                        "--listen-client-urls=" + urls,
                        "--advertise-client-urls=" + urls,
                        certFlag(),
                        keyFlag())) {
            for (String endpoint : List.of("unix://" + clear, "unixs://" + secure)) {
                List<String> command =
                        new ArrayList<>(
                                List.of(
                                        Peers.etcdctl().toString(),
                                        "--endpoints=" + endpoint,
                                        "put",
                                        "k",
                                        endpoint));
                if (endpoint.startsWith("unixs")) {
                    // etcdctl expects the socket's name in the certificate.
                    command.add("--insecure-transport=false");
                    command.add("--insecure-skip-tls-verify");
                }
                CommandRun.of(command, Map.of(), "").succeeded();
            }
            assertThat(plinth.stop()).isEqualTo(143);
        }
        assertThat(clear).doesNotExist();
        assertThat(secure).doesNotExist();
    }

    @Test
    void httpAndMetricsCanHaveSeparatePorts() throws Exception {
        int metricsPort = LoopbackPorts.free();
        int httpPort = LoopbackPorts.free();
        try (ServerProcess plinth =
                start(
                        certFlag(),
                        keyFlag(),
                        "--listen-client-http-urls=http://127.0.0.1:" + httpPort,
                        "--listen-metrics-urls=http://127.0.0.1:" + metricsPort)) {
            etcdctl(null, "put", "k", "v").succeeded();
            try (HttpClient client = HttpClient.newHttpClient()) {
                assertThat(get(client, metricsPort, "/health").statusCode()).isEqualTo(200);
                assertThat(get(client, metricsPort, "/metrics").body()).contains("etcd_server_id");
                assertThat(get(client, metricsPort, "/version").statusCode()).isEqualTo(404);
                assertThat(get(client, httpPort, "/version").statusCode()).isEqualTo(200);
                assertThat(get(client, httpPort, "/readyz").statusCode()).isEqualTo(200);
            }
            // The gRPC port rejects other HTTP requests like etcd does.
            assertThat(http(HttpClient.Version.HTTP_2, null, "/version", null).statusCode())
                    .isEqualTo(415);
            assertThat(plinth.handle().isAlive()).isTrue();
        }
    }

    private static HttpResponse<String> get(HttpClient client, int port, String path)
            throws Exception {
        return client.send(
                HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + path)).build(),
                HttpResponse.BodyHandlers.ofString());
    }
}
