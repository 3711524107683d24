package dev.plinth.server.http2;

import static dev.plinth.server.http2.FloodGuard.UNREAD_CONTROL_FRAMES_MAX;
import static dev.plinth.server.http2.FloodGuard.USELESS_FRAMES_MAX;
import static org.assertj.core.api.Assertions.assertThat;

import io.netty.handler.codec.http2.Http2Error;
import io.netty.handler.codec.http2.Http2FrameTypes;
import io.netty.handler.codec.http2.Http2Settings;
import java.time.Duration;
import java.util.List;
import java.util.function.IntConsumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

final class FloodGuardTest extends OpenConnection {
    /** The client's first settings count too. */
    private static final int ALLOWED = USELESS_FRAMES_MAX - 1;

    private static final Duration SECOND = Duration.ofSeconds(1);

    private List<String> send(int count, IntConsumer frame) {
        IntStream.range(0, count).forEach(frame);
        return client.exchange();
    }

    private static void assertNoFlood(List<String> frames) {
        assertThat(frames).noneMatch(frame -> frame.startsWith("GOAWAY"));
    }

    private static void assertFlood(List<String> frames) {
        assertThat(frames.getLast()).matches("GOAWAY \\d+ ENHANCE_YOUR_CALM too_many_frames");
    }

    private void assertAllowsOnly(int count, IntConsumer frame) {
        assertNoFlood(send(count, frame));
        assertFlood(send(1, _ -> frame.accept(count)));
    }

    private List<String> readAll() {
        client.setReading(true);
        return client.exchange();
    }

    @Test
    void moreSettingsThanAllowedCloseTheConnection() {
        assertAllowsOnly(ALLOWED, _ -> client.settings(new Http2Settings()));
        assertThat(client.ping(false, 1).headers(1, post(), true).exchange()).isEmpty();
        assertThat(requests).isEmpty();
        assertThat(client.socket().isOpen()).isTrue();
        client.after(SECOND);
        assertThat(client.socket().isOpen()).isFalse();
    }

    @Test
    void serverStopsReadingAFloodThatGoesOn() {
        assertAllowsOnly(ALLOWED, _ -> client.settings(new Http2Settings()));
        client.raw(new byte[(int) FloodGuard.DISCARDED_BYTES_MAX / 2]).exchange();
        assertThat(client.socket().config().isAutoRead()).isTrue();
        client.raw(new byte[(int) FloodGuard.DISCARDED_BYTES_MAX / 2]).exchange();
        assertThat(client.socket().config().isAutoRead()).isFalse();
    }

    @Test
    void framesMayExceedTheLimitIfTheyComeSlowly() {
        for (int i = 0; i < 5; i++) {
            assertNoFlood(send(ALLOWED, _ -> client.settings(new Http2Settings())));
            client.after(SECOND);
        }
    }

    @Test
    void emptyDataCounts() {
        open(1);
        assertAllowsOnly(ALLOWED, _ -> client.data(1, new byte[0], false));
    }

    @Test
    void emptyContinuationsCount() {
        client.frame(Http2FrameTypes.HEADERS, 0, 1, new byte[0]);
        assertAllowsOnly(
                ALLOWED, _ -> client.frame(Http2FrameTypes.CONTINUATION, 0, 1, new byte[0]));
    }

    @Test
    void streamsBeyondTheLimitCount() {
        reconnect(new ConnectionSettings(1, 0, 0, 0));
        open(1);
        assertAllowsOnly(ALLOWED, i -> client.headers(3 + 2 * i, post(), true));
    }

    @Test
    void violationsCountTenTimes() {
        assertAllowsOnly(
                ALLOWED / FloodGuard.VIOLATION_WEIGHT,
                i -> client.headers(1 + 2 * i, post().add("te", "gzip"), true));
    }

    @Test
    void framesAfterTheLastAllowedOneAreNotHandled() {
        IntStream.rangeClosed(0, ALLOWED).forEach(_ -> client.settings(new Http2Settings()));
        assertFlood(client.headers(1, post(), true).exchange());
        assertThat(requests).isEmpty();
    }

    @Test
    void requestsDataCancellationsAndPingsDoNotCount() {
        assertNoFlood(
                send(
                        2 * USELESS_FRAMES_MAX,
                        i ->
                                client.headers(1 + 2 * i, post(), false)
                                        .data(1 + 2 * i, new byte[1], false)
                                        .reset(1 + 2 * i)
                                        .ping(false, i)));
    }

    @Test
    void pingsOfAClientThatDoesNotReadCloseTheConnection() {
        fillSocket();
        send(UNREAD_CONTROL_FRAMES_MAX + 1, i -> client.ping(false, i));
        assertFlood(readAll());
    }

    /** The main store's connections have no meter, so they must hold little by themselves. */
    @Test
    void unreadAnswersShareBuffersAndArriveLater() {
        fillSocket();
        long before = client.heldBytes();
        for (int i = 0; i < 2000; i++) {
            client.ping(false, i).exchange();
        }
        assertThat(client.heldBytes() - before).isLessThan(64 << 10);
        assertThat(readAll()).filteredOn(frame -> frame.startsWith("PING")).hasSize(2000);
    }

    /** A client can make the server reset a stream, for example with a short deadline. */
    @Test
    void resetsThatAClientDoesNotReadCloseTheConnection() {
        fillSocket();
        send(UNREAD_CONTROL_FRAMES_MAX + 1, i -> client.headers(3 + 2 * i, post(), true));
        requests.stream().skip(1).forEach(request -> request.stream.reset(Http2Error.CANCEL));
        client.window(0, 1).exchange();
        assertFlood(readAll());
    }

    @Test
    void answersThatASlowClientHasReadNoLongerCount() {
        Request request = fillSocket();
        send(UNREAD_CONTROL_FRAMES_MAX, i -> client.ping(false, i));
        assertNoFlood(readAll());
        client.setReading(false);
        request.send(bytes(1 << 20));
        send(1, i -> client.ping(false, i));
        assertNoFlood(readAll());
    }
}
