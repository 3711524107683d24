package dev.plinth.server.clients.http;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.tls.RemoteIdentity;
import io.netty.buffer.Unpooled;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.codec.http.HttpRequest;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests clients that never finish their requests. The test controls the event loop's clock. */
class SlowSendersTest {
    private static final String HEADERS = "POST /%s HTTP/1.1\r\nContent-Length: 4\r\n\r\n";

    private static final long BODY_PAUSE_MILLIS = HttpConnection.BODY_PAUSE_SECONDS * 1000;

    private final EmbeddedChannel channel = new EmbeddedChannel();

    /**
     * Never answers. Treats a body sent to {@code /stream} as a stream of requests. After a request
     * for {@code /download}, the client accepts no more data.
     */
    private final class Silent implements HttpConnection.Dispatcher {
        @Override
        public Exchange dispatch(
                HttpRequest request,
                HttpResponder response,
                Executor loop,
                @Nullable RemoteIdentity identity) {
            if (request.uri().equals("/download")) {
                setWritable(false);
            }
            boolean isStream = request.uri().equals("/stream");
            return new SilentExchange() {
                @Override
                public boolean takesStream() {
                    return isStream;
                }
            };
        }
    }

    @BeforeEach
    void open() {
        channel.freezeTime();
        HttpPipeline.addHttp1Handlers(channel.pipeline(), new Silent());
    }

    @AfterEach
    void close() {
        var _ = channel.finishAndReleaseAll();
    }

    private void setWritable(boolean isWritable) {
        channel.unsafe().outboundBuffer().setUserDefinedWritability(1, isWritable);
    }

    private void send(String text) {
        channel.writeInbound(Unpooled.copiedBuffer(text, US_ASCII));
    }

    private void pass(long millis) {
        channel.advanceTimeBy(millis, TimeUnit.MILLISECONDS);
        channel.runScheduledPendingTasks();
    }

    @Test
    void endlessHeadersTimeOut() {
        send("GET / HTTP/1.1\r\n");
        for (int second = 1; second < HttpPipeline.HEADERS_TIMEOUT_SECONDS; second++) {
            pass(1000);
            send("x-%d: y\r\n".formatted(second));
        }
        pass(999);
        assertThat(channel.isOpen()).isTrue();
        pass(1);
        assertThat(channel.isOpen()).isFalse();
    }

    @Test
    void stalledBodyTimesOut() {
        send(HEADERS.formatted("document"));
        for (int i = 0; i < 3; i++) {
            pass(HttpConnection.BODY_PAUSE_SECONDS * 1000 - 1);
            send("x");
        }
        assertThat(channel.isOpen()).isTrue();
        pass(HttpConnection.BODY_PAUSE_SECONDS * 1000);
        assertThat(channel.isOpen()).isFalse();
    }

    /** The end of the request waits until the client has read enough of the response. */
    @Test
    void slowReaderDoesNotTimeOut() {
        send("GET /download HTTP/1.1\r\n\r\n");
        pass(BODY_PAUSE_MILLIS / 2);
        setWritable(true);
        pass(BODY_PAUSE_MILLIS);
        assertThat(channel.isOpen()).isTrue();
    }

    @Test
    void streamMayPause() {
        send(HEADERS.formatted("stream"));
        send("x");
        pass(10 * HttpConnection.BODY_PAUSE_SECONDS * 1000);
        assertThat(channel.isOpen()).isTrue();
    }

    @Test
    void idleConnectionsAndThoseWaitingForAnAnswerStayOpen() {
        pass(10 * HttpPipeline.HEADERS_TIMEOUT_SECONDS * 1000);
        assertThat(channel.isOpen()).isTrue();
        send(HEADERS.formatted("document") + "body");
        pass(10 * HttpPipeline.HEADERS_TIMEOUT_SECONDS * 1000);
        assertThat(channel.isOpen()).isTrue();
    }

    /**
     * The server reads a request that arrives early only after the previous answer. This delay must
     * not count against the client.
     */
    @Test
    void requestWaitingForThePreviousOneDoesNotTimeOut() {
        send(HEADERS.formatted("document") + "body");
        send(HEADERS.formatted("document"));
        pass(10 * HttpPipeline.HEADERS_TIMEOUT_SECONDS * 1000);
        assertThat(channel.isOpen()).isTrue();
    }
}
