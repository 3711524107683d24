package dev.plinth.server.clients.http;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.tls.RemoteIdentity;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.util.concurrent.EventExecutor;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The memory for a frame that has begun to arrive. */
final class WebSocketBufferTest {
    private static final int FRAME_BYTES = 1 << 20;

    private final EmbeddedChannel channel = new EmbeddedChannel();
    private @Nullable HttpResponder responder;
    private int bufferedBytes;

    private final class Gateway extends SilentExchange implements HttpConnection.Dispatcher {
        @Override
        public Exchange dispatch(
                HttpRequest request,
                HttpResponder response,
                Executor loop,
                @Nullable RemoteIdentity identity) {
            responder = response;
            return this;
        }

        @Override
        public boolean takeTurnOrWait(
                HttpRequest request, EventExecutor loop, BooleanSupplier begin) {
            loop.execute(() -> assertThat(begin.getAsBoolean()).isTrue());
            return false;
        }

        @Override
        public int webSocketBytesMax(HttpRequest request, @Nullable RemoteIdentity identity) {
            return FRAME_BYTES;
        }

        @Override
        public void buffered(int bytes) {
            bufferedBytes = bytes;
        }
    }

    @BeforeEach
    void open() {
        HttpPipeline.addHttp1Handlers(channel.pipeline(), new Gateway());
        String handshake =
                """
                GET /v3/watch HTTP/1.1\r
                Host: localhost\r
                Connection: Upgrade\r
                Upgrade: websocket\r
                Sec-WebSocket-Version: 13\r
                Sec-WebSocket-Key: a2V5\r
                \r
                """;
        channel.writeInbound(Unpooled.copiedBuffer(handshake, UTF_8));
    }

    @AfterEach
    void close() {
        channel.finishAndReleaseAll();
    }

    @Test
    void socketWhoseRequestHasWaitedHasNoDeadlineForHeaders() {
        beginFrame();
        channel.advanceTimeBy(HttpPipeline.HEADERS_TIMEOUT_SECONDS + 1, TimeUnit.SECONDS);
        channel.runScheduledPendingTasks();
        assertThat(channel.isOpen()).isTrue();
    }

    /** Sends the head of a masked text frame. */
    private void beginFrame() {
        channel.writeInbound(
                Unpooled.buffer().writeShort(0x81ff).writeLong(FRAME_BYTES).writeInt(0));
    }

    private void send(int bytes) {
        channel.writeInbound(Unpooled.buffer(bytes).writeZero(bytes));
    }

    private void finishWhileTheClientDoesNotRead() {
        channel.pipeline()
                .addFirst(
                        new ChannelOutboundHandlerAdapter() {
                            @Override
                            public void flush(ChannelHandlerContext ctx) {}
                        });
        Objects.requireNonNull(responder).finish();
    }

    @Test
    void longFrameIsReportedUntilItIsComplete() {
        beginFrame();
        send(1000);
        assertThat(bufferedBytes).isZero();
        send(FRAME_BYTES - 1001);
        assertThat(bufferedBytes).isGreaterThanOrEqualTo(FRAME_BYTES - 1);
        send(1);
        assertThat(bufferedBytes).isZero();
    }

    @Test
    void longFrameEndsWithItsCall() {
        beginFrame();
        send(FRAME_BYTES / 2);
        finishWhileTheClientDoesNotRead();
        assertThat(channel.isOpen()).isFalse();
    }

    @Test
    void longFrameAfterTheCallClosesTheConnection() {
        finishWhileTheClientDoesNotRead();
        beginFrame();
        assertThat(channel.isOpen()).isTrue();
        send(FRAME_BYTES / 2);
        assertThat(channel.isOpen()).isFalse();
    }
}
