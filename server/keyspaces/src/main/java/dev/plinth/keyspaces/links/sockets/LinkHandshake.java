package dev.plinth.keyspaces.links.sockets;

import dev.plinth.keyspaces.links.LinkConnection;
import dev.plinth.keyspaces.links.LinkDialer;
import dev.plinth.keyspaces.links.LinkLane;
import dev.plinth.keyspaces.links.Links;
import dev.plinth.server.handshake.HandshakeErrors;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.peer.http.PeerDialer;
import dev.plinth.server.replication.peer.http.PeerExchange;
import dev.plinth.server.replication.peer.http.PeerHeaders;
import dev.plinth.server.replication.peer.http.PeerIdentity;
import dev.plinth.server.replication.peer.http.PeerUrl;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.cluster.MemberIds;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.EventLoop;
import io.netty.handler.codec.http.DefaultFullHttpRequest;
import io.netty.handler.codec.http.HttpClientCodec;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaderValues;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpResponse;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.codec.http.LastHttpContent;
import io.netty.util.ReferenceCountUtil;
import io.netty.util.concurrent.Future;
import java.net.ConnectException;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.function.Supplier;

/**
 * Opens and accepts the connections of links, which carry the keyspaces' raft messages between two
 * members. Each begins with {@code GET /plinth/keyspaces/link} and an HTTP upgrade to the link's
 * protocol. The request's headers name the main store's cluster and both members. A link has one
 * connection for each {@link LinkLane}, and they share a session ID. Only for the event loop.
 */
final class LinkHandshake implements LinkDialer {
    static final String PATH = KeyspacesPeerEndpoint.PREFIX + "link";

    /**
     * The protocol's name and version, which changes with the format of the frames. The member that
     * dials may offer several versions.
     */
    static final String PROTOCOL = "plinth-link/1";

    static final String SESSION_HEADER = "X-Plinth-Session";
    static final String LANE_HEADER = "X-Plinth-Lane";

    private static final int SWITCHING = 101;
    private static final int NOT_FOUND = 404;
    private static final int CONFLICT = 409;

    private final PeerIdentity self;
    private final Supplier<ClusterView> members;
    private final PeerDialer dialer;
    private final EventLoop loop;
    private final Log log;

    /** The last status with which each member has refused, so that it is logged once. */
    private final Map<Long, Integer> lastRefusalStatusByMember = new HashMap<>();

    LinkHandshake(
            PeerIdentity self,
            Supplier<ClusterView> members,
            PeerDialer dialer,
            EventLoop loop,
            Log log) {
        this.self = self;
        this.members = members;
        this.dialer = dialer;
        this.loop = loop;
        this.log = log;
    }

    /** Responds to another member's request. */
    void accept(PeerExchange exchange, Links links) {
        HttpHeaders headers = exchange.headers();
        if (!exchange.method().equals("GET")) {
            exchange.refuseMethod("GET");
            return;
        }
        String refusal = PeerHeaders.reasonToRefuse(headers, self, log);
        Long from = PeerHeaders.sender(headers);
        if (refusal != null) {
            exchange.refuse(412, refusal);
        } else if (!MemberIds.text(self.memberId()).equals(headers.get(PeerHeaders.TO))) {
            exchange.refuse(412, "to field mismatch");
        } else if (from == null) {
            exchange.refuse(400, "invalid from");
        } else if (members.get().removedIds().contains(from)) {
            exchange.refuse(410, "removed member");
        } else if (!headers.containsValue(
                HttpHeaderNames.UPGRADE, PROTOCOL, /* ignoreCase= */ true)) {
            exchange.setResponseHeader("Upgrade", PROTOCOL);
            exchange.refuse(426, "this member speaks " + PROTOCOL);
        } else if (!links.hasReplicas()) {
            exchange.refuse(NOT_FOUND, PeerExchange.NO_SUCH_PATH);
        } else {
            upgrade(exchange, links, from);
        }
    }

    private void upgrade(PeerExchange exchange, Links links, long from) {
        long sessionId;
        LinkLane lane;
        try {
            sessionId = Long.parseLong(exchange.headers().get(SESSION_HEADER, ""));
            lane = LinkLane.valueOf(exchange.headers().get(LANE_HEADER, ""));
        } catch (IllegalArgumentException _) {
            exchange.refuse(400, "invalid " + SESSION_HEADER + " or " + LANE_HEADER);
            return;
        }
        LinkConnection connection = links.accept(from, sessionId, lane);
        if (connection == null) {
            exchange.refuse(CONFLICT, "this connection belongs to no link");
            return;
        }
        SocketWire wire = new SocketWire(exchange.channel(), connection);
        exchange.upgrade(PROTOCOL, wire);
        connection.opened(wire);
    }

