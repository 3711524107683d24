package dev.plinth.server.kubernetes;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.walio.peers.Peers;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.util.Iterator;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A real API server has one member, whose process is replaced while clients write and watch. */
@Timeout(value = 10, unit = TimeUnit.MINUTES)
class ApiServerTakeOverIT {
    private static final String MAPS = "/api/v1/namespaces/default/configmaps";
    private static final String LISTS = "apiserver_watch_cache_initializations_total";
    private static final int TAKE_OVERS = 10;
    private static final long PACE_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    @TempDir Path dir;

    @Test
    void takeOversCauseNoFailedRequestAndNoNewList() throws Exception {
        // Skips the test before anything starts.
        var _ = Peers.fromConda("kube-apiserver");
        AtomicBoolean isOver = new AtomicBoolean();
        // Compactions overtake the watches of all resources that do not change.
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
                ControlPlaneMembers members =
                        new ControlPlaneMembers(
                                dir, 1, "--warm-up=false", "--watch-progress-notify-interval=10m");
                ApiServer api =
                        new ApiServer(
                                        dir,
                                        members.awaitReady().storage(),
                                        "--etcd-compaction-interval=3s")
                                .awaitReady()) {
            double lists = api.metric(LISTS);
            Iterator<String> watch = api.lines(MAPS + "?watch=1&labelSelector=test").iterator();
            CompletableFuture<Integer> written =
                    CompletableFuture.supplyAsync(() -> use(api, watch, isOver), threads);
            try {
                for (int i = 0; i < TAKE_OVERS; i++) {
                    members.nodes().getFirst().takeOver();
                }
            } finally {
                isOver.set(true);
            }

            assertThat(written.get()).isGreaterThan(TAKE_OVERS);
            assertThat(api.log().lines()).noneMatch(line -> line.contains("watch chan error"));
            assertThat(api.metric(LISTS))
                    .as("caches that have listed")
                    .isPositive()
                    .isEqualTo(lists);
        }
    }

    /** Creates objects, and reads each one back, directly and from the watch. Returns how many. */
    private static int use(ApiServer api, Iterator<String> watch, AtomicBoolean isOver) {
        int count = 0;
        for (boolean isLast = false; !isLast; count++) {
            isLast = isOver.get();
            String name = "o" + count;
            HttpResponse<String> response =
                    api.send(
                            "POST",
                            MAPS,
                            "{\"metadata\": {\"name\": \"%s\", \"labels\": {\"test\": \"yes\"}}}"
                                    .formatted(name));
            assertThat(response.statusCode()).as(response.body()).isEqualTo(201);
            assertThat(api.get(MAPS + "/" + name)).contains(name);
            assertThat(watch.next()).contains("\"ADDED\"", "\"name\":\"" + name + "\"");
            LockSupport.parkNanos(PACE_NANOS);
        }
        return count;
    }
}
