package dev.plinth.server.interop.past;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.Member;
import dev.plinth.server.harness.CommandRun;
import dev.plinth.walio.peers.Launcher;
import dev.plinth.walio.peers.Peers;
import dev.plinth.walio.peers.Sizes;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Starts Plinth and etcd 3.5.30 on copies of directories with a {@link Past}, and compares them.
 * {@code -Dplinth.past.first} and {@code -Dplinth.past.seeds} choose the seeds.
 */
class EtcdWithPastIT {
    @TempDir Path dir;

    /**
     * What the members of a running cluster show.
     *
     * @param configurations each member's voters and learners in raft
     * @param members without their roles, which etcd's list does not take from raft
     */
    private record State(List<String> configurations, List<Member> members, long keys) {
        static State of(Past cluster) {
            cluster.settle();
            return new State(
                    cluster.nodes.stream().map(Node::raftConfiguration).toList(),
                    cluster.voter().members().stream()
                            .map(member -> member.toBuilder().clearIsLearner().build())
                            .toList(),
                    cluster.voter().countKeys());
        }
    }

    private static List<String> etcd() {
        return List.of(Peers.etcd().toString());
    }

    private static List<String> plinth(String... flags) {
        List<String> command =
                new ArrayList<>(
                        List.of(Launcher.program().toString(), "server", "--warm-up=false"));
        command.addAll(List.of(flags));
        return command;
    }

    static LongStream seeds() {
        long first = Long.getLong("plinth.past.first", 1);
        return LongStream.range(first, first + Long.getLong("plinth.past.seeds", Sizes.of(2, 12)));
    }

    private static State run(Past cluster, List<String> program, Path folder) {
        cluster.switchTo(program, folder);
        cluster.startAll();
        State state = State.of(cluster);
        cluster.stopAll();
        return state;
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void plinthHasTheVotersOfEtcdAndKeepsThemOnTheWayBack(long seed) throws IOException {
        try (Past cluster = new Past(seed, dir)) {
            try {
                Path original = cluster.run(/* stepCount= */ 11);
                Path copy = dir.resolve("copy");
                CommandRun.of("cp", "-a", original.toString(), copy.toString()).succeeded();

                State expected = run(cluster, etcd(), copy);
                // With frequent snapshots, etcd afterwards starts from one that Plinth has written.
                cluster.switchTo(plinth(), original);
                if (seed % 2 == 0) {
                    cluster.takeSnapshotsOften();
                }
                cluster.startAll();
                assertThat(State.of(cluster)).as("Plinth").isEqualTo(expected);
                cluster.stopAll();
                assertThat(run(cluster, etcd(), original)).as("back in etcd").isEqualTo(expected);
            } finally {
                System.out.println("seed " + seed + ": " + cluster);
            }
        }
    }

    @Test
    void nobodyIsRefusedOnTheWayBackAndForthOrAfterAForcedStart() throws IOException {
        try (Past cluster = new Past(/* seed= */ 1, dir)) {
            Path folder = cluster.run(/* stepCount= */ 1);
            cluster.switchTo(plinth("--max-learners=2"), folder);
            cluster.force();
            assertThat(cluster.add(/* isLearner= */ true)).isTrue();
            // etcd 3.5 refuses a second learner whenever it replays that entry.
            assertThat(cluster.add(/* isLearner= */ true)).isTrue();
            cluster.promote(cluster.nodes.get(1));
            cluster.promote(cluster.nodes.get(2));
            cluster.switchTo(etcd(), folder);
            assertThat(cluster.add(/* isLearner= */ true)).isTrue();
            assertThat(cluster.add(/* isLearner= */ true)).as("second, beside etcd 3.5").isFalse();
            State expected = State.of(cluster);
            assertThat(expected.members()).hasSize(4);
            assertThat(expected.configurations())
                    .containsOnly(expected.configurations().getFirst());
            cluster.stopAll();

            assertThat(run(cluster, etcd(), folder)).as("back in etcd").isEqualTo(expected);
            assertThat(run(cluster, plinth(), folder)).as("Plinth again").isEqualTo(expected);
        }
    }
}
