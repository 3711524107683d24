package dev.plinth.server.boot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.server.config.ConfigException;
import dev.plinth.server.config.ConfigRules;
import dev.plinth.server.config.FlagException;
import dev.plinth.server.config.FlagParser;
import dev.plinth.server.config.FlagSyntax;
import dev.plinth.server.config.FlagTable;
import dev.plinth.server.config.GoFlag;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.LogLevel;
import dev.plinth.server.observability.LogSink;
import dev.plinth.text.GoDuration;
import java.io.IOException;
import java.math.BigInteger;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Tests every flag with a number or a duration at both ends of its range. Either the value is
 * refused with a message that names the flag, or the member serves clients. It must never run
 * without serving.
 */
@Tag("slow")
class NumericFlagsTest {
    private static final HttpClient HTTP =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

    /** Flags that etcd's messages call by another name. */
    private static final Map<String, String> NAMES =
            Map.of("distributed-tracing-sampling-rate", "tracing sampling rate");

    /** Its minimum refuses all writes, so it cannot be combined with the other flags. */
    private static final String REQUEST_BYTES = "max-request-bytes";

    enum End {
        LEAST,
        ZERO,
        MOST
    }

    @TempDir Path dir;

    private static List<GoFlag> numeric() {
        return FlagTable.standard().all().stream()
                .filter(flag -> flag.status() instanceof GoFlag.Status.Active)
                .filter(flag ->
                        flag.type() instanceof FlagSyntax.WholeNumber
                                || flag.type() instanceof FlagSyntax.Duration)
                .toList();
    }

    private static String value(GoFlag flag, End end) {
        return switch (flag.type()) {
            case FlagSyntax.WholeNumber(BigInteger min, BigInteger max) ->
                    switch (end) {
                        case LEAST -> min.toString();
                        case ZERO -> "0";
                        case MOST -> max.toString();
                    };
            default ->
                    switch (end) {
                        case LEAST -> GoDuration.format(-Long.MAX_VALUE);
                        case ZERO -> "0s";
                        case MOST -> GoDuration.format(Long.MAX_VALUE);
                    };
        };
    }

    @ParameterizedTest
    @EnumSource
    void memberServesWithAllAcceptedValues(End end) throws Exception {
        List<String> accepted = new ArrayList<>();
        for (GoFlag flag : numeric()) {
            String setting = "--" + flag.name() + "=" + value(flag, end);
            try {
                conclude(List.of(setting, "--enable-distributed-tracing"));
                if (!flag.name().equals(REQUEST_BYTES)) {
                    accepted.add(setting);
                }
            } catch (ConfigException e) {
                assertThat(e).hasMessageContaining(NAMES.getOrDefault(flag.name(), flag.name()));
            }
        }
        assertThat(accepted).hasSizeGreaterThan(30);
        assertThat(putWith(accepted)).contains("revision");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "--max-request-bytes=0 | request is too large",
                "--max-request-bytes=536870912 | revision",
                "--max-wals=4294967296 | revision",
                "--auto-compaction-retention=9223372036854775807 | revision",
                "--auto-compaction-retention= | revision"
            })
    void memberServesWithExtremeValues(String flag, String response) throws Exception {
        assertThat(putWith(List.of(flag))).contains(response);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "--max-request-bytes=536870913 | --max-request-bytes",
                "--auto-compaction-retention=9223372036854775808 | CompactionRetention",
                "--self-signed-cert-validity=0 --peer-auto-tls --listen-peer-urls=https://127.0.0.1:0"
                        + " | selfSignedCertValidity"
            })
    void startFailsWithAMessageThatNamesTheFlag(String flags, String message) {
        assertThatThrownBy(() -> putWith(List.of(flags.split(" "))))
                .isInstanceOf(StartException.class)
                .hasMessageContaining(message);
    }

    private static ServerConfig conclude(List<String> flags) throws Exception {
        return ConfigRules.buildConfig(new FlagParser(FlagTable.standard()).parse(flags).values());
    }

    /** Starts a member with these flags and returns its response to a put. */
    private String putWith(List<String> given) throws Exception {
        int port = LoopbackPorts.free();
        List<String> flags =
                new ArrayList<>(
                        List.of(
                                "--data-dir=" + dir.resolve("data"),
                                "--listen-client-urls=http://127.0.0.1:" + port,
                                "--advertise-client-urls=http://127.0.0.1:" + port,
                                "--listen-peer-urls=http://127.0.0.1:0"));
        flags.addAll(given);
        AtomicBoolean hasFailed = new AtomicBoolean();
        try (EmbeddedMember member =
                EmbeddedMember.start(flags, quiet(), () -> hasFailed.set(true))) {
            member.awaitServing(Duration.ofSeconds(60));
            assertThat(post(port, "range")).contains("revision");
            String response = post(port, "put");
            assertThat(hasFailed).isFalse();
            return response;
        }
    }

    @Test
    void zeroSelectsTheDefault() throws Exception {
        ServerConfig config =
                conclude(List.of("--auth-token-ttl=0", "--snapshot-catchup-entries=0"));
        assertThat(Duration.ofNanos(config.auth().tokenTtlNanos())).hasSeconds(300);
        assertThat(config.raft().catchUpEntries()).isEqualTo(5000);
    }

    @Test
    void valuesOutOfRangeAreRefused() {
        for (GoFlag flag : numeric()) {
            List<String> beyond =
                    switch (flag.type()) {
                        case FlagSyntax.WholeNumber(BigInteger min, BigInteger max) ->
                                List.of(
                                        min.subtract(BigInteger.ONE).toString(),
                                        max.add(BigInteger.ONE).toString());
                        default -> List.of("9223372036854775808ns", "-9223372036854775809ns");
                    };
            for (String value : beyond) {
                assertThatThrownBy(() ->
                                new FlagParser(FlagTable.standard())
                                        .parse(List.of("--" + flag.name() + "=" + value)))
                        .as("%s=%s", flag.name(), value)
                        .isInstanceOf(FlagException.class)
                        .hasMessageContaining(flag.name());
            }
        }
    }

    @Test
    void unusableClientSocketIsReported() throws Exception {
        Path socket = dir.resolve("no-such-folder/" + "x".repeat(200));
        List<String> flags =
                List.of(
                        "--data-dir=" + dir.resolve("data"),
                        "--listen-client-urls=unix://" + socket,
                        "--advertise-client-urls=unix://" + socket,
                        "--listen-peer-urls=http://127.0.0.1:0");
        assertThatThrownBy(
                        () -> {
                            try (EmbeddedMember member =
                                    EmbeddedMember.start(flags, quiet(), () -> {})) {
                                member.awaitServing(Duration.ofSeconds(30));
                            }
                        })
                .isInstanceOf(StartException.class)
                .hasMessageContaining(socket.toString());
    }

    private static String post(int port, String call) throws IOException, InterruptedException {
        HttpRequest request =
                HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + "/v3/kv/" + call))
                        .timeout(Duration.ofSeconds(30))
                        .POST(HttpRequest.BodyPublishers.ofString("{\"key\":\"YQ==\"}"))
                        .build();
        return HTTP.send(request, BodyHandlers.ofString()).body();
    }

    private static LogSink quiet() {
        return new LogSink(
                InstantSource.system(),
                ZoneOffset.UTC,
                new LogSink.Settings(LogLevel.FATAL, LogSink.Format.JSON, List.of()));
    }
}
