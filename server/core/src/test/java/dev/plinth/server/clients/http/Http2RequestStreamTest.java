package dev.plinth.server.clients.http;

import static dev.plinth.server.http2.TestClient.fields;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.http2.TestClient;
import io.netty.buffer.ByteBuf;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http2.Http2Headers;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class Http2RequestStreamTest {
    private final List<Recorder> exchanges = new ArrayList<>();
    private final HttpConnection.Dispatcher dispatcher =
            (_, response, _, _) -> {
                exchanges.add(new Recorder(response));
                return exchanges.getLast();
            };
    private final TestClient client =
            TestClient.greeted(
                    TestClient.LENIENT,
                    (stream, head) -> Http2RequestStream.begin(stream, head, dispatcher));

    private static final class Recorder implements Exchange {
        final HttpResponder response;
        final StringBuilder body = new StringBuilder();
        final List<String> events = new ArrayList<>();
        boolean hasRoom = true;
        boolean awaitsMemory;
        Runnable onContent = () -> {};

        Recorder(HttpResponder response) {
            this.response = response;
        }

        @Override
        public void content(ByteBuf bytes) {
            body.append(bytes.toString(US_ASCII));
            onContent.run();
        }

        @Override
        public boolean wantsMore() {
            return true;
        }

        @Override
        public boolean hasRoom() {
            return hasRoom && !awaitsMemory;
        }

        @Override
        public boolean awaitsMemory() {
            return awaitsMemory;
        }

        @Override
        public void end() {
            events.add("end");
        }

        @Override
        public void writable() {
            events.add("writable");
        }

        @Override
        public void aborted() {
            events.add("aborted");
        }
    }

    @AfterEach
    void close() {
        client.close();
    }

    private static Http2Headers request(String method) {
        return fields(":method", method, ":path", "/path");
    }

    private Recorder open(Http2Headers headers) {
        client.headers(1, headers, false).exchange();
        return exchanges.getLast();
    }

    private static byte[] ascii(String text) {
        return text.getBytes(US_ASCII);
    }

    @Test
    void requestIsAnsweredWithoutTheHeadersOfHttp1() {
        Recorder exchange = open(request("POST").add("content-length", "4"));
        client.data(1, ascii("as"), false).data(1, ascii("ks"), true).exchange();
        exchange.response.header("X-Own", "1");
        exchange.response.header("Connection", "close");
        exchange.response.respond(HttpResponseStatus.OK, "a/b", ascii("yes"));

        assertThat(exchangeWithoutTime())
                .containsExactly(
                        "HEADERS 1 :status=200 x-own=1 content-type=a/b date content-length=3",
                        "DATA 1 3",
                        "DATA 1 0 END");
        assertThat(exchange.body).hasToString("asks");
        assertThat(exchange.events).containsExactly("end");
    }

    @Test
    void answerToHeadHasALengthButNoBody() {
        open(request("HEAD")).response.respond(HttpResponseStatus.OK, "", ascii("yes"));
        assertThat(exchangeWithoutTime())
                .containsExactly("HEADERS 1 :status=200 date content-length=3 END");
    }

    @Test
    void clientThatWaitsForPermissionGetsIt() {
        client.headers(1, request("POST").add("expect", "100-continue"), false);
        assertThat(client.exchange()).containsExactly("HEADERS 1 :status=100");
    }

    @Test
    void malformedRequestEndsOnlyItsStream() {
        int stream = 1;
        for (Http2Headers headers :
                List.of(
                        fields(":path", "/version"),
                        fields(":method", "GET"),
                        request("G T"),
                        request("GET").add(":path", "/second"),
                        request("GET").add("Upper", "case"),
                        request("GET").add("split", "a\r\nb"),
                        request("POST").add("content-length", "many"),
                        request("POST").add("content-length", "-2"))) {
            assertThat(client.headers(stream, headers, true).exchange())
                    .as("%s", headers)
                    .containsExactly("RESET " + stream + " PROTOCOL_ERROR");
            stream += 2;
        }
        assertThat(exchanges).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(strings = {"abc", "abcde"})
    void bodyOfAnotherLengthThanDeclaredIsRefused(String body) {
        Recorder exchange = open(request("POST").add("content-length", "4"));
        assertThat(client.data(1, ascii(body), true).exchange())
                .containsExactly("RESET 1 PROTOCOL_ERROR");
        assertThat(exchange.events).containsExactly("aborted");
    }

    @Test
    void clientIsStoppedWhileTheExchangeHasNoRoom() {
        Recorder exchange = open(request("POST"));
        exchange.hasRoom = false;
        assertThat(client.data(1, new byte[256 << 10], false).exchange()).isEmpty();
        assertThat(exchange.body).isEmpty();
        exchange.hasRoom = true;
        exchange.response.resumeReading();
        assertThat(client.exchange()).containsExactly("WINDOW 1 262144");
        assertThat(exchange.body).hasSize(256 << 10);
    }

    @Test
    void requestThatWaitsForMemoryClosesOnlyItsOwnWindow() {
        Recorder exchange = open(request("POST"));
        exchange.onContent = () -> exchange.awaitsMemory = true;
        assertThat(client.data(1, new byte[1 << 20], false).exchange())
                .containsExactly("WINDOW 0 1048576");
        exchange.onContent = () -> {};
        exchange.awaitsMemory = false;
        exchange.response.resumeReading();
        assertThat(client.exchange()).containsExactly("WINDOW 1 16384");
        // In one read, because each part of a frame is consumed when it arrives.
        assertThat(client.data(1, new byte[16 << 10], false).exchange(32 << 10))
                .containsExactly("WINDOW 1 1048576");
    }

    @Test
    void bodyThatNeedNotWaitMayBeSentAtOnce() {
        var _ = open(request("POST").add("content-length", Integer.toString(2 << 20)));
        assertThat(client.data(1, new byte[1], false).exchange())
                .containsExactly("WINDOW 1 1048576");
    }

    @Test
    void waitingBytesDoNotKeepTheirReadsInMemory() {
        open(request("POST")).hasRoom = false;
        for (int i = 0; i < 100; i++) {
            client.data(1, new byte[1], false).frame(0x77, 0, 0, new byte[10_000]).exchange();
        }
        assertThat(client.heldBytes()).isLessThan(1000);
    }

    @Test
    void exchangeThatCutsOffItsAnswerIsNotToldOfAnEnd() {
        Recorder exchange = open(request("POST"));
        exchange.onContent = exchange.response::abort;
        assertThat(client.data(1, ascii("a"), true).exchange()).containsExactly("RESET 1 CANCEL");
        assertThat(exchange.events).containsExactly("aborted");
    }

    @Test
    void bodyIsNotReadWhileTheClientDoesNotTakeTheAnswer() {
        client.initialWindow(0);
        Recorder exchange = open(request("POST"));
        exchange.response.begin(HttpResponseStatus.OK, "");
        exchange.response.chunk(new byte[40_000], true);
        client.data(1, ascii("a"), true).exchange();
        assertThat(exchange.response.isWritable()).isFalse();
        assertThat(exchange.body).isEmpty();
        exchange.response.finish();
        assertThat(client.window(1, 40_000).exchange()).endsWith("DATA 1 0 END");
        assertThat(exchange.events).containsExactly("writable", "end");
    }

    @Test
    void stalledBodyTimesOut() {
        Duration almost = Duration.ofSeconds(HttpConnection.BODY_PAUSE_SECONDS - 1);
        Recorder exchange = open(request("POST"));
        client.after(almost);
        client.data(1, ascii("a"), false).exchange();
        assertThat(client.after(almost)).isEmpty();
        assertThat(client.after(Duration.ofSeconds(1))).containsExactly("RESET 1 CANCEL");
        assertThat(exchange.events).containsExactly("aborted");
    }

    private List<String> exchangeWithoutTime() {
        return client.exchange().stream()
                .map(frame -> frame.replaceFirst("date=.* GMT", "date"))
                .toList();
    }
}
