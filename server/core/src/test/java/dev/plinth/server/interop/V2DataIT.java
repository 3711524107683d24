package dev.plinth.server.interop;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.harness.Http;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.harness.ServerProcess;
import java.nio.file.Path;
import java.util.Arrays;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Plinth meets a real etcd that serves the V2 API. */
class V2DataIT {
    private static final String COMPAT = "--compat-version=3.5";
    private static final String REFUSAL = "has data of etcd's v2 API, such as /service";

    @TempDir Path dir;

    private ServerProcess etcd(String... flags) {
        String[] all = Arrays.copyOf(flags, flags.length + 3);
        all[flags.length] = "--enable-v2";
        all[flags.length + 1] = "--heartbeat-interval=20";
        all[flags.length + 2] = "--election-timeout=100";
        return ServerProcess.etcd(dir.resolve("etcd"), all);
    }

    /** Writes a key, and then enough other entries for a snapshot, if etcd takes one that early. */
    private static void write(ServerProcess etcd) {
        assertThat(Http.post(etcd, "/v2/keys/service?value=kept", "")).contains("kept");
        for (int i = 0; i < 12; i++) {
            assertThat(Http.get(etcd, "/health")).contains("true");
        }
    }

    /** The key is in a snapshot, or only in the log. */
    @ParameterizedTest
    @ValueSource(ints = {5, 10_000})
    void keysSurviveATryOfPlinthUnlessTheyAreGivenUp(int snapshotCount) {
        try (ServerProcess etcd = etcd("--snapshot-count=" + snapshotCount)) {
            write(etcd);
            etcd.stop();
        }
        try (ServerProcess plinth = ServerProcess.plinthStarting(dir.resolve("etcd"), COMPAT)) {
            plinth.awaitStartLine((snapshotCount == 5 ? ".snap " : " of the log ") + REFUSAL);
            assertThat(plinth.awaitExit()).isEqualTo(1);
        }
        try (ServerProcess etcd = etcd()) {
            assertThat(Http.get(etcd, "/v2/keys/?recursive=true")).contains("kept");
            etcd.stop();
        }
        try (ServerProcess plinth =
                ServerProcess.plinth(
                        dir.resolve("etcd"), COMPAT, "--v2-deprecation=write-only-drop-data")) {
            plinth.awaitLine("dropping data of the v2 API");
        }
    }

    @Test
    void learnerOutlivesHealthProbesButNotAKey() {
        String first = "http://127.0.0.1:" + LoopbackPorts.free();
        String second = "http://127.0.0.1:" + LoopbackPorts.free();
        try (ServerProcess etcd =
                etcd(
                        "--listen-peer-urls=" + first,
                        "--initial-advertise-peer-urls=" + first,
                        "--initial-cluster=one=" + first)) {
            assertThat(Http.get(etcd, "/health")).contains("true");
            assertThat(
                            Http.post(
                                    etcd,
                                    "/v3/cluster/member/add",
                                    "{\"isLearner\":true,\"peerURLs\":[\"" + second + "\"]}"))
                    .contains(second);
            try (ServerProcess learner =
                    ServerProcess.plinth(
                            dir.resolve("plinth"),
                            COMPAT,
                            "--name=two",
                            "--listen-peer-urls=" + second,
                            "--initial-advertise-peer-urls=" + second,
                            "--initial-cluster=one=" + first + ",two=" + second,
                            "--initial-cluster-state=existing")) {
                write(etcd);
                learner.awaitLine(REFUSAL);
                assertThat(learner.awaitExit()).isEqualTo(1);
            }
        }
    }
}
