package dev.plinth.tools.keyspace;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.harness.ClusterNode;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.harness.ServerProcess;
import dev.plinth.tools.diagnostics.Ctl;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A reload is complete only if the keyspaces have their own ports again. */
@Timeout(300)
class KeyspaceReloadIT {
    private static void ok(String endpoint, String words) {
        Ctl result =
                Ctl.run(
                        List.of(
                                "--endpoints=" + endpoint,
                                "--command-timeout=60s",
                                "--dial-timeout=60s"),
                        words.split(" ", -1));
        assertThat(result.code()).as(result.toString()).isZero();
    }

    @Test
    void oldProcessReturnsIfAFlagTakesThePortOfAKeyspace(@TempDir Path dir) {
        try (ClusterNode member = ClusterNode.plinth("a", dir)) {
            member.start(ClusterNode.cluster(List.of(member)), "new", List.of());
            member.process().awaitReady();
            int port = LoopbackPorts.free();
            String shop = "127.0.0.1:" + port;
            ok(member.endpoint(), "keyspace create shop --port " + port);

            try (ServerProcess next =
                    member.startBeside("", "--listen-metrics-urls=http://" + shop)) {
                assertThat(next.logsBeforeExit("take-over: complete", Duration.ofMinutes(2)))
                        .isFalse();
                assertThat(next.log())
                        .anyMatch(line -> line.contains("port " + port + " is not open"));
            }
            ok(shop, "put key old");

            member.takeOver();
            ok(shop, "put key new");
        }
    }
}
