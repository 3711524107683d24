package dev.plinth.tools.backup;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.Headers;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import dev.plinth.server.testing.TestAuthority;
import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Base64;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;

/** An empty bucket "backups" on loopback, and the agent of Pod Identity beside it. */
final class MockBucket implements AutoCloseable {
    static final String AGENT = "/v1/credentials";

    private static final InetSocketAddress LOOPBACK =
            new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), 0);
    private static final String LISTING =
            "<ListBucketResult><Name>backups</Name><IsTruncated>false</IsTruncated></ListBucketResult>";
    private static final String KEY =
            """
            {"AccessKeyId": "role", "SecretAccessKey": "secret", "Token": "session",
             "Expiration": "2999-01-01T00:00:00Z"}\
            """;

    private final HttpServer server;
    private final List<String> places = new CopyOnWriteArrayList<>();
    private final List<Boolean> checksums = new CopyOnWriteArrayList<>();
    private volatile Headers last = new Headers();
    private volatile String home = "";
    private volatile boolean isRefusing;

    private MockBucket(HttpServer server) {
        this.server = server;
        server.createContext("/", this::handle);
        server.start();
    }

    static MockBucket plain() throws IOException {
        return new MockBucket(HttpServer.create(LOOPBACK, 0));
    }

    static MockBucket withTls(TestAuthority.Identity identity) throws IOException {
        JdkSslContext tls =
                (JdkSslContext)
                        SslContextBuilder.forServer(
                                        identity.certificate().toFile(), identity.key().toFile())
                                .sslProvider(SslProvider.JDK)
                                .build();
        HttpsServer server = HttpsServer.create(LOOPBACK, 0);
        server.setHttpsConfigurator(new HttpsConfigurator(tls.context()));
        return new MockBucket(server);
    }

    /** Only this host and path are the bucket. Above it is the list of buckets, below it a key. */
    void liveAt(String place) {
        home = place;
    }

    /** Refuses each request with a message that repeats its headers. */
    void refuseAll() {
        isRefusing = true;
    }

    int port() {
        return server.getAddress().getPort();
    }

    /** Host and path of each request. */
    List<String> places() {
        return places;
    }

    /** For each upload, whether it had the right Content-MD5. */
    List<Boolean> checksums() {
        return checksums;
    }

    String lastHeader(String name) {
        return Objects.toString(last.getFirst(name), "");
    }

    private void handle(HttpExchange exchange) throws IOException {
        try (exchange) {
            byte[] body = exchange.getRequestBody().readAllBytes();
            last = exchange.getRequestHeaders();
            String path = exchange.getRequestURI().getPath();
            String place = lastHeader("Host").replaceFirst(":\\d+$", "") + path;
            places.add(place);
            if (isRefusing) {
                fail(
                        exchange,
                        403,
                        "AccessDenied",
                        "refused: "
                                + lastHeader("X-Amz-Security-Token")
                                + " "
                                + lastHeader("Authorization"));
            } else if (exchange.getRequestMethod().equals("PUT")) {
                checksums.add(md5(body).equals(lastHeader("Content-MD5")));
                exchange.sendResponseHeaders(200, -1);
            } else if (path.equals(AGENT)) {
                respond(exchange, 200, KEY);
            } else if (exchange.getRequestURI().getQuery() == null) {
                fail(exchange, 404, "NoSuchKey", "no such key");
            } else if (home.isEmpty() || place.equals(home)) {
                respond(exchange, 200, LISTING);
            } else if (home.startsWith(place)) {
                respond(
                        exchange,
                        200,
                        "<ListAllMyBucketsResult><Buckets/></ListAllMyBucketsResult>");
            } else {
                fail(exchange, 404, "NoSuchKey", "no such key");
            }
        }
    }

    private static String md5(byte[] body) throws IOException {
        try {
            return Base64.getEncoder()
                    .encodeToString(MessageDigest.getInstance("MD5").digest(body));
        } catch (NoSuchAlgorithmException e) {
            throw new IOException(e);
        }
    }

    private static void fail(HttpExchange exchange, int status, String code, String message)
            throws IOException {
        respond(
                exchange,
                status,
                "<Error><Code>%s</Code><Message>%s</Message></Error>".formatted(code, message));
    }

    private static void respond(HttpExchange exchange, int status, String text) throws IOException {
        byte[] body = text.getBytes(UTF_8);
        exchange.sendResponseHeaders(status, body.length);
        exchange.getResponseBody().write(body);
    }

    @Override
    public void close() {
        server.stop(0);
    }
}
