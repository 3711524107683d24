package dev.plinth.server.replication.hashes;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.params.provider.Arguments.arguments;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.api.etcdserverpb.AlarmType;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.mvcc.HashResult;
import dev.plinth.server.replication.member.Proposal;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.testing.CapturedLog;
import dev.plinth.server.testing.FakeMember;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Member 1 runs the checks. The others answer with hashes set by the test. A member without a hash
 * is behind or does not answer.
 */
class CorruptionChecksTest {
    private static final long REVISION = 10;
    private static final long GOOD = 7;
    private static final long BAD = 8;
    private static final long NOBODY = 0;

    private final FakeMember member = new FakeMember();
    private final Deque<HashResult> hashes = new ArrayDeque<>();
    private final Map<Long, MemberHash> responses = new HashMap<>();
    private final CapturedLog log = new CapturedLog();
    private boolean isMarkedWrong;
    private final CorruptionChecks checks =
            new CorruptionChecks(
                    member,
                    new CorruptionChecks.LocalHashes() {
                        @Override
                        public HashResult hash(long revision) {
                            return hashes.remove();
                        }

                        @Override
                        public List<HashResult> compactionHashes() {
                            return List.copyOf(hashes);
                        }

                        @Override
                        public void markWrong() {
                            isMarkedWrong = true;
                        }
                    },
                    new PeerHashes(member, (other, _) -> responses.get(other.id())),
                    1_000_000_000L,
                    log.log());

    private static HashResult hash(long hash, long revision) {
        return new HashResult(hash, 1, revision, revision);
    }

    @Test
    void soleMemberPassesTheStartCheck() throws Exception {
        hashes.add(hash(7, 10));
        assertThat(checks.isConsistentAtStart()).isTrue();
    }

    @Test
    void unchangedKeysRaiseNoAlarm() throws Exception {
        hashes.add(hash(7, 10));
        hashes.add(hash(7, 10));
        checks.checkCurrent();
        assertThat(member.proposals).isEmpty();
        assertThat(log.text()).contains("finished peer corruption check");
    }

    @Test
    void writtenKeysRaiseNoAlarm() throws Exception {
        hashes.add(hash(7, 10));
        hashes.add(hash(8, 11));
        checks.checkCurrent();
        assertThat(member.proposals).isEmpty();
    }

    @Test
    void keysChangedWithoutAWriteRaiseTheAlarm() throws Exception {
        hashes.add(hash(7, 10));
        hashes.add(hash(8, 10));
        checks.checkCurrent();
        assertThat(alarmed()).containsExactly(member.memberId());
        assertThat(log.text()).contains("found hash mismatch");
    }

    @Test
    void soleMembersCompactionsRaiseNoAlarm() throws Exception {
        hashes.add(hash(7, 10));
        checks.checkCompactions();
        assertThat(member.proposals).isEmpty();
    }

    // --- several members ---

    private List<Long> alarmed() throws Exception {
        List<Long> members = new ArrayList<>();
        for (Proposal proposal : member.proposals) {
            AlarmRequest alarm =
                    InternalRaftRequest.parseFrom(
                                    ByteString.copyFrom(
                                            proposal.entry(), 0, proposal.entryLength()))
                            .getAlarm();
            assertThat(alarm.getAction()).isEqualTo(AlarmRequest.AlarmAction.ACTIVATE);
            assertThat(alarm.getAlarm()).isEqualTo(AlarmType.CORRUPT);
            members.add(alarm.getMemberID());
        }
        return members;
    }

    /**
     * Creates members 1, 2, … with these hashes. 0 means that the member does not answer, a
     * negative hash that it is a learner.
     */
    private void cluster(long... hashOfMember) {
        List<ClusterMember> members = new ArrayList<>();
        for (int i = 0; i < hashOfMember.length; i++) {
            long id = i + 1L;
            long hash = Math.abs(hashOfMember[i]);
            members.add(FakeMember.member(id, hashOfMember[i] < 0));
            if (id != member.memberId() && hash != 0) {
                responses.put(id, new MemberHash(id, REVISION, hash, 1));
            }
        }
        member.members = members;
        member.learner = hashOfMember[0] < 0;
        hashes.add(hash(Math.abs(hashOfMember[0]), REVISION));
        hashes.add(hash(Math.abs(hashOfMember[0]), REVISION));
    }

