package dev.plinth.server.replication.peer;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.replication.consensus.CommitTimes;
import org.junit.jupiter.api.Test;

/** Sends over a made-up link, on which commits become slow above some rate. */
class SnapshotPaceTest {
    private static final int MEBI = 1 << 20;
    private static final long SECOND = 1_000_000_000;
    private static final int LINK_RATE = 1000;

    private final CommitTimes commits = new CommitTimes();
    private SnapshotPace pace = new SnapshotPace(32L * MEBI, commits, 0);
    private long nowNanos;

    /** Sends for a minute, and returns the mean rate. All rates are in MiB/s. */
    private long rate(long spareRate, long commitNanos) {
        long sent = 0;
        for (long end = nowNanos + 60 * SECOND; nowNanos < end; sent++) {
            long nanos =
                    Math.max(SECOND / LINK_RATE, pace.nextSendNanos(MEBI, nowNanos) - nowNanos);
            nowNanos += nanos;
            if (commitNanos > 0) {
                commits.appended(1, 0);
                commits.committed(SECOND / nanos > spareRate ? 5 * commitNanos : commitNanos);
            }
        }
        return sent / 60;
    }

    @Test
    void takesTheWholeLinkIfNobodyWrites() {
        assertThat(rate(0, 0)).isGreaterThan(850);
    }

    @Test
    void followsWhatClientsLeave() {
        assertThat(rate(400, 1000)).isBetween(300L, 400L);
        assertThat(rate(100, 1000)).isBetween(80L, 110L);
        assertThat(rate(33, 1000)).isBetween(32L, 40L);
    }

    @Test
    void recoversWhenCommitsAreSlowForAnotherReason() {
        assertThat(rate(400, 1000)).isGreaterThan(300);
        assertThat(rate(400, 4000)).isLessThan(150);
        assertThat(rate(400, 4000)).isGreaterThan(250);
    }

    @Test
    void keepsAFixedLimit() {
        pace = new SnapshotPace(50L * MEBI, null, 0);
        assertThat(rate(400, 1000)).isEqualTo(50);
        pace = new SnapshotPace(0, null, nowNanos);
        assertThat(rate(400, 1000)).isEqualTo(LINK_RATE);
    }
}
