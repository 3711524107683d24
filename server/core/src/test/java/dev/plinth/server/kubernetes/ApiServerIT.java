package dev.plinth.server.kubernetes;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.plinth.server.harness.ClusterNode;
import dev.plinth.server.harness.CommandRun;
import dev.plinth.walio.peers.Peers;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A real API server on three members with TLS loses its leader while clients write and watch. */
@Tag("gate")
class ApiServerIT {
    private static final String MAPS = "/api/v1/namespaces/default/configmaps";
    private static final String LISTS = "apiserver_watch_cache_initializations_total";
    private static final int WRITERS = 3;
    private static final int OBJECTS = 90;
    private static final int ATTEMPTS_MAX = 10;
    private static final long LIMIT_SECONDS = 60;

    @TempDir Path dir;

    @Test
    void killedLeaderLosesNoWriteAndEndsNoWatch() throws Exception {
        // Skips the test before anything starts.
        var _ = Peers.fromConda("kube-apiserver");
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
                ControlPlaneMembers members = new ControlPlaneMembers(dir, 3);
                ApiServer api = new ApiServer(dir, members.awaitReady().storage()).awaitReady()) {
            double lists = api.metric(LISTS);
            Stream<String> watch = api.lines(MAPS + "?watch=1&labelSelector=test");
            CompletableFuture<List<String>> watched =
                    CompletableFuture.supplyAsync(
                            () -> watch.limit(OBJECTS).map(ApiServerIT::nameIn).toList(), threads);
            ClusterNode leader = members.leader();

            CountDownLatch firstThird = new CountDownLatch(OBJECTS / 3);
            List<CompletableFuture<Void>> writers = new ArrayList<>();
            for (int i = 0; i < WRITERS; i++) {
                int first = i;
                writers.add(
                        CompletableFuture.runAsync(() -> write(api, first, firstThird), threads));
            }
            assertThat(firstThird.await(LIMIT_SECONDS, TimeUnit.SECONDS)).isTrue();
            leader.process().kill();
            for (CompletableFuture<Void> writer : writers) {
                writer.get(LIMIT_SECONDS, TimeUnit.SECONDS);
            }

            List<String> names = IntStream.range(0, OBJECTS).mapToObj(i -> "o" + i).toList();
            assertThat(watched.get(LIMIT_SECONDS, TimeUnit.SECONDS))
                    .containsExactlyInAnyOrderElementsOf(names);
            // The API server would answer a list from its cache.
            for (ClusterNode node : members.nodes()) {
                if (node != leader) {
                    assertThat(storedNames(members, node))
                            .containsExactlyInAnyOrderElementsOf(names);
                }
            }
            assertThat(api.log().lines()).noneMatch(line -> line.contains("watch chan error"));
            assertThat(api.metric(LISTS))
                    .as("caches that have listed")
                    .isPositive()
                    .isEqualTo(lists);
        }
    }

    private static void write(ApiServer api, int first, CountDownLatch written) {
        for (int number = first; number < OBJECTS; number += WRITERS) {
            create(api, "o" + number);
            written.countDown();
        }
    }

    /** After a failure, the object may exist or not. Only then is a conflict a success. */
    private static void create(ApiServer api, String name) {
        String map =
                """
                {"metadata": {"name": "%s", "labels": {"test": "yes"}}, "data": {"text": "%s"}}
                """
                        .formatted(name, "x".repeat(2000));
        for (int attempt = 1; ; attempt++) {
            HttpResponse<String> response = api.send("POST", MAPS, map);
            if (response.statusCode() == 201 || (attempt > 1 && response.statusCode() == 409)) {
                return;
            }
            assertThat(response.statusCode()).as(response.body()).isGreaterThanOrEqualTo(500);
            assertThat(attempt).as(response.body()).isLessThan(ATTEMPTS_MAX);
        }
    }

    private static String nameIn(String line) {
        JsonObject event = JsonParser.parseString(line).getAsJsonObject();
        assertThat(event.get("type").getAsString()).as(line).isEqualTo("ADDED");
        return event.getAsJsonObject("object")
                .getAsJsonObject("metadata")
                .get("name")
                .getAsString();
    }

    private static List<String> storedNames(ControlPlaneMembers members, ClusterNode node) {
        String prefix = "/registry/configmaps/default/";
        return CommandRun.of(
                        Peers.etcdctl().toString(),
                        "--endpoints=" + ControlPlaneMembers.url(node),
                        "--cacert=" + members.authority().certificate(),
                        "--cert=" + members.client().certificate(),
                        "--key=" + members.client().key(),
                        "get",
                        "--prefix",
                        "--keys-only",
                        prefix)
                .succeeded()
                .stdout()
                .lines()
                .filter(line -> !line.isEmpty())
                .map(key -> key.substring(prefix.length()))
                .toList();
    }
}
