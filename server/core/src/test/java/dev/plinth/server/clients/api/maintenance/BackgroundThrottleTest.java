package dev.plinth.server.clients.api.maintenance;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.testing.TestClock;
import org.junit.jupiter.api.Test;

class BackgroundThrottleTest {
    private long index;
    private long nanos;
    private int pauses;
    private final BackgroundThrottle transfer =
            new BackgroundThrottle(() -> index, TestClock.ofNanos(() -> nanos), _ -> pauses++);

    private void send(int bursts) throws InterruptedException {
        for (int i = 0; i < 4 * bursts; i++) {
            transfer.afterSending(BackgroundThrottle.BURST_BYTES / 4);
        }
    }

    @Test
    void stepsPauseOnlyWhileClientsWriteAndTheCallerHasTime() {
        Runnable stepped = transfer.betweenSteps(400);
        stepped.run();
        assertThat(pauses).isZero();
        index++;
        nanos = 99;
        stepped.run();
        assertThat(pauses).isOne();
        nanos = 100;
        stepped.run();
        assertThat(pauses).isOne();
    }

    @Test
    void transferPausesOnlyWhileClientsWrite() throws InterruptedException {
        send(10);
        assertThat(pauses).isZero();
        index++;
        send(10);
        assertThat(pauses).isEqualTo(10);
        nanos += BackgroundThrottle.BUSY_NANOS;
        send(10);
        assertThat(pauses).isEqualTo(10);
    }
}
