package dev.plinth.server.boot;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.server.harness.CommandRun;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.LogLevel;
import dev.plinth.server.observability.LogSink;
import dev.plinth.walio.peers.Launcher;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The first of three members has run with the flag, and is then stopped. */
class LeftoverForceFlagIT {
    private static final Duration LIMIT = Duration.ofMinutes(2);
    private static final String FORCE = "--force-new-cluster";

    @TempDir Path dir;
    private final List<String> peerUrls = freeUrls();
    private final List<String> clientUrls = freeUrls();
    private final Map<Integer, EmbeddedMember> running = new HashMap<>();

    private static List<String> freeUrls() {
        return Stream.generate(() -> "http://127.0.0.1:" + LoopbackPorts.free()).limit(3).toList();
    }

    @BeforeEach
    void runWithTheFlag() throws Exception {
        start(0, FORCE);
        start(1);
        start(2);
        for (EmbeddedMember each : running.values()) {
            each.awaitServing(LIMIT);
        }
        stop(0);
    }

    @AfterEach
    void stopAll() {
        running.values().forEach(EmbeddedMember::close);
    }

    @Test
    void memberDoesNotLeaveAClusterThatWorks() throws Exception {
        CommandRun check = check(FORCE);
        assertThat(check.exitCode()).isOne();
        assertThat(check.stderr()).contains("still have a quorum");
        check().succeeded();

        assertThatThrownBy(() -> start(0, FORCE))
                .isInstanceOf(StartException.class)
                .hasMessageContaining("still have a quorum");

        start(0);
        assertThat(membersKnownToFirst()).isEqualTo(3);

        // The flag is now a new decision, as on a copy of the directory.
        stop(0);
        start(0, FORCE);
        assertThat(membersKnownToFirst()).isOne();
    }

    @Test
    void secondLossOfTheQuorumNeedsNoOtherStep() throws Exception {
        stop(1);
        stop(2);

        check(FORCE).succeeded();
        start(0, FORCE);

        assertThat(membersKnownToFirst()).isOne();
    }

    private CommandRun check(String... more) {
        List<String> command =
                new ArrayList<>(List.of(Launcher.program().toString(), "server", "--check"));
        command.addAll(flags(0, more));
        return CommandRun.of(command.toArray(String[]::new));
    }

    private List<String> flags(int member, String... more) {
        List<String> flags = new ArrayList<>(List.of(more));
        flags.addAll(
                List.of(
                        "--name=m" + member,
                        "--data-dir=" + dir.resolve("m" + member),
                        "--listen-peer-urls=" + peerUrls.get(member),
                        "--initial-advertise-peer-urls=" + peerUrls.get(member),
                        "--listen-client-urls=" + clientUrls.get(member),
                        "--advertise-client-urls=" + clientUrls.get(member),
                        "--initial-cluster=m0=%s,m1=%s,m2=%s".formatted(peerUrls.toArray())));
        return flags;
    }

    private void start(int member, String... more) throws StartException {
        LogSink sink =
                new LogSink(
                        InstantSource.system(),
                        ZoneOffset.UTC,
                        new LogSink.Settings(LogLevel.ERROR, LogSink.Format.JSON, List.of()));
        running.put(member, EmbeddedMember.start(flags(member, more), sink, () -> {}));
    }

    private void stop(int member) {
        requireNonNull(running.remove(member)).close();
    }

    private long membersKnownToFirst() throws Exception {
        requireNonNull(running.get(0)).awaitServing(LIMIT);
        HttpRequest request =
                HttpRequest.newBuilder(URI.create(peerUrls.getFirst() + "/members"))
                        .timeout(LIMIT)
                        .version(HttpClient.Version.HTTP_1_1)
                        .build();
        try (HttpClient http = HttpClient.newHttpClient()) {
            String members = http.send(request, HttpResponse.BodyHandlers.ofString()).body();
            return peerUrls.stream().filter(url -> members.contains(url + "\"")).count();
        }
    }
}
