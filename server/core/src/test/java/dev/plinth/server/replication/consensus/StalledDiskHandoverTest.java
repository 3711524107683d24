package dev.plinth.server.replication.consensus;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.raft.Message;
import dev.plinth.server.state.cluster.ClusterView;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Three members on one thread and one clock. To simulate a hanging sync, the test runs the other
 * members and the member's own raft loop during the sync while time passes. Its apply loop does not
 * run, so it cannot lead on as in {@link SlowDiskTest}.
 */
class StalledDiskHandoverTest {
    private static final long ELECTION_NANOS = 10 * OneMember.TICK_NANOS;

    @TempDir Path dir;

    private final OneMember.ManualClock clock = new OneMember.ManualClock();
    private final Map<Long, MessageReceiver> receivers = new HashMap<>();
    private final Deque<Message> wire = new ArrayDeque<>();
    private final List<MemoryLog> logs = new ArrayList<>();
    private final List<OneMember> members = new ArrayList<>();

    private long coldId;

    @BeforeEach
    void start() {
        for (int i = 0; i < 3; i++) {
            int index = i;
            MemoryLog log = new MemoryLog();
            logs.add(log);
            members.add(
                    new OneMember(
                            dir.resolve("db" + i),
                            log,
                            3,
                            false,
                            i,
                            clock,
                            receiver -> {
                                receivers.put(OneMember.id(index), receiver);
                                return new Wire();
                            }));
        }
        for (int ticks = 0; leader() < 0; ticks++) {
            assertThat(ticks).as("ticks without a leader").isLessThan(100);
            tick(members);
        }
    }

    @AfterEach
    void stop() {
        members.forEach(OneMember::close);
    }

    private final class Wire implements PeerTransport {
        @Override
        public void send(List<Message> messages) {
            wire.addAll(messages);
        }

        @Override
        public void setMembers(ClusterView view) {}

        @Override
        public boolean isCold(long memberId) {
            return memberId == coldId;
        }

        @Override
        public OptionalLong connectedSinceNanos(long memberId) {
            return OptionalLong.of(0);
        }
    }

