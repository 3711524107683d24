package dev.plinth.server.sim.keyspaces;

import dev.plinth.keyspaces.links.LinkedReplica;
import dev.plinth.keyspaces.links.Links;
import dev.plinth.keyspaces.replica.ReplicaNetwork;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.raft.Message;
import dev.plinth.raft.Snapshot;
import dev.plinth.server.boot.engine.MemberCore;
import dev.plinth.server.lifecycle.RunningParts;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.consensus.ConsensusMember;
import dev.plinth.server.replication.consensus.PeerTransport;
import dev.plinth.server.replication.peer.endpoints.PeerRoute;
import dev.plinth.server.replication.peer.endpoints.PeerRouter;
import dev.plinth.server.replication.peer.http.PeerDialer;
import dev.plinth.server.sim.SimulatedMember;
import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.state.snapshot.SnapshotSink;
import dev.plinth.server.state.snapshot.SnapshotSource;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.socket.nio.NioSocketChannel;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;

/** Attaches a replica to its member's real links, and carries the databases of its snapshots. */
final class ReplicaTransport implements ReplicaNetwork.Attachment, LinkedReplica.Snapshots {
    private final KeyspaceProcess process;
    private final World world;
    private final MemberCore core;
    private final Tenant tenant;
    private final LinkedReplica linked;
    private final Set<Long> sendingTo = new HashSet<>();
    private boolean isClosed;

    ReplicaTransport(
            KeyspaceProcess process, Links links, MemberCore core, Log log, RunningParts parts) {
        this.process = process;
        this.core = core;
        world = process.world;
        ConsensusMember member = core.consensus().member();
        tenant = world.tenant(member.clusterId());
        core.consensus().allowQuiescence();
        linked =
                links.attach(
                        member.clusterId(),
                        member.memberId(),
                        core.consensus().receiver(),
                        this,
                        log);
        tenant.slot(process.machine).attached(core, this);
        parts.onClose(
                "links",
                () -> {
                    isClosed = true;
                    linked.close();
                });
    }

    @Override
    public PeerTransport transport() {
        return linked;
    }

    /** Simulated clients renew their leases at the leader, so nothing is forwarded. */
    @Override
    public PeerDialer dialer() {
        return new PeerDialer(
                SimulatedThreads.unused(EventLoopGroup.class), NioSocketChannel.class, 1, null);
    }

    @Override
    public void serve(PeerRoute route, PeerRouter.Endpoint endpoint) {}

    @Override
    public boolean offer(Message message, long memberId) {
        SimulatedMember target = world.machineOf(memberId);
        if (target == null
                || !process.view().members().members().containsKey(memberId)
                || !sendingTo.add(message.to())) {
            return false;
        }
        process.after(world.wires.delay(), () -> send(message, target));
        return true;
    }

    private void send(Message message, SimulatedMember target) {
        if (isClosed) {
            return;
        }
        ByteArrayOutputStream database = new ByteArrayOutputStream();
        Message head;
        try (SnapshotSource.PinnedSnapshot pinned = core.snapshotSource().pin(message)) {
            pinned.writeTo(Channels.newChannel(database), 0);
            head = pinned.message();
        } catch (IOException | DatabaseException.Corrupted e) {
            if (e instanceof DatabaseException.Corrupted damage
                    && !tenant.slot(process.machine).isDamageExpected()) {
                throw damage;
            }
            sent(message.to(), false);
            return;
        } catch (DatabaseException.Failed | UncheckedIOException e) {
            // The transfer's checkpoint has met a fault of the disk, which ends only the transfer.
            if (!InjectedFaults.caused(e)) {
                throw e;
            }
            sent(message.to(), false);
            return;
        }
        var _ =
                world.wires
                        .request(
                                process,
                                target,
                                5 * SimulationOptions.SECOND,
                                _ -> {
                                    ReplicaTransport other = tenant.slot(target).transport();
                                    return other != null
                                            && other.receive(head, database.toByteArray());
                                })
                        .whenComplete((isTaken, failure) ->
                                sent(message.to(), failure == null && isTaken));
    }

    private boolean receive(Message message, byte[] database) {
        if (!linked.filter().admits(message)) {
            return false;
        }
        Snapshot announced = Objects.requireNonNull(message.snapshot());
        SnapshotSink.IncomingDatabase incoming = null;
        try {
            incoming = core.receivedSnapshots().begin(announced.metadata());
            incoming.write(ByteBuffer.wrap(database));
            Message complete = message.toBuilder().snapshot(incoming.persist(announced)).build();
            world.count("snapshot");
            return core.consensus().receiver().receive(List.of(complete), () -> {});
        } catch (IOException _) {
            if (incoming != null) {
                incoming.discard();
            }
            return false;
        }
    }

    private void sent(long replicaId, boolean isTaken) {
        sendingTo.remove(replicaId);
        if (!isTaken) {
            core.consensus().receiver().unreachable(replicaId);
        }
        core.consensus().receiver().snapshotSent(replicaId, isTaken);
    }
}
