package dev.plinth.bolt;

import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Flag;
import dev.plinth.cli.FlagType;
import dev.plinth.cli.GoNumbers;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.options.Durability;
import dev.plinth.pagestore.options.Options;
import dev.plinth.text.GoDuration;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.atomic.LongAdder;

/**
 * {@code plinth bolt bench}: runs the same synthetic load as bbolt's command. Profiles are Java
 * Flight Recorder files; each of the three flags that name a profile file gets the same recording.
 */
final class BoltBenchCommand extends BoltCommand {
    private static final Set<String> WRITE_MODES = Set.of("seq", "rnd", "seq-nest", "rnd-nest");
    private static final long NANOS_PER_SECOND = 1_000_000_000L;

    BoltBenchCommand(BoltContext context) {
        // Each flag has a name, a default and a help text. Most help texts are empty, as in bbolt.
        super(
                context,
                new Command("bench", "run synthetic benchmark against bbolt")
                        .flags(
                                Flag.number("batch-size", 0, ""),
                                Flag.text("blockprofile", "", ""),
                                Flag.number("count", 1000, ""),
                                Flag.text("cpuprofile", "", ""),
                                new Flag(
                                        "fill-percent",
                                        /* shorthand= */ "",
                                        FlagType.FLOAT,
                                        "0.5",
                                        /* usage= */ "",
                                        /* isRequired= */ false),
                                Flag.bool("gobench-output", ""),
                                Flag.number(
                                        "initial-mmap-size",
                                        0,
                                        "Set initial mmap size in bytes for database file."),
                                Flag.number("key-size", 8, ""),
                                Flag.text("memprofile", "", ""),
                                Flag.bool("no-sync", ""),
                                Flag.number("page-size", 4096, "Set page size in bytes."),
                                Flag.text("path", "", ""),
                                Flag.text("profile-mode", "rw", ""),
                                Flag.text("read-mode", "seq", ""),
                                Flag.number("value-size", 32, ""),
                                Flag.bool("work", ""),
                                Flag.text("write-mode", "seq", "")));
    }

    @Override
    void execute() throws CommandFailure {
        long operations = flags().number("count");
        long batch = flags().number("batch-size");
        if (batch > 0 && operations % batch != 0) {
            throw new CommandFailure(
                    "the number of iterations must be divisible by the batch size");
        }
        if (!WRITE_MODES.contains(flags().text("write-mode"))) {
            throw new CommandFailure(
                    "the write mode should be one of seq, rnd, seq-nest, or rnd-nest");
        }
        BoltBenchmark.Load load =
                new BoltBenchmark.Load(
                        flags().text("write-mode"),
                        flags().text("read-mode"),
                        operations,
                        batch <= 0 ? operations : batch,
                        requireAtLeast("--key-size", flags().number("key-size"), Integer.BYTES),
                        requireAtLeast("--value-size", flags().number("value-size"), /* min= */ 0),
                        GoNumbers.parseFloat(flags().text("fill-percent")));
        Path path = flags().text("path").isEmpty() ? temporaryFile() : path(flags().text("path"));
        // Keep a file that existed before. bbolt removes it, even if it was the user's database.
        boolean keepsFile = flags().isOn("work") || Files.exists(path);
        if (flags().isOn("work")) {
            context().err().println("work: " + path);
        }
        try (BenchProfile profile =
                new BenchProfile(
                        flags().text("profile-mode"),
                        this::path,
                        flags().text("cpuprofile"),
                        flags().text("memprofile"),
                        flags().text("blockprofile"))) {
            measure(path, load, profile);
        } finally {
            if (!keepsFile) {
                remove(path);
            }
        }
    }

    private static int requireAtLeast(String flag, long value, int min) throws CommandFailure {
        if (value < min || value > Integer.MAX_VALUE) {
            throw new CommandFailure(flag + " must be at least " + min + ", but got " + value);
        }
        return (int) value;
    }

    private Path temporaryFile() {
        return context()
                .tempDirectory()
                .resolve("bolt-bench-" + Long.toUnsignedString(context().random().nextLong()));
    }

    private void remove(Path path) throws CommandFailure {
        try {
            if (disk().exists(path)) {
                disk().unlink(path);
            }
        } catch (IOException e) {
            throw new CommandFailure(String.valueOf(e.getMessage()));
        }
    }

    private void measure(Path path, BoltBenchmark.Load load, BenchProfile profile)
            throws CommandFailure {
        Options options =
                options()
                        .withInitialMapBytes(Math.max(0, flags().number("initial-mmap-size")))
                        .withDurability(
                                flags().isOn("no-sync")
                                        ? Durability.NEVER
                                        : Durability.EVERY_COMMIT)
                        .withLockWait(context().lockWait());
        BoltBenchmark benchmark = new BoltBenchmark(context(), load);
        try (Database database = Database.open(disk(), path, options)) {
            context().err().println("starting write benchmark.");
            profile.beforeWrites();
            Result writes = timed(benchmark.completedWrites(), () -> benchmark.write(database));
            profile.afterWrites();
            context().err().println("starting read benchmark.");
            profile.beforeReads();
            Result reads = timed(benchmark.completedReads(), () -> benchmark.read(database));
            profile.afterReads();
            print(writes, reads);
        }
    }

    private Options options() throws CommandFailure {
        try {
            return Options.defaults().withPageSize((int) flags().number("page-size"));
        } catch (IllegalArgumentException e) {
            throw new CommandFailure(String.valueOf(e.getMessage()));
        }
    }

    private record Result(long operations, long nanos) {
        long nanosEach() {
            return operations == 0 ? 0 : nanos / operations;
        }

        long perSecond() {
            return nanosEach() == 0 ? 0 : NANOS_PER_SECOND / nanosEach();
        }
    }

    private Result timed(LongAdder completed, SurgeryCommand.Operation operation)
            throws CommandFailure {
        try (BenchProgress _ = new BenchProgress(context().err(), context().clock(), completed)) {
            long start = context().clock().monotonicNanos();
            operation.run();
            return new Result(completed.sum(), context().clock().monotonicNanos() - start);
        }
    }

    private void print(Result writes, Result reads) {
        if (flags().isOn("gobench-output")) {
            printGoBench("BenchmarkWrite", writes);
            printGoBench("BenchmarkRead ", reads);
        } else {
            print("# Write", writes);
            print("# Read", reads);
        }
        out().println();
    }

    private void print(String name, Result result) {
        out().printf(
                        Locale.ROOT,
                        "%s\t%d(ops)\t%s\t(%s/op)\t(%d op/sec)%n",
                        name,
                        result.operations,
                        GoDuration.format(result.nanos),
                        GoDuration.format(result.nanosEach()),
                        result.perSecond());
    }

    private void printGoBench(String name, Result result) {
        double nanosPerOperation =
                result.operations == 0 ? 0 : (double) result.nanos / result.operations;
        // Go's benchmarks print fewer decimals the longer one operation takes.
        String format =
                nanosPerOperation >= 999.95 || nanosPerOperation == 0
                        ? "%10.0f"
                        : nanosPerOperation >= 99.995
                                ? "%12.1f"
                                : nanosPerOperation >= 9.9995 ? "%13.2f" : "%14.3f";
        String number = String.format(Locale.ROOT, format, nanosPerOperation);
        out().printf(Locale.ROOT, "%s\t%8d\t%s ns/op%n", name, result.operations, number);
    }
}
