package dev.plinth.server.diagnostics.latency;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;
import static org.assertj.core.api.Assertions.within;

import dev.plinth.server.diagnostics.latency.SlowCallReport.Overlap;
import dev.plinth.server.diagnostics.latency.SlowCallReport.Row;
import dev.plinth.server.testing.CapturedLog;
import dev.plinth.server.testing.TestClock;
import dev.plinth.server.timeline.Timeline;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

class SlowCallAnalyzerTest {
    private static final long MILLI = 1_000_000;

    private final Timeline line = new Timeline();
    private final CapturedLog log = new CapturedLog();
    private long now = 1000 * MILLI;
    private long index;
    private int samples;
    private int picks;
    private Consumer<Overlaps> nextSample = _ -> {};

    private final SlowCallAnalyzer record =
            new SlowCallAnalyzer(
                    line,
                    new Probes() {
                        @Override
                        public void sample(Overlaps into, long nowNanos, boolean isInBackground) {
                            samples++;
                            nextSample.accept(into);
                            nextSample = _ -> {};
                        }

                        @Override
                        public void recordGcPauseIfFrequent(Overlaps into) {
                            picks++;
                        }
                    },
                    TestClock.ofNanos(() -> now),
                    log.log());

    private long after(double millis) {
        now += (long) (millis * MILLI);
        return now;
    }

    /** Passes an entry through a leader. Returns when the call began. */
    private long write(double syncMillis, double membersMillis) {
        long start = after(0.01);
        line.appended().mark(++index, now);
        line.written().add(index, now, after(syncMillis));
        line.stored().mark(index, now);
        line.committed().mark(index, after(membersMillis));
        line.applying().mark(index, now);
        return start;
    }

    private void put(double syncMillis, double membersMillis) {
        long start = write(syncMillis, membersMillis);
        record.record(start, start, 0, now, true);
    }

    private String explain(long start) {
        return record.explain(start, start, 0, now, true);
    }

    @Test
    void followersWriteIsSplitAtItsOwnEntry() {
        long start = now;
        long proposed = after(3);
        // Another member's entry comes first.
        line.received().mark(7, after(1));
        line.written().add(7, now, after(1));
        line.committed().mark(7, now);
        line.applying().mark(7, now);
        line.received().mark(8, after(38));
        line.written().add(8, after(5), after(20));
        line.stored().mark(8, after(2));
        line.committed().mark(8, after(8));
        line.applying().mark(8, after(7));
        assertThat(record.explain(start, proposed, 0, after(15), true))
                .isEqualTo(
                        "waiting for the leader 40.0ms, writing and syncing the log 20.0ms, applying"
                                + " and responding 15.0ms, waiting for other members 8.0ms, waiting"
                                + " for apply 7.0ms, waking the log writer 5.0ms, receiving and"
                                + " checking the request 3.0ms, passing the sync on to raft 2.0ms");
    }

    @Test
    void waitForAnEarlierSyncCountsForTheLog() {
        long start = now;
        line.appended().mark(2, after(10));
        line.written().add(1, start - MILLI, after(80));
        line.committed().mark(2, now);
        line.written().add(2, now, after(10));
        line.applying().mark(1, now);
        assertThat(explain(start))
                .isEqualTo("writing and syncing the log 90.0ms, waiting for a batch 10.0ms");
    }

    @Test
    void syncIsNotBlamedForAWriteThatWasAppliedWithoutIt() {
        long start = now;
        line.written().begin(start - 500 * MILLI);
        line.received().mark(2, after(10));
        line.committed().mark(2, after(70));
        line.applying().mark(2, after(15));
        String expected =
                "waiting for other members 70.0ms, waiting for apply 15.0ms, waiting for the leader 10.0ms, applying and responding 5.0ms";
        long end = after(5);
        assertThat(explain(start)).isEqualTo(expected);
        line.written().end(2, end);
        assertThat(explain(start)).isEqualTo(expected);
    }

    @Test
    void writeThatWasSentAwayHasWaitedForTheDisk() {
        long start = now;
        line.written().begin(start - 500 * MILLI);
        assertThat(record.explain(start, start, 0, after(100), false))
                .isEqualTo("writing and syncing the log 100.0ms");
    }

