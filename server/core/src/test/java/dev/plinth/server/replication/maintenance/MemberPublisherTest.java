package dev.plinth.server.replication.maintenance;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.member.Proposal;
import dev.plinth.server.state.result.ApplyResult;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.state.result.ResponseBody;
import dev.plinth.server.testing.FakeMember;
import dev.plinth.server.testing.QuietLog;
import java.util.List;
import org.junit.jupiter.api.Test;

class MemberPublisherTest {
    private static final ApplyResult DONE = new ApplyResult.Done(1, ResponseBody.EMPTY);

    private final FakeMember member = new FakeMember();
    private final Log log = QuietLog.create();
    private int reports;
    private final MemberPublisher memberPublisher =
            new MemberPublisher(
                    member, "m1", List.of("http://h:2379"), 7_000_000_000L, () -> reports++, log);

    private Proposal proposed() {
        memberPublisher.tryPublish();
        assertThat(member.proposals).hasSize(1);
        return member.proposals.removeFirst();
    }

    @Test
    void publishesNameAndUrlsOnceThereIsALeader() throws Exception {
        member.leader = 0;
        memberPublisher.tryPublish();
        assertThat(member.proposals).isEmpty();
        member.leader = 1;
        var attributes =
                InternalRaftRequest.parseFrom(proposed().entry()).getClusterMemberAttrSet();
        assertThat(attributes.getMemberAttributes().getName()).isEqualTo("m1");
        assertThat(attributes.getMemberAttributes().getClientUrlsList())
                .containsExactly("http://h:2379");
    }

    @Test
    void reportsOnceWhenPublished() {
        Proposal first = proposed();
        memberPublisher.tryPublish();
        assertThat(member.proposals).as("one at a time").isEmpty();
        assertThat(reports).isZero();
        first.applied(DONE);
        memberPublisher.tryPublish();
        memberPublisher.tryPublish();
        assertThat(reports).isEqualTo(1);
        assertThat(member.proposals).isEmpty();
    }

    /** The entry arrives in a leader's snapshot, so the proposal is never answered. */
    @Test
    void reportsWhenASnapshotContainsTheAnnouncement() {
        MemberPublisher known =
                new MemberPublisher(
                        member,
                        "m",
                        List.of("http://h:2379"),
                        7_000_000_000L,
                        () -> reports++,
                        log);
        known.tryPublish();
        assertThat(member.proposals).hasSize(1);
        known.tryPublish();
        assertThat(reports).isEqualTo(1);
    }

    @Test
    void retriesAfterARefusal() {
        proposed().failed(RefusedException.of(EtcdError.TIMEOUT));
        assertThat(reports).isZero();
        proposed().applied(DONE);
        memberPublisher.tryPublish();
        assertThat(reports).isEqualTo(1);
    }

    @Test
    void newClusterIsReadyOnceItHasAVersion() {
        member.clusterVersion = null;
        proposed().applied(DONE);
        memberPublisher.tryPublish();
        assertThat(reports).isZero();
        member.clusterVersion = "3.7.0";
        memberPublisher.tryPublish();
        assertThat(reports).isEqualTo(1);
    }
}
