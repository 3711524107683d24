package dev.plinth.server.interop;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.SnapshotRequest;
import dev.plinth.server.harness.Http;
import dev.plinth.server.harness.ServerProcess;
import dev.plinth.walio.peers.Peers;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Compares with the real etcd how a member shuts down and how it records clients that disappear.
 */
@Timeout(value = 120, unit = TimeUnit.SECONDS)
class ShutdownIT {
    private static final int SIGTERM = 15;

    /** Exits with the number of the signal that ended its child process. Java cannot report it. */
    private static final List<String> REPORTS_SIGNAL =
            List.of("perl", "-e", "system { $ARGV[0] } @ARGV; exit($? & 127)");

    @TempDir private Path dir;

    @Test
    void memberExitsBySignalWithAndWithoutSystemd() {
        List<String> underSystemd = new ArrayList<>(REPORTS_SIGNAL);
        underSystemd.addAll(0, List.of("env", "NOTIFY_SOCKET=" + dir.resolve("nobody")));
        for (List<String> runner : List.of(REPORTS_SIGNAL, underSystemd)) {
            String name = "data" + runner.size();
            assertThat(ending(ServerProcess.etcdStartingBy(runner, dir.resolve("etcd" + name))))
                    .isEqualTo(SIGTERM);
            assertThat(ending(ServerProcess.plinthStartingBy(runner, dir.resolve(name))))
                    .isEqualTo(SIGTERM);
        }
    }

    private static int ending(ServerProcess server) {
        try (server) {
            server.awaitReady();
            server.awaitLine("notifying init daemon");
            server.handle().children().forEach(ProcessHandle::destroy);
            int code = server.awaitExit();
            assertThat(server.log())
                    .anyMatch(line ->
                            line.contains("received signal; shutting down")
                                    && line.contains("\"signal\":\"terminated\""));
            return code;
        }
    }

    @Test
    void snapshotThatIsUnderWayOutlastsTheSignal() throws Exception {
        try (ServerProcess etcd = ServerProcess.etcd(dir.resolve("etcd"));
                ServerProcess plinth = ServerProcess.plinth(dir.resolve("plinth"))) {
            for (ServerProcess server : List.of(etcd, plinth)) {
                var _ =
                        Http.post(
                                server,
                                "/v3/kv/put",
                                "{\"key\":\"aw==\",\"value\":\"%s\"}"
                                        .formatted("A".repeat(1 << 20)));
                // A response to this comes only when the database has the value.
                var _ =
                        Http.post(
                                server, "/v3/kv/compaction", "{\"revision\":2,\"physical\":true}");
            }
            assertThat(bytesOfSnapshotAcrossStop(etcd, "closing etcd server"))
                    .isGreaterThan(700_000);
            assertThat(bytesOfSnapshotAcrossStop(plinth, "waiting for running calls to end"))
                    .isGreaterThan(700_000);
            assertThat(List.of(etcd.awaitExit(), plinth.awaitExit())).containsOnly(128 + SIGTERM);
            // A quick client would also finish in the time that a stop leaves to watches.
            assertThat(plinth.log())
                    .noneMatch(line -> line.contains("stopped waiting for running calls"));
        }
    }

    /** The client pauses until the stopping server has logged {@code line}. */
    private static long bytesOfSnapshotAcrossStop(ServerProcess server, String line) {
        ManagedChannel channel =
                NettyChannelBuilder.forTarget(server.endpoint())
                        .usePlaintext()
                        .flowControlWindow(64 << 10)
                        .build();
        try {
            var parts =
                    MaintenanceGrpc.newBlockingStub(channel)
                            .snapshot(SnapshotRequest.getDefaultInstance());
            long bytes = parts.next().getBlob().size();
            server.handle().destroy();
            server.awaitLine(line);
            while (parts.hasNext()) {
                bytes += parts.next().getBlob().size();
            }
            return bytes;
        } finally {
            channel.shutdownNow();
        }
    }

    @Test
    void callOfAKilledWatcherCountsAsCanceled() throws Exception {
        try (ServerProcess etcd = ServerProcess.etcd(dir.resolve("etcd"));
                ServerProcess plinth = ServerProcess.plinth(dir.resolve("plinth"))) {
            for (ServerProcess server : List.of(etcd, plinth)) {
                Process watcher =
                        new ProcessBuilder(
                                        Peers.etcdctl().toString(),
                                        "--endpoints=" + server.endpoint(),
                                        "watch",
                                        "k")
                                .redirectErrorStream(true)
                                .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                                .start();
                try {
                    awaitWatchMetric(server, "grpc_server_msg_sent_total");
                } finally {
                    watcher.destroyForcibly().waitFor();
                }
                assertThat(awaitWatchMetric(server, "grpc_server_handled_total"))
                        .contains("grpc_code=\"Canceled\"");
            }
        }
    }

    /** Polls the metrics until one for Watch calls is not zero, and returns that line. */
    private static String awaitWatchMetric(ServerProcess server, String metric) throws Exception {
        try (HttpClient client = HttpClient.newHttpClient()) {
            HttpRequest request =
                    HttpRequest.newBuilder(URI.create("http://" + server.endpoint() + "/metrics"))
                            .build();
            while (true) {
                var found =
                        client.send(request, HttpResponse.BodyHandlers.ofString())
                                .body()
                                .lines()
                                .filter(line -> line.startsWith(metric))
                                .filter(line -> line.contains("grpc_method=\"Watch\""))
                                .filter(line -> !line.endsWith(" 0"))
                                .findFirst();
                if (found.isPresent()) {
                    return found.get();
                }
            }
        }
    }
}
