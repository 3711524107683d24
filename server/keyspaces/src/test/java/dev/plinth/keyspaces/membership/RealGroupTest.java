package dev.plinth.keyspaces.membership;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.raft.Message;
import dev.plinth.server.boot.WholeMember;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.replication.consensus.MessageReceiver;
import dev.plinth.server.replication.consensus.PeerTransport;
import dev.plinth.server.replication.member.ClusterCalls;
import dev.plinth.server.replication.member.DependentGroups;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.testing.TestClock;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** What the model only assumes: the changes work on real raft groups, and the cluster asks. */
class RealGroupTest {
    private static final long KEYSPACE = 7;
    private static final long STEP_NANOS = 2_000_000;
    private static final List<WholeMember.Loop> LOOPS =
            List.of(
                    WholeMember.Loop.RAFT,
                    WholeMember.Loop.WAL,
                    WholeMember.Loop.APPLY,
                    WholeMember.Loop.SOCKET);

    private final List<Node> nodes = new ArrayList<>();
    private final Map<Long, MessageReceiver> receivers = new HashMap<>();
    private final Map<Long, ClusterMember> listed = new HashMap<>();
    private final Set<Long> leaving = new HashSet<>();
    private final Set<Long> cutOff = new HashSet<>();
    private final List<Message> network = new ArrayList<>();
    private long now;
    private final Clock clock = TestClock.ofNanos(() -> now);

    @AfterEach
    void stop() {
        nodes.forEach(node -> node.replica.drop());
    }

    @Test
    void groupGrowsWithinASecondAndShrinksToOneWithoutItsFounder() throws Exception {
        Node founder = found();
        long begin = now;
        Node second = join(2);
        Node third = join(3);
        runUntil(() -> third.replica.view().confState().voters().size() == 3);
        assertThat(now - begin).isLessThan(ModelCluster.SECOND);
        remove(founder, founder);
        remove(second, third);
        assertThat(second.replica.view().confState().voters()).containsExactly(2L);
        assertThat(second.replica.member().leaderId()).isEqualTo(2);
    }

    @Test
    void silentReplicaDoesNotCountAlthoughItHasTheWholeLog() throws Exception {
        Node founder = found();
        join(2);
        join(3);
        runUntil(() -> founder.replica.view().confState().voters().size() == 3);
        pass(3);
        cutOff.add(2L);
        leaving.add(3L);
        pass(3);
        assertThat(founder.replica.view().members()).containsKey(3L);
        cutOff.clear();
        runUntil(() -> !founder.replica.view().members().containsKey(3L));
    }

    @Test
    void leaderDoesNotCountOnItselfWhileItsDiskStalls() throws Exception {
        Node founder = found();
        join(2);
        Node third = join(3);
        runUntil(() -> founder.replica.view().confState().voters().size() == 3);
        pass(3);
        founder.isLogStalled = true;
        leaving.add(3L);
        pass(3);
        // The founder and the second replica could not commit anything.
        assertThat(third.replica.view().members()).containsKey(3L);
        founder.isLogStalled = false;
        runUntil(() -> !founder.replica.view().members().containsKey(3L));
    }

    @Test
    void everyWayToChangeTheVotersAsksTheDependents() throws Exception {
        Node founder = found();
        listed.put(2L, listing(2, true));
        Node learner = join(2);
        runUntil(() -> learner.replica.member().isLearner());
        pass(1);
        for (Node node : nodes) {
            node.replica.cluster().guardWith(new Objecting());
        }
        ClusterCalls leader = founder.replica.cluster();
        ClusterCalls other = learner.replica.cluster();
        assertThat(outcome(leader.add(List.of("http://127.0.0.1:9"), false))).isEqualTo("voter");
        assertThat(outcome(leader.promote(2, ""))).isEqualTo("promotion 2");
        assertThat(outcome(leader.promoteAsLeader(2))).isEqualTo("promotion 2");
        assertThat(outcome(other.promote(2, ""))).isEqualTo("promotion 2");
        assertThat(outcome(other.promoteSelf())).isEqualTo("promotion 2");
        assertThat(outcome(leader.remove(2))).isEqualTo("removal 2");
        assertThat(outcome(leader.promote(founder.id, ""))).isEqualTo("MEMBER_NOT_LEARNER");
    }

    private Node found() throws IOException, StartException {
        Node founder = new Node(null);
        runUntil(() -> founder.replica.member().leaderId() == founder.id);
        listed.put(founder.id, founder.replica.view().list().getFirst());
        return founder;
    }

    private Node join(long id) throws IOException, StartException {
        WholeMember founder = nodes.getFirst().replica;
        listed.putIfAbsent(id, listing(id, false));
        return new Node(
                new WholeMember.Joining(
                        id, founder.member().clusterId(), List.copyOf(listed.values())));
    }

    private static ClusterMember listing(long id, boolean isLearner) {
        return new ClusterMember(id, "", List.of("http://127.0.0.1:" + id), List.of(), isLearner);
    }

    private void remove(Node caller, Node gone) {
        CompletionStage<?> removal =
                caller.agent
                        .preconditions()
                        .remove(gone.id, () -> CompletableFuture.completedStage(List.of()));
        assertThat(outcome(removal)).isEmpty();
        listed.remove(gone.id);
        cutOff.add(gone.id);
    }

