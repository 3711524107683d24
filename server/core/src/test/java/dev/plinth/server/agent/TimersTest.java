package dev.plinth.server.agent;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.testing.TestClock;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class TimersTest {
    @Test
    void aFinishedTaskNoLongerWakesTheThread() {
        AtomicLong now = new AtomicLong();
        Timers timers = new Timers(TestClock.ofNanos(now::get));
        timers.repeatUntil(10, () -> now.get() >= 10);
        timers.every(100, () -> {});
        assertThat(timers.doWork()).isEqualTo(2);
        assertThat(timers.idleNanosMax()).isEqualTo(10);
        now.set(10);
        assertThat(timers.doWork()).isEqualTo(1);
        assertThat(timers.idleNanosMax()).isEqualTo(90);
    }

    @Test
    void quiescenceEndsWithActivityOrAtItsLimit() {
        AtomicLong now = new AtomicLong();
        AtomicLong limit = new AtomicLong(Long.MAX_VALUE);
        AtomicInteger wakes = new AtomicInteger();
        Timers timers = new Timers(TestClock.ofNanos(now::get));
        timers.every(Timers.STEP_NANOS / 3, () -> {});
        timers.addSleepLimit(limit::get);
        timers.quiesceWhenIdle(Timers.AWAKE_NANOS / Timers.STEP_NANOS, wakes::incrementAndGet);
        timers.doWork();
        assertThat(timers.idleNanosMax()).isEqualTo(Timers.STEP_NANOS);

        now.set(Timers.AWAKE_NANOS);
        timers.doWork();
        assertThat(timers.idleNanosMax()).isEqualTo(Timers.QUIESCENT_INTERVAL_NANOS);
        limit.set(3 * Timers.STEP_NANOS);
        assertThat(timers.idleNanosMax()).isEqualTo(3 * Timers.STEP_NANOS);
        limit.set(0);
        assertThat(timers.idleNanosMax()).isEqualTo(Timers.STEP_NANOS);

        limit.set(Long.MAX_VALUE);
        timers.noteActivity();
        timers.noteActivity();
        assertThat(wakes).hasValue(1);
        timers.doWork();
        assertThat(timers.idleNanosMax()).isEqualTo(Timers.STEP_NANOS);
    }

    @Test
    void storesThatBecomeIdleTogetherTidyUpAtDifferentTimes() {
        long loadEndNanos = 2 * Timers.QUIESCENT_INTERVAL_NANOS - Timers.STEP_NANOS;
        Set<Long> times = new HashSet<>();
        for (long store = 1; store <= 20; store++) {
            AtomicLong now = new AtomicLong();
            List<Long> runs = new ArrayList<>();
            Timers timers = new Timers(TestClock.ofNanos(now::get));
            timers.every(Timers.STEP_NANOS, () -> {});
            timers.every(Timers.QUIESCENT_INTERVAL_NANOS, () -> runs.add(now.get()));
            timers.quiesceWhenIdle(store, () -> {});
            for (;
                    now.get() < 4 * Timers.QUIESCENT_INTERVAL_NANOS;
                    now.addAndGet(timers.idleNanosMax())) {
                if (now.get() < loadEndNanos) {
                    timers.noteActivity();
                }
                timers.doWork();
            }
            assertThat(runs).hasSize(5);
            runs.stream().skip(1).forEach(time -> assertThat(times.add(time)).isTrue());
        }
    }

    @Test
    void activityRunsAnAwaitedTaskAtOnce() {
        AtomicInteger turns = new AtomicInteger();
        Timers timers = new Timers(TestClock.STOPPED);
        timers.repeatUntil(10, () -> turns.incrementAndGet() == 2);
        timers.quiesceWhenIdle(0, () -> {});
        timers.doWork();
        timers.noteActivity();
        assertThat(timers.idleNanosMax()).isZero();
        timers.doWork();
        assertThat(turns).hasValue(2);
    }
}
