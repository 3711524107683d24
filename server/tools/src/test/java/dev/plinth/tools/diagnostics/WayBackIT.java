package dev.plinth.tools.diagnostics;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.harness.ClusterNode;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Closes the way back to etcd, follows the doctor's remedies, and starts etcd once it is open. */
class WayBackIT {
    private static final String STORED = "\"new-storage-version\":\"";

    @TempDir private Path dir = Path.of("");

    private List<String> endpoint = List.of();

    /** The output of a command that must exit with 0. */
    private String ctl(String words) {
        return Ctl.run(endpoint, words.split(" ", -1)).text();
    }

    /** A busy machine can cause warnings about other topics, so this ignores the exit code. */
    private String doctor() {
        return Ctl.run(endpoint, "doctor").out();
    }

    @Test
    void etcdStartsOnceTheDoctorSaysThatTheWayIsOpen() {
        try (ClusterNode member = ClusterNode.etcd("a", dir)) {
            member.start(ClusterNode.cluster(List.of(member)), "new", List.of());
            member.process().awaitReady();
            member.process().awaitStartLine("cluster version is updated");
            endpoint = List.of("--endpoints=" + member.endpoint(), "--command-timeout=30s");
            ctl("put greeting hello");
            assertThat(doctor()).contains("versions").doesNotContain("way back");

            member.process().stop();
            member.startAgainAsPlinth().process().awaitReady();
            assertThat(doctor()).contains("ok       way back      open to etcd 3.5\n");

            ctl("put /plinth/quota//shop/ keys=1");
            ctl("upgrade 3.6");
            member.process().awaitLine(STORED + "3.6");
            assertThat(doctor())
                    .contains("a: closed, because etcd 3.6 ignores prefix quotas")
                    .contains("run plinth ctl del --prefix /plinth/quota/\n");

            ctl("del --prefix /plinth/quota/");
            assertThat(doctor()).contains("open to etcd 3.6\n");
            ctl("downgrade enable 3.5");
            member.process().awaitLine(STORED + "3.5");
            member.process().awaitLine("saved snapshot to disk");
            assertThat(doctor()).contains("open to etcd 3.5\n");

            member.process().stop();
            member.startAgainAsEtcd().process().awaitReady();
            assertThat(ctl("get greeting")).isEqualTo("greeting\nhello\n");
        }
    }
}
