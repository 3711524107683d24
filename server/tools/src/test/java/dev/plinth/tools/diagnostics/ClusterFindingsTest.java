package dev.plinth.tools.diagnostics;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.Member;
import dev.plinth.server.diagnostics.MemberFacts;
import dev.plinth.server.diagnostics.MemberFindings;
import dev.plinth.server.diagnostics.MetricsPage;
import dev.plinth.server.diagnostics.RuleEvaluation;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

class ClusterFindingsTest {
    private static String fiveVotersWithStalledDisks(int count) {
        List<Member> members = new ArrayList<>();
        Map<String, MemberFindings> examined = new HashMap<>();
        for (int id = 1; id <= 5; id++) {
            members.add(Member.newBuilder().setID(id).build());
            MetricsPage page =
                    new MetricsPage(
                            id <= count
                                    ? "plinth_wal_stall_seconds 3\nplinth_server_spare_voters 1\n"
                                    : "");
            examined.put(
                    "" + id,
                    RuleEvaluation.evaluate(
                            new MemberFacts("" + id, "v", page, Map.of(), Set.of(), 1, 0)));
        }
        return ClusterFindings.of(members, examined, List.of()).text();
    }

    @Test
    void fiveVotersHaveNoSpareMemberOnlyIfTwoDisksStall() {
        assertThat(fiveVotersWithStalledDisks(1))
                .contains("at most 1 more voter can fail")
                .doesNotContain("no spare member");
        assertThat(fiveVotersWithStalledDisks(2))
                .contains("the disks of 2 of 5 voters stall; the cluster has no spare member");
    }

    /** Examines m1 or m2. Neither has a connection to the other. */
    private static MemberFindings examine(int id, String version, String metrics) {
        int other = 3 - id;
        return RuleEvaluation.evaluate(
                new MemberFacts(
                        "" + id,
                        version,
                        new MetricsPage(metrics),
                        Map.of("" + other, "m" + other),
                        Set.of(),
                        1,
                        0));
    }

    private static String twoVoters(Map<String, MemberFindings> examined) {
        List<Member> members =
                List.of(
                        Member.newBuilder().setID(1).setName("m1").build(),
                        Member.newBuilder().setID(2).setName("m2").build());
        return ClusterFindings.of(members, examined, List.of()).text();
    }

    @Test
    void peerThatWasExaminedNeedsNoStart() {
        MemberFindings first = examine(1, "v", "");
        assertThat(twoVoters(Map.of("1", first))).contains("no connection to m2", "Start it");
        assertThat(twoVoters(Map.of("1", first, "2", examine(2, "v", ""))))
                .contains("no connection to m2", "Both members run")
                .doesNotContain("Start it");
    }

    @Test
    void onlyAVoterThatRunsPlinthIsToldToGetTheBackupFlags() {
        MemberFindings leader =
                examine(1, "v", "etcd_server_is_leader 1\nplinth_backup_in_charge 1");
        assertThat(twoVoters(Map.of("1", leader, "2", examine(2, "v", ""))))
                .contains("one of these leads: m2\n         -> Give all voters");
        assertThat(twoVoters(Map.of("1", leader, "2", examine(2, "etcd 3.5.30", ""))))
                .contains("one of these leads: m2\n         -> etcd makes no continuous backup")
                .doesNotContain("Give all voters");
    }
}
