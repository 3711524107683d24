package dev.plinth.keyspaces.routing;

import dev.plinth.server.clients.http.HttpConnection;
import dev.plinth.server.http2.ConnectionHandler;
import dev.plinth.server.http2.HeaderBlock;
import dev.plinth.server.http2.RequestHead;
import dev.plinth.server.http2.ServerStream;
import dev.plinth.server.http2.StreamListener;
import io.grpc.Status;
import io.netty.channel.Channel;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.util.AsciiString;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Refuses requests whose host belongs to another store than their connection. A browser or a proxy
 * may use one connection for all names that a certificate covers. Only for the connection's event
 * loop.
 */
final class HostCheck {
    private static final AsciiString AUTHORITY = AsciiString.cached(":authority");
    private static final AsciiString BROWSER_ONLY_HEADER = AsciiString.cached("sec-fetch-site");

    /**
     * The response with status 421, after which a browser repeats the request on a new connection.
     */
    private static final HeaderBlock MISDIRECTED =
            HeaderBlock.headers(HttpResponseStatus.MISDIRECTED_REQUEST.code())
                    .add(HttpHeaderNames.CONTENT_TYPE, "application/grpc")
                    .add("grpc-status", Integer.toString(Status.Code.FAILED_PRECONDITION.value()))
                    .add(
                            "grpc-message",
                            "etcdserver: plinth: the request's host leads to another store than this"
                                    + " connection, which has another server name")
                    .build();

    private final ClientInfo clientInfo;
    private final Supplier<RoutingRules> rules;

    // The latest host that has passed the check, and the rules of that time. A client seldom uses a
    // second host.
    private @Nullable AsciiString lastValidHost;
    private @Nullable RoutingRules rulesOfLastValidHost;

    private HostCheck(ClientInfo clientInfo, Supplier<RoutingRules> rules) {
        this.clientInfo = clientInfo;
        this.rules = rules;
    }

    /**
     * Checks all further requests of a connection to the member's own ports. Any thread may call
     * this.
     */
    static void install(Channel channel, ClientInfo clientInfo, Supplier<RoutingRules> rules) {
        HostCheck check = new HostCheck(clientInfo, rules);
        channel.attr(ConnectionHandler.REQUEST_FILTER).set(check::refuseIfMisdirected);
        channel.attr(HttpConnection.IS_MISDIRECTED)
                .set(request ->
                        check.isMisdirected(
                                request.headers().get(HttpHeaderNames.HOST, ""),
                                /* isBrowser= */ false));
    }

    /**
     * Returns a listener that refuses a misdirected HTTP/2 request, or null to let the request
     * pass.
     */
    @SuppressWarnings("ReferenceEquality") // the rules are replaced when they change
    private @Nullable StreamListener refuseIfMisdirected(ServerStream stream, RequestHead head) {
        AsciiString authority = head.get(AUTHORITY);
        AsciiString host = authority == null ? head.get(HttpHeaderNames.HOST) : authority;
        RoutingRules currentRules = rules.get();
        if (host == null || (currentRules == rulesOfLastValidHost && host.equals(lastValidHost))) {
            return null;
        }
        if (isMisdirected(host.toString(), head.get(BROWSER_ONLY_HEADER) != null)) {
            return StreamListener.refusing(stream, head, MISDIRECTED);
        }
        lastValidHost = host;
        rulesOfLastValidHost = currentRules;
        return null;
    }

    private boolean isMisdirected(String host, boolean isBrowser) {
        // Cut off the port. The colons of an IPv6 address are in brackets.
        int colon = host.lastIndexOf(':');
        String name = colon > host.lastIndexOf(']') ? host.substring(0, colon) : host;
        return rules.get().isMisdirected(clientInfo, name, isBrowser);
    }
}
