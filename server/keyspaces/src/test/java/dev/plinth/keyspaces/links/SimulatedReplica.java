package dev.plinth.keyspaces.links;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.raft.Bytes;
import dev.plinth.raft.ConfChange;
import dev.plinth.raft.Message;
import dev.plinth.raft.Peer;
import dev.plinth.server.agent.Agent;
import dev.plinth.server.boot.WholeMember;
import dev.plinth.server.boot.formation.ClusterPlan;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.replication.consensus.Consensus;
import dev.plinth.server.replication.consensus.ConsensusMember;
import dev.plinth.server.replication.consensus.MemberChanges;
import dev.plinth.server.replication.consensus.MessageReceiver;
import dev.plinth.server.replication.consensus.PeerTransport;
import dev.plinth.server.replication.maintenance.InternalProposer;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.cluster.MemberJson;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.state.storage.WalMetadata;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** A whole store on simulated links. Its loops run only when they are woken, or ask for a turn. */
final class SimulatedReplica {
    final SimulatedLinks.Host host;

    /** Counts its messages and the turns of its raft loop. */
    long activity;

    /** The longest wait for a thread. */
    long delayNanosMax = SimulatedLinks.MILLI;

    boolean isHung;
    boolean isRemoved;

    private final SimulatedLinks net;
    private final long clusterId;
    private final Set<WholeMember.Loop> due = new HashSet<>();
    private SimulatedDisk disk = new SimulatedDisk();
    private @Nullable WholeMember member;
    private @Nullable LinkedReplica transport;
    private long plannedNanos;
    private boolean isFounded;

    SimulatedReplica(SimulatedLinks net, SimulatedLinks.Host host, long clusterId) {
        this.net = net;
        this.host = host;
        this.clusterId = clusterId;
        disk.makeDurableDirectory(Path.of("/data"));
    }

    boolean isUp() {
        return member != null;
    }

    Consensus consensus() {
        return Objects.requireNonNull(member).opened().consensus();
    }

    ConsensusMember member() {
        return consensus().member();
    }

    boolean isQuiescent() {
        return consensus().raftLoop().isQuiescent();
    }

    boolean leads() {
        return isUp() && member().leaderId() == host.id;
    }

    void start() {
        start(net.members.list());
    }

    /** Without files, it is one of the founders, or waits to be added. */
    void start(List<ClusterMember> founders) {
        List<Peer> peers =
                founders.stream()
                        .map(each -> new Peer(each.id(), Bytes.utf8(MemberJson.write(each))))
                        .toList();
        ClusterPlan plan =
                isFounded
                        ? null
                        : new ClusterPlan(
                                new WalMetadata(host.id, clusterId),
                                peers,
                                peers.isEmpty() ? net.members.list() : List.of());
        isFounded = true;
        WholeMember opened;
        try {
            opened =
                    WholeMember.open(
                            WholeMember.config(List.of("--data-dir=/data")),
                            plan,
                            new WholeMember.Surroundings(
                                    disk,
                                    net,
                                    new Random(net.random.nextLong()),
                                    QuietLog.create(),
                                    Runnable::run,
                                    log -> log,
                                    WholeMember.Limits.USUAL,
                                    () -> isRemoved = true,
                                    (receiver, _, _) -> attach(receiver)));
        } catch (StartException e) {
            throw new AssertionError(e);
        }
        member = opened;
        due.clear();
        consensus().allowQuiescence();
        consensus().useTickBudget(host.ticks);
        consensus().shortenFirstElection();
        opened.begin(loop -> wake(opened, loop));
        wake(opened, WholeMember.Loop.RAFT);
    }

    private PeerTransport attach(MessageReceiver receiver) {
        LinkedReplica linked =
                host.links()
                        .attach(clusterId, host.id, receiver, (_, _) -> false, QuietLog.create());
        transport = linked;
        return new PeerTransport() {
            @Override
            public void send(List<Message> messages) {
                activity += messages.size();
                linked.send(messages);
            }

            @Override
            public void setMembers(ClusterView view) {
                linked.setMembers(view);
            }

            @Override
            public OptionalLong connectedSinceNanos(long memberId) {
                return linked.connectedSinceNanos(memberId);
            }
        };
    }

    private void wake(WholeMember owner, WholeMember.Loop loop) {
        if (owner.equals(member) && due.add(loop)) {
            host.run(
                    isHung ? 100 * SimulatedLinks.MILLI : net.random.nextLong(delayNanosMax),
                    () -> turn(owner, loop));
        }
    }

    private void turn(WholeMember owner, WholeMember.Loop loop) {
        if (!owner.equals(member)) {
            return;
        }
        due.remove(loop);
        if (isHung) {
            wake(owner, loop);
            return;
        }
        Agent agent = owner.agent(loop);
        while (agent.doWork() > 0) {
            // Like a thread, it sleeps only after an empty turn.
        }
        if (loop == WholeMember.Loop.RAFT) {
            activity++;
            long idle = Math.max(1, agent.idleNanosMax());
            long planned = net.monotonicNanos() + idle;
            plannedNanos = planned;
            host.run(
                    idle,
                    () -> {
                        if (plannedNanos == planned) {
                            wake(owner, loop);
                        }
                    });
        }
    }

    CompletableFuture<Void> put() {
        return new InternalProposer(member())
                .proposeAsync(
                        InternalRaftRequest.PUT_FIELD_NUMBER,
                        PutRequest.newBuilder().setKey(ByteString.copyFromUtf8("k")).build())
                .toCompletableFuture();
    }

    CompletableFuture<Void> change(ConfChange change) {
        CompletableFuture<Void> done = new CompletableFuture<>();
        member().changeMembers(
                        change,
                        new MemberChanges.Waiter() {
                            @Override
                            public void applied(List<ClusterMember> members) {
                                done.complete(null);
                            }

                            @Override
                            public void failed(RefusedException reason) {
                                done.completeExceptionally(reason);
                            }
                        });
        return done;
    }

    CompletableFuture<Void> read() {
        return new InternalProposer(member()).readBarrier().toCompletableFuture();
    }

    /** Ends it without a last checkpoint. */
    void stop() {
        if (member != null) {
            SimulatedDisk dead = disk;
            disk = dead.kill();
            member.drop();
            dead.endProcess();
            member = null;
            Objects.requireNonNull(transport).close();
        }
    }
}
