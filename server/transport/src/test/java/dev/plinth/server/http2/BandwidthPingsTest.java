package dev.plinth.server.http2;

import static dev.plinth.server.http2.BandwidthPings.CONTENT;
import static dev.plinth.server.http2.BandwidthPings.PAUSE_BYTES;
import static dev.plinth.server.http2.BandwidthPings.PAUSE_NANOS;
import static java.time.Duration.ofNanos;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

final class BandwidthPingsTest extends OpenConnection {
    private static final String RESPONSE = "PING ACK " + CONTENT;

    private List<String> measure() {
        return client.ping(false, CONTENT).exchange();
    }

    @BeforeEach
    void firstPingDoesNotWait() {
        client.wideWindows().exchange();
        assertThat(measure()).containsExactly(RESPONSE);
    }

    @Test
    void nextPingWaitsForTheEndOfThePause() {
        assertThat(measure()).isEmpty();
        assertThat(client.after(ofNanos(PAUSE_NANOS - 1))).isEmpty();
        assertThat(client.after(ofNanos(1))).containsExactly(RESPONSE);
    }

    @Test
    void pingAfterAPauseDoesNotWait() {
        client.after(ofNanos(PAUSE_NANOS));
        assertThat(measure()).containsExactly(RESPONSE);
    }

    @Test
    void dataEndsThePauseAndTheResponseComesOnce() {
        Request request = ask(1);
        assertThat(measure()).isEmpty();
        request.send(bytes(PAUSE_BYTES - 1));
        assertThat(client.exchange()).doesNotContain(RESPONSE);
        request.send(bytes(1));
        assertThat(client.exchange()).containsExactly("DATA 1 1", RESPONSE);
        assertThat(client.after(ofNanos(PAUSE_NANOS))).isEmpty();
    }

    @Test
    void pingDuringALongResponseDoesNotWait() {
        ask(1).send(bytes(PAUSE_BYTES));
        client.exchange();
        assertThat(measure()).containsExactly(RESPONSE);
    }

    @Test
    void otherPingsNeverWaitAndEachPingGetsAResponse() {
        assertThat(measure()).isEmpty();
        assertThat(client.ping(false, 0).exchange()).containsExactly("PING ACK 0");
        assertThat(measure()).containsExactly(RESPONSE);
        assertThat(client.after(ofNanos(PAUSE_NANOS))).containsExactly(RESPONSE);
    }
}
