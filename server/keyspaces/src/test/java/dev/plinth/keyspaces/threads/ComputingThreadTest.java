package dev.plinth.keyspaces.threads;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.mvcc.backend.Paced;
import dev.plinth.server.testing.TestClock;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ComputingThreadTest {
    private static final long MILLI = 1_000_000;

    private long nowNanos;

    @ParameterizedTest
    @CsvSource({"0.5, 100", "1, 100", "30, 3000"})
    void workIsStretchedByTheLoad(double load, long millis) throws InterruptedException {
        Runnable work =
                () -> {
                    for (int step = 0; step < 100; step++) {
                        nowNanos += MILLI;
                        Paced.betweenSteps();
                    }
                };
        Thread thread =
                new ComputingThread(
                        work,
                        () -> load,
                        TestClock.ofNanos(() -> nowNanos),
                        nanos -> nowNanos += nanos);
        thread.start();
        thread.join();
        assertThat(nowNanos).isEqualTo(millis * MILLI);
    }
}
