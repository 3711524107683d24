package dev.plinth.server.clients.http;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.http2.ConnectionMemory;
import io.netty.buffer.Unpooled;
import io.netty.channel.embedded.EmbeddedChannel;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** What an HTTP/1.1 connection counts for its {@link ConnectionMemory}. Nothing is answered. */
class HeldRequestsTest {
    private final ConnectionMemory memory = new ConnectionMemory(256 << 10, _ -> {});
    private final EmbeddedChannel socket = new EmbeddedChannel();

    @BeforeEach
    void connect() {
        memory.add(socket, "owner", true);
        HttpPipeline.addHttp1Handlers(
                socket.pipeline(), (_, _, _, _) -> HttpConnection.IgnoredBody.INSTANCE);
    }

    @AfterEach
    void aClosedConnectionHoldsNothing() {
        socket.finishAndReleaseAll();
        assertThat(memory.heldBytes()).isZero();
    }

    private void send(String text) {
        socket.writeInbound(Unpooled.copiedBuffer(text, US_ASCII));
    }

    @Test
    void unfinishedHeadersCountWithTheirObjects() {
        send("GET / HTTP/1.1\r\n" + "a:\r\n".repeat(4000));
        assertThat(socket.isOpen()).isFalse();
    }

    @Test
    void pipelinedRequestsCount() {
        send("GET / HTTP/1.1\r\n\r\n".repeat(900));
        assertThat(socket.isOpen()).isFalse();
    }

    @Test
    void aLongBodyThatIsReadCountsNothing() {
        send("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 1600000\r\n\r\n");
        for (int i = 0; i < 100; i++) {
            send("x".repeat(16_000));
            assertThat(memory.heldBytes()).isZero();
        }
        assertThat(socket.isOpen()).isTrue();
    }
}
