package dev.plinth.server.replication.peer.endpoints;

import dev.plinth.raft.Message;
import dev.plinth.raft.RaftDecodeException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.peer.NettyPeerTransport;
import dev.plinth.server.replication.peer.PeerContext;
import dev.plinth.server.replication.peer.ReceiveMetrics;
import dev.plinth.server.replication.peer.codec.StreamDecoder;
import dev.plinth.server.replication.peer.http.PeerExchange;
import dev.plinth.server.replication.peer.http.PeerHeaders;
import dev.plinth.server.replication.peer.http.RequestBody;
import dev.plinth.server.replication.peer.http.WholeBody;
import java.util.List;

/** {@code POST /raft}: receives a single message in the body. */
final class RaftEndpoint implements PeerRouter.Endpoint {
    private final NettyPeerTransport transport;
    private final PeerContext peerContext;

    RaftEndpoint(NettyPeerTransport transport) {
        this.transport = transport;
        this.peerContext = transport.peerContext();
    }

    @Override
    public RequestBody begin(PeerExchange exchange) {
        noteSender(transport, exchange);
        return new WholeBody(
                StreamDecoder.FRAME_BYTES_MAX,
                () -> {
                    sender(transport, exchange).failed();
                    exchange.refuseAndClose(400, "error reading raft message");
                },
                body -> received(exchange, body));
    }

    /** Remembers the sender's URLs if it is not a known member, so that raft can respond. */
    static void noteSender(NettyPeerTransport transport, PeerExchange exchange) {
        Long sender = PeerHeaders.sender(exchange.headers());
        if (sender != null) {
            transport.addRemote(sender, PeerHeaders.senderUrls(exchange.headers()));
        }
    }

    static ReceiveMetrics sender(NettyPeerTransport transport, PeerExchange exchange) {
        Long sender = PeerHeaders.sender(exchange.headers());
        return transport.received(sender == null ? 0 : sender);
    }

    private void received(PeerExchange exchange, byte[] body) {
        Message message;
        try {
            message = Message.decode(body, 0, body.length);
        } catch (RaftDecodeException e) {
            log().warn("failed to unmarshal Raft message", "error", e.getMessage());
            sender(transport, exchange).failed();
            exchange.refuse(400, "error unmarshalling raft message");
            return;
        }
        transport.received(message.from()).received(body.length);
        // The empty callback: a sender of single messages does not need to be slowed down.
        boolean isTaken =
                transport.gate().admits(message)
                        && peerContext.receiver().receive(List.of(message), () -> {});
        if (isTaken) {
            exchange.done();
        } else {
            // Not 403, even if the filter refuses the message: a sender takes that to mean that it
            // was removed from the cluster, and stops. etcd responds with 500 too.
            exchange.refuseAndClose(500, "error processing raft message");
        }
    }

    private Log log() {
        return peerContext.log();
    }
}
