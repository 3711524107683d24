package dev.plinth.server.boot;

import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.raft.Snapshot;
import dev.plinth.server.boot.WholeMember.Loop;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.replication.consensus.MessageReceiver;
import dev.plinth.server.replication.consensus.PeerTransport;
import dev.plinth.server.replication.member.ClusterCalls;
import dev.plinth.server.replication.member.PeerPrograms;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.snapshot.SnapshotSink;
import dev.plinth.server.state.snapshot.SnapshotSource;
import dev.plinth.server.state.snapshot.SuspectKeysException;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Queue;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Whole members with their upkeep and with short logs, on the test's thread. Time only passes when
 * the test says so, and the network loses nothing.
 */
public final class SteppedCluster implements AutoCloseable {
    private static final long TICK_NANOS = 100_000_000L;

    private record Links(MessageReceiver inbox, SnapshotSource states, SnapshotSink received) {}

    private record Sent(Node from, Message message) {}

    private final List<Node> nodes = new ArrayList<>();
    private final Queue<Sent> onTheWay = new ArrayDeque<>();
    private long nanos = 1_000_000_000L;
    private final Clock clock =
            new Clock() {
                @Override
                public long monotonicNanos() {
                    return nanos;
                }

                @Override
                public long wallMillis() {
                    return nanos / 1_000_000;
                }
            };

    /** One member, also while it is down. */
    public final class Node implements PeerTransport {
        final String name = "m" + nodes.size();

        /** How many snapshots it has received. */
        int snapshots;

        /** Why it has last refused to send one. */
        String refusal = "";

        private final PeerPrograms programs = new PeerPrograms();
        private final String url = "http://" + name + ":2380";
        private SimulatedDisk disk = new SimulatedDisk();
        private WholeMember.@Nullable Joining joining;
        private @Nullable WholeMember member;
        private @Nullable Links links;

        public WholeMember member() {
            return Objects.requireNonNull(member);
        }

        long id() {
            return member().member().memberId();
        }

        private Links links() {
            return Objects.requireNonNull(links);
        }

        public void start(String... more) {
            List<String> flags = new ArrayList<>(List.of(more));
            flags.addAll(
                    List.of(
                            "--name=" + name,
                            "--data-dir=/data",
                            "--initial-cluster="
                                    + nodes.stream()
                                            .map(each -> each.name + "=" + each.url)
                                            .collect(Collectors.joining(",")),
                            "--initial-advertise-peer-urls=" + url,
                            "--listen-peer-urls=http://127.0.0.1:2380",
                            "--snapshot-count=3",
                            "--snapshot-catchup-entries=5"));
            var config = WholeMember.config(flags);
            disk.makeDurableDirectory(config.identity().dataDir());
            try {
                member = WholeMember.start(config, joining, surroundings());
            } catch (StartException e) {
                throw new IllegalStateException(e);
            }
            member().keepUp(() -> {}, () -> CompletableFuture.completedStage(Set.of()));
            member().begin(_ -> {});
        }

        private WholeMember.Surroundings surroundings() {
            return new WholeMember.Surroundings(
                    disk,
                    clock,
                    new Random(nodes.indexOf(this)),
                    QuietLog.create(),
                    Runnable::run,
                    log -> log,
                    WholeMember.Limits.USUAL,
                    () -> {},
                    (inbox, states, received) -> {
                        links = new Links(inbox, states, received);
                        return this;
                    });
        }

        public void kill() {
            SimulatedDisk old = disk;
            disk = old.kill();
            member().drop();
            old.endProcess();
            member = null;
        }

        @Override
        public void send(List<Message> messages) {
            messages.forEach(message -> onTheWay.add(new Sent(this, message)));
        }

        @Override
        public PeerPrograms programs() {
            return programs;
        }

        @Override
        public void setMembers(ClusterView view) {}

        @Override
        public OptionalLong connectedSinceNanos(long memberId) {
            return running(memberId).isPresent() ? OptionalLong.of(0) : OptionalLong.empty();
        }
    }

    /** Starts a new cluster, which the first of its members leads. */
    public List<Node> found(int size, String... flags) {
        for (int i = 0; i < size; i++) {
            nodes.add(new Node());
        }
        nodes.forEach(node -> node.start(flags));
        pass(4);
        Node first = nodes.getFirst();
        var _ = first.member().cluster().transferLeadership(first.id());
        pass(1);
        return List.copyOf(nodes);
    }

    /** Adds a member and starts it. */
    public Node add(Node at, boolean isLearner, String... flags) {
        Node node = new Node();
        var call = at.member().cluster().add(List.of(node.url), isLearner).toCompletableFuture();
        pass(1);
        ClusterCalls.AddResult added = call.resultNow();
        node.joining =
                new WholeMember.Joining(
                        added.member().id(), at.member().member().clusterId(), added.members());
        nodes.add(node);
        node.start(flags);
        return node;
    }

    public void pass(double seconds) {
        for (long i = Math.round(seconds * 1e9 / TICK_NANOS); i > 0; i--) {
            nanos += TICK_NANOS;
            var _ = turn(Loop.MAINTENANCE);
            settle();
        }
    }

    /** Runs the members until they are idle, without letting time pass. */
    public void settle() {
        while (turn(Loop.SOCKET) + turn(Loop.RAFT) + turn(Loop.WAL) + turn(Loop.APPLY) > 0
                || !onTheWay.isEmpty()) {
            for (Sent sent; (sent = onTheWay.poll()) != null; ) {
                deliver(sent.from(), sent.message());
            }
        }
    }

    private int turn(Loop loop) {
        return nodes.stream()
                .filter(node -> node.member != null)
                .mapToInt(node -> node.member().agent(loop).doWork())
                .sum();
    }

    private Optional<Node> running(long id) {
        return nodes.stream().filter(node -> node.member != null && node.id() == id).findAny();
    }

    private void deliver(Node from, Message message) {
        Node to = running(message.to()).orElse(null);
        if (message.type() == MessageType.SNAP) {
            boolean isDelivered = to != null && sendSnapshot(from, to, message);
            from.links().inbox().snapshotSent(message.to(), isDelivered);
        } else if (to != null) {
            var _ = to.links().inbox().receive(List.of(message), () -> {});
        }
    }

    private static boolean sendSnapshot(Node from, Node to, Message message) {
        try (SnapshotSource.PinnedSnapshot pinned = from.links().states().pin(message)) {
            ByteArrayOutputStream database = new ByteArrayOutputStream();
            pinned.writeTo(Channels.newChannel(database), 0);
            Snapshot announced = Objects.requireNonNull(pinned.message().snapshot());
            var incoming = to.links().received().begin(announced.metadata());
            incoming.write(ByteBuffer.wrap(database.toByteArray()));
            var _ = incoming.persist(announced);
            to.snapshots++;
            return to.links().inbox().receive(List.of(pinned.message()), () -> {});
        } catch (SuspectKeysException e) {
            from.refusal = String.valueOf(e.getMessage());
            return false;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public void close() {
        for (Node node : nodes) {
            if (node.member != null) {
                node.member().drop();
            }
            node.disk.endProcess();
        }
    }
}
