package dev.plinth.lab.compare;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.client.Bytes;
import dev.plinth.client.PlinthClient;
import dev.plinth.client.Range;
import dev.plinth.server.harness.ServerProcess;
import dev.plinth.walio.peers.Launcher;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** {@code plinth bench kubernetes} with a cluster of 20 nodes. */
class KubernetesCommandIT {
    @TempDir Path dir;

    private static String measure(String... target) {
        List<String> words = new ArrayList<>(List.of("kubernetes"));
        words.addAll(List.of(target));
        words.addAll(List.of("--nodes=20", "--rounds=1", "--seconds=2"));
        PeerCommandRun run = PeerCommandRun.of(words);
        assertThat(run.exitCode()).as(run.err()).isZero();
        return run.out();
    }

    private static void assertMeasured(String name, String report) {
        assertThat(report)
                .startsWith("20 nodes, 1 rounds of 2 s")
                .containsPattern("failed requests +0.000\n")
                .containsPattern("node lease p99, ms +[0-9]")
                .containsPattern("deletion p99, ms +[0-9]")
                .containsPattern("watch event p99, ms +[0-9]")
                .containsPattern("list of all pods p99, ms +[0-9]")
                .contains(name + ": write p99 at most ", " 0 failed requests; objective of 1 s ");
    }

    @Test
    void itStartsTheServersItself() {
        String report = measure("--peer=one=" + Launcher.program() + " server", "--dir=" + dir);
        assertMeasured("one", report);
        assertThat(dir).as("the data is deleted").isEmptyDirectory();
    }

    @Test
    void aRunningClusterKeepsItsOwnKeysOnly() {
        Bytes pod = Bytes.of("/registry/pods/default/web");
        try (ServerProcess server = ServerProcess.plinth(dir.resolve("data"));
                PlinthClient client = PlinthClient.of(server.endpoint())) {
            client.kv().put(pod, Bytes.of("running"));
            assertMeasured("cluster", measure("--endpoints=" + server.endpoint()));
            assertThat(client.kv().range(Range.all()).items())
                    .singleElement()
                    .satisfies(left -> assertThat(left.key()).isEqualTo(pod));
        }
    }
}
