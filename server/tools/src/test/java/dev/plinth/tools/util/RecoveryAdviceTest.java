package dev.plinth.tools.util;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.state.cluster.ClusterMember;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class RecoveryAdviceTest {
    private static final String FORCE = "--force-new-cluster";

    private static ClusterMember member(int id, String name, boolean isLearner) {
        return new ClusterMember(
                id,
                name,
                List.of("http://h" + id + ":2380"),
                List.of("http://h" + id + ":2379"),
                isLearner);
    }

    private static List<ClusterMember> voters(int count) {
        List<ClusterMember> members = new ArrayList<>();
        for (int id = 1; id <= count; id++) {
            members.add(member(id, "m" + id, false));
        }
        return members;
    }

    private static Survivor survivor(int id, long term, long index, List<ClusterMember> members) {
        return new Survivor("d" + id, null, 7, id, term, index, 90, false, Instant.EPOCH, members);
    }

    private static String advice(List<Survivor> survivors) {
        return RecoveryAdvice.of(survivors, List.of(), List.of(), List.of());
    }

    @Test
    void eachKeyspaceHasItsOwnNewestReplicaAndItsOwnLoss() {
        List<Survivor> half = List.of(survivor(1, 4, 90, voters(4)), survivor(2, 4, 95, voters(4)));
        KeyspaceSurvivors.Group blog = group("blog", half.getLast(), half.getFirst());
        KeyspaceSurvivors.Group shop = group("shop", half.getFirst());
        assertThat(
                        RecoveryAdvice.of(
                                half,
                                List.of(blog, group("gone"), shop),
                                List.of("a", "b c"),
                                List.of()))
                .contains(
                        "newest replica of 1 of 3",
                        "No intact replica is left of keyspace gone.",
                        "were a quorum in keyspace shop,",
                        "plinth util recover a 'b c' --collect-keyspaces");
        assertThat(RecoveryAdvice.of(half, List.of(blog), List.of("a"), List.of()))
                .doesNotContain("--collect-keyspaces");
        assertThat(advice(half)).doesNotContain("keyspace");
    }

    @Test
    void keyspaceCanLackTheQuorumThatTheMainStoreHas() {
        List<Survivor> most = List.of(survivor(1, 4, 90, voters(3)), survivor(2, 4, 95, voters(3)));
        assertThat(
                        RecoveryAdvice.of(
                                most,
                                List.of(group("shop", most.getFirst())),
                                List.of(),
                                List.of()))
                .contains("nothing has to be forced", "But keyspace shop has no quorum");
    }

    private static KeyspaceSurvivors.Group group(String name, Survivor... newestFirst) {
        return new KeyspaceSurvivors.Group(
                name,
                1,
                Stream.of(newestFirst)
                        .map(each ->
                                new KeyspaceSurvivors.IntactReplica(
                                        each.dataDir(), Path.of(""), each))
                        .toList());
    }

    @Test
    void laterTermIsNewerThanALongerLog() {
        String advice =
                advice(List.of(survivor(1, 4, 120, voters(5)), survivor(2, 5, 100, voters(5))));
        assertThat(advice)
                .contains(
                        "The newest is d2",
                        "2 of 5 voters; missing: m3, m4, m5",
                        "acknowledged after index 100 is lost",
                        "it can lack even writes that it has acknowledged itself",
                        "not known to be committed: 10.",
                        "plinth server FLAGS --data-dir d2 " + FORCE,
                        "Restart the clients",
                        "--initial-cluster m2=http://h2:2380,m1=http://h1:2380\n");
    }

    @Test
    void halfOfTheVotersHaveEveryAcknowledgedWrite() {
        String advice =
                advice(List.of(survivor(1, 4, 90, voters(4)), survivor(2, 4, 95, voters(4))));
        assertThat(advice)
                .contains("no acknowledged write is lost", "--data-dir d2 " + FORCE)
                .doesNotContain("Restart the clients");
    }

    @Test
    void quorumNeedsNoForce() {
        String advice =
                advice(List.of(survivor(1, 4, 90, voters(3)), survivor(3, 4, 95, voters(3))));
        assertThat(advice)
                .contains("Start m1, m3 as usual", "member remove 2")
                .doesNotContain(FORCE);
    }

    @Test
    void secondCopyLearnerAndShortenedLogMakeNoQuorum() {
        List<ClusterMember> members = voters(3);
        members.add(member(4, "m4", true));
        Survivor shortened =
                new Survivor("d2", null, 7, 2, 4, 90, 90, true, Instant.EPOCH, members);
        Survivor first = survivor(1, 4, 90, members);
        assertThat(advice(List.of(shortened, first, first, survivor(4, 4, 80, members))))
                .contains("1 of 3 voters; missing: m2, m3", "--data-dir d1 " + FORCE);
    }

    @Test
    void everyStartNamesTheFolderOfItsLog() {
        Survivor first = new Survivor("d1", "w1", 7, 1, 4, 90, 90, false, Instant.EPOCH, voters(3));
        Survivor second =
                new Survivor("d2", "w2", 7, 2, 4, 90, 90, false, Instant.EPOCH, voters(3));
        for (List<Survivor> given : List.of(List.of(first), List.of(first, second))) {
            assertThat(advice(given).lines().filter(line -> line.contains("plinth server")))
                    .isNotEmpty()
                    .allMatch(line ->
                            line.contains("--data-dir d1 --wal-dir w1")
                                    || line.contains(
                                            "EMPTY-DIRECTORY --wal-dir EMPTY-WAL-DIRECTORY"));
        }
    }

    @Test
    void stepsNameTheSettingsThatWouldMakeThemFail() {
        assertThat(advice(List.of(survivor(1, 4, 90, voters(3)))))
                .contains("--config-file", "--discovery-srv", "ETCD_", "--wal-dir", "--cacert");
    }

    @Test
    void namesStayTextInTheTerminalAndInTheShell() {
        List<ClusterMember> members =
                List.of(member(1, "m1", false), member(2, "a;'b\u001b[2J", false));
        Survivor only =
                new Survivor("my dir/", "wal", 7, 1, 4, 90, 90, false, Instant.EPOCH, members);
        assertThat(advice(List.of(only)))
                .contains(
                        "cp -a 'my dir' 'my dir.before-recovery'",
                        "--wal-dir wal",
                        "member add $'a;\\'b\\x1b[2J' --learner")
                .doesNotContain("\u001b");
    }
}
