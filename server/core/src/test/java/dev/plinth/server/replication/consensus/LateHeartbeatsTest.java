package dev.plinth.server.replication.consensus;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.replication.leadership.LateHeartbeats;
import dev.plinth.server.testing.CapturedLog;
import org.junit.jupiter.api.Test;

class LateHeartbeatsTest {
    private static final long INTERVAL = 100_000_000L;

    private final CapturedLog log = new CapturedLog();
    private int late;
    private final LateHeartbeats heartbeats = new LateHeartbeats(INTERVAL, () -> late++, log.log());

    @Test
    void delayOnPurposeExcusesOneHeartbeat() {
        heartbeats.recordSent(2, 0);
        heartbeats.allowDelay(4 * INTERVAL);
        heartbeats.recordSent(2, 6 * INTERVAL);
        assertThat(late).isZero();
        heartbeats.recordSent(2, 9 * INTERVAL);
        assertThat(late).isOne();
    }

    @Test
    void heartbeatsAreLateAfterMoreThanTwoIntervals() {
        heartbeats.recordSent(2, 0);
        heartbeats.recordSent(2, 2 * INTERVAL);
        assertThat(late).isZero();
        heartbeats.recordSent(2, 4 * INTERVAL + 1);
        assertThat(late).isEqualTo(1);
        assertThat(log.text())
                .contains("leader failed to send out heartbeat on time")
                .contains("\"to\":\"2\"")
                .contains("\"exceeded-duration\":\"1ns\"");
    }

    @Test
    void timeIsTrackedPerMemberAndRestartsWithEachLeadership() {
        heartbeats.recordSent(2, 0);
        heartbeats.recordSent(3, 5 * INTERVAL);
        assertThat(late).isZero();
        heartbeats.reset();
        heartbeats.recordSent(2, 10 * INTERVAL);
        assertThat(late).isZero();
        heartbeats.recordSent(3, 20 * INTERVAL);
        heartbeats.recordSent(2, 20 * INTERVAL);
        assertThat(late).isEqualTo(1);
    }
}
