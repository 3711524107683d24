package dev.plinth.nativebench;

import dev.plinth.cli.ArgumentCount;
import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Console;
import dev.plinth.cli.Flag;
import dev.plinth.cli.IoAction;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.nativebench.measure.Bench;
import dev.plinth.nativebench.measure.BenchOptions;
import dev.plinth.nativebench.measure.BenchResult;
import dev.plinth.nativebench.measure.DiskLoad;
import dev.plinth.nativebench.measure.Interference;
import dev.plinth.nativebench.measure.WritePath;
import dev.plinth.nativebench.report.BenchJson;
import dev.plinth.nativebench.report.BenchText;
import dev.plinth.nativebench.report.HtmlReport;
import dev.plinth.nativebench.report.StorageText;
import dev.plinth.nativebench.report.Verdict;
import dev.plinth.report.ProgressBar;
import dev.plinth.walio.check.LinuxSystemView;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.SystemClock;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * {@code plinth disk bench}: measures durable writes, grades the disk, and prints a report. The
 * grade determines the exit code.
 */
final class DiskBenchCommand {
    private static final int EXIT_IO_ERROR = 6;
    private static final int MEBI = 1 << 20;

    private final Console console;
    private final DiskReportFormat format;
    private final @Nullable Path htmlFile;
    private final BenchOptions options;
    private final Disk disk = new LinuxDisk();
    private final Clock clock = new SystemClock();

    private DiskBenchCommand(Console console, ParsedFlags flags) throws CommandFailure {
        this.console = console;
        this.format = DiskReportFormat.of(flags);
        this.htmlFile = flags.path("html");
        this.options = options(flags);
    }

    static Command command(Console console) {
        return new Command("bench [PATH]", "Measures durable writes and grades the disk")
                .describe(
                        """
                        Measures how long durable writes take in a directory, with several methods, and grades the
                        disk for a cluster's log.

                        PATH is the directory for the log. Default: the working directory.

                        All methods take turns in slices of 40 ms, so you can compare figures within a run, but not
                        between runs. The command writes about 450 MB to new files, and removes them at the end.
                        High percentiles need more time than the default: p99.99 takes 10,000 writes per method and
                        load.

                        Methods (--path): direct-dsync (Plinth's), direct-fdatasync, buffered-dsync,
                        buffered-fdatasync (its fallbacks), fallocate (etcd's), append (what the usual fio recipe
                        measures), native-loop (direct-dsync from machine code, x86-64 only), no-sync (not durable:
                        the minimum for the device).

                        What a second writer does at the same time (--interfere): none; database: 16 random pages +
                        fdatasync every 5 ms; append: 64 KiB + fdatasync every 5 ms; fill: fills a segment with zeros.

                        Exit codes:
                          0  excellent or good
                          1  acceptable
                          2  slow or unusable, or wrong usage
                          3  unsafe: the storage check found an error, or flushes seem to be ignored
                          6  the measurement failed

                        Examples:
                          plinth disk bench /var/lib/plinth
                          plinth disk bench /var/lib/plinth --seconds 300 --html report.html
                          plinth disk bench /wal --neighbour /data --interfere none,database
                          plinth disk bench . --size 4096 --depth 1 --interfere none -w json\
                        """)
                .flags(
                        DiskReportFormat.FLAG,
                        Flag.text(
                                "neighbour",
                                "",
                                "Directory for the second writer, to test separate devices; default is PATH"),
                        Flag.count("seconds", 60, "Time for the whole matrix"),
                        Flag.counts(
                                "size", "4096,16384,65536", "Bytes per write, multiples of 512"),
                        Flag.counts("depth", "1,8", "Numbers of concurrent writers to the file"),
                        Flag.texts("interfere", "none,database", "Kinds of second writer"),
                        Flag.texts("path", allMethodLabels(), "Write methods"),
                        Flag.count("file-size", 64, "Size of each file in MB"),
                        Flag.number("seed", 1, "Seed for the order of slices"),
                        Flag.text("html", "", "Also write a report with charts to this file"))
                .arguments(new ArgumentCount(0, 1))
                .does(
                        IoAction.withErrorReporting(
                                "plinth disk bench",
                                EXIT_IO_ERROR,
                                console,
                                flags -> new DiskBenchCommand(console, flags).run()));
    }

