package dev.plinth.lab.kubernetes;

import dev.plinth.walio.io.Clock;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongConsumer;

/**
 * Starts work when it is due, even if earlier work has not finished. So a server that stalls is
 * charged for every request that was due meanwhile.
 */
final class Timetable implements AutoCloseable {
    private final Clock clock;
    private final long begin;
    private final long end;
    private final ExecutorService pacers = Executors.newVirtualThreadPerTaskExecutor();
    private final ExecutorService work = Executors.newVirtualThreadPerTaskExecutor();

    Timetable(Clock clock, long seconds) {
        this.clock = clock;
        this.begin = clock.monotonicNanos();
        this.end = begin + TimeUnit.SECONDS.toNanos(seconds);
    }

    /** Repeats a task at this rate. The task receives the time in nanoseconds when it was due. */
    void every(double perSecond, LongConsumer task) {
        pacers.execute(() -> {
            long due = begin;
            for (long n = 1; due < end; n++) {
                long now = due;
                waitUntil(now);
                work.execute(() -> task.accept(now));
                due = begin + (long) (n * 1e9 / perSecond);
            }
        });
    }

    private void waitUntil(long nanos) {
        long left = nanos - clock.monotonicNanos();
        while (left > 0) {
            LockSupport.parkNanos(left);
            left = nanos - clock.monotonicNanos();
        }
    }

    /** Waits for the end of the time and of all work. */
    @Override
    public void close() {
        waitUntil(end);
        pacers.close();
        work.close();
    }
}