    @Override
    public void dial(String urlText, LinkConnection connection) {
        PeerUrl url = PeerUrl.of(urlText);
        Future<Channel> connecting;
        try {
            connecting = dialer.connect(url, loop, new UpgradeResponseHandler(url, connection));
        } catch (IllegalArgumentException invalidUrl) {
            connecting = loop.newFailedFuture(invalidUrl);
        }
        Future<Channel> result = connecting;
        result.addListener(
                _ -> loop.execute(() -> sendUpgradeIfConnected(result, url, connection)));
    }

    private void sendUpgradeIfConnected(
            Future<Channel> result, PeerUrl url, LinkConnection connection) {
        if (!result.isSuccess()) {
            String reason = String.valueOf(result.cause().getMessage());
            if (result.cause() instanceof ConnectException
                    && reason.contains("Connection refused")) {
                connection.refused(reason);
            } else {
                connection.closed(reason);
            }
            return;
        }
        Channel channel = result.getNow();
        connection.setAbortAction(() -> {
            var _ = channel.close();
        });
        var request = new DefaultFullHttpRequest(HttpVersion.HTTP_1_1, HttpMethod.GET, PATH);
        PeerHeaders.addIdentity(request.headers(), self);
        request.headers()
                .set(HttpHeaderNames.HOST, url.hostHeader())
                .set(HttpHeaderNames.CONNECTION, HttpHeaderValues.UPGRADE)
                .set(HttpHeaderNames.UPGRADE, PROTOCOL)
                .set(PeerHeaders.TO, MemberIds.text(connection.memberId()))
                .set(SESSION_HEADER, Long.toString(connection.sessionId()))
                .set(LANE_HEADER, connection.lane().name());
        var _ = channel.writeAndFlush(request);
    }

    /** Waits for the response to a request of this member. */
    private final class UpgradeResponseHandler extends ChannelInboundHandlerAdapter {
        private final PeerUrl url;
        private final LinkConnection connection;
        private boolean isSwitching;

        UpgradeResponseHandler(PeerUrl url, LinkConnection connection) {
            this.url = url;
            this.connection = connection;
        }

        @Override
        public void channelRead(ChannelHandlerContext context, Object part) {
            try {
                if (part instanceof HttpResponse response) {
                    isSwitching =
                            response.status().code() == SWITCHING
                                    && PROTOCOL.equals(
                                            response.headers().get(HttpHeaderNames.UPGRADE));
                    if (!isSwitching) {
                        refusedWith(response.status().code());
                    }
                }
                if (part instanceof LastHttpContent && isSwitching) {
                    switchProtocol(context);
                }
            } finally {
                ReferenceCountUtil.release(part);
            }
        }

        private void switchProtocol(ChannelHandlerContext context) {
            lastRefusalStatusByMember.remove(connection.memberId());
            HttpClientCodec codec = context.pipeline().get(HttpClientCodec.class);
            codec.removeOutboundHandler();
            SocketWire wire = new SocketWire(context.channel(), connection);
            context.pipeline().replace(this, /* newName= */ null, wire);
            connection.opened(wire);
            // Removing the codec passes on the frames that have arrived together with the response.
            context.pipeline().remove(codec);
        }

        private void refusedWith(int status) {
            String reason = "http status " + status;
            // A 404 shows that no replica runs there. A 409 is routine, and is not logged.
            if (status == NOT_FOUND) {
                connection.refused(reason);
                return;
            }
            connection.closed(reason);
            if (status != CONFLICT
                    && !Objects.equals(
                            lastRefusalStatusByMember.put(connection.memberId(), status), status)) {
                log.warn(
                        "a member refuses the link for keyspaces",
                        "remote-peer-id",
                        MemberIds.text(connection.memberId()),
                        "remote-peer-url",
                        url.toString(),
                        "error",
                        switch (status) {
                            case 410 -> "this member was removed";
                            case 412 -> "another member or cluster has this URL";
                            case 426 -> "it does not speak " + PROTOCOL;
                            default -> reason;
                        });
            }
        }

        @Override
        public void channelInactive(ChannelHandlerContext context) {
            connection.closed("connection closed before the response");
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
            connection.closed(HandshakeErrors.ofConnection(cause));
        }
    }
}
