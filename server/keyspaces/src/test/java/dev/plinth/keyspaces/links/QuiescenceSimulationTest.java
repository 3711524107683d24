package dev.plinth.keyspaces.links;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.raft.Bytes;
import dev.plinth.raft.ConfChange;
import dev.plinth.raft.ConfChangeType;
import dev.plinth.raft.Message;
import dev.plinth.server.replication.consensus.MessageReceiver;
import dev.plinth.server.replication.consensus.RaftLoop;
import dev.plinth.server.replication.member.BarrierCallback;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.MemberJson;
import dev.plinth.server.testing.QuietLog;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Runs several groups of real stores on simulated links, and lets them quiesce. */
@Tag("slow")
class QuiescenceSimulationTest {
    private static final long MILLI = SimulatedLinks.MILLI;
    private static final long SECOND = SimulatedLinks.SECOND;

    private SimulatedLinks net = new SimulatedLinks(0, 0);
    private final List<List<SimulatedReplica>> groups = new ArrayList<>();

    private enum Fault {
        KILL,
        POWER_LOSS,
        DEAF,
        MUTE,
        ONE_LINK,
        STOPPED_REPLICAS,
        RESET,
        FREEZE
    }

    static LongStream seeds() {
        return LongStream.rangeClosed(1, Long.getLong("plinth.rest.seeds", 3));
    }

    private void start(int members, int groupCount, long seed) {
        start(members, groupCount, 100, seed);
    }

    /**
     * @param tickingMax how many groups may tick at the full rate
     */
    private void start(int members, int groupCount, int tickingMax, long seed) {
        net = new SimulatedLinks(members, seed);
        net.hosts.forEach(host -> host.ticks = net.ticksFor(tickingMax));
        for (int i = 0; i < groupCount; i++) {
            long clusterId = net.random.nextLong();
            groups.add(
                    net.hosts.stream()
                            .map(host -> new SimulatedReplica(net, host, clusterId))
                            .toList());
        }
        all().forEach(SimulatedReplica::start);
        net.run(5 * SECOND);
        assertQuiescent(all());
    }

    @AfterEach
    void stop() {
        all().forEach(SimulatedReplica::stop);
    }

    private List<SimulatedReplica> all() {
        return groups.stream().flatMap(List::stream).toList();
    }

    private static List<SimulatedReplica> without(
            SimulatedLinks.Host host, List<SimulatedReplica> replicas) {
        return replicas.stream().filter(each -> !each.host.equals(host)).toList();
    }

    private List<SimulatedReplica> on(SimulatedLinks.Host host) {
        return all().stream().filter(each -> each.host.equals(host)).toList();
    }

    private static SimulatedReplica leader(List<SimulatedReplica> group) {
        return group.stream().filter(SimulatedReplica::leads).findFirst().orElseThrow();
    }

    private static SimulatedReplica follower(List<SimulatedReplica> group) {
        return without(leader(group).host, group).getFirst();
    }

    /** Whether one of them leads, and the others know it. */
    private static boolean agree(List<SimulatedReplica> some) {
        return some.stream().anyMatch(SimulatedReplica::leads)
                && some.stream().map(each -> each.member().leaderId()).distinct().count() == 1;
    }

    private static long activity(List<SimulatedReplica> some) {
        return some.stream().mapToLong(each -> each.activity).sum();
    }

    private void assertQuiescent(List<SimulatedReplica> some) {
        long before = activity(some);
        net.run(3 * SECOND);
        assertThat(some).allMatch(SimulatedReplica::isQuiescent);
        assertThat(activity(some)).as("messages and turns while quiescent").isEqualTo(before);
    }

    private void assertDone(CompletableFuture<Void> call, long limit) {
        var _ = net.runUntil(call::isDone, limit);
        assertThat(call).isCompleted();
    }

    private <T> T any(List<T> list) {
        return list.get(net.random.nextInt(list.size()));
    }

