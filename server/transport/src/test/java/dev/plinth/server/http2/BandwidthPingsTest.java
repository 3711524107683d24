package dev.plinth.server.http2;

import static dev.plinth.server.http2.BandwidthPings.ANSWER_AFTER_BYTES;
import static dev.plinth.server.http2.BandwidthPings.ANSWER_AFTER_NANOS;
import static dev.plinth.server.http2.BandwidthPings.PAYLOAD;
import static java.time.Duration.ofNanos;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

final class BandwidthPingsTest extends OpenConnection {
    private static final String RESPONSE = "PING ACK " + PAYLOAD;

    private List<String> measure() {
        return client.ping(false, PAYLOAD).exchange();
    }

    @BeforeEach
    void firstPingDoesNotWait() {
        client.wideWindows().exchange();
        assertThat(measure()).containsExactly(RESPONSE);
    }

    @Test
    void nextPingWaitsForTheEndOfThePause() {
        assertThat(measure()).isEmpty();
        assertThat(client.after(ofNanos(ANSWER_AFTER_NANOS - 1))).isEmpty();
        assertThat(client.after(ofNanos(1))).containsExactly(RESPONSE);
    }

    @Test
    void pingAfterAPauseDoesNotWait() {
        client.after(ofNanos(ANSWER_AFTER_NANOS));
        assertThat(measure()).containsExactly(RESPONSE);
    }

    @Test
    void dataEndsThePauseAndTheResponseComesOnce() {
        Request request = ask(1);
        assertThat(measure()).isEmpty();
        request.send(bytes(ANSWER_AFTER_BYTES - 1));
        assertThat(client.exchange()).doesNotContain(RESPONSE);
        request.send(bytes(1));
        assertThat(client.exchange()).containsExactly("DATA 1 1", RESPONSE);
        assertThat(client.after(ofNanos(ANSWER_AFTER_NANOS))).isEmpty();
    }

    @Test
    void pingDuringALongResponseDoesNotWait() {
        ask(1).send(bytes(ANSWER_AFTER_BYTES));
        client.exchange();
        assertThat(measure()).containsExactly(RESPONSE);
    }

    @Test
    void otherPingsNeverWaitAndEachPingGetsAResponse() {
        assertThat(measure()).isEmpty();
        assertThat(client.ping(false, 0).exchange()).containsExactly("PING ACK 0");
        assertThat(measure()).containsExactly(RESPONSE);
        assertThat(client.after(ofNanos(ANSWER_AFTER_NANOS))).containsExactly(RESPONSE);
    }
}
