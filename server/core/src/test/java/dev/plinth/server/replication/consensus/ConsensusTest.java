package dev.plinth.server.replication.consensus;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.raft.ConfChange;
import dev.plinth.raft.ConfChangeType;
import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.raft.SnapshotMetadata;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.replication.member.BarrierCallback;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.result.ApplyResult;
import dev.plinth.server.state.result.RefusedException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs the three loops on one thread, with a manual clock and a log that loses unsynced entries.
 */
class ConsensusTest {
    @TempDir Path dir;

    private final MemoryLog log = new MemoryLog();

    private OneMember member(int members, boolean drivesWorkers) {
        return new OneMember(dir.resolve("db"), log, members, drivesWorkers);
    }

    private static final class Recorder implements BarrierCallback {
        private final List<String> calls = new ArrayList<>();

        @Override
        public void passed() {
            calls.add("passed");
        }

        @Override
        public void failed(RefusedException reason) {
            calls.add(reason.error().toString());
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void soleVoterElectsItselfCommitsAndAnswers(boolean drivesWorkers) {
        try (OneMember member = member(1, drivesWorkers)) {
            member.settle();
            assertThat(member.consensus.member().leaderId()).isEqualTo(OneMember.id(0));
            assertThat(member.termsBegun).isEqualTo(1);
            OneMember.Outcome first = member.propose();
            OneMember.Outcome second = member.propose();
            member.settle();
            assertThat(first.result).isEqualTo(new ApplyResult.Done(1, emptyBody()));
            assertThat(second.isOpen()).isFalse();
            assertThat(member.appliedIds).containsExactly(first.requestId(), second.requestId());
            assertThat(member.consensus.member().appliedIndex())
                    .isEqualTo(member.consensus.member().committedIndex())
                    .isEqualTo(log.durableIndex());
        }
    }

    @Test
    void startOfTheOnlyVoterWakesTheRaftLoopForItsElection() {
        try (OneMember member = member(1, true)) {
            int[] wakes = {0};
            member.consensus.connect(PeerTransport.NONE, () -> wakes[0]++, () -> {}, () -> {});
            member.consensus.begin();
            assertThat(wakes[0]).isPositive();
        }
    }

    @Test
    void waitForAnEntryFailsAfterTheStop() {
        try (OneMember member = member(1, true)) {
            member.settle();
            member.consensus.close();
            Recorder waiting = new Recorder();
            member.consensus.member().awaitApplied(1_000, OneMember.TIMEOUT_NANOS, waiting);
            assertThat(waiting.calls).containsExactly("STOPPED");
        }
    }

    /** The stop begins after the member has checked that it still accepts requests. */
    @Test
    void membershipChangeDuringTheStopFails() {
        OneMember.ManualClock clock = new OneMember.ManualClock();
        try (OneMember member =
                new OneMember(dir.resolve("db"), log, 1, true, 0, clock, _ -> PeerTransport.NONE)) {
            member.settle();
            List<EtcdError> refusals = new ArrayList<>();
            clock.beforeNextReading = member.consensus::close;
            member.consensus
                    .member()
                    .changeMembers(
                            ConfChange.of(ConfChangeType.REMOVE_NODE, OneMember.id(0)),
                            new MemberChanges.Waiter() {
                                @Override
                                public void applied(List<ClusterMember> members) {
                                    throw new AssertionError("the member has stopped");
                                }

                                @Override
                                public void failed(RefusedException reason) {
                                    refusals.add(reason.error());
                                }
                            });
            assertThat(refusals).containsExactly(EtcdError.STOPPED);
        }
    }

    private static dev.plinth.server.state.result.ResponseBody emptyBody() {
        return dev.plinth.server.state.result.ResponseBody.EMPTY;
    }

    @Test
    void allWaitingProposalsShareOneSync() {
        try (OneMember member = member(1, true)) {
            member.settle();
            int before = log.syncs();
            for (int i = 0; i < 100; i++) {
                member.propose();
            }
            member.settle();
            assertThat(member.appliedIds).hasSize(100);
            assertThat(log.syncs() - before).isEqualTo(1);
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void nothingIsAnsweredWhenTheSyncFails(boolean drivesWorkers) {
        try (OneMember member = member(1, drivesWorkers)) {
            member.settle();
            OneMember.Outcome lost = member.propose();
            log.failFromNowOn();
            assertThatThrownBy(member::settle)
                    .isInstanceOf(UncheckedIOException.class)
                    .hasMessageContaining("input/output error");
            assertThat(lost.isOpen()).isTrue();
        }
    }

    @Test
    void restartAppliesOnlyEntriesMissingInTheDatabase() {
        List<Long> before;
        try (OneMember member = member(1, true)) {
            member.settle();
            member.propose();
            member.settle();
            member.backend.forceCommit();
            member.propose();
            member.propose();
            member.settle();
            before = List.copyOf(member.appliedIds);
        }
        try (OneMember member = new OneMember(dir.resolve("db"), log, 0, true)) {
            member.settle();
            // Closing the database writes a checkpoint, so no entry is applied twice.
            assertThat(member.appliedIds).isEmpty();
            OneMember.Outcome next = member.propose();
            member.settle();
            assertThat(next.isOpen()).isFalse();
            assertThat(before).hasSize(3);
            assertThat(member.consensus.member().members()).hasSize(1);
        }
    }

    @Test
    void lostDatabaseIsRebuiltFromTheLog() {
        List<Long> before;
        try (OneMember member = member(1, true)) {
            member.settle();
            member.propose();
            member.propose();
            member.settle();
            before = List.copyOf(member.appliedIds);
        }
        try (OneMember member = new OneMember(dir.resolve("other"), log, 0, true)) {
            member.settle();
            member.advance(3_000_000_000L);
            assertThat(member.appliedIds).isEqualTo(before);
            assertThat(member.consensus.member().members()).hasSize(1);
        }
    }

    @Test
    void skippedTicksBringTheFirstElectionForward() {
        int usual = ticksBeforeElection(0);
        assertThat(usual).isGreaterThanOrEqualTo(10);
        assertThat(ticksBeforeElection(8)).isEqualTo(usual - 8);
        assertThat(ticksBeforeElection(100)).isZero();
    }

    /** How many ticks a new member of three waits for a leader before it requests votes. */
    private int ticksBeforeElection(int skipped) {
        List<Message> sent = new ArrayList<>();
        try (OneMember member = founderOfThree("skipped" + skipped, sent)) {
            member.settle();
            member.consensus.raftLoop().skipTicks(skipped);
            member.settle();
            int ticks = 0;
            while (sent.isEmpty()) {
                member.advance(OneMember.TICK_NANOS);
                ticks++;
            }
            assertThat(sent.getFirst().type()).isEqualTo(MessageType.PRE_VOTE);
            return ticks;
        }
    }

    private OneMember founderOfThree(String name, List<Message> sent) {
        PeerTransport transport =
                new PeerTransport() {
                    @Override
                    public void send(List<Message> messages) {
                        sent.addAll(messages);
                    }

                    @Override
                    public void setMembers(ClusterView view) {}

                    @Override
                    public OptionalLong connectedSinceNanos(long memberId) {
                        return OptionalLong.empty();
                    }
                };
        return new OneMember(
                dir.resolve(name),
                new MemoryLog(),
                3,
                true,
                0,
                new OneMember.ManualClock(),
                _ -> transport);
    }

    /**
     * Otherwise a candidate would request votes again and depose the leader that was just elected.
     */
    @Test
    void skippedTicksDoNotInterruptARunningElection() {
        List<Message> sent = new ArrayList<>();
        try (OneMember member = founderOfThree("begun", sent)) {
            member.settle();
            while (sent.isEmpty()) {
                member.advance(OneMember.TICK_NANOS);
            }
            sent.clear();
            member.consensus.raftLoop().skipTicks(20);
            member.settle();
            assertThat(sent).isEmpty();
        }
    }

    @Test
    void proposalWithoutALeaderTimesOut() {
        try (OneMember member = member(2, true)) {
            member.settle();
            OneMember.Outcome outcome = member.propose();
            member.advance(OneMember.TIMEOUT_NANOS - 2 * OneMember.TICK_NANOS);
            assertThat(outcome.isOpen()).isTrue();
            member.advance(3 * OneMember.TICK_NANOS);
            assertThat(outcome.refusedWith()).isEqualTo(EtcdError.TIMEOUT);
        }
    }

    @Test
    void stopFailsAllWaitingCallsAndRefusesNewOnes() {
        try (OneMember member = member(2, true)) {
            member.settle();
            OneMember.Outcome waiting = member.propose();
            member.consensus.close();
            OneMember.Outcome late = member.propose();
            for (OneMember.Outcome outcome : List.of(waiting, late)) {
                assertThat(outcome.refusedWith()).isEqualTo(EtcdError.STOPPED);
            }
        }
    }

    @Test
    void soleVoterReadsAtOnceAfterApplyingAnEntryOfItsTerm() {
        try (OneMember member = member(1, true)) {
            Recorder early = new Recorder();
            member.consensus.member().readBarrier(early);
            assertThat(early.calls).isEmpty();
            member.settle();
            member.advance(1_000_000_000L);
            assertThat(early.calls).containsExactly("passed");
            Recorder now = new Recorder();
            member.consensus.member().readBarrier(now);
            assertThat(now.calls).containsExactly("passed");
        }
    }

    @Test
    void readWithoutAQuorumTimesOut() {
        try (OneMember member = member(2, true)) {
            member.settle();
            Recorder read = new Recorder();
            member.consensus.member().readBarrier(read);
            member.advance(OneMember.TIMEOUT_NANOS + 1_000_000_000L);
            assertThat(read.calls).containsExactly("TIMEOUT");
        }
    }

    @Test
    void waitForAnAppliedIndexPassesOrTimesOut() {
        try (OneMember member = member(1, true)) {
            member.settle();
            long applied = member.consensus.member().appliedIndex();
            Recorder there = new Recorder();
            Recorder soon = new Recorder();
            Recorder never = new Recorder();
            member.consensus.member().awaitApplied(applied, 1_000_000_000L, there);
            member.consensus.member().awaitApplied(applied + 1, 1_000_000_000L, soon);
            member.consensus.member().awaitApplied(applied + 9, 1_000_000_000L, never);
            member.propose();
            member.settle();
            member.advance(2_000_000_000L);
            assertThat(there.calls).containsExactly("passed");
            assertThat(soon.calls).containsExactly("passed");
            assertThat(never.calls).containsExactly("TIMEOUT_WAITING_APPLIED");
        }
    }

    @Test
    void logIsReleasedOnlyUpToTheDurableDatabaseState() {
        try (OneMember member = member(1, true)) {
            member.settle();
            for (int i = 0; i < 40; i++) {
                member.propose();
                member.settle();
            }
            assertThat(log.snapshots()).isEmpty();
            assertThat(log.releasedTo()).isZero();
            member.backend.forceCommit();
            member.settle();
            long durable = member.backend.durableConsistentIndex();
            assertThat(log.snapshots())
                    .extracting(SnapshotMetadata::index)
                    .containsExactly(durable);
            assertThat(log.releasedTo()).isEqualTo(durable);
            assertThat(member.snapshotFiles).hasSize(1);
            assertThat(member.snapshotFiles.getFirst().metadata().confState().voters())
                    .containsExactly(OneMember.id(0));
        }
    }

    /**
     * Older releases refuse a log that contains the higher version, so a snapshot must come after
     * it.
     */
    @Test
    void loweringTheClusterVersionCreatesASnapshot() {
        try (OneMember member = member(1, true)) {
            member.settle();
            setVersion(member, "3.7.0");
            assertThat(log.snapshots()).isEmpty();
            setVersion(member, "3.6.0");
            long lowered = member.backend.consistentIndex();
            assertThat(log.snapshots())
                    .extracting(SnapshotMetadata::index)
                    .containsExactly(lowered);
            member.propose();
            member.settle();
            assertThat(log.snapshots()).hasSize(1);
        }
    }

    private static void setVersion(OneMember member, String version) {
        member.beforeApplying = () -> member.membership.setClusterVersion(version, true);
        member.propose();
        member.settle();
        member.beforeApplying = () -> {};
    }

    /** The member may crash after the version was lowered and before the snapshot. */
    @Test
    void restartDuringADowngradeCreatesTheMissingSnapshot() {
        try (OneMember member = member(1, true)) {
            member.settle();
            member.beforeApplying = () -> member.membership.setDowngrade(true, "3.6.0", true);
            member.propose();
            member.settle();
            member.backend.forceCommit();
            assertThat(log.snapshots()).isEmpty();
        }
        try (OneMember member = member(0, true)) {
            member.settle();
            assertThat(log.snapshots())
                    .extracting(SnapshotMetadata::index)
                    .containsExactly(member.backend.consistentIndex());
        }
    }

    /**
     * During a slow checkpoint, so many entries are applied that its own entry is dropped from
     * memory.
     */
    @Test
    void snapshotTermIsKnownAfterItsEntryLeftMemory() {
        try (OneMember member = member(1, true)) {
            member.settle();
            for (int i = 0; i < 20; i++) {
                member.propose();
                member.settle();
            }
            long now = 10_000_000_000L;
            var committer = member.backend.committer();
            assertThat(committer.doFlushes(now) + committer.doFlushes(2 * now)).isPositive();
            long flushed = member.consensus.member().appliedIndex();
            for (int i = 0; i < 2 * OneMember.CATCH_UP_BYTES / 100_000; i++) {
                member.proposeBytes(100_000);
                member.settle();
            }
            assertThat(committer.doCheckpoints(now) + committer.doCheckpoints(2 * now))
                    .isPositive();
            member.settle();
            assertThat(log.snapshots())
                    .containsExactly(
                            new SnapshotMetadata(
                                    member.membership.view().confState(),
                                    flushed,
                                    member.consensus.member().raftTerm()));
        }
    }

    /** A restart reads everything since the last snapshot into memory. */
    @Test
    void fewLargeEntriesMakeASnapshotDueToo() {
        try (OneMember member = member(1, true)) {
            member.settle();
            for (int i = 0; i < 7; i++) {
                member.proposeBytes((int) OneMember.CATCH_UP_BYTES / 4);
                member.settle();
            }
            assertThat(log.snapshots()).isEmpty();
            long now = 10_000_000_000L;
            var committer = member.backend.committer();
            committer.doFlushes(now);
            committer.doFlushes(2 * now);
            committer.doCheckpoints(now);
            committer.doCheckpoints(2 * now);
            member.settle();
            assertThat(log.snapshots()).hasSize(1);
        }
    }

    @Test
    void entriesInMemoryAreBoundedInBytes() {
        int entryBytes = 100_000;
        long bound = OneMember.CATCH_UP_BYTES * 9 / 8;
        try (OneMember member = member(1, true)) {
            member.settle();
            for (int i = 0; i < 50; i++) {
                OneMember.Outcome outcome = member.proposeBytes(entryBytes);
                member.settle();
                assertThat(outcome.result).isNotNull();
                assertThat(member.consensus.logMemoryBytes()).isLessThanOrEqualTo(bound);
            }
            // A minimum is always kept, and unapplied entries are never dropped.
            assertThat(member.consensus.logMemoryBytes())
                    .isGreaterThan(OneMember.SPARE_BYTES - entryBytes);
            for (int i = 0; i < 30; i++) {
                member.proposeBytes(entryBytes);
            }
            member.settle();
            assertThat(member.appliedIds).hasSize(80);
            assertThat(member.consensus.logMemoryBytes()).isLessThanOrEqualTo(bound);
        }
    }
}
