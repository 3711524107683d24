package dev.plinth.server.replication.consensus;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.raft.ShortcutStatus;
import dev.plinth.server.replication.consensus.MemberCluster.Read;
import dev.plinth.server.replication.consensus.MemberCluster.Sent;
import java.nio.file.Path;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Counts the one-way trips between members that a call takes. Two are a round trip. */
@SuppressWarnings("NullAway.Init") // each test starts its own cluster
final class OneRoundTripTest {
    private static final int NEVER = 20;
    private static final int LARGE_BYTES = 1_000;

    @TempDir Path dir;

    private MemberCluster cluster;
    private int size;
    private int leader;
    private int follower;
    private Predicate<Sent> arrives = _ -> true;

    private void start(int members) {
        size = members;
        cluster = new MemberCluster(dir, members);
        leader = cluster.leader();
        follower = (leader + 1) % members;
    }

    @AfterEach
    void close() {
        cluster.close();
    }

    private int tripsUntil(BooleanSupplier isDone) {
        int trips = 0;
        for (work(); !isDone.getAsBoolean() && trips < NEVER; work()) {
            cluster.deliver(arrives);
            trips++;
        }
        return trips;
    }

    private void work() {
        for (int i = 0; i < size; i++) {
            cluster.at(i).settle();
        }
    }

    private void passTicks(int ticks) {
        for (int tick = 0; tick < ticks; tick++) {
            cluster.at(leader).advance(OneMember.TICK_NANOS);
            tripsUntil(() -> false);
        }
    }

    private ShortcutStatus shortcutsAt(int member) {
        return cluster.at(member).consensus.raftLoop().shortcuts();
    }

    private int tripsOfRead(int member) {
        Read read = cluster.read(member);
        return tripsUntil(() -> read.outcome.equals("passed"));
    }

    /** Returns a write that the follower has applied, and that the leader has not committed. */
    private OneMember.Outcome commitAheadOfTheLeader() {
        OneMember.Outcome put = cluster.at(follower).propose();
        tripsUntil(() -> put.result != null);
        assertThat(member(leader).committedIndex()).isLessThan(member(follower).appliedIndex());
        return put;
    }

    private ConsensusMember member(int place) {
        return cluster.at(place).consensus.member();
    }

    @ParameterizedTest
    @CsvSource({"3,2", "5,3"})
    void putAtAFollower(int members, int trips) {
        start(members);
        OneMember.Outcome put = cluster.at(follower).propose();
        assertThat(tripsUntil(() -> put.result != null)).isEqualTo(trips);
    }

    @ParameterizedTest
    @CsvSource({"3,1", "5,2"})
    void followerAppliesAPutOfTheLeader(int members, int trips) {
        start(members);
        long id = cluster.at(leader).propose().requestId();
        assertThat(tripsUntil(() -> cluster.at(follower).appliedIds.contains(id))).isEqualTo(trips);
    }

    @ParameterizedTest
    @ValueSource(ints = {3, 5})
    void readTakesOneRoundTripAtEveryMemberBesideAPut(int members) {
        start(members);
        for (int member = 0; member < members; member++) {
            cluster.at(leader).propose();
            assertThat(tripsOfRead(member)).as("member %d", member).isEqualTo(2);
            cluster.settle();
        }
    }

    @Test
    void putOfThreeMembersCostsSixMessages() {
        start(3);
        cluster.at(leader).propose();
        int messages = 0;
        for (work(); !cluster.wire.isEmpty(); work()) {
            messages += cluster.deliver(arrives);
        }
        assertThat(messages)
                .as("an append, a notice and a response for each follower")
                .isEqualTo(6);
    }

    @Test
    void readsElsewhereSeeWhatAFollowerHasCommittedFirst() {
        start(3);
        // Only one follower gets the entry, and the leader does not hear its response.
        int other = (leader + 2) % 3;
        arrives = sent -> sent.to() != other;
        OneMember.Outcome put = commitAheadOfTheLeader();
        assertThat(member(leader).visibleIndex()).isEqualTo(member(follower).appliedIndex());
        cluster.wire.removeIf(sent -> sent.to() == other);
        arrives = sent -> sent.from() != follower && !(sent.to() == other && sent.bytes() > 0);

        Read atLeader = cluster.read(leader);
        Read atOther = cluster.read(other);
        tripsUntil(() -> false);
        assertThat(atLeader.outcome).isEqualTo("open");
        assertThat(atOther.outcome).isEqualTo("open");

        cluster.settle();
        assertThat(atLeader.outcome).isEqualTo("passed");
        assertThat(atOther.outcome).isEqualTo("passed");
        assertThat(cluster.at(other).appliedIds).contains(put.requestId());
    }

