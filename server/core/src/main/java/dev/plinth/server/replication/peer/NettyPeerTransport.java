package dev.plinth.server.replication.peer;

import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.server.lifecycle.WarmUpState;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.consensus.MessageReceiver;
import dev.plinth.server.replication.consensus.PeerTransport;
import dev.plinth.server.replication.member.PeerPrograms;
import dev.plinth.server.replication.peer.codec.StreamKind;
import dev.plinth.server.replication.peer.http.PeerDialer;
import dev.plinth.server.replication.peer.http.PeerHttp;
import dev.plinth.server.replication.peer.http.PeerIdentity;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.origin.Origin;
import dev.plinth.server.state.origin.OriginStore;
import dev.plinth.walio.io.Clock;
import io.netty.channel.Channel;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Exchanges messages with other members, using etcd's peer protocol.
 *
 * <p><em>Peers</em> are the members of the cluster. A <em>remote</em> is a sender that this member
 * does not know as a member yet. Remotes let a member that is behind follow a leader that it does
 * not know yet. Each message to a remote is sent as an HTTP request of its own, through a {@link
 * Pipeline}.
 */
public final class NettyPeerTransport implements PeerTransport, OriginStore.Peers, AutoCloseable {
    /** The number of remotes is limited, because unknown senders can claim any id. */
    private static final int REMOTES_MAX = 64;

    /**
     * How long to keep sending queued messages to a removed member. The member learns from one of
     * these messages that its removal is committed.
     */
    private static final long REMOVED_PEER_GRACE_NANOS = 1_000_000_000L;

    private final PeerContext peerContext;

    private final MessageFilter filter;
    private final Map<Long, Peer> peers = new ConcurrentHashMap<>();

    /** Removed peers that still get their queued messages. */
    private final Set<Peer> removedPeers = ConcurrentHashMap.newKeySet();

    private final Map<Long, Pipeline> remotes = new ConcurrentHashMap<>();

    /** The IDs of all current and former members that this process has seen, for a metric. */
    private final Set<Long> knownMembers = new HashSet<>();

    private boolean isClosed;
    private volatile WarmUpState warmUpState = WarmUpState.warm();

    /**
     * A copy of the values of {@link #peers}. A look-up in that map would box the peer's ID for
     * each message.
     */
    private volatile Peer[] peerArray = {};

    /**
     * @param snapshots how to send and receive snapshots
     */
    public NettyPeerTransport(
            PeerIdentity self,
            PeerDialer dialer,
            MessageReceiver receiver,
            SnapshotTransferSettings snapshots,
            NetworkMetrics metrics,
            Clock clock,
            Log log) {
        this.peerContext =
                new PeerContext(
                        self,
                        dialer,
                        new PeerHttp(dialer),
                        receiver,
                        snapshots,
                        metrics,
                        clock,
                        log);

        this.filter = new MessageFilter(self.memberId(), log);
        filter.compareOriginsWith(self.origin());
    }

    public PeerContext peerContext() {
        return peerContext;
    }

    @Override
    public Set<Long> removedIds() {
        return filter.removed();
    }

    @Override
    public PeerPrograms programs() {
        return filter.programs();
    }

    @Override
    public void refuseOlderMembersWhile(BooleanSupplier condition) {
        filter.refuseOlderMembersWhile(condition);
    }

    /**
     * Lets the other members know whether this process has finished its warm-up. Call this before
     * any peer is added.
     */
    public void announceWarmUp(WarmUpState processState) {
        warmUpState = processState;
        processState.whenWarm(() -> peers.values().forEach(Peer::sendWarmUpState));
    }

    /** Whether a member's process is still warming up. */
    @Override
    public boolean isCold(long memberId) {
        if (memberId == peerContext.self().memberId()) {
            return !warmUpState.isWarm();
        }
        Peer peer = peer(memberId);
        return peer != null && peer.isCold();
    }

    @Override
    public boolean isHeard(long memberId) {
        Peer peer = peer(memberId);
        return peer != null && peer.isHeard();
    }

    @Override
    public @Nullable Origin originOf(long memberId) {
        Peer peer = peer(memberId);
        return peer != null && peer.isHeard() ? peer.origin() : null;
    }

    /** The filter that decides whose messages raft may see. */
    public MessageFilter filter() {
        return filter;
    }

    @Override
    public void send(List<Message> messages) {
        for (int i = 0; i < messages.size(); i++) {
            Message message = messages.get(i);
            long to = message.to();
            if (to == 0) {
                // No member has this id.
                continue;
            }
            Peer peer = peer(to);
            if (peer != null) {
                peer.send(message);
                continue;
            }
            Pipeline remote = remotes.get(to);
            boolean isAccepted =
                    remote != null && message.type() != MessageType.SNAP && remote.offer(message);
            if (!isAccepted) {
                peerContext
                        .log()
                        .debug(
                                "ignored message send request; unknown remote peer target",
                                "type",
                                message.type().toString(),
                                "unknown-target-peer-id",
                                MemberIds.text(to));
                if (message.type() == MessageType.SNAP) {
                    // raft sends nothing else to the recipient until it knows the result of the
                    // snapshot.
                    peerContext.receiver().snapshotSent(to, /* isDelivered= */ false);
                }
            }
        }
    }

