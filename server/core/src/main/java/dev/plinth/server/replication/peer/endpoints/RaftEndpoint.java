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

/** Serves {@code POST /raft}, whose body is a single raft message. */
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
                    metricsOfSender(transport, exchange).failed();
                    exchange.respondAndClose(400, "error reading raft message");
                },
                body -> handleBody(exchange, body));
    }

    /** Remembers the sender's URLs if it is not a known member, so that raft can respond. */
    static void noteSender(NettyPeerTransport transport, PeerExchange exchange) {
        Long sender = PeerHeaders.sender(exchange.headers());
        if (sender != null) {
            transport.addRemote(sender, PeerHeaders.senderUrls(exchange.headers()));
        }
    }

    /** The metrics for the request's sender. Unknown senders share one set of metrics. */
    static ReceiveMetrics metricsOfSender(NettyPeerTransport transport, PeerExchange exchange) {
        Long sender = PeerHeaders.sender(exchange.headers());
        return transport.receiveMetricsOf(sender == null ? 0 : sender);
    }

    private void handleBody(PeerExchange exchange, byte[] body) {
        Message message;
        try {
            message = Message.decode(body, 0, body.length);
        } catch (RaftDecodeException e) {
            log().warn("failed to unmarshal Raft message", "error", e.getMessage());
            metricsOfSender(transport, exchange).failed();
            exchange.refuse(400, "error unmarshalling raft message");
            return;
        }
        ReceiveMetrics senderMetrics = transport.receiveMetricsOf(message.from());
        senderMetrics.received(body.length);
        // The callback runs when raft has taken the message, and is meant for backpressure. It is
        // empty here, because a sender of single messages needs none.
        boolean isAccepted =
                transport.filter().admits(message)
                        && peerContext.receiver().receive(List.of(message), () -> {});
        if (isAccepted) {
            exchange.respondNoContent();
        } else {
            // Not 403, even if the filter refuses the message: a sender takes that to mean that it
            // was removed from the cluster, and stops. etcd responds with 500 too.
            exchange.respondAndClose(500, "error processing raft message");
        }
    }

    private Log log() {
        return peerContext.log();
    }
}