    private void kill(SimulatedLinks.Host host) {
        host.kill();
        on(host).forEach(SimulatedReplica::stop);
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void groupsRecoverFromEachFaultWithoutARequestAndQuiesceAgain(long seed) {
        start(seed % 3 == 0 ? 5 : 3, 2, seed);
        List<Fault> faults = new ArrayList<>(List.of(Fault.values()));
        Collections.shuffle(faults, net.random);
        for (Fault fault : faults) {
            // The fault may meet a group that is about to quiesce.
            List<CompletableFuture<Void>> earlier = List.of(any(all()).put(), any(all()).read());
            net.run(net.random.nextLong(300 * MILLI));
            SimulatedLinks.Host victim =
                    net.random.nextInt(3) == 0 ? any(net.hosts) : leader(any(groups)).host;
            inject(fault, victim);
            net.run(9 * SECOND);
            if (fault != Fault.ONE_LINK) {
                assertMajorityWorks(fault, victim);
            }
            for (List<SimulatedReplica> group : groups) {
                assertDone(
                        leader(
                                        fault == Fault.ONE_LINK || fault == Fault.RESET
                                                ? group
                                                : without(victim, group))
                                .put(),
                        30 * MILLI);
            }
            recover(victim);
            net.run(12 * SECOND);
            assertQuiescent(all());
            for (List<SimulatedReplica> group : groups) {
                assertThat(agree(group)).as("one leader after %s", fault).isTrue();
                long committed = leader(group).member().committedIndex();
                assertThat(group).allMatch(each -> each.member().appliedIndex() == committed);
            }
            if (fault != Fault.KILL
                    && fault != Fault.POWER_LOSS
                    && fault != Fault.STOPPED_REPLICAS) {
                assertThat(earlier).allMatch(CompletableFuture::isDone);
            }
        }
    }

    private void assertMajorityWorks(Fault fault, SimulatedLinks.Host victim) {
        for (List<SimulatedReplica> group : groups) {
            assertThat(agree(fault == Fault.RESET ? group : without(victim, group)))
                    .as("one leader in %s", fault)
                    .isTrue();
        }
        if (fault == Fault.DEAF || fault == Fault.MUTE) {
            assertThat(on(victim)).noneMatch(each -> each.member().expectsLeader());
        }
        assertQuiescent(
                all().stream()
                        .filter(SimulatedReplica::isUp)
                        .filter(each -> fault != Fault.FREEZE || !each.host.equals(victim))
                        .toList());
        assertDone(any(without(victim, all())).read(), 30 * MILLI);
    }

    private void inject(Fault fault, SimulatedLinks.Host victim) {
        List<SimulatedLinks.Host> others =
                net.hosts.stream().filter(each -> !each.equals(victim)).toList();
        switch (fault) {
            case KILL -> kill(victim);
            case POWER_LOSS -> {
                victim.losePower();
                on(victim).forEach(SimulatedReplica::stop);
            }
            case DEAF -> others.forEach(other -> net.cut(other, victim));
            case MUTE -> others.forEach(other -> net.cut(victim, other));
            case ONE_LINK -> net.cut(victim, any(others));
            case STOPPED_REPLICAS -> {
                // Another keyspace keeps the links alive.
                victim.links()
                        .attach(1, victim.id, new Deaf(), (_, _) -> false, QuietLog.create())
                        .setMembers(net.members);
                on(victim).forEach(SimulatedReplica::stop);
            }
            case RESET -> net.reset(victim);
            case FREEZE -> victim.freeze(13 * SECOND);
        }
    }

    private static final class Deaf implements MessageReceiver {
        @Override
        public boolean receive(List<Message> messages, Runnable taken) {
            return false;
        }

        @Override
        public void unreachable(long memberId) {}

        @Override
        public void snapshotSent(long memberId, boolean isDelivered) {}
    }

    private void recover(SimulatedLinks.Host victim) {
        net.heal();
        if (!victim.isUp()) {
            victim.start();
        }
        on(victim).stream().filter(each -> !each.isUp()).forEach(SimulatedReplica::start);
    }

    @Test
    void updateCostsOneTickAndTheShortcutsStayInUse() {
        start(3, 1, 1);
        for (SimulatedReplica replica : all()) {
            assertDone(replica.put(), 15 * MILLI);
            net.run(120 * MILLI);
            assertThat(all()).allMatch(SimulatedReplica::isQuiescent);
            assertThat(replica.consensus().raftLoop().shortcuts()).hasToString("IN_USE");
            assertThat(leader(all()).member().progress().values())
                    .allMatch(each -> each.match() == replica.member().appliedIndex());
        }
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void busyMembersElectInOneTermAfterACrash(long seed) {
        start(3, 8, seed);
        SimulatedLinks.Host victim = leader(groups.getFirst()).host;
        List<Long> terms = groups.stream().map(group -> leader(group).member().raftTerm()).toList();
        all().forEach(each -> each.delayNanosMax = 80 * MILLI);
        kill(victim);
        net.run(1500 * MILLI);
        for (int i = 0; i < groups.size(); i++) {
            List<SimulatedReplica> left = without(victim, groups.get(i));
            assertThat(agree(left)).isTrue();
            assertThat(leader(left).member().raftTerm()).isLessThanOrEqualTo(terms.get(i) + 1);
        }
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void groupsElectInOneTermSoonAfterARestart(long seed) {
        start(3, 8, seed);
        List<Long> terms = groups.stream().map(group -> leader(group).member().raftTerm()).toList();
        all().forEach(SimulatedReplica::stop);
        all().forEach(SimulatedReplica::start);

        net.run(250 * MILLI);

        for (int i = 0; i < groups.size(); i++) {
            assertThat(agree(groups.get(i))).isTrue();
            assertThat(leader(groups.get(i)).member().raftTerm()).isEqualTo(terms.get(i) + 1);
        }
    }

    /** Keeps all groups awake with puts at one member. Returns those. */
    private List<CompletableFuture<Void>> load(SimulatedLinks.Host host, int seconds) {
        List<CompletableFuture<Void>> puts = new ArrayList<>();
        for (int i = 0; i < 4 * seconds; i++) {
            on(host).forEach(each -> puts.add(each.put()));
            net.run(SECOND / 4);
        }
        return puts;
    }

    private List<Long> leaderChanges() {
        return all().stream()
                .map(each -> each.consensus().raftLoop().status().leaderChanges())
                .toList();
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void overloadCausesNoElectionAndEndsWithItsLoad(long seed) {
        start(3, 6, 1, seed);
        SimulatedLinks.Host slow = leader(groups.getFirst()).host;
        SimulatedLinks.Host quick = follower(groups.getFirst()).host;
        List<Long> before = leaderChanges();
        var _ = load(quick, 1);
        on(slow).forEach(each -> each.delayNanosMax = 1500 * MILLI);
        List<CompletableFuture<Void>> puts = load(quick, 10);
        on(slow).forEach(each -> each.delayNanosMax = MILLI);
        net.run(5 * SECOND);
        assertThat(leaderChanges()).isEqualTo(before);
        puts.forEach(put -> assertThat(put).isCompleted());
        assertQuiescent(all());
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void delayedTicksDelayNoElectionAfterACrash(long seed) {
        start(3, 6, 1, seed);
        SimulatedLinks.Host victim = leader(groups.getFirst()).host;
        var _ = load(victim, 2);
        kill(victim);
        net.run(450 * MILLI);
        assertThat(groups).allMatch(group -> agree(without(victim, group)));
    }

    @Test
    void delayedTicksStillReplaceALeaderThatHangs() {
        start(3, 6, 1, 1);
        List<SimulatedReplica> group = groups.getFirst();
        SimulatedLinks.Host client = follower(group).host;
        SimulatedReplica hung = leader(group);
        hung.isHung = true;
        var _ = load(client, 14);
        assertThat(agree(without(hung.host, group))).isTrue();
    }

    @Test
    void lateTickIsNotFollowedByAnotherAtOnce() {
        start(3, 1, 1);
        SimulatedReplica leader = leader(groups.getFirst());
        assertDone(leader.put(), SECOND);
        leader.isHung = true;
        net.run(350 * MILLI);

        RaftLoop loop = leader.consensus().raftLoop();
        assertThat(loop.idleNanosMax()).isLessThan(-100 * MILLI);
        assertThat(loop.doWork()).isPositive();

        assertThat(loop.idleNanosMax()).isEqualTo(100 * MILLI);
    }

    @Test
    void followerThatRestartsDoesNotDeposeItsLeader() {
        start(3, 8, 1);
        for (List<SimulatedReplica> group : groups) {
            SimulatedReplica leader = leader(group);
            long term = leader.member().raftTerm();
            SimulatedReplica restarted = follower(group);
            restarted.stop();
            net.run(SECOND);
            restarted.start();
            net.run(SECOND);

            assertThat(agree(group) && leader.leads()).isTrue();
            assertThat(leader.member().raftTerm()).isEqualTo(term);
        }
    }

    @Test
    void requestReplacesALeaderThatHangsBehindALivingLink() {
        start(3, 1, 1);
        SimulatedReplica hung = leader(all());
        hung.isHung = true;
        var _ = follower(all()).read();
        assertThat(net.runUntil(() -> agree(without(hung.host, all())), 4 * SECOND)).isTrue();
    }

    @Test
    void soleVoterQuiescesAndFillsALearnerThatStartsLater() {
        net = new SimulatedLinks(2, 1);
        groups.add(net.hosts.stream().map(host -> new SimulatedReplica(net, host, 7)).toList());
        SimulatedReplica founder = all().getFirst();
        SimulatedReplica learner = all().getLast();
        founder.start(net.members.list().subList(0, 1));
        net.run(SECOND);
        assertQuiescent(List.of(founder));
        String added =
                MemberJson.write(
                        new ClusterMember(2, "m2", List.of("http://m:2"), List.of(), true));
        assertDone(
                founder.change(
                        new ConfChange(0, ConfChangeType.ADD_LEARNER_NODE, 2, Bytes.utf8(added))),
                30 * MILLI);
        net.run(SECOND);
        assertQuiescent(List.of(founder));

        learner.start(List.of());
        net.run(200 * MILLI);
        assertThat(learner.member().appliedIndex()).isEqualTo(founder.member().committedIndex());
        net.run(SECOND);
        assertQuiescent(all());
    }

    @Test
    void waiterTimesOutWhileQuiescent() {
        start(3, 1, 1);
        CompletableFuture<Void> waiter = new CompletableFuture<>();
        follower(all())
                .member()
                .awaitApplied(
                        1000,
                        3 * SECOND,
                        BarrierCallback.of(
                                () -> waiter.complete(null), waiter::completeExceptionally));
        net.run(3500 * MILLI);
        assertThat(waiter).isCompletedExceptionally();
        assertQuiescent(all());
        assertThat(all())
                .allMatch(each -> each.consensus().raftLoop().status().leaderChanges() == 1);
    }

    @Test
    void leadershipMovesAndRemovedReplicaLeavesWhileQuiescent() {
        start(3, 1, 1);
        SimulatedReplica first = leader(all());
        assertDone(
                first.member().transferLeadership(follower(all()).host.id).toCompletableFuture(),
                30 * MILLI);
        net.run(SECOND);
        assertQuiescent(all());

        first.stop();
        List<SimulatedReplica> left = without(first.host, all());
        assertDone(
                leader(left).change(ConfChange.of(ConfChangeType.REMOVE_NODE, first.host.id)),
                SECOND);
        net.run(SECOND);
        first.start();
        assertThat(net.runUntil(() -> first.isRemoved, 2 * SECOND)).isTrue();
        assertQuiescent(left);
    }
}
