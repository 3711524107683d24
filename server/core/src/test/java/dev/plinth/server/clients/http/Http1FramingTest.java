package dev.plinth.server.clients.http;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class Http1FramingTest {
    private static final String HIDDEN = "GET /hidden HTTP/1.1\r\n\r\n";

    private final EmbeddedChannel channel = new EmbeddedChannel();
    private final List<String> paths = new ArrayList<>();
    private final List<HttpResponder> responses = new ArrayList<>();

    Http1FramingTest() {
        HttpPipeline.addHttp1Handlers(
                channel.pipeline(),
                (request, response, _, _) -> {
                    paths.add(request.uri());
                    responses.add(response);
                    return HttpConnection.IgnoredBody.INSTANCE;
                });
    }

    @AfterEach
    void close() {
        channel.finishAndReleaseAll();
    }

    private void send(String bytes) {
        channel.writeInbound(Unpooled.copiedBuffer(bytes, ISO_8859_1));
    }

    private String received() {
        StringBuilder text = new StringBuilder();
        for (ByteBuf part = channel.readOutbound(); part != null; part = channel.readOutbound()) {
            text.append(part.toString(ISO_8859_1));
            part.release();
        }
        return text.toString();
    }

    private void respond() {
        responses.getLast().respond(HttpResponseStatus.OK, "text/plain", new byte[] {'k'});
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "GET /a HTTP/1.1\nHost: a\n\n",
                "GET /a HTTP/1.1\r\nX: a\n b\r\n\r\n",
                "GET /a HTTP/1.1\r\n\n"
            })
    void requestWithBareLineFeedsIsTheLastOfItsConnection(String request) {
        request.chars().forEach(each -> send(Character.toString(each)));
        send(HIDDEN);
        respond();

        assertThat(received()).startsWith("HTTP/1.1 200 OK\r\n").contains("Connection: close\r\n");
        assertThat(paths).containsExactly("/a");
        assertThat(channel.isOpen()).isFalse();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {"1\na\r\n0\r\n\r\n", "1;x\na\r\n0\r\n\r\n", "1\r\na\n0\r\n\r\n", "0\r\n\n"})
    void chunksNeedCarriageReturns(String body) {
        send("POST /a HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n" + body + HIDDEN);

        assertThat(paths).containsExactly("/a");
        assertThat(channel.isOpen()).isFalse();
    }

    @Test
    void requestWithTwoKindsOfLengthIsRefused() {
        send(
                "POST /a HTTP/1.1\r\nContent-Length: 40\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n"
                        + HIDDEN);

        assertThat(received()).startsWith("HTTP/1.1 400 ");
        assertThat(paths).isEmpty();
        assertThat(channel.isOpen()).isFalse();
    }

    @Test
    void probeThatClosesItsHalfGetsItsResponse() {
        send("GET /a HTTP/1.1\r\n\r\n");
        channel.pipeline().fireUserEventTriggered(ChannelInputShutdownEvent.INSTANCE);
        assertThat(channel.isOpen()).isTrue();

        respond();

        assertThat(received()).contains("Content-Length: 1\r\n").endsWith("\r\n\r\nk");
        assertThat(channel.isOpen()).isFalse();
    }

    @Test
    void partsOfAnAnnouncedDocumentAreOneChunk() {
        send("POST /a HTTP/1.1\r\n\r\n");
        HttpResponder response = responses.getFirst();

        response.begin(HttpResponseStatus.OK, "");
        response.announceDocument(3, true);
        response.chunk(new byte[] {'{'}, false);
        response.chunk(new byte[] {'}', '\n'}, true);
        response.chunk(new byte[] {'1'}, true);
        response.finish();

        assertThat(received()).endsWith("\r\n\r\n3\r\n{}\n\r\n1\r\n1\r\n0\r\n\r\n");
    }

    @Test
    void dayOfTheDateHasTwoDigits() {
        assertThat(ResponseHead.date(Instant.EPOCH)).isEqualTo("Thu, 01 Jan 1970 00:00:00 GMT");
    }
}
