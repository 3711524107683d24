package dev.plinth.tools.text;

import dev.plinth.cli.Console;
import dev.plinth.report.ProgressBar;
import java.util.Locale;

/**
 * Shows a command's progress and speed as a bar on the error stream, if that stream is a terminal.
 */
public final class WorkProgress implements AutoCloseable {
    private static final double MIB = 1 << 20;

    private final ProgressBar bar;
    private final String title;
    private final double unitSize;
    private final String unitName;
    private final long startNanos = System.nanoTime();

    private WorkProgress(Console console, String title, double unitSize, String unitName) {
        this.bar =
                new ProgressBar(
                        console::errorText,
                        System::nanoTime,
                        console.isErrorTerminal()
                                ? ProgressBar.Style.BAR
                                : ProgressBar.Style.SILENT);
        this.title = title;
        this.unitSize = unitSize;
        this.unitName = unitName;
    }

    public static WorkProgress ofBytes(Console console, String title) {
        return new WorkProgress(console, title, MIB, "MiB/s");
    }

    /** Creates a bar for work that is counted in items, such as keys. */
    public static WorkProgress ofItems(Console console, String title) {
        return new WorkProgress(console, title, /* unitSize= */ 1, "/s");
    }

    public void update(long done, long total) {
        bar.update(total == 0 ? 1 : (double) done / total, () -> speedText(done));
    }

    private String speedText(long done) {
        double seconds = Math.max(1e-3, (System.nanoTime() - startNanos) / 1e9);
        return String.format(Locale.ROOT, "%s %.1f %s", title, done / seconds / unitSize, unitName);
    }

    @Override
    public void close() {
        bar.close();
    }
}