    private static String allMethodLabels() {
        return Arrays.stream(WritePath.values())
                .map(WritePath::label)
                .collect(Collectors.joining(","));
    }

    private static BenchOptions options(ParsedFlags flags) throws CommandFailure {
        Path directory = Path.of(flags.arguments().isEmpty() ? "." : flags.arguments().getFirst());
        int fileMibMin = Math.toIntExact(BenchOptions.FILE_BYTES_MIN / MEBI);
        int fileMibMax = Math.toIntExact(BenchOptions.FILE_BYTES_MAX / MEBI);
        BenchOptions options =
                new BenchOptions(
                        directory,
                        Objects.requireNonNullElse(flags.path("neighbour"), directory),
                        flags.count("seconds", /* min= */ 1),
                        flags.counts("size", /* min= */ 1, DiskLoad.SIZE_MAX),
                        flags.counts("depth", /* min= */ 1, DiskLoad.DEPTH_MAX),
                        flags.choices("interfere", Interference.values(), Interference::label),
                        flags.choices("path", WritePath.values(), WritePath::label),
                        (long) flags.count("file-size", fileMibMin, fileMibMax) * MEBI,
                        flags.number("seed"));
        try {
            // Called only to validate: it throws if a size is not a multiple of 512.
            options.loads();
        } catch (IllegalArgumentException e) {
            throw new CommandFailure("--size: " + e.getMessage());
        }
        return options;
    }

    private void run() throws IOException, ToolFailure {
        BenchResult result = measure();
        Verdict verdict = Verdict.of(result);
        print(result, verdict);
        if (verdict.grade().exitCode() != 0) {
            throw ToolFailure.silent(verdict.grade().exitCode());
        }
    }

    private BenchResult measure() throws IOException {
        ProgressBar.Style style =
                format == DiskReportFormat.JSON
                        ? ProgressBar.Style.SILENT
                        : console.isErrorTerminal()
                                ? ProgressBar.Style.BAR
                                : ProgressBar.Style.LINES;
        String name = "plinth-disk-bench-" + ProcessHandle.current().pid();
        Path workDirectory = options.directory().resolve(name);
        Path neighbourWorkDirectory = options.neighbourDirectory().resolve(name);
        Thread cleanUpHook = new Thread(() -> remove(workDirectory, neighbourWorkDirectory));
        Runtime.getRuntime().addShutdownHook(cleanUpHook);
        try (ProgressBar bar = new ProgressBar(console::errorText, clock::monotonicNanos, style)) {
            Bench bench =
                    new Bench(
                            disk,
                            clock,
                            new LinuxSystemView(disk),
                            (doneShare, what) -> bar.update(doneShare, () -> what),
                            options);
            return bench.run(workDirectory, neighbourWorkDirectory, describeMachine());
        } finally {
            Runtime.getRuntime().removeShutdownHook(cleanUpHook);
            remove(workDirectory, neighbourWorkDirectory);
        }
    }

    /**
     * Removes both work directories with their files. The shutdown hook runs this after Ctrl-C too.
     */
    private void remove(Path workDirectory, Path neighbourWorkDirectory) {
        for (Path directory : List.of(workDirectory, neighbourWorkDirectory)) {
            try {
                Bench.removeWorkDirectory(disk, directory);
            } catch (IOException e) {
                console.error("plinth disk bench: left behind: " + e.getMessage());
            }
        }
    }

    private static String describeMachine() {
        return Runtime.getRuntime().availableProcessors()
                + " processors "
                + System.getProperty("os.arch")
                + ", Java "
                + Runtime.version();
    }

    /** Prints the result, and writes the HTML report if {@code --html} asks for one. */
    private void print(BenchResult result, Verdict verdict) throws IOException {
        switch (format) {
            case TEXT -> {
                console.print(StorageText.text(result.storage()));
                console.print(BenchText.of(result, verdict));
            }
            case JSON -> console.println(BenchJson.of(result, verdict));
        }
        console.flush();
        if (htmlFile != null) {
            Path unfinished = htmlFile.resolveSibling(htmlFile.getFileName() + ".part");
            Files.writeString(unfinished, HtmlReport.of(result, verdict));
            Files.move(unfinished, htmlFile, StandardCopyOption.REPLACE_EXISTING);
        }
    }
}