    @Override
    public synchronized void setMembers(ClusterView view) {
        if (isClosed) {
            return;
        }
        filter.setRemoved(Set.copyOf(view.removedIds()));
        updateKnownPeersMetric(view);
        for (ClusterMember member : view.members().values()) {
            if (member.id() == peerContext.self().memberId() || member.peerUrls().isEmpty()) {
                continue;
            }
            Peer known = peers.get(member.id());
            if (known == null) {
                addPeer(member);
            } else {
                known.updateUrls(member.peerUrls());
            }
        }
        for (long id : view.removedIds()) {
            Peer gone = peers.remove(id);
            if (gone != null) {
                refreshPeerArray();
                peerContext
                        .log()
                        .info(
                                "removed remote peer",
                                "local-member-id",
                                MemberIds.text(peerContext.self().memberId()),
                                "removed-remote-peer-id",
                                MemberIds.text(id));
                removedPeers.add(gone);
                gone.schedule(REMOVED_PEER_GRACE_NANOS, () -> stopRemovedPeer(gone));
            }
        }
        if (view.removedIds().contains(peerContext.self().memberId())) {
            stopAll();
        }
    }

    /**
     * Sets the metric {@code etcd_network_known_peers} to 1 for current members, and to 0 for
     * former members that this process has seen.
     */
    private void updateKnownPeersMetric(ClusterView view) {
        String self = MemberIds.text(peerContext.self().memberId());
        for (long id : view.members().keySet()) {
            knownMembers.add(id);
        }
        for (long id : knownMembers) {
            peerContext
                    .metrics()
                    .knownPeers
                    .with(self, MemberIds.text(id))
                    .set(view.members().containsKey(id) ? 1 : 0);
        }
    }

    /** Adds the members of the cluster that this one is joining, before the log mentions them. */
    public synchronized void join(List<ClusterMember> existing) {
        for (ClusterMember member : existing) {
            if (member.id() != peerContext.self().memberId()) {
                // As in etcd, each member is also added as a remote, which is only used once its
                // peer has been removed.
                addRemote(member.id(), member.peerUrls());
                addPeer(member);
            }
        }
    }

    private void refreshPeerArray() {
        peerArray = peers.values().toArray(Peer[]::new);
    }

    private void addPeer(ClusterMember member) {
        Peer peer = new Peer(member.id(), member.peerUrls(), peerContext, filter, warmUpState);
        peers.put(member.id(), peer);
        refreshPeerArray();
        peer.start();
        peerContext
                .log()
                .info(
                        "added remote peer",
                        "local-member-id",
                        MemberIds.text(peerContext.self().memberId()),
                        "remote-peer-id",
                        MemberIds.text(member.id()),
                        "remote-peer-urls",
                        member.peerUrls());
    }

    /** Stores the URLs of a sender that this member does not know as a member yet. */
    public synchronized void addRemote(long id, List<String> urls) {
        if (isClosed
                || urls.isEmpty()
                || id == peerContext.self().memberId()
                || peers.containsKey(id)
                || remotes.containsKey(id)
                || remotes.size() >= REMOTES_MAX
                || filter.isRemoved(id)) {
            return;
        }
        PeerMetrics metrics =
                new PeerMetrics(peerContext.metrics(), peerContext.self().memberId(), id);
        PeerStatus status = new PeerStatus(id, metrics, peerContext.clock(), peerContext.log());
        remotes.put(id, new Pipeline(id, new UrlPicker(urls), status, peerContext, metrics));
    }

    public @Nullable Peer peer(long id) {
        for (Peer peer : peerArray) {
            if (peer.memberId() == id) {
                return peer;
            }
        }
        return null;
    }

    /** Returns the metrics for messages from this sender. */
    public ReceiveMetrics receiveMetricsOf(long senderId) {
        Peer peer = peers.get(senderId);
        if (peer != null) {
            return peer.metrics().receiveMetrics();
        }
        Pipeline remote = remotes.get(senderId);
        return remote == null
                ? peerContext.metrics().unknownSenders()
                : remote.metrics().receiveMetrics();
    }

    /**
     * Handles a stream that another member has opened to read from this one. Called on the
     * connection's event loop.
     *
     * @return false if {@code memberId} is no longer a member; the caller must then close the
     *     connection
     */
    public boolean attach(long memberId, StreamKind kind, Channel channel) {
        Peer peer = peers.get(memberId);
        if (peer == null) {
            return false;
        }
        peer.attach(kind, channel);
        return true;
    }

    @Override
    public OptionalLong connectedSinceNanos(long memberId) {
        Peer peer = peers.get(memberId);
        return peer == null ? OptionalLong.empty() : peer.activeSinceNanos();
    }

    private void stopRemovedPeer(Peer peer) {
        if (removedPeers.remove(peer)) {
            peer.stop();
        }
    }

    private void stopAll() {
        peers.values().forEach(Peer::stop);
        peers.clear();
        refreshPeerArray();
        removedPeers.forEach(this::stopRemovedPeer);
        remotes.values().forEach(Pipeline::stop);
        remotes.clear();
    }

    @Override
    public synchronized void close() {
        isClosed = true;
        stopAll();
    }
}