    @Test
    void leadershipIsConfirmedWhileNothingCanBeCommitted() {
        start(3);
        cluster.pass(10 * OneMember.TICK_NANOS);
        arrives = sent -> sent.to() != follower && sent.bytes() == 0;
        cluster.at(leader).propose();
        work();
        Read confirmation = new Read();
        member(leader).ensureLeadership(confirmation);
        assertThat(tripsUntil(() -> confirmation.outcome.equals("passed"))).isEqualTo(2);
        assertThat(tripsOfRead(leader))
                .as("the silent follower may have committed")
                .isEqualTo(NEVER);
    }

    @Test
    void readAtTheLeaderWaitsForNoEntryThatTheFollowersSayTheyLack() {
        start(3);
        arrives = sent -> sent.bytes() == 0;
        cluster.at(leader).propose();
        work();
        assertThat(tripsOfRead(leader)).isEqualTo(2);
    }

    @Test
    void readsWaitForNoWriteOnceAVoterIsSilent() {
        start(3);
        arrives = sent -> sent.to() != follower && sent.from() != follower;
        passTicks(4);
        assertThat(shortcutsAt(leader)).isEqualTo(ShortcutStatus.TOO_FEW_VOTERS);
        int other = (leader + 2) % 3;
        assertThat(shortcutsAt(other)).isEqualTo(ShortcutStatus.TOO_FEW_VOTERS);

        arrives = arrives.and(sent -> sent.bytes() < LARGE_BYTES);
        cluster.at(leader).proposeBytes(LARGE_BYTES);
        work();
        assertThat(tripsOfRead(leader)).isEqualTo(2);
        assertThat(tripsOfRead(other)).isEqualTo(2);

        arrives = _ -> true;
        passTicks(3);
        assertThat(shortcutsAt(other)).isEqualTo(ShortcutStatus.IN_USE);
        OneMember.Outcome put = cluster.at(follower).propose();
        assertThat(tripsUntil(() -> put.result != null)).isEqualTo(2);
    }

    @Test
    void largePutsTakeOneRoundTripOnlyOnceTheLinksHaveCarriedAsMuch() {
        start(3);
        OneMember.Outcome first = cluster.at(follower).proposeBytes(300_000);
        assertThat(tripsUntil(() -> first.result != null)).isEqualTo(4);
        OneMember.Outcome second = cluster.at(follower).proposeBytes(300_000);
        assertThat(tripsUntil(() -> second.result != null)).isEqualTo(2);
    }

    @Test
    void readsThatAnElectionInterruptsAreServedByTheNextLeader() {
        start(3);
        List<Read> reads = List.of(cluster.read(leader), cluster.read(follower));
        work();
        cluster.wire.clear();
        int next = (leader + 2) % 3;
        var _ = member(leader).transferLeadership(member(next).memberId());
        cluster.settle();
        assertThat(member(follower).leaderId()).isEqualTo(member(next).memberId());
        assertThat(reads).allMatch(read -> read.outcome.equals("passed"));
    }

    @Test
    void followersThatDoNotHearEachOtherTakeTheOrdinaryWay() {
        start(5);
        arrives = sent -> sent.from() == leader || sent.to() == leader;
        OneMember.Outcome put = cluster.at(follower).propose();
        assertThat(tripsUntil(() -> put.result != null)).isEqualTo(4);

        Read first = cluster.read(follower);
        for (int tick = 0; tick < 2; tick++) {
            tripsUntil(() -> false);
            cluster.at(follower).advance(OneMember.TICK_NANOS);
        }
        tripsUntil(() -> false);
        assertThat(first.outcome).isEqualTo("passed");
        assertThat(tripsOfRead(follower)).isEqualTo(4);
    }

    @Test
    void onlyTheLeaderCommitsAChangeOfMembersAndWhatFollowsIt() {
        start(3);
        cluster.remove(leader, (leader + 2) % 3);
        long id = cluster.at(leader).propose().requestId();
        assertThat(tripsUntil(() -> cluster.at(follower).appliedIds.contains(id))).isEqualTo(3);
        cluster.pass(3 * OneMember.TICK_NANOS);
        assertThat(shortcutsAt(follower)).isEqualTo(ShortcutStatus.IN_USE);
    }
}
