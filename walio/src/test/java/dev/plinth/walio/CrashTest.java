package dev.plinth.walio;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.fail;

import dev.plinth.walio.peers.Sizes;
import org.junit.jupiter.api.Test;

/**
 * Power losses at random moments of random histories, on a disk that keeps an arbitrary subset of
 * the unsynced writes. After each one, the log must open, contain everything acknowledged, and end
 * at a record boundary.
 *
 * <p>{@code -Dplinth.crashes=300000} runs a long campaign, {@code -Dplinth.crash.seed=N} repeats a
 * single run. With Maven: {@code mvn test -pl walio -Dtest=CrashTest
 * -Dtest.args=-Dplinth.crashes=300000}.
 */
class CrashTest {
    private static final int CRASHES_DEFAULT = Sizes.of(600, 1_000);

    @Test
    void acknowledgedRecordsSurviveAndNoneIsPartial() {
        Long single = Long.getLong("plinth.crash.seed");
        if (single != null) {
            new CrashRun(single).run();
            return;
        }
        int wanted = Integer.getInteger("plinth.crashes", CRASHES_DEFAULT);
        int crashes = 0;
        int failedSyncs = 0;
        int cuts = 0;
        int recovered = 0;
        for (long seed = 0; crashes < wanted; seed++) {
            CrashRun run = new CrashRun(seed);
            try {
                run.run();
            } catch (RuntimeException | AssertionError e) {
                fail("repeat with -Dplinth.crash.seed=" + seed, e);
            }
            crashes += run.crashes();
            failedSyncs += run.failedSyncs();
            cuts += run.cuts();
            recovered += run.unacknowledgedRecordsFound();
        }
        // Make sure that the runs really covered these cases.
        assertThat(failedSyncs).isGreaterThan(wanted / 20);
        assertThat(cuts).isGreaterThan(wanted / 10);
        assertThat(recovered).isGreaterThan(wanted / 10);
    }

    @Test
    void soDoThoseOfALogThatGrowsAndShrinks() {
        int wanted = Integer.getInteger("plinth.crashes", CRASHES_DEFAULT) / 2;
        int crashes = 0;
        int shrinks = 0;
        for (long seed = 0; crashes < wanted; seed++) {
            CrashRun run = new CrashRun(seed, /* isElastic= */ true);
            try {
                run.run();
            } catch (RuntimeException | AssertionError e) {
                fail("elastic log, seed " + seed, e);
            }
            crashes += run.crashes();
            shrinks += run.shrinks();
        }
        assertThat(shrinks).isGreaterThan(wanted / 10);
    }
}
