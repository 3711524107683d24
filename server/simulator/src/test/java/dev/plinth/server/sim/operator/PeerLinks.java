package dev.plinth.server.sim.operator;

import static dev.plinth.server.sim.SimulationOptions.MILLI;
import static dev.plinth.server.sim.SimulationOptions.SECOND;

import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.server.boot.MemberAssembly;
import dev.plinth.server.boot.engine.MemberCore;
import dev.plinth.server.config.CompatVersion;
import dev.plinth.server.replication.consensus.MessageReceiver;
import dev.plinth.server.replication.consensus.PeerTransport;
import dev.plinth.server.replication.peer.MessageFilter;
import dev.plinth.server.replication.peer.http.PeerHeaders;
import dev.plinth.server.replication.peer.http.PeerIdentity;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.cluster.Membership;
import dev.plinth.server.state.origin.Origin;
import dev.plinth.server.state.origin.OriginStore;
import dev.plinth.server.state.storage.WalFiles;
import io.netty.handler.codec.http.DefaultHttpHeaders;
import io.netty.handler.codec.http.HttpHeaders;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The main store's connections with other members. As in a server, it finds them by their URLs, and
 * the member at a URL decides whether it accepts the caller. So members of different clusters can
 * meet.
 */
final class PeerLinks implements PeerTransport, OriginStore.Peers {
    static final long DELAY_NANOS = 300_000;

    static final long DIAL_NANOS = 200 * MILLI;

    /** Connections seem this much older, so that a change of the members need not wait for them. */
    private static final long AGE_NANOS = 5 * SECOND;

    private record Link(PeerLinks other, long sinceNanos) {}

    private final MemberProcess process;
    private final MemberCore core;
    private final MessageReceiver receiver;
    private final PeerIdentity self;
    private final MessageFilter filter;
    private final SortedMap<Long, String> urls = new TreeMap<>();
    private final Map<Long, Link> links = new HashMap<>();

    PeerLinks(MemberProcess process, MemberAssembly assembly) {
        this.process = process;
        core = assembly.core();
        receiver = core.consensus().receiver();
        Membership membership = assembly.engine().membership();
        CompatVersion version = assembly.engine().version().current();
        self =
                new PeerIdentity(
                        membership.localId(),
                        membership.clusterId(),
                        version.release(),
                        WalFiles.wireForm(version),
                        () -> List.of(process.machine.url),
                        core.origin()::current);
        filter = new MessageFilter(self.memberId(), process.log);
        filter.compareOriginsWith(self.origin());
        process.after(0, this::dialAll);
    }

    void join(List<ClusterMember> members) {
        members.forEach(member -> urls.put(member.id(), member.peerUrls().getFirst()));
        urls.remove(self.memberId());
    }

    @Override
    public void setMembers(ClusterView view) {
        filter.setRemoved(view.removedIds());
        join(view.list());
        urls.keySet().removeAll(view.removedIds());
        links.keySet().removeAll(view.removedIds());
    }

    @Override
    public Set<Long> removedIds() {
        return filter.removed();
    }

    private void dialAll() {
        new TreeMap<>(urls).forEach(this::dial);
        process.after(DIAL_NANOS, this::dialAll);
    }

    private void dial(long id, String url) {
        PeerLinks connected = connectedTo(id);
        if (connected != null
                && !connected.filter.isRemoved(self.memberId())
                && !refusesOrigin(connected)) {
            return;
        }
        links.remove(id);
        MemberProcess called = process.world.processAt(process.machine, url);
        if (called == null || !called.isListening()) {
            receiver.processEnded(id);
            return;
        }
        PeerLinks other = called.links();
        if (!other.accepts(this)) {
            return;
        }
        if (other.filter.isRemoved(self.memberId())) {
            receiver.removalReportedBy(id);
            return;
        }
        other.urls.putIfAbsent(self.memberId(), process.machine.url);
        if (other.self.memberId() == id) {
            links.put(id, new Link(other, process.machine.clock.monotonicNanos() - AGE_NANOS));
            receiver.connected(id);
        }
    }

    /** Runs the checks of the peer port on the headers that a caller sends. */
    boolean accepts(PeerLinks caller) {
        HttpHeaders headers = new DefaultHttpHeaders();
        PeerHeaders.addIdentity(headers, caller.self);
        String refusal = PeerHeaders.reasonToRefuse(headers, self, process.log);
        if (refusal == null && refusesOrigin(caller)) {
            refusal = PeerHeaders.ORIGIN_MISMATCH;
        }
        if (refusal != null) {
            process.world.refused(
                    "%s refuses %s: %s"
                            .formatted(process.machine, caller.process.machine, refusal));
            // The caller's stream logs the text of the response.
            caller.process.machine.logged("request sent was ignored: " + refusal);
        }
        return refusal == null;
    }

    private boolean refusesOrigin(PeerLinks other) {
        Origin origin = other.origin();
        return origin() != null
                && origin != null
                && filter.refusesOrigin(other.self.memberId(), origin);
    }

    private @Nullable Origin origin() {
        return process.machine.runsOlderRelease ? null : self.origin().get();
    }

    @Override
    public boolean isHeard(long memberId) {
        return connectedTo(memberId) != null;
    }

    @Override
    public @Nullable Origin originOf(long memberId) {
        PeerLinks other = connectedTo(memberId);
        return other == null ? null : other.origin();
    }

    private @Nullable PeerLinks connectedTo(long id) {
        Link link = links.get(id);
        return link != null && link.other().process.isAlive() ? link.other() : null;
    }

    /** Whether raft's messages reach another process. */
    boolean reaches(MemberProcess other) {
        return connectedTo(other.member().memberId()) == other.links();
    }

    @Override
    public OptionalLong connectedSinceNanos(long memberId) {
        return connectedTo(memberId) == null
                ? OptionalLong.empty()
                : OptionalLong.of(links.get(memberId).sinceNanos());
    }

    @Override
    public void send(List<Message> messages) {
        for (Message message : messages) {
            PeerLinks other = connectedTo(message.to());
            if (message.type() == MessageType.SNAP) {
                Snapshots.send(
                        process,
                        core,
                        message,
                        () -> other != null && other.admits(this, message) ? other.core : null,
                        other == null ? process : other.process);
            } else if (other == null) {
                receiver.unreachable(message.to());
            } else {
                other.process.after(DELAY_NANOS, () -> other.receive(this, message));
            }
        }
    }

    /** An origin may become known while a connection is open, so each message is checked. */
    private boolean admits(PeerLinks sender, Message message) {
        return process.isAlive() && !refusesOrigin(sender) && filter.admits(message);
    }

    private void receive(PeerLinks sender, Message message) {
        if (admits(sender, message)) {
            process.world.time.fact(message.from(), message.term(), message.index());
            var _ = receiver.receive(List.of(message), () -> {});
        }
    }
}
