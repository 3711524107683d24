package dev.plinth.lab.counts;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Counts the waits of a thread of this process. */
class ContextSwitchesTest {
    private static final int WAITS = 50;

    @Test
    void keepsTheWaitsOfAThreadThatBeganAndEndedMeanwhile() throws InterruptedException {
        ContextSwitches switches = new ContextSwitches(List.of(ProcessHandle.current().pid()));
        try (switches) {
            Runnable waits =
                    () -> {
                        try {
                            for (int i = 0; i < WAITS; i++) {
                                TimeUnit.MILLISECONDS.sleep(1);
                            }
                        } catch (InterruptedException e) {
                            throw new AssertionError(e);
                        }
                        switches.read();
                    };
            Thread.ofPlatform().name("waiter-7").start(waits).join();
        }
        // A wait whose time is over before it begins is no switch, and the JVM adds some.
        assertThat(switches.voluntary().bySite().get("waiter")).isBetween(WAITS / 2.0, WAITS * 4.0);
        assertThat(switches.all().total()).isGreaterThanOrEqualTo(switches.voluntary().total());
    }
}
