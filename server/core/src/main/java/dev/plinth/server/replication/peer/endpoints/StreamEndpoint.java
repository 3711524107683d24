package dev.plinth.server.replication.peer.endpoints;

import dev.plinth.server.replication.peer.NettyPeerTransport;
import dev.plinth.server.replication.peer.PeerContext;
import dev.plinth.server.replication.peer.codec.StreamKind;
import dev.plinth.server.replication.peer.http.PeerExchange;
import dev.plinth.server.replication.peer.http.PeerHeaders;
import dev.plinth.server.replication.peer.http.RequestBody;
import dev.plinth.server.state.cluster.MemberIds;
import io.netty.channel.Channel;
import io.netty.handler.timeout.IdleStateHandler;

/**
 * Serves {@code GET /raft/stream/KIND/ID}. The peer with that ID sends this request to open a
 * stream, on which this member then writes raft messages to it.
 */
final class StreamEndpoint implements PeerRouter.Endpoint {
    private static final String PREFIX = "/raft/stream/";

    private final NettyPeerTransport transport;
    private final PeerContext peerContext;

    StreamEndpoint(NettyPeerTransport transport) {
        this.transport = transport;
        this.peerContext = transport.peerContext();
    }

    @Override
    public RequestBody begin(PeerExchange exchange) {
        return RequestBody.discardThen(() -> serve(exchange));
    }

    private void serve(PeerExchange exchange) {
        String rest = exchange.path().substring(PREFIX.length());
        int slash = rest.lastIndexOf('/');
        String name = slash < 0 ? "" : rest.substring(0, slash);
        StreamKind kind = null;
        for (StreamKind known : StreamKind.values()) {
            kind = known.path().equals(name) ? known : kind;
        }
        if (kind == null) {
            exchange.refuse(404, "invalid path");
            return;
        }
        long from;
        try {
            from = MemberIds.parse(rest.substring(slash + 1));
        } catch (IllegalArgumentException e) {
            exchange.refuse(404, "invalid from");
            return;
        }
        if (transport.filter().isRemoved(from)) {
            exchange.refuse(410, "removed member");
            return;
        }
        if (transport.peer(from) == null) {
            // The sender may be a member that this one does not know yet, because its log is
            // behind. So remember where to send the responses to the sender's messages.
            transport.addRemote(from, PeerHeaders.senderUrls(exchange.headers()));
            exchange.refuse(404, "error sender not found");
            return;
        }
        String to = exchange.headers().get(PeerHeaders.TO, "");
        if (!to.equals(MemberIds.text(peerContext.self().memberId()))) {
            exchange.refuse(412, "to field mismatch");
            return;
        }
        StreamKind wanted = kind;
        // Attach after the current turn of the event loop. When a frozen member resumes, it accepts
        // one connection for each retry of a peer, and the peer has already closed all but the
        // last. The event loop notices that within this turn, so attach() skips them.
        exchange.channel().eventLoop().execute(() -> attach(exchange, from, wanted));
    }

    private void attach(PeerExchange exchange, long from, StreamKind kind) {
        if (!exchange.channel().isActive()) {
            return;
        }
        Channel channel = exchange.beginStream();
        // The reader sends nothing more, so its silence means nothing. StreamWriter detects a dead
        // reader instead, when its heartbeats can no longer be written.
        channel.pipeline().remove(IdleStateHandler.class);
        if (!transport.attach(from, kind, channel)) {
            var _ = channel.close();
        }
    }
}
