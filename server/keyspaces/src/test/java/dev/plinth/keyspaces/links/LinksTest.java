package dev.plinth.keyspaces.links;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.keyspaces.catalog.ReplicaIds;
import dev.plinth.raft.Entry;
import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.server.replication.consensus.MessageReceiver;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.origin.Origin;
import dev.plinth.server.testing.QuietLog;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.LongStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks what links promise to a replica, without raft. */
class LinksTest {
    private static final long MILLI = SimulatedLinks.MILLI;
    private static final long SECOND = SimulatedLinks.SECOND;
    private static final int MEGABYTE = 1 << 20;

    private final SimulatedLinks net = new SimulatedLinks(2, 1);

    private final class Side implements MessageReceiver {
        final long id;
        final LinkedReplica transport;
        final List<Message> got = new ArrayList<>();
        final List<String> reports = new ArrayList<>();
        final List<Runnable> untaken = new ArrayList<>();
        boolean isStuck;

        Side(long clusterId, long id) {
            this.id = id;
            transport =
                    net.host(id & 0xff)
                            .links()
                            .attach(clusterId, id, this, (_, _) -> false, QuietLog.create());
            transport.setMembers(net.members);
        }

        void send(MessageType type, Side to, long index, int bytes) {
            transport.send(
                    List.of(
                            Message.of(type)
                                    .from(id)
                                    .to(to.id)
                                    .index(index)
                                    .entries(List.of(Entry.proposal(new byte[bytes])))
                                    .build()));
        }

        boolean reaches(Side other) {
            return transport.connectedSinceNanos(other.id).isPresent();
        }

        @Override
        public boolean receive(List<Message> messages, Runnable taken) {
            got.addAll(messages);
            if (isStuck) {
                untaken.add(taken);
            } else {
                taken.run();
            }
            return true;
        }

        @Override
        public void unreachable(long memberId) {
            reports.add("unreachable");
        }

        @Override
        public void processEnded(long memberId) {
            reports.add("ended");
        }

        @Override
        public void removalReportedBy(long peerId) {
            reports.add("removed");
        }

        @Override
        public void snapshotSent(long memberId, boolean isDelivered) {
            reports.add("snapshot " + isDelivered);
        }
    }

    private final Side one = new Side(7, 1);
    private final Side two = new Side(7, 2);
    private final Side otherOne = new Side(8, 1);
    private final Side otherTwo = new Side(8, 2);

    @BeforeEach
    void connect() {
        net.run(SECOND);
        assertThat(one.reaches(two) && two.reaches(one)).isTrue();
        one.reports.clear();
        two.reports.clear();
        otherOne.reports.clear();
    }

    @Test
    void awaitedReplicaAsksTheMembersThatLackItAlsoAfterTheyStartLater() {
        List<Long> requested = new ArrayList<>();
        net.host(2).links().setStartRequestListener(requested::add);
        Side awaited = new Side(9, 1);
        Side served = new Side(10, 1);
        one.transport.setAwaited(true);
        awaited.transport.setAwaited(true);
        awaited.transport.setAwaited(true);
        served.transport.setAwaited(true);
        net.run(SECOND);
        assertThat(requested).containsExactly(9L, 10L);

        requested.clear();
        served.transport.setAwaited(false);
        net.host(2).kill();
        net.host(2).start();
        net.host(2).links().setStartRequestListener(requested::add);
        var _ = new Side(7, 2);
        net.run(SECOND);
        assertThat(requested).containsExactly(9L);
    }

    private void awaitEnded(long limit) {
        assertThat(net.runUntil(() -> one.reports.contains("ended"), limit)).isTrue();
    }

    @Test
    void twoConnectionsExistWhileBothMembersHaveReplicas() {
        assertThat(net.openConnections()).isEqualTo(2);
        two.transport.close();
        otherTwo.transport.close();
        awaitEnded(20 * MILLI);
        net.run(3 * SECOND);
        assertThat(net.openConnections()).isZero();
        Side again = new Side(7, 2);
        assertThat(net.runUntil(() -> one.reaches(again), 20 * MILLI)).isTrue();
    }

