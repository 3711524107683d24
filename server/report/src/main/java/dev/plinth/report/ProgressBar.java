package dev.plinth.report;

import java.util.Locale;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * Shows the progress of long work: a bar on a terminal, redrawn at most ten times per second;
 * otherwise a line every ten seconds, or nothing. Not thread-safe.
 */
public final class ProgressBar implements AutoCloseable {
    private static final int CELLS = 30;
    private static final long REDRAW_NANOS = 100_000_000;
    private static final long LINE_NANOS = 10_000_000_000L;
    private static final String ERASE_LINE = "\r\u001b[K";

    /** How to show the progress. */
    public enum Style {
        /** For a terminal. */
        BAR,
        /** For a log. */
        LINES,
        /** Shows nothing. */
        SILENT
    }

    private final Consumer<String> out;
    private final LongSupplier nanoClock;
    private final Style style;
    private final long startNanos;

    /** The earliest time at which the progress is shown again. */
    private long nextNanos;

    private boolean drawn;

    /**
     * Creates a bar, which is not shown before the first report.
     *
     * @param out receives the text and writes it at once
     */
    public ProgressBar(Consumer<String> out, LongSupplier nanoClock, Style style) {
        this.out = out;
        this.nanoClock = nanoClock;
        this.style = style;
        this.startNanos = nanoClock.getAsLong();
        this.nextNanos = startNanos;
    }

    /**
     * Reports the progress. Cheap enough to be called for each item.
     *
     * @param doneShare 0 to 1
     * @param what describes the current step
     */
    public void update(double doneShare, Supplier<String> what) {
        if (style == Style.SILENT) {
            return;
        }
        long now = nanoClock.getAsLong();
        if (now - nextNanos < 0) {
            return;
        }
        nextNanos = now + (style == Style.BAR ? REDRAW_NANOS : LINE_NANOS);
        double share = Math.clamp(doneShare, 0, 1);
        String figures =
                String.format(
                        Locale.ROOT,
                        "%3.0f%%  %s  %s",
                        share * 100,
                        remaining(share, now - startNanos),
                        what.get());
        if (style == Style.BAR) {
            int full = (int) Math.round(share * CELLS);
            out.accept(ERASE_LINE + "█".repeat(full) + "░".repeat(CELLS - full) + " " + figures);
            drawn = true;
        } else {
            out.accept(figures.strip() + "\n");
        }
    }

    private static String remaining(double doneShare, long elapsedNanos) {
        if (doneShare < 0.01) {
            return "    -- left";
        }
        long seconds = Math.round(elapsedNanos / 1e9 * (1 - doneShare) / doneShare);
        return String.format(Locale.ROOT, "%2d:%02d left", seconds / 60, seconds % 60);
    }

    /** Erases the bar. */
    @Override
    public void close() {
        if (drawn) {
            out.accept(ERASE_LINE);
        }
    }
}
