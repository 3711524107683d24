package dev.plinth.server.boot;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.observability.LogLevel;
import dev.plinth.server.observability.LogSink;
import dev.plinth.server.testing.AwaitedLines;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("slow")
class EmbeddedMemberTest {
    private static final Duration LIMIT = Duration.ofMinutes(2);
    private static final Pattern SECOND = Pattern.compile("\"ID\":\"(\\d+)\",\"name\":\"b\"");

    @TempDir Path dir;
    private final AwaitedLines log = new AwaitedLines();
    private final String firstPeer = "http://127.0.0.1:" + LoopbackPorts.free();
    private final String secondPeer = "http://127.0.0.1:" + LoopbackPorts.free();

    private EmbeddedMember start(
            String name, String peer, int port, CompletableFuture<EmbeddedMember.EndReason> end)
            throws Exception {
        String client = "http://127.0.0.1:" + port;
        return EmbeddedMember.start(
                List.of(
                        "--name=" + name,
                        "--data-dir=" + dir.resolve(name),
                        "--listen-peer-urls=" + peer,
                        "--initial-advertise-peer-urls=" + peer,
                        "--listen-client-urls=" + client,
                        "--advertise-client-urls=" + client,
                        "--initial-cluster=a=" + firstPeer + ",b=" + secondPeer,
                        "--strict-reconfig-check=false"),
                new LogSink(
                        InstantSource.system(),
                        ZoneOffset.UTC,
                        new LogSink.Settings(LogLevel.INFO, LogSink.Format.JSON, List.of(log))),
                end::complete);
    }

    private static String post(int port, String call, String body) throws Exception {
        try (HttpClient http = HttpClient.newHttpClient()) {
            return http.send(
                            HttpRequest.newBuilder(
                                            URI.create(
                                                    "http://127.0.0.1:%d/v3/cluster/member/%s"
                                                            .formatted(port, call)))
                                    .timeout(LIMIT)
                                    .POST(HttpRequest.BodyPublishers.ofString(body))
                                    .build(),
                            HttpResponse.BodyHandlers.ofString())
                    .body();
        }
    }

    @Test
    void clientThatConnectsBeforeTheFirstQuorumWaitsAndIsServed() throws Exception {
        int port = LoopbackPorts.free();
        try (EmbeddedMember _ = start("a", firstPeer, port, new CompletableFuture<>());
                Socket early = new Socket(InetAddress.getLoopbackAddress(), port)) {
            early.getOutputStream().write("GET /livez HTTP/1.0\r\n\r\n".getBytes(US_ASCII));

            try (EmbeddedMember _ =
                    start("b", secondPeer, LoopbackPorts.free(), new CompletableFuture<>())) {
                early.setSoTimeout((int) LIMIT.toMillis());
                assertThat(new String(early.getInputStream().readAllBytes(), US_ASCII))
                        .contains(" 200 OK");
            }
        }
    }

    @Test
    void memberThatNeverHadAQuorumGivesItsPortBack() throws Exception {
        int port = LoopbackPorts.free();

        start("a", firstPeer, port, new CompletableFuture<>()).close();

        assertThatThrownBy(() -> new Socket(InetAddress.getLoopbackAddress(), port).close())
                .isInstanceOf(ConnectException.class);
    }

    @Test
    void removedMemberClosesAndTellsTheProgram() throws Exception {
        int firstPort = LoopbackPorts.free();
        int secondPort = LoopbackPorts.free();
        CompletableFuture<EmbeddedMember.EndReason> firstEnd = new CompletableFuture<>();
        CompletableFuture<EmbeddedMember.EndReason> secondEnd = new CompletableFuture<>();
        try (EmbeddedMember first = start("a", firstPeer, firstPort, firstEnd);
                EmbeddedMember second = start("b", secondPeer, secondPort, secondEnd)) {
            first.awaitServing(LIMIT);
            second.awaitServing(LIMIT);
            Matcher id = SECOND.matcher(post(firstPort, "list", "{}"));
            assertThat(id.find()).isTrue();
            String removed = post(firstPort, "remove", "{\"ID\":\"" + id.group(1) + "\"}");
            assertThat(removed).contains("\"name\":\"a\"").doesNotContain("\"name\":\"b\"");
            assertThat(secondEnd.get(LIMIT.toSeconds(), TimeUnit.SECONDS))
                    .isEqualTo(EmbeddedMember.EndReason.REMOVED);
            assertThatThrownBy(
                            () -> new Socket(InetAddress.getLoopbackAddress(), secondPort).close())
                    .isInstanceOf(ConnectException.class);
        }
        assertThat(firstEnd).isNotDone();
        // systemd waits for the program, not for its members.
        assertThat(log.has("notifying init daemon")).isFalse();
    }
}
