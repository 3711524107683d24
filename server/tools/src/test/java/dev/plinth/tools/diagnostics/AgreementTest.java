package dev.plinth.tools.diagnostics;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.HashKVResponse;
import dev.plinth.api.etcdserverpb.Member;
import dev.plinth.api.etcdserverpb.ResponseHeader;
import dev.plinth.api.etcdserverpb.StatusResponse;
import dev.plinth.server.error.EtcdError;
import dev.plinth.tools.client.CallFailure;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class AgreementTest {
    private static final String AGREED = "OK same voters and keys";

    private static final class Fake implements Agreement.Source {
        final long id;
        Set<Long> learners = Set.of();
        long leader = 1;
        long committed = 100;
        long applied = 100;
        long revision = 50;
        long compacted = 10;
        int hash = 7;

        Fake(long id) {
            this.id = id;
        }

        private ResponseHeader header() {
            return ResponseHeader.newBuilder().setMemberId(id).setRevision(revision).build();
        }

        @Override
        public StatusResponse status() {
            return StatusResponse.newBuilder()
                    .setHeader(header())
                    .setLeader(leader)
                    .setRaftIndex(committed)
                    .setRaftAppliedIndex(applied)
                    .build();
        }

        @Override
        public List<Member> members(StatusResponse status) {
            return LongStream.rangeClosed(1, learners.contains(id) ? 0 : 3)
                    .mapToObj(each ->
                            Member.newBuilder()
                                    .setID(each)
                                    .setIsLearner(learners.contains(each))
                                    .build())
                    .toList();
        }

        @Override
        public HashKVResponse hash(long at) throws CallFailure {
            if (at > 0 && at <= compacted) {
                throw CallFailure.local(EtcdError.COMPACTED.text());
            }
            return HashKVResponse.newBuilder()
                    .setHeader(header())
                    .setHash(hash + (int) (at == 0 ? revision : at) * 100)
                    .setCompactRevision(compacted)
                    .build();
        }
    }

    private final Fake a = new Fake(1);
    private final Fake b = new Fake(2);
    private final Fake c = new Fake(3);

    /** Returns the findings, apart from the one that says that the voters are the same. */
    private List<String> examine(Runnable duringPause) {
        return new Agreement(Map.of("1", a, "2", b, "3", c), id -> "m" + id, duringPause)
                .examine(/* comparesHashes= */ true).stream()
                        .map(finding -> finding.level() + " " + finding.text())
                        .filter(text -> !text.equals("OK same voters"))
                        .toList();
    }

    private void write() {
        for (Fake member : List.of(a, b, c)) {
            member.committed += 10;
            member.applied += 10;
            member.revision += 10;
        }
    }

    @Test
    void membersAtDifferentRevisionsAgree() {
        c.applied = 95;
        c.revision = 45;
        assertThat(examine(this::write)).containsExactly(AGREED);
    }

    @Test
    void differentVotersAreAnErrorAlsoUnderLoad() {
        a.learners = Set.of(2L, 3L);
        c.applied = 95;
        assertThat(examine(this::write).getFirst())
                .startsWith("ERROR the members disagree")
                .endsWith("voters m1 and learners m2, m3 on m1; voters m1, m2, m3 on m2, m3");
    }

    @Test
    void voterThatTakesItselfForALearnerIsAnError() {
        c.learners = Set.of(3L);
        assertThat(examine(() -> {}).getFirst()).startsWith("ERROR").contains("learner on m3");
    }

    @Test
    void promotionThatIsUnderWayIsNoFinding() {
        b.learners = Set.of(3L);
        assertThat(examine(() -> b.learners = Set.of())).containsExactly(AGREED);
    }

    @Test
    void memberThatIsBehindAPromotionIsOnlyANoteIfItFollowsTheLeader() {
        b.learners = Set.of(3L);
        b.applied = 20;
        assertThat(examine(this::write).getFirst()).startsWith("NOTE");
        b.leader = 2;
        assertThat(examine(this::write).getFirst()).startsWith("WARNING");
    }

    @Test
    void differentHashesAreAnError() {
        b.hash = 8;
        assertThat(examine(this::write))
                .singleElement()
                .asString()
                .startsWith("ERROR the members have different keys at revision 60")
                .endsWith("on m1, m3; hash 6008 (compacted at 10) on m2");
    }

    @Test
    void writeThatOnlyOneMemberHasIsAnError() {
        b.revision++;
        assertThat(examine(() -> {}))
                .containsExactly(
                        "ERROR the same log has given different keys: revision 50 on m1, m3; revision 51 on m2");
    }

    @Test
    void compactionInBetweenIsNoDifference() {
        a.compacted = 20;
        a.hash = 8;
        assertThat(examine(this::write)).singleElement().asString().startsWith("NOTE");
    }

    @Test
    void idleClusterIsComparedAtItsCompaction() {
        List.of(a, b, c).forEach(member -> member.compacted = member.revision);
        assertThat(examine(() -> {})).containsExactly(AGREED);
    }
}