    @Test
    void failedWriteIsFollowedAsFarAsItGot() {
        long start = now;
        assertThat(record.explain(start, start, 0, after(100), false))
                .isEqualTo("waiting for the leader 100.0ms");
        line.appended().mark(1, start);
        line.written().begin(start);
        assertThat(record.explain(start, start, 0, now, false))
                .isEqualTo("writing and syncing the log 100.0ms");
        line.written().end(1, start);
        line.stored().mark(1, start);
        assertThat(record.explain(start, start, 0, now, false))
                .isEqualTo("waiting for other members 100.0ms");
        line.committed().mark(1, start);
        assertThat(record.explain(start, start, 0, now, false)).isEqualTo("unexplained 100.0ms");
    }

    @Test
    void readWaitsForTheFirstRoundThatBeganAfterIt() {
        long start = now;
        line.readIndexRounds().add(1, start - 1, after(5));
        line.readIndexRounds().add(1, now, after(45));
        line.readIndexRounds().add(1, now, after(5));
        assertThat(record.explain(start, after(25), after(15), after(5), true))
                .isEqualTo(
                        "confirming the read with a majority 50.0ms, waiting for apply, memory or a"
                                + " thread to read 30.0ms, reading keys 15.0ms, sending the response"
                                + " 5.0ms");
    }

    @Test
    void callThatIsOlderThanTheTimeLineIsUnexplained() {
        long start = now;
        for (int i = 0; i < 2000; i++) {
            var _ = write(0.04, 0);
        }
        assertThat(explain(start)).isEqualTo("unexplained 100.0ms");
    }

    @Test
    void backgroundWorkIsNamedButNotBlamed() {
        line.checkpoints().begin(now);
        long start = write(100, 0);
        nextSample = into -> into.track(Activity.COMPILATION).add(300 * MILLI, 0, now);
        assertThat(explain(start))
                .isEqualTo(
                        "writing and syncing the log 100.0ms; meanwhile: checkpoint 100.0ms; around"
                                + " that time: compilation 300.0ms");
    }

    @Test
    void pauseIsTheCauseOnlyIfItIsALargePartOfTheCall() {
        long start = write(100, 0);
        nextSample = into -> into.track(Activity.COLLECTION).add(0, start, start + 20 * MILLI);
        assertThat(explain(start)).startsWith("writing").endsWith("garbage collection 20.0ms");
        long second = write(100, 0);
        nextSample = into -> into.track(Activity.COLLECTION).add(0, second, second + 60 * MILLI);
        assertThat(explain(second)).startsWith("garbage collection: writing");
    }

    @Test
    void limitAndStolenTimeAreOnlyProbable() {
        long start = write(100, 0);
        nextSample = into -> into.track(Activity.THROTTLING).add(80 * MILLI, 0, now);
        assertThat(explain(start)).startsWith("probably the CPU limit: ");
        long second = write(100, 0);
        nextSample = into -> into.track(Activity.STEAL).add(80 * MILLI, second, now);
        assertThat(explain(second)).startsWith("writing");
        line.recordTickIfLate(now - 60 * MILLI, now, 100 * MILLI);
        assertThat(explain(second)).startsWith("probably time stolen by the host: ");
    }

    @Test
    void overdueTurnShowsAStallThatAHangingDiskDoesNot() {
        record.runTurn();
        assertThat(explain(write(1200, 0))).startsWith("the member did not run: ");
        record.runTurn();
        long start = now;
        line.appended().mark(++index, now);
        line.written().begin(now);
        for (int i = 0; i < 3; i++) {
            var _ = after(1001);
            record.runTurn();
        }
        assertThat(record.explain(start, start, 0, now, false))
                .isEqualTo("writing and syncing the log 3003.0ms");
    }

    private void requireOnlyRow(long start, Cause cause, double causeMillis) {
        record.record(start, start, 0, now, true);
        assertThat(record.report(300).causes())
                .extracting(Row::cause, Row::causeMillis)
                .containsExactly(tuple(cause.text(), causeMillis));
    }

    @Test
    void stallHasItsOwnTimeAndNotThatOfTheLongestStage() {
        long start = write(52, 418);
        line.recordTickIfLate(now - 126 * MILLI, now, 100 * MILLI);
        requireOnlyRow(start, Cause.STALL, 126);
    }

    @Test
    void stolenTimeHasItsOwnTime() {
        long start = write(52, 418);
        line.recordTickIfLate(now - 126 * MILLI, now, 100 * MILLI);
        nextSample = into -> into.track(Activity.STEAL).add(200 * MILLI, start, now);
        requireOnlyRow(start, Cause.STEAL, 200);
    }