    @Test
    void appendsKeepTheirOrderAcrossLanesAndStayInTheirKeyspace() {
        for (int index = 0; index < 200; index++) {
            one.send(MessageType.APP, two, index, net.random.nextInt(4) == 0 ? 40_000 : 10);
            net.run(net.random.nextLong(MILLI));
        }
        net.run(SECOND);
        assertThat(two.got)
                .map(Message::index)
                .isEqualTo(LongStream.range(0, 200).boxed().toList());
        assertThat(otherTwo.got).isEmpty();
    }

    @Test
    void floodDelaysNeitherSmallNorMediumAppendsOfAnother() {
        for (int index = 0; index < 12; index++) {
            one.send(MessageType.APP, two, index, MEGABYTE);
        }
        net.run(MILLI);
        otherOne.send(MessageType.APP, otherTwo, 0, 100);
        assertThat(net.runUntil(() -> otherTwo.got.size() == 1, 3 * MILLI)).isTrue();
        otherOne.send(MessageType.APP, otherTwo, 1, 100_000);
        assertThat(net.runUntil(() -> otherTwo.got.size() == 2, SECOND)).isTrue();
        assertThat(two.got).hasSizeLessThanOrEqualTo(2);
    }

    @Test
    void stuckReceiverHoldsBoundedMemoryAndStopsOnlyItsOwnData() {
        two.isStuck = true;
        for (int index = 0; index < 30; index++) {
            one.send(MessageType.APP, two, index, MEGABYTE);
            net.run(20 * MILLI);
        }
        assertThat(two.got).hasSize(8);
        assertThat(one.reports).contains("unreachable");
        assertThat(net.host(1).links().waitingBytes())
                .isLessThan(SimulatedLinks.BYTES_MAX + 2 * MEGABYTE);

        one.send(MessageType.HEARTBEAT, two, 0, 0);
        otherOne.send(MessageType.APP, otherTwo, 0, MEGABYTE);
        net.run(20 * MILLI);
        assertThat(two.got.getLast().type()).isEqualTo(MessageType.HEARTBEAT);
        assertThat(otherTwo.got).hasSize(1);

        two.isStuck = false;
        two.untaken.forEach(Runnable::run);
        net.run(SECOND);
        assertThat(two.got).hasSizeGreaterThan(20);
        assertThat(net.host(1).links().waitingBytes() + net.host(2).links().waitingBytes())
                .isZero();
    }

    @Test
    void stoppedReplicaGivesItsMemoryBackAndEndsAlone() {
        two.isStuck = true;
        one.send(MessageType.APP, two, 0, MEGABYTE);
        net.run(SECOND);
        assertThat(net.host(2).links().waitingBytes()).isPositive();
        two.transport.close();
        awaitEnded(3 * MILLI);
        assertThat(net.host(2).links().waitingBytes()).isZero();
        assertThat(one.reaches(two)).isFalse();
        assertThat(otherOne.reports).isEmpty();
    }

    @Test
    void successorGetsNothingThatWasMeantForItsPredecessor() {
        one.send(MessageType.APP, two, 0, MEGABYTE);
        net.run(MILLI);
        two.transport.close();
        Side next = new Side(7, ReplicaIds.next(2));
        net.run(SECOND);
        one.send(MessageType.APP, two, 1, 1);
        one.send(MessageType.APP, next, 2, 1);
        net.run(SECOND);
        assertThat(next.got).map(Message::index).containsExactly(2L);
    }

    @Test
    void killedProcessIsReportedAtOnce() {
        net.host(2).kill();
        awaitEnded(5 * MILLI);
    }

