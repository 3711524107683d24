package dev.plinth.server.http2;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.handler.codec.http2.Http2Headers;
import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;

/** A connection whose requests are only recorded. The test itself answers them. */
abstract class OpenConnection {
    static final HeaderBlock OK = HeaderBlock.headers(200).build();

    final List<Request> requests = new ArrayList<>();
    TestClient client = TestClient.greeted(TestClient.LENIENT, this::record);

    /** What the server has seen of a request. It consumes nothing by itself. */
    static final class Request implements StreamListener {
        final ServerStream stream;
        final List<String> headers = new ArrayList<>();
        final ByteArrayOutputStream body = new ByteArrayOutputStream();
        final List<String> events = new ArrayList<>();
        boolean isAwaited = true;

        Request(ServerStream stream, RequestHead head) {
            this.stream = stream;
            for (int i = 0; i < head.headerCount(); i++) {
                headers.add(head.name(i) + "=" + head.value(i));
            }
        }

        @Override
        public void onData(ByteBuf bytes, boolean isLast) {
            body.writeBytes(ByteBufUtil.getBytes(bytes));
            if (isLast) {
                events.add("end");
            }
        }

        @Override
        public boolean delaysDrain(boolean isLate) {
            return isAwaited;
        }

        @Override
        public void onReady() {
            events.add("ready");
        }

        @Override
        public void onClosed(boolean isAnswered) {
            events.add(isAnswered ? "closed answered" : "closed unanswered");
        }

        /** Sends a part of the response's body. */
        void send(byte[] bytes) {
            stream.write(stream.channel().alloc().buffer(bytes.length).writeBytes(bytes));
            stream.flush();
        }

        /** Ends the response with this block. */
        void answer(HeaderBlock block) {
            stream.writeHeaders(block, true);
            stream.flush();
        }
    }

    final StreamListener record(ServerStream stream, RequestHead head) {
        Request request = new Request(stream, head);
        requests.add(request);
        return request;
    }

    /** Replaces the connection by one with other rules. */
    void reconnect(ConnectionSettings settings) {
        use(TestClient.greeted(settings, this::record));
    }

    void use(TestClient next) {
        client.close();
        client = next;
    }

    static Http2Headers post() {
        return TestClient.fields(":method", "POST", ":path", "/");
    }

    /** Starts a request whose body is still to come. */
    Request open(int stream) {
        return start(stream, false);
    }

    /** Sends a request without a body. */
    Request ask(int stream) {
        return start(stream, true);
    }

    private Request start(int stream, boolean isLast) {
        client.headers(stream, post(), isLast).exchange();
        assertThat(requests.getLast().stream.id()).isEqualTo(stream);
        return requests.getLast();
    }

    static byte[] bytes(int length) {
        byte[] bytes = new byte[length];
        new Random(length).nextBytes(bytes);
        return bytes;
    }

    /** Makes the socket unwritable, with a response on stream 1 that the client does not read. */
    Request fillSocket() {
        client.wideWindows();
        Request request = ask(1);
        client.setReading(false);
        request.send(bytes(1 << 20));
        assertThat(client.exchange()).isEmpty();
        assertThat(client.socket().isWritable()).isFalse();
        return request;
    }

    @AfterEach
    void everyStreamIsClosedOnceAndLast() {
        client.close();
        for (Request request : requests) {
            assertThat(request.events)
                    .filteredOn(event -> event.startsWith("closed"))
                    .containsExactly(request.events.getLast());
        }
    }
}
