package dev.plinth.lab.bench;

import dev.plinth.tools.text.Console;
import dev.plinth.tools.text.WorkProgress;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/** Waits for a run to finish, and shows a progress bar on a terminal. */
final class Waiting {
    private static final long REDRAW_MILLIS = 100;

    private final Console console;

    Waiting(Console console) {
        this.console = console;
    }

    /**
     * Returns when the latch is at zero. Until then, the bar shows how much of the total is done.
     */
    void await(CountDownLatch latch, LongSupplier done, long total) throws InterruptedException {
        if (!console.isErrorTerminal()) {
            latch.await();
            return;
        }
        try (WorkProgress bar = WorkProgress.counting(console, "bench")) {
            while (!latch.await(REDRAW_MILLIS, TimeUnit.MILLISECONDS)) {
                bar.update(done.getAsLong(), total);
            }
        }
    }
}
