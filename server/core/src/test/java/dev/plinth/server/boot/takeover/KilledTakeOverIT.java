package dev.plinth.server.boot.takeover;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.ClusterGrpc;
import dev.plinth.api.etcdserverpb.MemberAddRequest;
import dev.plinth.api.etcdserverpb.MemberListRequest;
import dev.plinth.server.boot.warmup.WarmUp;
import dev.plinth.server.harness.ClusterNode;
import dev.plinth.server.harness.ServerProcess;
import dev.plinth.server.harness.SteadyWriter;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** One of the two processes, or both, are killed at each step of a take-over, under writes. */
class KilledTakeOverIT {
    private static final Duration LIMIT = Duration.ofMinutes(2);
    private static final List<String> STEPS =
            List.of("checked", "warm", "prepared", "switching", "released", "started");

    enum Victim {
        NEW,
        OLD,
        BOTH
    }

    @TempDir Path dir;

    @ParameterizedTest
    @EnumSource
    void whatRemainsHasEveryAcknowledgedWrite(Victim victim) {
        try (ClusterNode node = ClusterNode.plinth("m", dir)) {
            node.start(ClusterNode.cluster(List.of(node)), "new", List.of("--warm-up=false"))
                    .process()
                    .awaitReady();
            try (SteadyWriter writer = new SteadyWriter(List.of(node))) {
                for (String step : STEPS) {
                    kill(node, victim, step);
                    // This also ends the client's pause after a refused connection.
                    var _ = node.revision();
                    writer.awaitMore(20, LIMIT, "after a kill at " + step);
                    assertThat(writer.missingAt(node)).as(step).isEmpty();
                    if (victim == Victim.NEW && !step.equals("started")) {
                        assertThat(writer.failures()).as(step).isEmpty();
                    }
                }
                assertThat(writer.staleReads()).isEmpty();
            }
        }
    }

    @Test
    void oldProcessKillsANewOneThatHangsWithTheFilesOpen() {
        List<String> limited =
                List.of("env", "PLINTH_SERVER_OPTS=-Dplinth.take-over.start-limit=3000");
        try (ClusterNode node = ClusterNode.plinthBy(limited, "m", dir)) {
            ServerProcess old =
                    node.start(
                                    ClusterNode.cluster(List.of(node)),
                                    "new",
                                    List.of("--warm-up=false"))
                            .process()
                            .awaitReady();
            try (SteadyWriter writer = new SteadyWriter(List.of(node))) {
                writer.awaitMore(20, LIMIT, "before");
                try (ServerProcess next = node.startBeside("-Dplinth.take-over.hold=started")) {
                    old.awaitStartLine("it has not started within 3s, and was killed");
                    assertThat(next.awaitExit()).isEqualTo(128 + 9);
                }
                var _ = node.revision();
                writer.awaitMore(20, LIMIT, "after");
                assertThat(writer.missingAt(node)).isEmpty();
                assertThat(writer.staleReads()).isEmpty();
            }
        }
    }

    @Test
    void newProcessKillsAnOldOneThatDoesNotStop() {
        try (ClusterNode node = ClusterNode.etcd("m", dir);
                ServerProcess old =
                        node.start(ClusterNode.cluster(List.of(node)), "new", List.of())
                                .process()
                                .awaitReady()) {
            node.putPatiently(ByteString.copyFromUtf8("key"), ByteString.EMPTY);
            old.pause();
            ServerProcess next =
                    node.follow(
                            node.startBeside(
                                    "-Dplinth.take-over.stop-limit=500", "--warm-up=false"));
            next.awaitStartLine("take-over: complete");
            assertThat(count(next, "has not stopped in time, and was killed")).isOne();
            assertThat(node.revision()).isEqualTo(2);
        }
    }

    @Test
    void forcedStartIsNotRepeatedAfterAFailedTakeOver() {
        try (ClusterNode node = ClusterNode.plinth("m", dir)) {
            String cluster = ClusterNode.cluster(List.of(node));
            node.start(cluster, "new", List.of("--warm-up=false")).process().awaitReady().stop();
            node.start(cluster, "new", List.of("--warm-up=false", "--force-new-cluster"))
                    .process()
                    .awaitReady();
            var members = ClusterGrpc.newBlockingStub(node.channel()).withWaitForReady();
            var _ = node.revision();
            var _ =
                    members.memberAdd(
                            MemberAddRequest.newBuilder()
                                    .addPeerURLs("http://127.0.0.1:1")
                                    .setIsLearner(true)
                                    .build());

            kill(node, Victim.NEW, "released");
            var _ = node.revision();
            node.takeOver();

            assertThat(count(node.process(), "ignoring --force-new-cluster")).isOne();
            assertThat(members.memberList(MemberListRequest.getDefaultInstance()).getMembersCount())
                    .isEqualTo(2);
        }
    }

    @Test
    void newProcessAbandonsItsWarmUpIfTheOldOneIsKilled() {
        try (ClusterNode node = ClusterNode.plinth("m", dir)) {
            ServerProcess old =
                    node.start(ClusterNode.cluster(List.of(node)), "new", List.of())
                            .process()
                            .awaitReady();
            ServerProcess next =
                    node.follow(node.startBeside("-D" + WarmUp.MILLICORES_PROPERTY + "=2000"));
            next.awaitStartLine("take-over: warming up");
            old.kill();
            next.awaitReady();

            assertThat(count(next, "the old process has ended")).isOne();
            assertThat(count(next, "ended the warm-up")).isZero();
            assertThat(node.revision()).isOne();
        }
    }

    private static void kill(ClusterNode node, Victim victim, String step) {
        ServerProcess old = node.process();
        int starts = count(old, ServerProcess.READY);
        ServerProcess next = node.startBeside("-Dplinth.take-over.hold=" + step);
        try {
            next.awaitStartLine("take-over: " + step);
        } catch (AssertionError e) {
            next.close();
            throw e;
        }
        switch (victim) {
            case NEW -> {
                next.kill();
                if (STEPS.indexOf(step) >= STEPS.indexOf("switching")) {
                    old.awaitLine(ServerProcess.READY, starts);
                } else if (step.equals("prepared")) {
                    old.awaitLine("hand-over: abandoned");
                }
            }
            case OLD -> {
                old.kill();
                node.follow(next).awaitReady();
                if (!step.equals("checked")) {
                    next.awaitLine("take-over: complete");
                }
            }
            case BOTH -> {
                // Neither may react to the end of the other.
                next.pause();
                old.kill();
                next.kill();
                node.startAgain().process().awaitReady();
            }
        }
    }

    private static int count(ServerProcess process, String text) {
        return (int) process.log().stream().filter(line -> line.contains(text)).count();
    }
}
