package dev.plinth.lab.compare;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.lab.compare.WatchUnderLists.RoundResult;
import dev.plinth.lab.load.ClosedLoop;
import dev.plinth.lab.load.Workload;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.harness.ServerProcess;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * A watcher gets every event while other clients list all keys over and over, with HTTP on a
 * separate port. {@code plinth bench starvation} measures how late events arrive.
 */
class StarvationIT {
    private static final int KEYS = 2000;

    /** Number of clients that list all keys in a loop. */
    private static final int GRPC_LISTS = 4;

    private static final int HTTP_LISTS = 2;
    private static final int PUTS_PER_SECOND = 200;

    @TempDir Path dir;

    @Test
    void everyEventArrivesWhileListsRun() throws Exception {
        String httpEndpoint = "127.0.0.1:" + LoopbackPorts.free();
        try (ServerProcess server =
                ServerProcess.plinth(
                        dir.resolve("data"), "--listen-client-http-urls=http://" + httpEndpoint)) {
            try (ClosedLoop loop = new ClosedLoop(server.endpoint(), 4)) {
                loop.run(Workload.PUT, Workload.Requests.of(KEYS, 1024), 16, KEYS);
            }
            try (WatchUnderLists load = new WatchUnderLists(server.endpoint(), httpEndpoint)) {
                // Fails when an event is missing.
                RoundResult round = load.run(GRPC_LISTS, HTTP_LISTS, PUTS_PER_SECOND, 1);
                assertThat(round.grpcListsPerSecond()).isPositive();
                assertThat(round.httpListsPerSecond()).isPositive();
            }
            // A port of its own means that the other one serves no JSON.
            assertThatThrownBy(() -> get("http://" + server.endpoint() + "/health"))
                    .isInstanceOf(IOException.class);
            assertThat(get("http://" + httpEndpoint + "/health")).contains("\"true\"");
        }
    }

    private static String get(String url) throws IOException, InterruptedException {
        try (HttpClient client =
                HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build()) {
            return client.send(
                            HttpRequest.newBuilder(URI.create(url))
                                    .timeout(Duration.ofSeconds(30))
                                    .build(),
                            BodyHandlers.ofString())
                    .body();
        }
    }
}