    private String outcome(CompletionStage<?> stage) {
        CompletableFuture<String> result =
                stage.toCompletableFuture()
                        .handle((_, failure) ->
                                failure == null
                                        ? ""
                                        : String.valueOf(
                                                RefusedException.of(failure).getMessage()));
        runUntil(result::isDone);
        return result.join();
    }

    private void pass(long seconds) {
        long end = now + seconds * ModelCluster.SECOND;
        runUntil(() -> now >= end);
    }

    private void runUntil(BooleanSupplier isDone) {
        long deadline = now + 10 * ModelCluster.SECOND;
        while (!isDone.getAsBoolean()) {
            assertThat(now).as("the time").isLessThan(deadline);
            now += STEP_NANOS;
            List<Message> sent = List.copyOf(network);
            network.clear();
            for (Message message : sent) {
                if (!cutOff.contains(message.from()) && !cutOff.contains(message.to())) {
                    var _ =
                            Objects.requireNonNull(receivers.get(message.to()))
                                    .receive(List.of(message), () -> {});
                }
            }
            nodes.forEach(Node::turn);
        }
    }

    private static final class Objecting implements DependentGroups {
        @Override
        public CompletionStage<Void> checkNewVoter() {
            return CompletableFuture.failedStage(RefusedException.withUnknownStatus("voter"));
        }

        @Override
        public CompletionStage<Void> checkPromotion(long id) {
            return CompletableFuture.failedStage(
                    RefusedException.withUnknownStatus("promotion " + id));
        }

        @Override
        public CompletionStage<List<ClusterMember>> remove(
                long id, Supplier<CompletionStage<List<ClusterMember>>> fromCluster) {
            return CompletableFuture.failedStage(
                    RefusedException.withUnknownStatus("removal " + id));
        }
    }

    /** A real replica, on a member whose main store is made up. */
    private final class Node implements MembershipContext, PeerTransport {
        final WholeMember replica;
        final long id;
        final MembershipController agent =
                new MembershipController(this, clock, ModelMember.SILENT);
        boolean isLogStalled;
        private long leaderId;

        Node(WholeMember.@Nullable Joining joining) throws IOException, StartException {
            SimulatedDisk disk = new SimulatedDisk();
            disk.makeDurableDirectory(Path.of("/data"));
            replica =
                    WholeMember.start(
                            // Like a keyspace, it has no limit of learners.
                            WholeMember.config(
                                    List.of(
                                            "--data-dir=/data",
                                            "--max-learners=" + Long.MAX_VALUE)),
                            joining,
                            new WholeMember.Surroundings(
                                    disk,
                                    clock,
                                    new Random(nodes.size()),
                                    ModelMember.SILENT,
                                    Runnable::run,
                                    entries -> entries,
                                    WholeMember.Limits.USUAL,
                                    () -> {},
                                    (_, _, _) -> this));
            id = replica.member().memberId();
            receivers.put(id, replica.opened().consensus().receiver());
            nodes.add(this);
            replica.begin(_ -> {});
        }

        void turn() {
            for (WholeMember.Loop loop : LOOPS) {
                if (loop != WholeMember.Loop.WAL || !isLogStalled) {
                    replica.agent(loop).doWork();
                }
            }
            if (leaderId != replica.member().leaderId()) {
                leaderId = replica.member().leaderId();
                agent.replicaChanged(KEYSPACE);
            }
            agent.doWork();
        }

        @Override
        public void send(List<Message> messages) {
            network.addAll(messages);
        }

        @Override
        public void setMembers(ClusterView view) {}

        @Override
        public OptionalLong connectedSinceNanos(long memberId) {
            return OptionalLong.of(0);
        }

        @Override
        public long memberId() {
            return id;
        }

        @Override
        public Catalog catalog() {
            Map<Long, Long> assignments = new HashMap<>();
            listed.keySet().forEach(member -> assignments.put(member, member));
            var keyspace =
                    new Keyspace(
                            "k",
                            KEYSPACE,
                            Keyspace.State.ACTIVE,
                            Address.NONE,
                            0,
                            1,
                            assignments,
                            0);
            return new Catalog(List.of(keyspace), Address.NONE, leaving);
        }

        @Override
        public ClusterView members() {
            return ModelCluster.view(listed.values(), Set.of());
        }

        @Override
        public RaftGroup group(long clusterId) {
            return new LocalRaftGroup(
                    replica.member(), replica.opened().membership(), replica.cluster());
        }

        @Override
        public boolean isReplicaDown(long clusterId) {
            return false;
        }

        @Override
        public boolean isCold(long memberId) {
            return false;
        }

        @Override
        public boolean isConnected(long memberId) {
            return true;
        }

        @Override
        public CompletionStage<String> fetchReport(ClusterMember member, long timeoutNanos) {
            Node other = nodes.stream().filter(it -> it.id == member.id()).findAny().orElseThrow();
            return CompletableFuture.completedStage(other.agent.report());
        }

        @Override
        public boolean leadsMainStore() {
            return false;
        }

        @Override
        public boolean isMainStoreDamaged() {
            return false;
        }

        @Override
        public boolean isDiskStalled() {
            return false;
        }

        @Override
        public CompletionStage<Void> catchUp() {
            return CompletableFuture.completedStage(null);
        }

        @Override
        public CompletionStage<Void> setLeaving(long memberId, boolean isLeaving) {
            assertThat(isLeaving && leaving.add(memberId)).isTrue();
            return CompletableFuture.completedStage(null);
        }

        @Override
        public CompletionStage<?> remove(long memberId) {
            throw new AssertionError("only the main store's leader does this");
        }
    }
}
