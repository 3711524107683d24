package dev.plinth.server.timeline;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class SlowSyncsTest {
    private static final long MILLI = 1_000_000;
    private static final long SECOND = 1000 * MILLI;

    private final SlowSyncs syncs = new SlowSyncs();

    @Test
    void briefStopsAddUpAmongManyFastSyncsAndAreForgottenAfterAMinute() {
        for (long second = 0; second < 90 * SECOND; second += SECOND) {
            syncs.record(second, second + 300 * MILLI);
            for (long at = second + 300 * MILLI; at < second + SECOND; at += MILLI) {
                syncs.record(at, at + MILLI);
            }
        }
        assertThat(syncs.share(90 * SECOND)).isEqualTo(0.3);
        assertThat(syncs.share(150 * SECOND)).isZero();
    }

    @Test
    void stopThatManyLogsSeeCountsOnce() {
        for (int i = 0; i < 3000; i++) {
            SlowSyncs keyspace = new SlowSyncs();
            keyspace.alsoCountIn(syncs);
            keyspace.record(i, 6 * SECOND + i);
        }
        assertThat(syncs.share(60 * SECOND)).isEqualTo(0.1);
    }
}
