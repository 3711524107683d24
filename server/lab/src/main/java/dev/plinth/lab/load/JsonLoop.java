package dev.plinth.lab.load;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.Message;
import com.google.protobuf.util.JsonFormat;
import dev.plinth.tools.load.LoadPace;
import dev.plinth.tools.load.LoadResult;
import dev.plinth.tools.load.LoadRun;
import dev.plinth.walio.io.SystemClock;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.EventLoop;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.epoll.EpollSocketChannel;
import io.netty.handler.codec.http.HttpObject;
import io.netty.handler.codec.http.HttpResponse;
import io.netty.handler.codec.http.HttpResponseDecoder;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.LastHttpContent;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.LongFunction;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Generates load for the JSON gateway. As in a {@link ClosedLoop}, each client sends its next
 * request when the previous one has been answered. Each client has its own HTTP/1.1 connection,
 * without TLS. All of them run on one thread.
 */
public final class JsonLoop {
    /** The requests are encoded beforehand and repeat, so that the load costs little itself. */
    private static final int DISTINCT_REQUESTS = 64;

    private final InetSocketAddress address;
    private final List<ByteBuf> requests = new ArrayList<>();

    /** Why the first connection was lost; null if none was. */
    private volatile @Nullable String firstLossReason;

    /**
     * Encodes the requests, and does not connect yet.
     *
     * @param endpoint a host and a port
     * @param path such as {@code /v3/kv/put}
     * @param requestByNumber creates the requests, which are numbered from 0
     */
    public JsonLoop(String endpoint, String path, LongFunction<Message> requestByNumber)
            throws IOException {
        this.address = LoadConnection.addressOf(endpoint);
        JsonFormat.Printer printer = JsonFormat.printer().omittingInsignificantWhitespace();
        for (int i = 0; i < DISTINCT_REQUESTS; i++) {
            // Gson escapes the padding of base64. Most clients do not.
            byte[] body =
                    printer.print(requestByNumber.apply(i)).replace("\\u003d", "=").getBytes(UTF_8);
            byte[] head = head(endpoint, path, body.length).getBytes(UTF_8);
            requests.add(Unpooled.wrappedBuffer(head, body));
        }
    }

    private static String head(String endpoint, String path, int bodyBytes) {
        return """
        POST %s HTTP/1.1\r
        Host: %s\r
        User-Agent: plinth-bench\r
        Accept: */*\r
        Content-Type: application/json\r
        Content-Length: %d\r
        \r
        """
                .formatted(path, endpoint, bodyBytes);
    }

    /**
     * Makes calls until the time is over; each client makes at least one.
     *
     * @throws IOException if a connection was lost, or every call failed
     */
    public LoadResult runFor(int clients, Duration time) throws IOException, InterruptedException {
        return run(clients, LoadRun.ENDLESS, time.toNanos());
    }

    /** Makes {@code total} calls. It throws in the same cases as {@link #runFor}. */
    public LoadResult run(int clients, long total) throws IOException, InterruptedException {
        return run(clients, total, /* limitNanos= */ Long.MAX_VALUE);
    }

    private LoadResult run(int clients, long total, long limitNanos)
            throws IOException, InterruptedException {
        try (LoopThread loop = new LoopThread()) {
            LoadRun run =
                    new LoadRun(new SystemClock(), LoadPace.UNLIMITED, clients, total)
                            .endAfter(limitNanos);
            IntStream.range(0, clients)
                    .mapToObj(_ -> new Poster(run, loop.group().next()))
                    .toList()
                    .forEach(Poster::connect);
            LoadResult result = ClosedLoop.awaitResult(run);
            if (firstLossReason != null) {
                throw new IOException("a JSON client has lost its connection: " + firstLossReason);
            }
            return result;
        }
    }

    /**
     * A client that posts requests on its own connection. If it loses the connection, it ends the
     * whole run, because all its further requests would fail.
     */
    private final class Poster extends LoadRun.Client {
        private final LoadRun run;
        private final EventLoop thread;
        private final Channel channel = new EpollSocketChannel();
        private HttpResponseStatus status = HttpResponseStatus.OK;
        private String lossReason = "the server has closed the connection";
        private boolean awaitsResponse;

        Poster(LoadRun run, EventLoop thread) {
            super(run, thread);
            this.run = run;
            this.thread = thread;
        }

        void connect() {
            channel.pipeline().addLast(new HttpResponseDecoder(), new Responses());
            var _ = thread.register(channel).syncUninterruptibly();
            var _ =
                    channel.connect(address)
                            .addListener(connected -> {
                                if (!connected.isSuccess()) {
                                    lossReason = String.valueOf(connected.cause());
                                }
                                // Start even without a connection, so that send() reports the loss.
                                start();
                            });
        }

        @Override
        protected void send(long number) {
            awaitsResponse = true;
            if (channel.isActive()) {
                ByteBuf request = requests.get((int) (number % DISTINCT_REQUESTS));
                var _ = channel.writeAndFlush(request.retainedDuplicate(), channel.voidPromise());
            } else {
                onConnectionLost();
            }
        }

        private void onConnectionLost() {
            if (awaitsResponse) {
                awaitsResponse = false;
                firstLossReason = Objects.requireNonNullElse(firstLossReason, lossReason);
                run.stop();
                failed(/* kind= */ 0, lossReason);
            }
        }

        private void onResponse() {
            awaitsResponse = false;
            if (status.equals(HttpResponseStatus.OK)) {
                succeeded(/* kind= */ 0, now());
            } else {
                failed(/* kind= */ 0, status.toString());
            }
        }

        private final class Responses extends SimpleChannelInboundHandler<HttpObject> {
            @Override
            protected void channelRead0(ChannelHandlerContext ctx, HttpObject part) {
                if (part.decoderResult().isFailure()) {
                    exceptionCaught(ctx, part.decoderResult().cause());
                } else if (part instanceof HttpResponse response) {
                    status = response.status();
                } else if (part instanceof LastHttpContent && awaitsResponse) {
                    onResponse();
                }
            }

            @Override
            public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
                lossReason = cause.toString();
                var _ = ctx.close();
            }

            @Override
            public void channelInactive(ChannelHandlerContext ctx) {
                onConnectionLost();
            }
        }
    }
}
