package dev.plinth.tools.diagnostics;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.Member;
import dev.plinth.api.etcdserverpb.StatusResponse;
import dev.plinth.server.diagnostics.Diagnosis;
import dev.plinth.server.diagnostics.Diagnosis.Severity;
import dev.plinth.server.diagnostics.MemberFindings;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** {@code KeyspaceStatusTest} has the obstacles that come from keyspaces. */
class WayBackTest {
    private static final Member LEARNER = Member.newBuilder().setIsLearner(true).build();

    private static StatusResponse status(String announced, String stored) {
        return StatusResponse.newBuilder().setVersion(announced).setStorageVersion(stored).build();
    }

    private static WayBack member(String version, long quotas, Member... members) {
        return new WayBack(status(version, version), List.of(members), false, quotas, null);
    }

    /** What the doctor makes of these members, which are called 1, 2 and so on. */
    private static ClusterFindings doctor(WayBack... members) {
        Map<String, MemberFindings> examined = new LinkedHashMap<>();
        for (WayBack member : members) {
            String id = String.valueOf(examined.size() + 1);
            examined.put(id, new MemberFindings(id, "test", member.findings(), false, null));
        }
        return ClusterFindings.of(List.of(), examined, List.of());
    }

    @ParameterizedTest
    @CsvSource({"3.7.4, 3.7.0, 3.7", "3.5.30, '', 3.5", "3.7.4, 3.6.0, 3.6", "'', '', 3.7"})
    void theVersionOfTheDataDecides(String announced, String stored, String needed) {
        assertThat(doctor(new WayBack(status(announced, stored), List.of(), false, 0, null)).text())
                .endsWith("ok       way back      open to etcd " + needed + "\n");
    }

    @Test
    void theHighestVersionOfAnyMemberCounts() {
        assertThat(doctor(member("3.5.0", 0), member("3.6.0", 0), member("3.5.0", 0)).text())
                .containsOnlyOnce("way back")
                .contains("open to etcd 3.6");
    }

    @Test
    void aMemberThatStillHasAQuotaClosesItForAll() {
        assertThat(doctor(member("3.5.0", 0), member("3.5.0", 1)).text())
                .contains("note     way back      2: closed, because etcd 3.5 ignores prefix")
                .doesNotContain("open");
    }

    @Test
    void aClosedWayLeavesTheLevelOfTheClusterAsItIs() {
        assertThat(doctor(member("3.5.0", 1)).level()).isEqualTo(Severity.OK);
    }

    @Test
    void onlyEtcd35IsLimitedToOneLearner() {
        assertThat(doctor(member("3.5.0", 0, LEARNER)).text()).contains("open");
        assertThat(doctor(member("3.6.0", 0, LEARNER, LEARNER)).text()).contains("open");
        assertThat(doctor(member("3.5.0", 0, LEARNER, LEARNER)).text())
                .contains(
                        "allows one learner, and the cluster has 2",
                        "promote or remove the others");
    }

    @Test
    void eachObstacleHasItsOwnNote() {
        assertThat(new WayBack(status("3.7.4", ""), List.of(), true, 2, null).findings())
                .allMatch(finding -> finding.level() == Severity.NOTE)
                .extracting(Diagnosis::text)
                .containsExactly(
                        "closed, because etcd 3.7 ignores prefix quotas, so its data would differ",
                        "closed, because etcd 3.7 cannot run as a replica");
    }

    @Test
    void aLargeDatabaseLeavesItOpenWithANote() {
        StatusResponse large = status("3.7.4", "").toBuilder().setDbSize(9L << 30).build();
        assertThat(doctor(new WayBack(large, List.of(), false, 0, null)).text())
                .contains("note     way back      1: open to etcd 3.7, but", "has 9.0 GiB");
    }
}
