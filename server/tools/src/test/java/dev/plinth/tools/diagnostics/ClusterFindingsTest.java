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
}
