package dev.plinth.server.observability;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.harness.CommandRun;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.walio.peers.Launcher;
import dev.plinth.walio.peers.Sizes;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.io.UncheckedIOException;
import java.net.ConnectException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Blocks each output of a member in turn, and sends random calls until the member drops something.
 * All calls must be answered, and a stop must end. For another slice, set {@code
 * -Dplinth.blocked.seed=N}.
 */
@Timeout(300)
class BlockedOutputIT {
    private static final long SEED = Long.getLong("plinth.blocked.seed", 1);
    private static final String LOG_METRIC = "plinth_log_dropped_lines_total";
    private static final String LOG_NOTICE = "the log has dropped lines";
    private static final int CALLS_MAX = 20_000;

    enum Output {
        STDERR(LOG_METRIC, LOG_NOTICE),
        STDOUT(LOG_METRIC, LOG_NOTICE),
        JOURNAL(LOG_METRIC, LOG_NOTICE),
        FILE(LOG_METRIC, LOG_NOTICE),
        /** The JVM counts by itself, so it is enough that it has collected garbage. */
        JVM("jvm_gc_collections_total", "Pause Young"),
        AUDIT("plinth_audit_lost_lines_total", "\"lost\":"),
        COLLECTOR("plinth_tracing_dropped_spans_total", "tracing has dropped spans");

        final String metric;
        final String notice;

        Output(String metric, String notice) {
            this.metric = metric;
            this.notice = notice;
        }

        boolean isLog() {
            return metric.equals(LOG_METRIC);
        }
    }

    /**
     * @param recovers whether the output works again before the stop
     */
    record Case(Output output, boolean recovers) {}

    @TempDir Path dir;

    @AutoClose
    private final HttpClient http =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

    private final SplittableRandom random = new SplittableRandom(SEED);
    private final String url = "http://127.0.0.1:" + LoopbackPorts.free();

    static List<Case> cases() {
        List<Case> all = new ArrayList<>();
        for (Output output : Output.values()) {
            all.addAll(List.of(new Case(output, true), new Case(output, false)));
        }
        Case drawn = all.get(1 + new SplittableRandom(SEED).nextInt(all.size() - 1));
        return Sizes.of(List.of(all.getFirst(), drawn), all);
    }

    @ParameterizedTest
    @MethodSource("cases")
    void memberServesAndStops(Case story) throws Exception {
        Output output = story.output();
        Path pipe = dir.resolve("pipe");
        CommandRun.of("mkfifo", pipe.toString()).succeeded();
        CompletableFuture<Void> released = new CompletableFuture<>();
        CompletableFuture<String> piped = CompletableFuture.completedFuture("");
        // With both ends open, nobody waits for the other side.
        try (RandomAccessFile _ = new RandomAccessFile(pipe.toFile(), "rw");
                SpanReceiver collector = new SpanReceiver()) {
            collector.holdUntil(released);
            if (output != Output.JVM) {
                fill(pipe);
            }
            Process member = start(output, pipe, collector.address());
            try {
                awaitServing(member);
                fill(pipe);
                callUntilSomethingIsDropped(output);
                if (story.recovers()) {
                    released.complete(null);
                    piped = readInBackground(pipe);
                }

                member.destroy();

                assertThat(member.waitFor(60, TimeUnit.SECONDS)).as("the member ends").isTrue();
                assertThat(member.exitValue()).isEqualTo(143);
            } finally {
                released.complete(null);
                member.destroyForcibly().waitFor();
            }
        }
        String all = piped.join() + Files.readString(dir.resolve("rest"));
        if (story.recovers()) {
            assertThat(all.contains(output.notice)).as(output.notice).isTrue();
        }
        if (story.recovers() || !output.isLog()) {
            assertThat(all.contains("closed etcd server")).as("the last line of the log").isTrue();
        }
    }

    private static void fill(Path pipe) {
        // It ends with an error when the pipe is full.
        var _ = CommandRun.of("dd", "if=/dev/zero", "of=" + pipe, "bs=4096", "oflag=nonblock");
    }

    private static CompletableFuture<String> readInBackground(Path pipe) throws IOException {
        BufferedReader reader = Files.newBufferedReader(pipe, UTF_8);
        return CompletableFuture.supplyAsync(
                () -> {
                    try (reader) {
                        return reader.readAllAsString();
                    } catch (IOException e) {
                        throw new UncheckedIOException(e);
                    }
                },
                task -> Thread.ofPlatform().start(task));
    }

