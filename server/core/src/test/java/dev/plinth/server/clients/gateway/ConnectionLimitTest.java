package dev.plinth.server.clients.gateway;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.http.HttpListener;
import dev.plinth.server.clients.listener.ClientListener;
import dev.plinth.server.clients.listener.ConnectionLimit;
import dev.plinth.server.clients.listener.ListenerOptions;
import dev.plinth.server.clients.listener.NonGrpcHandlers;
import dev.plinth.server.clients.listener.SocketLoops;
import dev.plinth.server.http2.RequestHandler;
import dev.plinth.server.rpc.Meter;
import dev.plinth.server.rpc.MethodTable;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelPipeline;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests the limit that the listeners for clients share. */
@Timeout(60)
class ConnectionLimitTest {
    private static final InetSocketAddress ANY_PORT =
            new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);

    private final AtomicInteger served = new AtomicInteger();
    private final AtomicInteger warnings = new AtomicInteger();
    private final ConnectionLimit limit = new ConnectionLimit(3, warnings::incrementAndGet);

    /** Sends back what it receives. */
    private final NonGrpcHandlers echo =
            new NonGrpcHandlers() {
                @Override
                public void serve(ChannelPipeline pipeline) {
                    served.incrementAndGet();
                    pipeline.addLast(
                            new ChannelInboundHandlerAdapter() {
                                @Override
                                public void channelRead(ChannelHandlerContext ctx, Object bytes) {
                                    var _ = ctx.writeAndFlush(bytes);
                                }
                            });
                }

                @Override
                public void serveHttp2(ChannelPipeline pipeline) {
                    throw new AssertionError("no TLS here");
                }

                @Override
                public RequestHandler http2RequestHandler() {
                    throw new AssertionError("no gRPC here");
                }
            };

    private static void exchange(Socket client) throws IOException {
        client.getOutputStream().write('G');
        assertThat(client.getInputStream().read()).isEqualTo('G');
    }

    @Test
    void newClientsWaitUntilAConnectionCloses() throws Exception {
        ListenerOptions options =
                new ListenerOptions(100, 0, 0, 0, MemoryBudget.unbounded(), false, limit);
        MethodTable none = new MethodTable(List.of(), _ -> Meter.NONE, 1024);
        try (SocketLoops sockets = SocketLoops.open(1);
                ClientListener grpc =
                        ClientListener.start(ANY_PORT, sockets, options, none, null, echo);
                HttpListener http = HttpListener.start(ANY_PORT, sockets, null, echo, limit);
                Socket first = new Socket(ANY_PORT.getAddress(), grpc.port());
                Socket third = new Socket()) {
            Socket second = new Socket(ANY_PORT.getAddress(), grpc.port());
            third.connect(http.address());
            exchange(first);
            exchange(second);
            exchange(third);
            assertThat(warnings).hasValue(1);
            try (Socket fourth = new Socket()) {
                fourth.connect(http.address());
                // The only event loop would accept the fourth client before it answers twice.
                exchange(first);
                exchange(first);
                assertThat(served).hasValue(3);
                second.close();
                exchange(fourth);
                assertThat(served).hasValue(4);
            }
        }
    }
}
