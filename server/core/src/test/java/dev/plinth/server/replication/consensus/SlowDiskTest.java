package dev.plinth.server.replication.consensus;

import static dev.plinth.server.replication.consensus.OneMember.TICK_NANOS;
import static dev.plinth.server.replication.consensus.OneMember.UNSTORED_BYTES;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.raft.MessageType;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.replication.consensus.OneMember.Outcome;
import dev.plinth.server.replication.member.DiskStatus;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** One member's log stores nothing, while everything else goes on. */
final class SlowDiskTest {
    private static final long SECOND = 10 * TICK_NANOS;
    private static final int VALUE_BYTES = 4 << 10;

    @TempDir Path dir;

    @SuppressWarnings("NullAway.Init")
    private MemberCluster cluster;

    private int sickPlace;

    @AfterEach
    void stop() {
        cluster.close();
    }

    private OneMember stallDiskOf(boolean isLeader, int members) {
        cluster = new MemberCluster(dir, members);
        sickPlace = (cluster.leader() + (isLeader ? 0 : 1)) % members;
        OneMember sick = cluster.at(sickPlace);
        sick.isLogStalled = true;
        // The leader learns of the stall within two heartbeats.
        sick.propose();
        cluster.pass(4 * TICK_NANOS);
        return sick;
    }

    private OneMember other(int placesAfterSick) {
        return cluster.at((sickPlace + placesAfterSick) % 3);
    }

    private void assertServed(Outcome outcome) {
        cluster.settle();
        assertThat(outcome.result).isNotNull();
    }

    /** Writes at another member until the sick one has no room for more. */
    private void fillBound() {
        for (long bytes = 0; bytes < UNSTORED_BYTES; bytes += 1 << 18) {
            other(1).proposeBytes(1 << 18);
            cluster.pass(TICK_NANOS);
        }
    }

    private static DiskStatus diskOf(OneMember member) {
        return member.consensus.member().disk();
    }

