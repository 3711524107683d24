package dev.plinth.tools.backup;

import dev.plinth.cli.Console;
import dev.plinth.walio.io.Clock;
import java.util.concurrent.TimeUnit;

/**
 * Prints the progress of reading a backup as one line every ten seconds. Unlike a progress bar,
 * this also works in a log file, and if several backups are read at once. Not thread-safe.
 */
public final class ProgressLines {
    private static final long LINE_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final Console console;
    private final Clock clock;
    private final String title;
    private long lastLineNanos;

    public ProgressLines(Console console, Clock clock, String title) {
        this.console = console;
        this.clock = clock;
        this.title = title;
        this.lastLineNanos = clock.monotonicNanos();
    }

    public void update(long done, long total) {
        if (clock.monotonicNanos() - lastLineNanos >= LINE_INTERVAL_NANOS) {
            lastLineNanos = clock.monotonicNanos();
            console.error(title + ": read " + done + " of " + total + " objects");
        }
    }
}
