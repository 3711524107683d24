package dev.plinth.server.http2;

import static java.time.Duration.ofHours;
import static java.time.Duration.ofMillis;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

final class PingPolicyTest extends OpenConnection {
    private static final Duration PAUSE = ofSeconds(5);
    private static final Duration SILENCE = ofSeconds(60);
    private static final Duration RESPONSE = ofSeconds(20);
    private static final ConnectionSettings COUNTING =
            new ConnectionSettings(10, PAUSE.toNanos(), 0, 0);
    private static final ConnectionSettings ASKING =
            new ConnectionSettings(10, 0, SILENCE.toNanos(), RESPONSE.toNanos());

    private List<String> pingAfter(Duration pause) {
        client.after(pause);
        return client.ping(false, 7).exchange();
    }

    private void assertPingsAreAnswered(int count, Duration pause) {
        for (int i = 0; i < count; i++) {
            assertThat(pingAfter(pause)).containsExactly("PING ACK 7");
        }
    }

    @Test
    void thirdEarlyPingEndsTheConnectionWithoutCancellingItsStreams() {
        reconnect(COUNTING);
        open(1);
        assertPingsAreAnswered(10, PAUSE);
        assertPingsAreAnswered(2, PAUSE.minusNanos(1));
        assertThat(pingAfter(PAUSE.minusNanos(1)))
                .containsExactly("GOAWAY 1 ENHANCE_YOUR_CALM too_many_pings");
        assertThat(client.socket().isOpen()).isFalse();
    }

    @Test
    void clientWithoutStreamsMayPingEveryTwoHours() {
        reconnect(COUNTING);
        assertPingsAreAnswered(5, ofHours(2));
        assertPingsAreAnswered(2, ofHours(1));
        assertThat(pingAfter(ofHours(1)))
                .containsExactly("GOAWAY 0 ENHANCE_YOUR_CALM too_many_pings");
    }

    @Test
    void eachPartOfAResponseAllowsPingsAgain() {
        reconnect(COUNTING);
        Request request = open(1);
        for (int i = 0; i < 10; i++) {
            request.send(bytes(1));
            assertPingsAreAnswered(3, Duration.ZERO);
        }
    }

    @Test
    void anyRateIsAllowedWithoutAPause() {
        assertPingsAreAnswered(10, Duration.ZERO);
    }

    @Test
    void silentClientIsPingedAndThenCutOff() {
        reconnect(ASKING);
        open(1);
        assertThat(client.after(SILENCE.minusNanos(1))).isEmpty();
        assertThat(client.after(Duration.ofNanos(1))).containsExactly("PING 0");
        assertThat(client.after(RESPONSE)).isEmpty();
        assertThat(client.socket().isOpen()).isFalse();
    }

    @Test
    void anyFrameCountsAsAnAnswerAndPutsOffTheNextPing() {
        reconnect(ASKING);
        assertThat(client.after(SILENCE)).containsExactly("PING 0");
        client.window(0, 1).exchange();
        assertThat(client.after(RESPONSE)).isEmpty();
        client.window(0, 1).exchange();
        assertThat(client.after(SILENCE.minus(RESPONSE))).isEmpty();
        assertThat(client.after(RESPONSE)).containsExactly("PING 0");
    }

    @Test
    void serverWaitsAtLeastASecondBeforeItPings() {
        reconnect(new ConnectionSettings(10, 0, 1, RESPONSE.toNanos()));
        assertThat(client.after(ofMillis(999))).isEmpty();
        assertThat(client.after(ofMillis(1))).containsExactly("PING 0");
    }
}
