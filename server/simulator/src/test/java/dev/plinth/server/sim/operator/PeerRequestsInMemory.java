package dev.plinth.server.sim.operator;

import dev.plinth.server.observability.Log;
import dev.plinth.server.outbound.Sockets;
import dev.plinth.server.replication.peer.endpoints.MemberEndpoints;
import dev.plinth.server.replication.peer.http.PeerConnection;
import dev.plinth.server.replication.peer.http.PeerDialer;
import dev.plinth.server.replication.peer.http.PeerExchange;
import dev.plinth.server.replication.peer.http.PeerRequests;
import dev.plinth.server.replication.peer.http.PeerTimeouts;
import dev.plinth.server.replication.peer.http.RequestBody;
import dev.plinth.server.sim.Violation;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.channel.ChannelPromise;
import io.netty.channel.EventLoop;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.codec.http.HttpClientCodec;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.util.concurrent.ImmediateEventExecutor;
import io.netty.util.concurrent.ScheduledFuture;
import java.io.IOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import org.jspecify.annotations.Nullable;

/**
 * Passes a member's HTTP requests to the real endpoints of another member. The response is there
 * when the request returns, because the callers block until they have it.
 */
final class PeerRequestsInMemory extends ChannelOutboundHandlerAdapter implements PeerRequests {
    private final MemberProcess server;

    private PeerRequestsInMemory(MemberProcess server) {
        this.server = server;
    }

    static PeerDialer dialer(Machine caller) {
        ScheduledFuture<?> timeout = proxy(ScheduledFuture.class, (_, _, _) -> true);
        EventLoop loop =
                proxy(
                        EventLoop.class,
                        (self, method, arguments) ->
                                switch (method.getName()) {
                                    case "next" -> self;
                                    case "schedule" -> timeout;
                                    case "execute" -> {
                                        ((Runnable) arguments[0]).run();
                                        yield null;
                                    }
                                    default ->
                                            throw new Violation(
                                                    "simulator", method + " is not simulated");
                                });
        return new PeerDialer(
                loop,
                (endpoint, _, _, setUp) ->
                        connect(
                                caller.world.processAt(
                                        caller,
                                        "http://" + endpoint.host() + ":" + endpoint.port()),
                                setUp),
                /* tls= */ null,
                PeerTimeouts.DEFAULT,
                /* pathPrefix= */ "",
                /* sharedPool= */ null);
    }

    private static <T> T proxy(Class<T> type, InvocationHandler calls) {
        return type.cast(
                Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, calls));
    }

    private static io.netty.util.concurrent.Future<Channel> connect(
            @Nullable MemberProcess server, Sockets.Initializer setUp) {
        if (server == null || !server.isListening()) {
            return ImmediateEventExecutor.INSTANCE.newFailedFuture(new IOException("refused"));
        }
        EmbeddedChannel client = new EmbeddedChannel();
        try {
            setUp.addHandlers(client);
        } catch (Exception e) {
            throw new Violation("simulator", e);
        }
        client.pipeline().replace(HttpClientCodec.class, "peer", new PeerRequestsInMemory(server));
        return ImmediateEventExecutor.INSTANCE.newSucceededFuture(client);
    }

    @Override
    public void write(ChannelHandlerContext client, Object request, ChannelPromise promise) {
        // A connection that is kept would need an event loop of its own.
        HttpUtil.setKeepAlive((HttpRequest) request, false);
        EmbeddedChannel accepted = new EmbeddedChannel(new PeerConnection(this));
        accepted.writeInbound(request);
        Object response = accepted.readOutbound();
        promise.setSuccess();
        if (response == null) {
            client.fireExceptionCaught(new IOException("the response would have to wait"));
        } else {
            client.fireChannelRead(response);
        }
    }

    @Override
    public RequestBody route(PeerExchange exchange) {
        return new MemberEndpoints(server.member(), server.machine.clock).begin(exchange);
    }

    @Override
    public Log log() {
        return server.log;
    }
}
