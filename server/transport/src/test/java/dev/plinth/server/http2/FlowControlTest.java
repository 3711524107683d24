package dev.plinth.server.http2;

import static dev.plinth.server.http2.ReceiveWindow.CONNECTION_BYTES;
import static dev.plinth.server.http2.ReceiveWindow.STREAM_BYTES;
import static io.netty.handler.codec.http2.Http2CodecUtil.DEFAULT_WINDOW_SIZE;
import static org.assertj.core.api.Assertions.assertThat;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class FlowControlTest extends OpenConnection {
    private static final int FRAME_BYTES = ServerStream.CHUNK_BYTES_MAX;

    @Test
    void responseWaitsForTheWindowOfItsStream() {
        client.initialWindow(10);
        Request request = ask(1);
        request.send(bytes(25));
        request.answer(HeaderBlock.trailers().add("a", "b").build());
        assertThat(client.exchange()).containsExactly("DATA 1 10");
        assertThat(client.window(0, 100).exchange()).isEmpty();
        assertThat(client.window(1, 14).exchange()).containsExactly("DATA 1 14");
        assertThat(client.window(1, 1).exchange()).containsExactly("DATA 1 1", "HEADERS 1 a=b END");
        assertThat(client.body(1)).isEqualTo(bytes(25));
    }

    @Test
    void settingsMoveTheWindowsOfOpenStreamsEvenBelowZero() {
        client.initialWindow(10);
        ask(1).send(bytes(100));
        assertThat(client.initialWindow(15).exchange())
                .containsExactly("DATA 1 10", "SETTINGS ACK", "DATA 1 5");
        assertThat(client.initialWindow(0).window(1, 15).exchange())
                .containsExactly("SETTINGS ACK");
        assertThat(client.window(1, 3).exchange()).containsExactly("DATA 1 3");
    }

    @Test
    void closedWindowOfTheConnectionStopsDataButNoHeaders() {
        client.initialWindow(1 << 20);
        ask(1).send(bytes(DEFAULT_WINDOW_SIZE + 5));
        Request second = ask(3);
        assertThat(client.body(1)).hasSize(DEFAULT_WINDOW_SIZE);
        second.stream.writeHeaders(OK, false);
        second.send(bytes(5));
        assertThat(client.exchange()).containsExactly("HEADERS 3 :status=200");
        assertThat(client.window(0, 2).exchange()).containsExactly("DATA 1 2");
        assertThat(client.window(0, 100).exchange()).containsExactly("DATA 3 5", "DATA 1 3");
    }

    @Test
    void stalledStreamStopsNoOthers() {
        client.initialWindow(10);
        ask(1).send(bytes(100));
        ask(3).send(bytes(7));
        assertThat(client.exchange()).containsExactly("DATA 3 7");
    }

    @Test
    void streamsTakeTurnsOfOneFrame() {
        client.wideWindows();
        List<Request> three = List.of(ask(1), ask(3), ask(5));
        three.get(0).send(bytes(2 * FRAME_BYTES));
        three.get(1).send(bytes(FRAME_BYTES + 1));
        three.get(2).send(bytes(1));
        assertThat(client.exchange())
                .containsExactly(
                        "DATA 1 16375", "DATA 3 16375", "DATA 5 1", "DATA 1 16375", "DATA 3 1");
    }

    @Test
    void chunksStayWholeUnlessAWindowEndsWithinOne() {
        client.initialWindow(FRAME_BYTES + 15);
        Request request = ask(1);
        byte[] body = bytes(5 + 3 * FRAME_BYTES);
        request.stream.write(Unpooled.wrappedBuffer(body, 0, 5));
        for (int at = 5; at < body.length; at += FRAME_BYTES) {
            request.stream.writeChunk(
                    request.stream.newChunk(body.length - at).writeBytes(body, at, FRAME_BYTES));
        }
        request.stream.flush();
        assertThat(client.exchange()).containsExactly("DATA 1 5", "DATA 1 16375", "DATA 1 10");
        assertThat(client.window(1, 1 << 20).exchange())
                .containsExactly("DATA 1 16365", "DATA 1 16375");
        assertThat(client.body(1)).isEqualTo(body);
    }

    @Test
    void responseGoesOnWhenAFullSocketAcceptsMore() {
        Request request = fillSocket();
        assertThat(client.socket().bytesBeforeWritable()).isLessThan(128 << 10);
        assertThat(request.stream.isReady()).isFalse();
        client.setReading(true);
        client.exchange();
        assertThat(client.body(1)).isEqualTo(bytes(1 << 20));
        assertThat(request.events).containsExactly("end", "ready");
    }

    @Test
    void listenerIsToldOnceWhenItsStreamIsReadyAgain() {
        client.initialWindow(0);
        Request request = open(1);
        request.send(bytes(SendQueue.READY_BYTES - 1));
        assertThat(request.stream.isReady()).isTrue();
        request.send(bytes(2));
        client.window(1, 1).exchange();
        assertThat(request.stream.isReady()).isFalse();
        assertThat(request.events).isEmpty();
        client.window(1, 1).exchange();
        client.window(1, 100).exchange();
        assertThat(request.stream.isReady()).isTrue();
        assertThat(request.events).containsExactly("ready");
    }

    @Test
    void shortQueueThatWasFullIsReadyOnlyWhenItIsEmpty() {
        client.initialWindow(0);
        Request request = open(1);
        request.stream.useSmallLimit();
        request.send(bytes(SendQueue.SMALL_READY_BYTES - 1));
        assertThat(request.stream.isReady()).isTrue();
        request.send(bytes(1));
        client.window(1, SendQueue.SMALL_READY_BYTES - 1).exchange();
        assertThat(request.stream.isReady()).isFalse();
        assertThat(request.events).isEmpty();
        client.window(1, 1).exchange();
        assertThat(request.events).containsExactly("ready");
        request.send(bytes(1));
        assertThat(request.stream.isReady()).isTrue();
    }

    @Test
    void streamsOfACrowdedConnectionBufferLess() {
        for (int i = 0; i < 256; i++) {
            client.headers(2 * i + 1, post(), false);
        }
        client.initialWindow(0);
        Request late = open(513);
        Request early = requests.getFirst();
        early.send(bytes(4096));
        late.send(bytes(4096));
        assertThat(early.stream.isReady()).isTrue();
        assertThat(late.stream.isReady()).isFalse();
        client.window(513, 1).exchange();
        assertThat(late.events).containsExactly("ready");
    }

    @Test
    void windowsOpenOnlyForConsumedBytes() {
        Request request = open(1);
        assertThat(client.data(1, bytes(STREAM_BYTES), false).exchange()).isEmpty();
        request.stream.markConsumed(STREAM_BYTES / 4 - 1);
        assertThat(client.exchange()).isEmpty();
        request.stream.markConsumed(1);
        assertThat(client.exchange()).containsExactly("WINDOW 1 262144");
        request.stream.markConsumed(3 * STREAM_BYTES / 4);
        assertThat(client.exchange()).containsExactly("WINDOW 1 786432", "WINDOW 0 1048576");
    }

    @Test
    void paddingIsReturnedWithoutTheListener() {
        open(1);
        for (int i = 0; i < STREAM_BYTES / 4 / 256; i++) {
            client.data(1, new byte[1], 256, false);
        }
        assertThat(client.exchange()).containsExactly("WINDOW 1 262144");
    }

    @Test
    void bytesOfAClosedStreamReturnToTheConnectionOnce() {
        Request request = open(1);
        client.data(1, bytes(STREAM_BYTES - 1), false).exchange();
        request.stream.markConsumed(100);
        assertThat(client.reset(1).exchange()).isEmpty();
        request.stream.markConsumed(100);
        assertThat(client.data(1, bytes(1), false).exchange())
                .containsExactly("WINDOW 0 1048576", "RESET 1 STREAM_CLOSED");
    }

    /** A stream whose client reads no response and sends as much as it may. */
    private List<String> stall(int stream, boolean sendsFirst) {
        Request request = open(stream);
        List<String> frames = new ArrayList<>();
        if (sendsFirst) {
            frames.addAll(client.data(stream, new byte[STREAM_BYTES], false).exchange());
        }
        request.send(bytes(1));
        frames.addAll(client.exchange());
        if (!sendsFirst) {
            frames.addAll(client.data(stream, new byte[STREAM_BYTES], false).exchange());
        }
        return frames;
    }

    @Test
    void streamsWithUnreadResponsesLeaveTheWindowOfTheConnectionOpen() {
        client.initialWindow(0);
        for (int stream = 1; stream <= 11; stream += 2) {
            assertThat(stall(stream, stream % 4 == 1)).containsExactly("WINDOW 0 1048576");
        }
        requests.getFirst().stream.markConsumed(STREAM_BYTES);
        assertThat(client.reset(3).exchange())
                .as("nothing is returned twice")
                .containsExactly("WINDOW 1 1048576");
    }

    @Test
    void streamWithUnreadResponsesIsResetWhenThoseBeforeItHoldTooMuch() {
        client.initialWindow(0);
        for (int stream = 1; stream < 33; stream += 2) {
            assertThat(stall(stream, true)).containsExactly("WINDOW 0 1048576");
        }
        assertThat(stall(33, true)).contains("RESET 33 ENHANCE_YOUR_CALM", "WINDOW 0 1048576");
        client.reset(1);
        assertThat(stall(35, true)).containsExactly("WINDOW 0 1048576");
    }

    @Test
    void dataBeyondTheWindowOfAStreamEndsIt() {
        open(1);
        assertThat(client.data(1, bytes(STREAM_BYTES + 1), false).exchange())
                .containsExactly("RESET 1 FLOW_CONTROL_ERROR", "WINDOW 0 1048577");
    }

    @Test
    void dataBeyondTheWindowOfTheConnectionEndsIt() {
        int stream = 1;
        for (int sent = 0; sent < CONNECTION_BYTES; sent += STREAM_BYTES, stream += 2) {
            client.headers(stream, post(), false).data(stream, new byte[STREAM_BYTES], false);
        }
        assertThat(client.exchange()).isEmpty();
        assertThat(client.headers(stream, post(), false).data(stream, bytes(1), false).exchange())
                .containsExactly("GOAWAY " + stream + " FLOW_CONTROL_ERROR window is exceeded");
    }

    @ParameterizedTest
    @CsvSource({"8, 8", "9, 9", "10, 9"})
    void otherWorkGetsItsTurnAfterARoundOf128KiB(int frames, int framesInRound) {
        client.wideWindows();
        Request request = ask(1);
        Channel socket = client.socket();
        // A full socket would end the round sooner.
        socket.config().setWriteBufferHighWaterMark(1 << 20);
        request.send(bytes(frames * FRAME_BYTES));
        List<Integer> sentBefore = new ArrayList<>();
        socket.eventLoop()
                .execute(() ->
                        sentBefore.add(
                                ((FakeSocket) socket)
                                        .outboundMessages().stream()
                                                .mapToInt(part -> ((ByteBuf) part).readableBytes())
                                                .sum()));
        assertThat(client.exchange()).hasSize(frames);
        assertThat(sentBefore).containsExactly(framesInRound * (16 << 10));
    }
}