    @Test
    void limitHasItsOwnTimeUpToThatOfTheCall() {
        long start = write(50, 50);
        nextSample = into -> into.track(Activity.THROTTLING).add(300 * MILLI, 0, now);
        requireOnlyRow(start, Cause.THROTTLING, 100);
    }

    /** A second of 200 calls, two of which may be slow. */
    private void second(Runnable slowCalls) {
        long end = now + 1000 * MILLI;
        for (int i = 0; i < 198; i++) {
            put(1 + i / 200.0, 0);
        }
        slowCalls.run();
        now = end;
        record.runTurn();
    }

    @Test
    void tableHasTheCausesOfTheSlowestHundredth() {
        second(() -> {});
        for (int i = 0; i < 20; i++) {
            boolean isBothDisk = i % 2 == 0;
            second(() -> {
                line.filling().begin(now);
                put(30, 0);
                line.filling().end(0, now);
                put(isBothDisk ? 30 : 1, isBothDisk ? 0 : 9);
            });
        }
        SlowCallReport report = record.report(300);
        assertThat(report.calls()).isEqualTo(4198);
        assertThat(report.p50Millis()).isBetween(1.3, 1.5);
        Row first = report.causes().getFirst();
        assertThat(first.cause()).isEqualTo(Cause.LOG_SYNC.text());
        assertThat(first.share()).isCloseTo(0.75, within(0.03));
        assertThat(first.meanwhile())
                .extracting(SlowCallReport.Share::activity)
                .containsExactly("segment filling");
        assertThat(first.callMillis()).isEqualTo(30);
        assertThat(report.causes().getLast())
                .extracting(Row::cause, Row::callMillis, Row::causeMillis)
                .containsExactly(Cause.MEMBERS.text(), 10.0, 9.0);
        assertThat(report.overlaps())
                .extracting(
                        Overlap::activity,
                        row -> Math.round(10 * row.share()),
                        row -> Math.round(100 * row.shareOfTime()))
                .containsExactly(tuple("segment filling", 5L, 3L));
        assertThat(log.text()).isEmpty();
    }

    @Test
    void reportIsAboutItsPeriodOnly() {
        second(() -> put(500, 0));
        for (int i = 0; i < 20; i++) {
            second(() -> {
                put(0, 9);
                put(0, 9);
            });
        }
        assertThat(record.report(300).causes()).hasSize(2);
        assertThat(record.report(15).causes())
                .extracting(Row::cause)
                .containsExactly(Cause.MEMBERS.text());
        assertThat(record.report(15))
                .extracting(SlowCallReport::seconds, SlowCallReport::calls)
                .containsExactly(16L, 3200L);
        assertThat(record.report(300).longestMillis()).isBetween(400.0, 510.0);
        assertThat(record.report(15).longestMillis()).isLessThan(20);
        var _ = after(700_000);
        assertThat(record.report(600))
                .isEqualTo(new SlowCallReport(600, 0, 0, 0, 0, 0, List.of(), List.of()));
    }

    @Test
    void fewCallsAreExaminedAndABurstKeepsItsWeight() {
        second(() -> {});
        picks = 0;
        second(() -> {});
        assertThat(picks).isLessThan(30);
        long start = write(50, 0);
        for (int i = 0; i < 3000; i++) {
            record.record(start, start, 0, now, true);
        }
        start = write(0, 50);
        for (int i = 0; i < 1000; i++) {
            record.record(start, start, 0, now, true);
        }
        assertThat(picks).isLessThan(170);
        for (int i = 0; i < 400_000; i++) {
            record.record(now, now, 0, now, true);
        }
        assertThat(record.report(300).causes().getFirst().share()).isCloseTo(0.75, within(0.05));
    }

    @Test
    void idleMemberSamplesSeldomAndLogLinesShareASample() {
        for (int i = 0; i < 10; i++) {
            var _ = after(1000);
            record.runTurn();
        }
        assertThat(samples).isEqualTo(2);
        long start = write(100, 0);
        for (int i = 0; i < 10; i++) {
            var _ = explain(start);
        }
        assertThat(samples).isEqualTo(3);
    }

    @Test
    void faultIsLoggedOnceAndReachesNoCaller() {
        nextSample =
                _ -> {
                    throw new IllegalStateException("planted");
                };
        assertThat(explain(write(100, 0))).isEqualTo("unexplained");
        record.runTurn();
        assertThat(log.text()).containsOnlyOnce("cannot examine a slow call");
    }
}
