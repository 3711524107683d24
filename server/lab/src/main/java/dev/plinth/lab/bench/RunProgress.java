package dev.plinth.lab.bench;

import dev.plinth.cli.Console;
import dev.plinth.tools.load.LoadRun;
import dev.plinth.tools.text.WorkProgress;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/** Waits until a benchmark's calls are finished, and shows a progress bar on a terminal. */
record RunProgress(Console console) implements LoadRun.ProgressDisplay {
    private static final long REDRAW_MILLIS = 100;

    @Override
    public void await(CountDownLatch latch, LongSupplier done, long total)
            throws InterruptedException {
        if (!console.isErrorTerminal()) {
            latch.await();
            return;
        }
        try (WorkProgress bar = WorkProgress.ofItems(console, "bench")) {
            while (!latch.await(REDRAW_MILLIS, TimeUnit.MILLISECONDS)) {
                bar.update(done.getAsLong(), total);
            }
        }
    }
}