    /** That is three times as many appends, and more bytes, than a leader keeps in flight. */
    @ParameterizedTest
    @CsvSource({"false, 3", "true, 3", "false, 5", "true, 5"})
    void memberServesForTenSecondsWithoutItsDisk(boolean isLeader, int members) {
        OneMember sick = stallDiskOf(isLeader, members);
        long stored = sick.log.durableIndex();
        for (int tick = 0; tick < 100; tick++) {
            for (int i = 0; i < 15; i++) {
                assertServed(sick.proposeBytes(VALUE_BYTES));
            }
            MemberCluster.Read read = cluster.read(sickPlace);
            cluster.pass(TICK_NANOS);
            assertThat(read.outcome).isEqualTo("passed");
        }
        assertThat(sick.consensus.member().storedIndex()).isEqualTo(stored);
        assertThat(diskOf(sick).stalledNanos()).isGreaterThanOrEqualTo(10 * SECOND);
        assertThat(diskOf(sick).unstoredBytes()).isGreaterThan(1500L * VALUE_BYTES);
        assertThat(diskOf(sick).isHidden()).isTrue();

        sick.isLogStalled = false;
        cluster.pass(2 * TICK_NANOS);
        assertThat(sick.log.durableIndex()).isEqualTo(sick.consensus.member().appliedIndex());
        assertThat(diskOf(sick)).isEqualTo(DiskStatus.working(UNSTORED_BYTES));
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    @Tag("slow")
    void onlyBytesLimitHowFarAMemberRunsAhead(boolean isLeader) {
        OneMember sick = stallDiskOf(isLeader, 3);
        for (int tick = 0; tick < 40; tick++) {
            for (int i = 0; i < 250; i++) {
                assertServed(sick.propose());
            }
            cluster.pass(TICK_NANOS);
        }
        sick.isLogStalled = false;
        cluster.settle();
        assertThat(sick.durableEntries()).isEqualTo(other(1).durableEntries());
    }

    @Test
    void stallIsNotHiddenIfTheOthersCannotCommit() {
        OneMember sick = stallDiskOf(/* isLeader= */ false, 3);
        other(1).isLogStalled = true;
        sick.propose();
        cluster.pass(2 * SECOND);
        assertThat(diskOf(sick).isStalled()).isTrue();
        assertThat(diskOf(sick).isHidden()).isFalse();
    }

    @Test
    void nothingIsAppliedBeforeAMajorityHasStoredIt() {
        OneMember sick = stallDiskOf(/* isLeader= */ false, 3);
        other(1).isLogStalled = true;
        Outcome outcome = sick.propose();
        cluster.pass(3 * SECOND);
        assertThat(outcome.isOpen()).isTrue();

        other(1).isLogStalled = false;
        assertServed(outcome);
    }

    @Test
    void databaseWaitsForTheLog() {
        OneMember sick = stallDiskOf(/* isLeader= */ false, 3);
        assertThatThrownBy(sick.backend::forceCommit)
                .isInstanceOf(StoredIndex.NotStoredException.class);

        sick.isLogStalled = false;
        cluster.settle();
        sick.backend.forceCommit();
        assertThat(sick.backend.durableConsistentIndex()).isEqualTo(sick.log.durableIndex());
    }

    @Test
    void followerServesOnAfterItsConnectionHasBroken() {
        OneMember sick = stallDiskOf(/* isLeader= */ false, 3);
        OneMember leader = cluster.at(cluster.leader());
        cluster.stop(sickPlace);
        assertServed(leader.propose());
        cluster.wire.clear();
        leader.consensus.receiver().unreachable(OneMember.id(sickPlace));
        cluster.goOn(sickPlace);
        cluster.pass(TICK_NANOS);

        assertServed(sick.propose());
    }

    @Test
    void leaderHandsOverAfterFifteenSeconds() {
        OneMember sick = stallDiskOf(/* isLeader= */ true, 3);
        cluster.pass(14 * SECOND);
        assertServed(sick.propose());
        assertThat(cluster.leaderSeenBy(sickPlace)).isEqualTo(sickPlace);

        cluster.pass(7 * TICK_NANOS);
        assertThat(cluster.leaderSeenBy(sickPlace)).isNotEqualTo(sickPlace);
        Outcome late = sick.propose();
        cluster.pass(TICK_NANOS);
        assertThat(late.refusedWith()).isEqualTo(EtcdError.SENT_AWAY);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void leaderStaysUntilAMajorityCanElectItsSuccessor(boolean isVoterPaused) {
        stallDiskOf(/* isLeader= */ true, 3);
        cluster.pass(13 * SECOND);
        int voter = (sickPlace + 1) % 3;
        int successor = (sickPlace + 2) % 3;
        if (isVoterPaused) {
            cluster.stop(voter);
        } else {
            cluster.at(voter).isLogStalled = true;
        }
        Outcome outcome = cluster.at(successor).propose();
        cluster.pass(3 * SECOND);
        MemberCluster.Read read = cluster.read(successor);
        cluster.pass(5 * TICK_NANOS);
        assertThat(read.outcome).isEqualTo("passed");

        cluster.goOn(voter);
        cluster.at(voter).isLogStalled = false;
        assertServed(outcome);
        assertThat(cluster.leaderSeenBy(successor)).isEqualTo(successor);
    }

    @Test
    void leaderHandsOverBeforeItsBoundDelaysTheOthers() {
        stallDiskOf(/* isLeader= */ true, 3);
        for (int tick = 0; tick < 100; tick++) {
            Outcome outcome = other(1).proposeBytes(90 * VALUE_BYTES);
            cluster.pass(TICK_NANOS);
            assertThat(outcome.result).as("in tick %d", tick).isNotNull();
        }
        assertThat(cluster.leaderSeenBy(sickPlace)).isNotEqualTo(sickPlace);
    }

    @Test
    void atItsBoundAMemberSendsWritesAwayWithoutProposingThem() {
        OneMember sick = stallDiskOf(/* isLeader= */ false, 3);
        fillBound();
        Outcome outcome = sick.propose();
        cluster.pass(TICK_NANOS);
        assertThat(outcome.refusedWith()).isEqualTo(EtcdError.SENT_AWAY);

        sick.isLogStalled = false;
        assertServed(sick.propose());
        assertThat(other(1).appliedIds).doesNotContain(outcome.requestId());
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void memberThatSendsWritesAwayProposesACleanupAtOnce(boolean wasLeader) {
        OneMember sick = stallDiskOf(wasLeader, 3);
        fillBound();
        Outcome write = sick.propose();
        Outcome cleanup = sick.proposeCleanup();
        cluster.settle();
        assertThat(other(1).appliedIds).contains(cleanup.requestId());

        cluster.pass(TICK_NANOS);
        assertThat(write.refusedWith()).isEqualTo(EtcdError.SENT_AWAY);
    }

    @Test
    void leaderSendsOnlyOneWindowMoreThanAFollowerCanApply() {
        OneMember sick = stallDiskOf(/* isLeader= */ false, 3);
        sick.isApplyStalled = true;
        fillBound();
        assertThat(diskOf(sick).unstoredBytes())
                .isLessThan(PeerTransport.IN_FLIGHT_BYTES_MAX + (1 << 20));
    }

    @Test
    void writesBeyondAFullQueueAreSentAwayUntilSoonAfterTheStall() {
        OneMember sick = stallDiskOf(/* isLeader= */ false, 3);
        fillBound();
        assertThat(firstRefusal(sick)).isEqualTo(EtcdError.SENT_AWAY);

        sick.isLogStalled = false;
        cluster.pass(2 * TICK_NANOS);
        assertThat(firstRefusal(sick)).isEqualTo(EtcdError.SENT_AWAY);

        cluster.pass(2 * SECOND);
        assertThat(firstRefusal(sick)).isEqualTo(EtcdError.TOO_MANY_REQUESTS);
    }

    @Test
    void writesTakeTurnsInAFullQueueEvenIfNobodyCommits() {
        OneMember sick = stallDiskOf(/* isLeader= */ false, 3);
        fillBound();
        other(1).isLogStalled = true;
        cluster.pass(2 * SECOND);
        Outcome first = sick.propose();
        var _ = firstRefusal(sick);
        cluster.pass(TICK_NANOS);
        assertThat(first.refusedWith()).isEqualTo(EtcdError.SENT_AWAY);
    }

    private static EtcdError firstRefusal(OneMember member) {
        Outcome outcome = member.propose();
        while (outcome.isOpen()) {
            outcome = member.propose();
        }
        return outcome.refusedWith();
    }

    @Test
    void callsAreSentAwayInAnIdleClusterToo() {
        OneMember sick = stallDiskOf(/* isLeader= */ false, 3);
        fillBound();
        cluster.pass(5 * SECOND);
        Outcome outcome = sick.propose();
        cluster.pass(3 * TICK_NANOS);
        assertThat(outcome.refusedWith()).isEqualTo(EtcdError.SENT_AWAY);
    }

    /** A leader sends no appends, and so no commit index, while its snapshot is under way. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void callsAreSentAwayWithoutAppendsOnlyIfTheLeaderIsHeard(boolean isHeard) {
        OneMember sick = stallDiskOf(/* isLeader= */ false, 3);
        fillBound();
        cluster.isLost =
                sent ->
                        sent.to() == sickPlace
                                && (!isHeard || sent.message().type() == MessageType.APP);
        cluster.pass(3 * SECOND);
        Outcome outcome = sick.propose();
        cluster.pass(3 * TICK_NANOS);
        if (isHeard) {
            assertThat(outcome.refusedWith()).isEqualTo(EtcdError.SENT_AWAY);
        } else {
            assertThat(outcome.isOpen()).isTrue();
        }
    }

    @Test
    void callsWaitIfTheOthersCannotCommitEither() {
        OneMember sick = stallDiskOf(/* isLeader= */ false, 3);
        fillBound();
        other(1).isLogStalled = true;
        cluster.pass(SECOND);
        Outcome outcome = sick.propose();
        cluster.pass(3 * SECOND);
        assertThat(outcome.isOpen()).isTrue();

        sick.isLogStalled = false;
        assertServed(outcome);
    }

    @Test
    void changeOfMembersWaitsForTheDiskAndSendsReadsAndWatchesAway() {
        OneMember sick = stallDiskOf(/* isLeader= */ false, 3);
        AtomicInteger stuckTicks = new AtomicInteger();
        sick.consensus.member().whileStuck(stuckTicks::incrementAndGet);
        cluster.pass(SECOND);
        assertThat(stuckTicks).hasValue(0);

        cluster.addLearner(cluster.leader());
        MemberCluster.Read read = cluster.read(sickPlace);
        cluster.pass(5 * TICK_NANOS);
        assertThat(sick.consensus.member().members()).hasSize(3);
        assertThat(read.outcome).isEqualTo("SENT_AWAY");
        assertThat(stuckTicks).hasPositiveValue();

        sick.isLogStalled = false;
        cluster.settle();
        assertThat(sick.consensus.member().members()).hasSize(4);
    }

    @Test
    void memberThatIsAheadOfItsDiskDoesNotCampaignEarly() {
        OneMember sick = stallDiskOf(/* isLeader= */ false, 3);
        int leader = cluster.leader();
        cluster.stop(leader);
        sick.consensus.receiver().processEnded(OneMember.id(leader));
        cluster.pass(5 * TICK_NANOS);
        assertThat(cluster.wire).noneMatch(sent -> sent.is(MessageType.PRE_VOTE));
    }
}
