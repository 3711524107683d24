package dev.plinth.nativebench;

import com.google.gson.stream.JsonWriter;
import dev.plinth.cli.ArgumentCount;
import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Console;
import dev.plinth.cli.Flag;
import dev.plinth.cli.IoAction;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.nativebench.calls.CallBench;
import dev.plinth.nativebench.calls.CallCost;
import dev.plinth.nativebench.report.IndentedJson;
import dev.plinth.report.ProgressBar;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.SystemClock;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;

/** {@code plinth disk calls}: measures system calls from Java. */
final class CallsCommand {
    private static final int EXIT_IO_ERROR = 6;

    /**
     * Converts {@code --seconds} to rounds. In a round, each way of calling runs one batch of
     * calls.
     */
    private static final int ROUNDS_PER_SECOND = 40;

    private final Console console;
    private final DiskReportFormat format;
    private final int seconds;

    private CallsCommand(Console console, ParsedFlags flags) throws CommandFailure {
        this.console = console;
        this.format = DiskReportFormat.of(flags);
        this.seconds =
                flags.count(
                        "seconds", /* min= */ 0, /* max= */ Integer.MAX_VALUE / ROUNDS_PER_SECOND);
    }

    static Command command(Console console) {
        return new Command("calls", "Measures how long system calls take from Java")
                .describe(
                        """
                        Measures how long system calls take from Java: through java.lang.foreign (FFM), JNA and
                        FileChannel, compared with a loop of machine code.

                        getppid is the cheapest call that enters the kernel. pread and pwrite copy 4 KiB between
                        memory and the page cache, without waiting for a device. All of them are short compared with
                        a commit of 100 µs; they matter for reads and for batches of small transfers.\
                        """)
                .flags(DiskReportFormat.FLAG, Flag.count("seconds", 5, "Approximate duration"))
                .arguments(ArgumentCount.exactly(0))
                .does(
                        IoAction.withErrorReporting(
                                "plinth disk calls",
                                EXIT_IO_ERROR,
                                console,
                                flags -> {
                                    CallsCommand command = new CallsCommand(console, flags);
                                    command.print(command.measure());
                                }));
    }

    private List<CallCost> measure() throws IOException {
        ProgressBar.Style style =
                format == DiskReportFormat.TEXT && console.isErrorTerminal()
                        ? ProgressBar.Style.BAR
                        : ProgressBar.Style.SILENT;
        Path directory = Files.createTempDirectory("plinth-disk-calls");
        Clock clock = new SystemClock();
        try (ProgressBar bar = new ProgressBar(console::errorText, clock::monotonicNanos, style)) {
            int rounds = Math.max(1, seconds) * ROUNDS_PER_SECOND;
            CallBench bench = new CallBench(directory.resolve("blocks"), rounds, /* seed= */ 1);
            return bench.run((done, all) -> bar.update((double) done / all, () -> "measuring"));
        } finally {
            Files.delete(directory);
        }
    }

    private void print(List<CallCost> costs) {
        switch (format) {
            case TEXT -> console.print(text(costs));
            case JSON -> console.println(IndentedJson.of(json -> write(costs, json)));
        }
    }

    private static String text(List<CallCost> costs) {
        StringBuilder text = new StringBuilder();
        String operation = "";
        for (CallCost cost : costs) {
            if (!cost.operation().equals(operation)) {
                operation = cost.operation();
                text.append("%n%-30s %10s %10s%n".formatted(operation, "median", "best batch"));
            }
            text.append(
                    String.format(
                            Locale.ROOT,
                            "  %-28s %7.0f ns %7.0f ns  %s%n",
                            cost.label(),
                            cost.medianNanos(),
                            cost.bestNanos(),
                            cost.remark()));
        }
        return text.toString();
    }

    private static void write(List<CallCost> costs, JsonWriter json) throws IOException {
        json.beginArray();
        for (CallCost cost : costs) {
            json.beginObject();
            json.name("operation").value(cost.operation());
            json.name("way").value(cost.label());
            json.name("medianNanos").value(IndentedJson.rounded(cost.medianNanos()));
            json.name("bestNanos").value(IndentedJson.rounded(cost.bestNanos()));
            json.endObject();
        }
        json.endArray();
    }
}