    @Test
    void leaderStepsDownWhenASyncHangsForAnElectionTimeout() {
        int stalled = leader();
        List<OneMember> others = othersThan(stalled);
        logs.get(stalled)
                .duringNextSync(() -> {
                    passTime(stalled, others, ELECTION_NANOS - 2 * OneMember.TICK_NANOS);
                    assertThat(leader()).isEqualTo(stalled);
                    passTime(stalled, others, 3 * OneMember.TICK_NANOS);
                    assertThat(leader()).isNotEqualTo(stalled).isNotNegative();
                    // The others continue without it.
                    OneMember.Outcome during = members.get(leader()).propose();
                    settle(others);
                    assertThat(during.result).isNotNull();
                });
        OneMember.Outcome before = members.get(stalled).propose();
        settle(members);
        // The others have stored the write that it had accepted, so it is acknowledged in the end.
        passTime(stalled, members, 2 * OneMember.TICK_NANOS);
        assertThat(before.result).isNotNull();
        assertThat(members.get(stalled).appliedIds)
                .isEqualTo(others.getFirst().appliedIds)
                .hasSize(2);
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 2})
    void successorIsTheWarmVoter(int placesAfterLeader) {
        int stalled = leader();
        int warm = (stalled + placesAfterLeader) % 3;
        coldId = OneMember.id(3 - stalled - warm);
        logs.get(stalled)
                .duringNextSync(() ->
                        passTime(
                                stalled,
                                othersThan(stalled),
                                ELECTION_NANOS + OneMember.TICK_NANOS));
        members.get(stalled).propose();
        settle(members);
        assertThat(leader()).isEqualTo(warm);
    }

    @Test
    void leaderStaysIfNoOtherMemberIsAhead() {
        int stalled = leader();
        OneMember leader = members.get(stalled);
        logs.get(stalled)
                .duringNextSync(() -> {
                    // The other members answer heartbeats, but their disks hang as well.
                    for (int ticks = 0; ticks < 20; ticks++) {
                        clock.nanos += OneMember.TICK_NANOS;
                        members.forEach(OneMember::raftTurn);
                        deliver();
                        members.forEach(OneMember::raftTurn);
                    }
                    assertThat(leader()).isEqualTo(stalled);
                });
        OneMember.Outcome outcome = leader.propose();
        settle(members);
        assertThat(outcome.result).isNotNull();
    }

    @Test
    void proposalsDuringATransferWaitForTheNewLeader() {
        int from = leader();
        int to = (from + 1) % 3;
        // The new leader has not stored this write yet, so the transfer must wait for it.
        members.get(from).propose();
        members.get(from).raftTurn();
        var _ = members.get(from).consensus.member().transferLeadership(OneMember.id(to));
        members.get(from).raftTurn();
        OneMember.Outcome outcome = members.get(from).propose();
        settle(members);
        passTime(from, members, 2 * OneMember.TICK_NANOS);
        assertThat(leader()).isEqualTo(to);
        assertThat(outcome.result).isNotNull();
    }

    /** Otherwise, members whose disks are slow would start one election after the other. */
    @Test
    void candidateWaitsUntilItsOwnVoteIsStored() {
        int from = leader();
        List<OneMember> others = othersThan(from);
        long before = members.get(from).consensus.raftLoop().status().term();
        List<OneMember> candidates = new ArrayList<>();
        for (OneMember other : others) {
            other.log.duringNextSync(() -> {
                if (candidates.isEmpty()) {
                    candidates.add(other);
                    for (long left = 3 * ELECTION_NANOS; left > 0; left -= OneMember.TICK_NANOS) {
                        clock.nanos += OneMember.TICK_NANOS;
                        others.forEach(OneMember::raftTurn);
                    }
                }
            });
        }
        for (int ticks = 0; candidates.isEmpty(); ticks++) {
            assertThat(ticks).as("ticks without an election").isLessThan(100);
            tick(others);
        }
        RaftStatus elected = candidates.getFirst().consensus.raftLoop().status();
        assertThat(elected.isLeader()).isTrue();
        assertThat(elected.term()).as("one election is enough").isEqualTo(before + 1);
    }

    /** Entries that this member has not stored yet do not count as waiting to be applied. */
    @Test
    void writesAreAcceptedWhileTheLogIsBehind() {
        int from = leader();
        OneMember leader = members.get(from);
        long stored = leader.log.durableIndex();
        for (int i = 0; i < 6000; i++) {
            leader.propose();
        }
        passTime(from, othersThan(from), OneMember.TICK_NANOS);
        assertThat(leader.consensus.raftLoop().committedIndex()).isGreaterThan(stored + 5000);
        assertThat(leader.propose().isOpen()).isTrue();
    }

    private int leader() {
        for (int i = 0; i < members.size(); i++) {
            if (members.get(i).consensus.raftLoop().status().isLeader()) {
                return i;
            }
        }
        return -1;
    }

    private List<OneMember> othersThan(int index) {
        return members.stream().filter(member -> member != members.get(index)).toList();
    }

    /** Advances time in ticks. The stalled member runs only its raft loop. */
    private void passTime(int stalled, List<OneMember> running, long nanos) {
        for (long left = nanos; left > 0; left -= OneMember.TICK_NANOS) {
            clock.nanos += OneMember.TICK_NANOS;
            int done;
            do {
                members.get(stalled).raftTurn();
                done = running.stream().mapToInt(OneMember::turn).sum() + deliver();
            } while (done > 0);
        }
    }

    private void tick(List<OneMember> running) {
        clock.nanos += OneMember.TICK_NANOS;
        settle(running);
    }

    private void settle(List<OneMember> running) {
        int done;
        do {
            done = running.stream().mapToInt(OneMember::turn).sum() + deliver();
        } while (done > 0);
    }

    private int deliver() {
        int count = 0;
        for (Message message = wire.poll(); message != null; message = wire.poll()) {
            MessageReceiver receiver = Objects.requireNonNull(receivers.get(message.to()));
            assertThat(receiver.receive(List.of(message), () -> {})).isTrue();
            count++;
        }
        return count;
    }
}
