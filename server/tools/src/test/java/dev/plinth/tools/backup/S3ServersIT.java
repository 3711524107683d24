package dev.plinth.tools.backup;

import static dev.plinth.tools.backup.BackupRuns.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.harness.CommandRun;
import dev.plinth.server.harness.ServerProcess;
import dev.plinth.server.testing.TestAuthority;
import dev.plinth.walio.peers.Launcher;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * S3 as providers and networks offer it, played by mocks on loopback. The programs take all names
 * from a hosts file, so they ask no name server.
 */
class S3ServersIT {
    @TempDir Path dir;
    private final Map<String, String> environment = new HashMap<>();

    @BeforeEach
    void isolate() throws IOException {
        Path hosts =
                Files.writeString(
                        dir.resolve("hosts"),
                        "127.0.0.1 localhost store_1 store.test backups.store.test\n");
        System.getenv().keySet().stream()
                .filter(name -> name.matches("(?i)AWS_.*|.*_proxy|SSL_CERT_FILE"))
                .forEach(name -> environment.put(name, ""));
        environment.put("PLINTH_JAVA_OPTS", "-Djdk.net.hosts.file=" + hosts);
        environment.put("AWS_ACCESS_KEY_ID", "id");
        environment.put("AWS_SECRET_ACCESS_KEY", "secret-sesame");
    }

    /** Returns what the command printed. The bucket is empty, so it always fails. */
    private String list(String query) {
        String from = "--from=s3://backups/main?" + query;
        CommandRun run =
                CommandRun.of(
                        List.of(Launcher.program().toString(), "util", "backup", "list", from),
                        environment,
                        "");
        return run.stdout() + run.stderr();
    }

    private MockBucket secureBucket() throws IOException {
        TestAuthority authority = new TestAuthority(dir, "ca");
        environment.put("SSL_CERT_FILE", authority.certificate().toString());
        return MockBucket.withTls(authority.issue("store", "store", "store.test"));
    }

    @Test
    void uploadsHaveTheChecksumThatObjectLockDemands() throws IOException {
        try (MockBucket bucket = MockBucket.plain();
                ServerProcess _ = member("endpoint=http://127.0.0.1:" + bucket.port())) {
            await("an upload", () -> !bucket.checksums().isEmpty());
            assertThat(bucket.checksums()).containsOnly(true);
        }
    }

    private ServerProcess member(String query) {
        return ServerProcess.plinthIn(
                environment,
                dir.resolve("data"),
                "--log-level=debug",
                "--backup-url=s3://backups/main?" + query);
    }

    @Test
    void tokensStayOutOfTheLogEvenIfTheServerRepeatsThem() throws IOException {
        environment.put("AWS_SESSION_TOKEN", "token-sesame");
        try (MockBucket bucket = MockBucket.plain()) {
            bucket.refuseAll();
            try (ServerProcess member = member("endpoint=http://127.0.0.1:" + bucket.port())) {
                member.awaitLine("refused:");
                assertThat(member.log())
                        .noneMatch(line -> line.matches(".*(sesame|Signature=\\w).*"));
            }
        }
    }

    @Test
    void bucketGoesIntoTheHostIfTheUrlSaysSo() throws IOException {
        try (MockBucket bucket = MockBucket.plain()) {
            bucket.liveAt("backups.store.test/");
            list("style=host&endpoint=http://store.test:" + bucket.port());
            assertThat(bucket.places()).containsOnly("backups.store.test/");
        }
    }

    @Test
    void serverDecidesWhetherAnEndpointNamesTheBucket() throws IOException {
        for (String place : List.of("backups.store.test/", "backups.store.test/backups")) {
            try (MockBucket bucket = MockBucket.plain()) {
                bucket.liveAt(place);
                list("endpoint=http://backups.store.test:" + bucket.port());
                assertThat(bucket.places()).endsWith(place, place);
            }
        }
        try (MockBucket bucket = MockBucket.plain()) {
            bucket.liveAt("store_1/backups");
            list("endpoint=HTTP://store_1:" + bucket.port() + "/backups/");
            assertThat(bucket.places()).endsWith("store_1/backups", "store_1/backups");
        }
    }

    @Test
    void systemsAuthoritiesCountUnlessTheUrlNamesOthers() throws IOException {
        try (MockBucket bucket = secureBucket()) {
            Path other = new TestAuthority(dir, "other").certificate();
            assertThat(list("endpoint=https://store.test:" + bucket.port() + "&ca-file=" + other))
                    .contains("PKIX");
            assertThat(bucket.places()).isEmpty();
            list("endpoint=https://store.test:" + bucket.port());
            assertThat(bucket.places()).containsOnly("store.test/backups");
        }
    }

    @Test
    void proxyVariablesCountAsInGo() throws IOException {
        try (MockBucket bucket = secureBucket();
                MockTunnel proxy = new MockTunnel(bucket.port(), basic("me:p@ss"))) {
            String query =
                    "ca-file=%s&endpoint=https://store.test:%s"
                            .formatted(environment.get("SSL_CERT_FILE"), bucket.port());
            environment.put("HTTP_PROXY", "http://me:p%40ss@127.0.0.1:" + proxy.port());
            list(query);
            environment.put("https_proxy", environment.get("HTTP_PROXY"));
            environment.put("NO_PROXY", ".test");
            list(query);
            assertThat(proxy.requests()).isEmpty();

            environment.put("NO_PROXY", "other.test");
            int direct = bucket.places().size();
            list(query);
            assertThat(proxy.requests())
                    .containsOnly("CONNECT store.test:" + bucket.port() + " HTTP/1.1");
            assertThat(bucket.places()).hasSizeGreaterThan(direct);

            environment.put("https_proxy", "http://me:sesame@127.0.0.1:" + proxy.port());
            assertThat(list(query)).contains("407", "https_proxy").doesNotContain("sesame");
        }
    }

    @Test
    void plainRequestsLogInToTheirProxy() throws IOException {
        try (MockBucket proxy = MockBucket.plain()) {
            environment.put("HTTP_PROXY", "me:sesame@127.0.0.1:" + proxy.port());
            list("endpoint=http://store.test:" + proxy.port());
            assertThat(proxy.lastHeader("Proxy-Authorization")).isEqualTo(basic("me:sesame"));
        }
    }

    @Test
    void roleSignsTheRequests() throws IOException {
        try (MockBucket bucket = MockBucket.plain()) {
            String query = "credentials=pod-identity&endpoint=http://127.0.0.1:" + bucket.port();
            String agent = ":" + bucket.port() + MockBucket.AGENT;
            environment.put("AWS_CONTAINER_CREDENTIALS_FULL_URI", "http://store.test" + agent);
            assertThat(list(query)).contains("must be a URL with https");
            assertThat(bucket.places()).isEmpty();

            environment.put("AWS_CONTAINER_CREDENTIALS_FULL_URI", "http://127.0.0.1" + agent);
            list(query);
            assertThat(bucket.lastHeader("Authorization")).contains("Credential=role/");
            assertThat(bucket.lastHeader("X-Amz-Security-Token")).isEqualTo("session");
        }
    }

    private static String basic(String login) {
        return "Basic " + Base64.getEncoder().encodeToString(login.getBytes(UTF_8));
    }
}