    static List<Arguments> clusters() {
        return List.of(
                arguments("all agree", keys(GOOD, GOOD, GOOD), List.of()),
                arguments("a follower is wrong", keys(GOOD, GOOD, BAD), List.of(3L)),
                arguments("the leader is wrong", keys(BAD, GOOD, GOOD), List.of(1L)),
                arguments("two members differ", keys(GOOD, BAD), List.of(NOBODY)),
                arguments("one of three is away", keys(GOOD, BAD, 0), List.of(NOBODY)),
                arguments("the other two are away", keys(GOOD, 0, 0), List.of()),
                arguments("each has its own", keys(GOOD, BAD, 9), List.of(NOBODY)),
                arguments("2-2-1", keys(GOOD, GOOD, BAD, BAD, 9), List.of(NOBODY)),
                arguments("3-1-1", keys(BAD, GOOD, GOOD, 9, GOOD), List.of(1L, 4L)),
                arguments("3-1, one away", keys(GOOD, GOOD, BAD, 0, GOOD), List.of(3L)),
                arguments("2-1, two away", keys(GOOD, GOOD, BAD, 0, 0), List.of(NOBODY)),
                arguments("a learner is wrong", keys(GOOD, GOOD, -BAD), List.of()),
                arguments("a learner has copied a voter", keys(BAD, GOOD, -BAD), List.of(NOBODY)),
                arguments("one voter and a learner", keys(GOOD, -BAD), List.of()));
    }

    private static long[] keys(long... hashOfMember) {
        return hashOfMember;
    }

    @ParameterizedTest(name = "{0}")
    @MethodSource("clusters")
    void alarmNamesOnlyMembersContradictedByAMajority(String name, long[] keys, List<Long> named)
            throws Exception {
        cluster(keys);
        checks.checkCurrent();
        assertThat(alarmed()).as(name).isEqualTo(named);
    }

    @ParameterizedTest(name = "{0}")
    @MethodSource("clusters")
    void compactionHashesFollowTheSameRules(String name, long[] keys, List<Long> named)
            throws Exception {
        cluster(keys);
        hashes.removeLast();
        checks.checkCompactions();
        assertThat(alarmed()).as(name).isEqualTo(named);
    }

    @Test
    void compactionThatAMemberCannotConfirmGetsAWarning() throws Exception {
        cluster(GOOD, GOOD, 0);
        checks.checkCompactions();
        assertThat(log.text())
                .contains("skipped revision in compaction hash check")
                .doesNotContain("successfully checked");
    }

    @Test
    void compactionThatAllMembersConfirmGetsNoWarning() throws Exception {
        cluster(GOOD, GOOD, GOOD);
        checks.checkCompactions();
        assertThat(log.text()).contains("successfully checked").doesNotContain("skipped revision");
    }

    /** The member may start if a majority has the same keys or if no member contradicts it. */
    @ParameterizedTest(name = "{0}")
    @MethodSource("clusters")
    void memberStartsUnlessItMayBeCorrupt(String name, long[] keys, List<Long> named)
            throws Exception {
        cluster(keys);
        boolean mayBeWrong = named.contains(NOBODY) || named.contains(member.memberId());
        assertThat(checks.isConsistentAtStart()).as(name).isEqualTo(!mayBeWrong);
    }

    @Test
    void hashesOfDifferentCompactionsAreNotCompared() throws Exception {
        cluster(GOOD, GOOD, BAD);
        responses.put(3L, new MemberHash(3, REVISION, BAD, 0));
        checks.checkCurrent();
        assertThat(alarmed()).isEmpty();
    }

    /** One of the two members applied an entry that the other one refused. */
    @Test
    void followerWithMoreRevisionsIsNotNamed() throws Exception {
        cluster(GOOD, GOOD, GOOD);
        responses.put(3L, new MemberHash(3, REVISION + 1, GOOD, 1));
        checks.checkCurrent();
        assertThat(alarmed()).containsExactly(NOBODY);
    }

    @Test
    void leaderNamesALearnerThatDiffersOrIsAheadOnlyInItsLog() throws Exception {
        cluster(GOOD, -BAD, -GOOD);
        responses.put(3L, new MemberHash(3, REVISION + 1, GOOD, 1));
        checks.checkCurrent();
        assertThat(alarmed()).isEmpty();
        assertThat(isMarkedWrong).isFalse();
        assertThat(log.text())
                .contains(
                        "the keys of a learner differ",
                        "\"member-id\":\"2\"",
                        "\"member-id\":\"3\"")
                .doesNotContain("finished peer corruption check");
    }

    @Test
    void learnerThatDiffersMarksOnlyItselfAndDoesNotStart() throws Exception {
        cluster(-BAD, GOOD);
        checks.checkCurrent();
        assertThat(alarmed()).isEmpty();
        assertThat(isMarkedWrong).isTrue();
        cluster(-BAD, GOOD);
        assertThat(checks.isConsistentAtStart()).isFalse();
    }

    @Test
    void learnerLeavesTheAlarmForVotersToTheLeader() throws Exception {
        cluster(-GOOD, GOOD, GOOD, BAD);
        checks.checkCurrent();
        assertThat(alarmed()).isEmpty();
        assertThat(isMarkedWrong).isFalse();
    }
}
