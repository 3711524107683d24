package dev.plinth.server.clients.http;

import static dev.plinth.server.http2.TestClient.fields;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.http2.ConnectionMemory;
import dev.plinth.server.http2.TestClient;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelOutboundBuffer;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http2.Http2Settings;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A complete response has no call that pays for it, so its connection does until it is sent. */
final class UnreadPagesTest {
    private static final int LIMIT = 1 << 20;

    private final ConnectionMemory memory = new ConnectionMemory(LIMIT, _ -> {});
    private int pageBytes = 100_000;
    private boolean isChunked;
    private boolean isReading;
    private int pages;

    private final HttpConnection.Dispatcher dispatcher =
            (_, response, _, _) -> {
                pages++;
                if (isChunked) {
                    response.begin(HttpResponseStatus.OK, "");
                    response.chunk(new byte[pageBytes], true);
                    response.finish();
                } else {
                    response.respond(HttpResponseStatus.OK, "", new byte[pageBytes]);
                }
                return HttpConnection.IgnoredBody.INSTANCE;
            };

    @AfterEach
    void closedConnectionsHoldNothing() {
        assertThat(memory.heldBytes()).isZero();
    }

    private TestClient connect() {
        TestClient client =
                new TestClient(
                        TestClient.LENIENT,
                        (stream, head) -> Http2RequestStream.begin(stream, head, dispatcher),
                        socket -> memory.add(socket, "owner", true));
        client.preface().settings(new Http2Settings()).exchange();
        return client;
    }

    private static void ask(TestClient client, int number) {
        client.headers(2 * number + 1, fields(":method", "GET", ":path", "/metrics"), true);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void oneReadOfRequestsMakesNoMorePagesThanFit(boolean inChunks) {
        isChunked = inChunks;
        try (TestClient client = connect()) {
            client.initialWindow(0).exchange();
            for (int i = 0; i < 100; i++) {
                ask(client, i);
            }
            client.exchange();

            assertThat(pages).isLessThanOrEqualTo(LIMIT / pageBytes + 1);
            assertThat(client.socket().isOpen()).isFalse();
        }
    }

    @Test
    void pagesThatAreReadCountNoLonger() {
        try (TestClient client = connect()) {
            client.wideWindows();
            for (int i = 0; i < 30; i++) {
                ask(client, i);
                client.exchange();
                assertThat(client.body(2 * i + 1)).hasSize(pageBytes);
            }
            client.after(Duration.ofSeconds(1));
            assertThat(memory.heldBytes()).isZero();
        }
    }

    @Test
    void aLongPageCountsInFullOverHttp1UntilItIsSent() {
        pageBytes = 600_000;
        EmbeddedChannel socket =
                new EmbeddedChannel() {
                    @Override
                    protected void doWrite(ChannelOutboundBuffer output) throws Exception {
                        if (isReading) {
                            super.doWrite(output);
                        }
                    }
                };
        memory.add(socket, "owner", true);
        HttpPipeline.addHttp1Handlers(socket.pipeline(), dispatcher);
        socket.writeInbound(Unpooled.copiedBuffer("GET / HTTP/1.1\r\nHost: a\r\n\r\n", US_ASCII));
        assertThat(memory.heldBytes()).isBetween(590_000L, 630_000L);

        isReading = true;
        socket.flush();
        assertThat(memory.heldBytes()).isZero();
        socket.finishAndReleaseAll();
    }
}
