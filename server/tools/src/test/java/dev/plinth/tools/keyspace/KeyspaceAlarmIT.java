package dev.plinth.tools.keyspace;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.harness.ClusterNode;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.tools.diagnostics.Ctl;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The operator ends a tenant's lack of space, without the tenant's password. */
@Timeout(300)
class KeyspaceAlarmIT {
    private static Ctl ctl(String endpoint, String words) {
        return Ctl.run(
                List.of("--endpoints=" + endpoint, "--command-timeout=60s", "--dial-timeout=60s"),
                words.split(" ", -1));
    }

    private static Ctl ok(String endpoint, String words) {
        Ctl result = ctl(endpoint, words);
        assertThat(result.code()).as(result.toString()).isZero();
        return result;
    }

    @Test
    void theOperatorRaisesTheQuotaAndDisarms(@TempDir Path dir) {
        try (ClusterNode member = ClusterNode.plinth("a", dir)) {
            member.start(ClusterNode.cluster(List.of(member)), "new", List.of());
            member.process().awaitReady();
            String main = member.endpoint();
            int port = LoopbackPorts.free();
            String shop = "127.0.0.1:" + port;
            ok(main, "keyspace create shop --quota 4MB --port " + port);
            ok(shop, "user add root:secret");
            ok(shop, "auth enable");
            String put = "--user=root:secret put large " + "x".repeat(1 << 20);
            Ctl refused;
            do {
                refused = ctl(shop, put);
            } while (refused.code() == 0);
            assertThat(refused.err()).contains("space exceeded");
            while (!ctl(main, "keyspace status shop").out().contains("NOSPACE")) {
                assertThat(Thread.currentThread().isInterrupted()).as("out of time").isFalse();
            }

            assertThat(ok(main, "keyspace update shop --quota 1MB").err())
                    .contains("so it refuses puts");
            assertThat(ok(main, "keyspace update shop --quota 100MB").err())
                    .contains("NOSPACE", "plinth ctl keyspace disarm shop")
                    .doesNotContain("so it refuses puts");
            assertThat(ctl(main, "doctor --keyspace shop").out()).contains("keyspace disarm");
            assertThat(ok(main, "keyspace disarm shop").out()).contains("has no alarm now");
            ok(shop, put);
            ok(main, "keyspace status shop");
            assertThat(ctl(main, "keyspace disarm main").err()).contains("not a keyspace");
        }
    }
}