    @Test
    void restartBehindASilentConnectionIsReported() {
        net.host(2).losePower();
        net.host(2).start();
        Side restarted = new Side(7, 2);
        awaitEnded(1200 * MILLI);
        assertThat(net.runUntil(() -> restarted.reaches(one), SECOND)).isTrue();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void silenceInOneDirectionEndsTheContactAtBothEnds(boolean isInbound) {
        net.cut(net.host(isInbound ? 2 : 1), net.host(isInbound ? 1 : 2));
        net.run(800 * MILLI);
        assertThat(one.reports).isEmpty();
        net.run(400 * MILLI);
        assertThat(one.reaches(two) || two.reaches(one)).isFalse();
        awaitEnded(SECOND);
    }

    @Test
    void reopenedLinkEndsNoReplicaAndKeepsProposals() {
        net.reset(net.host(1));
        assertThat(net.runUntil(() -> !one.reaches(two), MILLI)).isTrue();
        one.send(MessageType.PROP, two, 0, 1);
        net.run(3 * SECOND);
        assertThat(two.got).hasSize(1);
        assertThat(one.reports).doesNotContain("ended");
    }

    @Test
    void frozenProcessDropsOldProposals() {
        net.host(2).freeze(6 * SECOND);
        one.send(MessageType.PROP, two, 0, 1);
        net.run(10 * SECOND);
        assertThat(one.reaches(two)).isTrue();
        assertThat(two.got).isEmpty();
    }

    @Test
    void starvedProcessKeepsItsLink() {
        // Its ticks come late, but within the election timeout.
        for (int i = 0; i < 30; i++) {
            net.host(2).freeze(700 * MILLI);
            net.run(701 * MILLI);
        }
        assertThat(one.reports).isEmpty();
        assertThat(one.transport.connectedSinceNanos(two.id).orElseThrow()).isLessThan(SECOND);
    }

    @Test
    void removedReplicaIsToldAlsoAfterItWasAway() {
        two.transport.close();
        one.transport.setMembers(new ClusterView(net.members.members(), Set.of(2L), null, null));
        Side back = new Side(7, 2);
        net.run(SECOND);
        assertThat(back.reports).contains("removed");
        back.send(MessageType.VOTE, one, 0, 0);
        net.run(SECOND);
        assertThat(one.got).isEmpty();
        assertThat(one.reaches(back)).isFalse();
    }

    @Test
    void replicasIgnoreEachOtherOnceTheirOriginsAreKnownToDiffer() {
        one.transport.compareOriginsWith(() -> new Origin(5, 6));
        two.transport.compareOriginsWith(() -> new Origin(5, 0));
        one.send(MessageType.VOTE, two, 1, 0);
        net.run(SECOND);
        assertThat(two.got).extracting(Message::index).containsExactly(1L);
        assertThat(two.transport.originOf(one.id)).isEqualTo(new Origin(5, 6));

        two.transport.compareOriginsWith(() -> new Origin(5, 7));
        one.send(MessageType.APP, two, 2, 0);
        net.run(SECOND);
        // The refusal alone has told the sender.
        assertThat(one.transport.hasOtherOrigin(two.id)).isTrue();
        two.send(MessageType.VOTE, one, 3, 0);
        otherOne.send(MessageType.VOTE, otherTwo, 4, 0);
        net.run(SECOND);

        assertThat(two.got).hasSize(1);
        assertThat(one.got).isEmpty();
        assertThat(one.reaches(two) || two.reaches(one)).isFalse();
        assertThat(otherTwo.got).hasSize(1);
    }

    @Test
    void replicaThatStartsAgainLearnsTheOriginWithoutAMessage() {
        one.transport.compareOriginsWith(() -> new Origin(5, 6));
        two.transport.close();
        Side back = new Side(7, 2);
        net.run(SECOND);
        assertThat(back.transport.originOf(one.id)).isEqualTo(new Origin(5, 6));
        assertThat(back.got).isEmpty();
    }

    @Test
    void removedMemberLosesItsLink() {
        net.members =
                new ClusterView(net.members.members().headMap(2L, false), Set.of(2L), null, null);
        net.run(3 * SECOND);
        assertThat(net.openConnections()).isZero();
    }

    @Test
    void snapshotThatCannotStartIsReported() {
        one.send(MessageType.SNAP, two, 0, 0);
        assertThat(one.reports).containsExactly("unreachable", "snapshot false");
    }
}