    private Process start(Output output, Path pipe, String collector) throws IOException {
        ProcessBuilder.Redirect rest =
                ProcessBuilder.Redirect.appendTo(Files.createFile(dir.resolve("rest")).toFile());
        ProcessBuilder builder =
                new ProcessBuilder(
                                Launcher.program().toString(),
                                "server",
                                "--data-dir=" + dir.resolve("data"),
                                "--unsafe-no-fsync",
                                "--listen-client-urls=" + url,
                                "--advertise-client-urls=" + url,
                                "--listen-peer-urls=http://127.0.0.1:0")
                        .redirectOutput(rest)
                        .redirectError(rest);
        List<String> command = builder.command();
        Map<String, String> environment = builder.environment();
        switch (output) {
            case STDERR -> builder.redirectError(pipe.toFile());
            case STDOUT -> {
                builder.redirectOutput(pipe.toFile());
                command.add("--log-outputs=stdout");
            }
            case JOURNAL -> {
                builder.redirectError(pipe.toFile());
                environment.put("JOURNAL_STREAM", "1:1");
                command.add("--log-outputs=systemd/journal");
            }
            case FILE -> command.add("--log-outputs=" + pipe);
            case JVM -> {
                builder.redirectOutput(pipe.toFile());
                environment.merge(
                        "PLINTH_JAVA_OPTS", "-Xlog:gc", (given, own) -> given + " " + own);
            }
            case AUDIT -> command.add("--audit-log=" + pipe);
            case COLLECTOR ->
                    command.addAll(
                            List.of(
                                    "--enable-distributed-tracing",
                                    "--distributed-tracing-sampling-rate=1000000",
                                    "--distributed-tracing-address=" + collector));
        }
        return builder.start();
    }

    private void awaitServing(Process member) throws Exception {
        while (true) {
            try {
                if (send("/v3/kv/range", "{\"key\":\"aw==\"}").statusCode() == 200) {
                    return;
                }
            } catch (ConnectException _) {
                // The port is not bound yet.
            }
            assertThat(member.waitFor(100, TimeUnit.MILLISECONDS))
                    .as("the member has ended")
                    .isFalse();
        }
    }

    private void callUntilSomethingIsDropped(Output output) throws Exception {
        double before = metric(output.metric);
        // Long keys make long lines. The collector's limit is one of numbers.
        int keyBytes = output == Output.COLLECTOR ? 3 : 120_000;
        String key = Base64.getEncoder().encodeToString("k".repeat(keyBytes).getBytes(US_ASCII));
        for (int calls = 0; calls % 50 != 0 || metric(output.metric) == before; calls++) {
            assertThat(calls)
                    .as("calls without a change of %s", output.metric)
                    .isLessThan(CALLS_MAX);
            switch (random.nextInt(4)) {
                case 0 -> expect(200, "/v3/kv/put", "{\"key\":\"%s\"}".formatted(key));
                // The apply loop logs this one.
                case 1 -> expect(404, "/v3/kv/put", "{\"key\":\"%s\",\"lease\":77}".formatted(key));
                case 2 -> expect(200, "/v3/kv/range", "{\"key\":\"aw==\"}");
                // A socket thread logs this one.
                default ->
                        expect(200, "/livez?exclude=" + "x".repeat(output.isLog() ? 7000 : 1), "");
            }
        }
    }

    private void expect(int status, String path, String body) throws Exception {
        assertThat(send(path, body).statusCode()).isEqualTo(status);
    }

    private double metric(String name) throws Exception {
        return send("/metrics", "")
                .body()
                .lines()
                .filter(line -> line.startsWith(name))
                .mapToDouble(line -> Double.parseDouble(line.substring(line.lastIndexOf(' '))))
                .sum();
    }

    private HttpResponse<String> send(String path, String body)
            throws IOException, InterruptedException {
        return http.send(
                HttpRequest.newBuilder(URI.create(url + path))
                        .timeout(Duration.ofSeconds(60))
                        .method(
                                body.isEmpty() ? "GET" : "POST",
                                HttpRequest.BodyPublishers.ofString(body))
                        .build(),
                HttpResponse.BodyHandlers.ofString());
    }
}
