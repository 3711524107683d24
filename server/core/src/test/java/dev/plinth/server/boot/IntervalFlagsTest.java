package dev.plinth.server.boot;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.observability.LogLevel;
import dev.plinth.server.observability.LogSink;
import dev.plinth.server.testing.AwaitedLines;
import dev.plinth.walio.io.Clock;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests flags for intervals and rates, on members whose clock the test moves forward. */
@Timeout(300)
@Tag("slow")
class IntervalFlagsTest {
    private static final Duration LIMIT = Duration.ofMinutes(3);
    private static final Duration HOUR = Duration.ofHours(1);

    @TempDir private Path dir;
    private final HttpClient http = HttpClient.newHttpClient();

    /** The machine's clock plus an offset. */
    private static final class MovedClock implements Clock {
        private final AtomicLong aheadNanos = new AtomicLong();

        @Override
        public long monotonicNanos() {
            return System.nanoTime() + aheadNanos.get();
        }

        @Override
        public long wallMillis() {
            return System.currentTimeMillis() + aheadNanos.get() / 1_000_000;
        }

        void move(Duration by) {
            aheadNanos.addAndGet(by.toNanos());
        }
    }

    private final class Node implements AutoCloseable {
        final MovedClock clock = new MovedClock();
        final AwaitedLines log = new AwaitedLines();
        final int port = LoopbackPorts.free();
        final EmbeddedMember member;

        Node(String name, String... flags) throws Exception {
            String peer = "http://127.0.0.1:" + LoopbackPorts.free();
            String client = "http://127.0.0.1:" + port;
            List<String> all =
                    new ArrayList<>(
                            List.of(
                                    "--name=" + name,
                                    "--data-dir=" + dir.resolve(name),
                                    "--listen-peer-urls=" + peer,
                                    "--initial-advertise-peer-urls=" + peer,
                                    "--listen-client-urls=" + client,
                                    "--advertise-client-urls=" + client));
            all.addAll(Arrays.asList(flags));
            LogSink sink =
                    new LogSink(
                            InstantSource.system(),
                            ZoneOffset.UTC,
                            new LogSink.Settings(LogLevel.INFO, LogSink.Format.JSON, List.of(log)));
            member = EmbeddedMember.start(all, clock, sink, _ -> {});
            member.awaitServing(LIMIT);
        }

        String post(String path, String body) throws Exception {
            return http.send(request(path, body), HttpResponse.BodyHandlers.ofString()).body();
        }

        /** Adds a learner that is never started, and returns its ID. */
        String addLearner() throws Exception {
            String url = "http://127.0.0.1:" + LoopbackPorts.free();
            String body = "{\"peerURLs\":[\"" + url + "\"],\"isLearner\":true}";
            String added = post("/v3/cluster/member/add", body);
            return added.replaceAll(".*\"member\":\\{\"ID\":\"(\\d+)\".*\\s*", "$1");
        }

        boolean isDowngrading() throws Exception {
            return post("/v3/maintenance/status", "{}").contains("\"enabled\":true");
        }

        private HttpRequest request(String path, String body) {
            return HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + path))
                    .timeout(LIMIT)
                    .POST(HttpRequest.BodyPublishers.ofString(body))
                    .build();
        }

        /**
         * Moves the clock forward and waits until a lease expires. The member's other timers have
         * run once this has returned twice.
         */
        void pass(Duration time) throws Exception {
            String lease = Long.toString(time.toSeconds() / 2);
            String id = post("/v3/lease/grant", "{\"TTL\":\"" + lease + "\"}");
            id = id.replaceAll(".*\"ID\":\"(\\d+)\".*\\s*", "$1");
            var _ = post("/v3/kv/put", "{\"key\":\"bA==\",\"lease\":\"" + id + "\"}");
            HttpResponse<Stream<String>> watch =
                    http.send(
                            request("/v3/watch", "{\"create_request\":{\"key\":\"bA==\"}}"),
                            HttpResponse.BodyHandlers.ofLines());
            try (Stream<String> lines = watch.body()) {
                var responses = lines.iterator();
                assertThat(responses.next()).contains("\"created\":true");
                clock.move(time);
                assertThat(responses.next()).contains("\"type\":\"DELETE\"");
            }
        }

        @Override
        public void close() {
            member.close();
        }
    }

    /**
     * A 3.6 member completes the downgrade that a 3.7 member has started, at its next check.
     *
     * <p>The first check runs at the start, when the member may already lead. A learner that never
     * responds keeps that check from completing the downgrade.
     */
    @Test
    void downgradeCheckTimeSetsWhenADowngradeCompletes() throws Exception {
        String body = "{\"action\":\"ENABLE\",\"version\":\"3.6.0\"}";
        String learner;
        try (Node before = new Node("m")) {
            assertThat(before.post("/v3/maintenance/downgrade", body)).contains("\"version\"");
            before.log.await("updated cluster version");
            learner = before.addLearner();
        }
        try (Node after = new Node("m", "--compat-version=3.6", "--downgrade-check-time=24h")) {
            after.pass(HOUR);
            after.pass(HOUR);
            assertThat(after.post("/v3/cluster/member/remove", "{\"ID\":\"" + learner + "\"}"))
                    .contains("\"members\"");
            after.pass(HOUR);
            after.pass(HOUR);
            assertThat(after.post("/v3/maintenance/status", "{}"))
                    .contains("\"downgradeInfo\":{\"enabled\":true,\"targetVersion\":\"3.6.0\"}");
            // A check misses the removal while the last request to the learner is still running.
            for (int day = 0; day < 10 && after.isDowngrading(); day++) {
                after.pass(Duration.ofHours(25));
                after.pass(HOUR);
            }
            assertThat(after.isDowngrading()).isFalse();
        }
    }
}
