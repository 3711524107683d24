package dev.plinth.server.boot;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.AlarmMember;
import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.api.etcdserverpb.AlarmRequest.AlarmAction;
import dev.plinth.api.etcdserverpb.AlarmType;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.server.boot.SteppedCluster.Node;
import dev.plinth.server.replication.maintenance.InternalProposer;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What a leader does that the alarm CORRUPT suspects, and how the cluster gets out of it. */
class SuspectLeaderTest {
    private static final String ALLOW = "--allow-suspect-snapshots";

    private final SteppedCluster cluster = new SteppedCluster();

    @AfterEach
    void end() {
        cluster.close();
    }

    private void alarm(Node at, AlarmAction action, long memberId) {
        AlarmRequest request =
                AlarmRequest.newBuilder()
                        .setAction(action)
                        .setAlarm(AlarmType.CORRUPT)
                        .setMemberID(memberId)
                        .build();
        new InternalProposer(at.member().member())
                .propose(InternalRaftRequest.ALARM_FIELD_NUMBER, request, _ -> {});
    }

    private static List<Long> named(Node at) {
        return at.member().opened().alarms().active().stream()
                .map(AlarmMember::getMemberID)
                .toList();
    }

    /** Writes so much that a member which is down or new needs a snapshot. */
    private void compactLog(Node leader) {
        for (int i = 0; i < 20; i++) {
            alarm(leader, AlarmAction.GET, 0);
            cluster.pass(0.1);
        }
    }

    private void assertCanDisarm(Node at) {
        assertThat(named(at)).isNotEmpty();
        named(at).forEach(id -> alarm(at, AlarmAction.DEACTIVATE, id));
        cluster.pass(1);
        assertThat(named(at)).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void newVoterThatTheQuorumNeedsGetsTheKeysAndTheSuspicion(boolean isNamed) {
        Node first = cluster.found(1).getFirst();
        compactLog(first);
        alarm(first, AlarmAction.ACTIVATE, isNamed ? first.id() : 0);
        cluster.pass(1);

        Node added = cluster.add(first, /* isLearner= */ false);
        cluster.pass(10);

        assertThat(added.snapshots).isPositive();
        assertThat(added.member().opened().alarms().mayBeCorrupt(added.id())).isTrue();
        assertCanDisarm(added);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void newMemberThatTheQuorumDoesNotNeedWaitsForTheEndOfTheAlarm(boolean isLearner) {
        Node first = cluster.found(3).getFirst();
        compactLog(first);
        alarm(first, AlarmAction.ACTIVATE, 0);
        cluster.pass(1);

        Node added = cluster.add(first, isLearner);
        cluster.pass(10);

        assertThat(added.snapshots).isZero();
        assertCanDisarm(first);
        assertThat(added.snapshots).isPositive();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void voterThatIsFarBehindKeepsItsKeysUntilTheOperatorGivesThemUp(boolean isNamed) {
        List<Node> nodes = cluster.found(3);
        Node leader = nodes.get(0);
        Node behind = nodes.get(1);
        behind.kill();
        compactLog(leader);
        alarm(leader, AlarmAction.ACTIVATE, isNamed ? leader.id() : 0);
        cluster.settle();
        nodes.get(2).kill();
        behind.start();
        cluster.pass(15);

        assertThat(behind.snapshots).isZero();
        assertThat(leader.refusal).contains("without " + behind.name, ALLOW);

        leader.kill();
        leader.start(ALLOW);
        cluster.pass(15);

        assertThat(behind.member().opened().alarms().mayBeCorrupt(behind.id())).isTrue();
        assertCanDisarm(behind);
    }

    @Test
    void flagOverwritesNothingWhileTheClusterCommits() {
        List<Node> nodes = cluster.found(3, ALLOW);
        Node behind = nodes.get(1);
        behind.kill();
        compactLog(nodes.getFirst());
        alarm(nodes.getFirst(), AlarmAction.ACTIVATE, 0);
        cluster.pass(1);
        behind.start();
        cluster.pass(15);

        assertThat(nodes.getFirst().refusal).contains("sends no snapshot").doesNotContain(ALLOW);
        assertThat(behind.snapshots).isZero();
    }

    @Test
    void suspectThatIsAMinorityHandsOver() {
        Node first = cluster.found(3).getFirst();
        alarm(first, AlarmAction.ACTIVATE, first.id());
        cluster.pass(5);

        assertThat(first.member().member().leaderId()).isNotIn(0L, first.id());
    }

    /** An etcd with wrong keys names all who differ from it. */
    @Test
    void suspectsThatAreAMajorityDoNotMakeWayForTheirAccuser() {
        List<Node> nodes = cluster.found(3);
        Node accuser = nodes.get(0);
        Node accused = nodes.get(1);
        alarm(accuser, AlarmAction.ACTIVATE, accused.id());
        alarm(accuser, AlarmAction.ACTIVATE, nodes.get(2).id());
        cluster.pass(1);

        var _ = accuser.member().cluster().transferLeadership(accused.id());
        cluster.pass(15);

        assertThat(accuser.member().member().leaderId()).isEqualTo(accused.id());
    }
}
