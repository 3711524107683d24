package dev.plinth.nativebench.measure;

import dev.plinth.walio.check.StorageInspector;
import dev.plinth.walio.check.StorageReport;
import dev.plinth.walio.check.SystemView;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Random;
import java.util.function.ToDoubleBiFunction;
import org.HdrHistogram.Histogram;

/**
 * Runs the measurement of {@code plinth disk bench}: how long durable writes take with each write
 * method ({@link WritePath}) under each load ({@link DiskLoad}). A {@link Cell} has the results of
 * one method under one load.
 *
 * <p>For each load, all write methods take turns in slices of about 40 ms, in a random order that
 * changes each round, until the load's share of the time is over. Disturbances from outside last
 * longer than a slice, so they affect all methods equally. Compare methods only within a load, and
 * never across runs. After a slice without syncs there is an unmeasured sync, so that its data does
 * not slow down the next slice.
 *
 * <p>Use an object for one run, from one thread.
 */
public final class Bench {
    private static final long SLICE_NANOS = 40_000_000;
    private static final int WARM_UP_ROUNDS = 1;

    /**
     * The loads that the disk's grade depends on (4 KiB, one writer) get this many times as much
     * time as the others, because their high percentiles matter.
     */
    private static final int GRADED_LOAD_WEIGHT = 3;

    /**
     * Alignment of the buffer: a multiple of everything that direct writes are known to require.
     */
    private static final int ALIGNMENT = 64 << 10;

    private static final int TRIAL_BYTES = 4096;

    /** Receives frequent progress reports, on the thread of the benchmark. */
    public interface Listener {
        /**
         * Reports the progress.
         *
         * @param doneShare 0 to 1
         * @param what description of the current step
         */
        void progress(double doneShare, String what);
    }

    private final Disk disk;
    private final Clock clock;
    private final SystemView system;
    private final Listener listener;
    private final BenchOptions options;
    private final Map<WritePath, WriteCursor> cursors = new EnumMap<>(WritePath.class);
    private final Map<WritePath, String> unavailable = new EnumMap<>(WritePath.class);

    /** The latencies of the current slice. */
    private final Histogram sliceLatency = Cell.newHistogram();

    private long startNanos;

    public Bench(
            Disk disk, Clock clock, SystemView system, Listener listener, BenchOptions options) {
        this.disk = disk;
        this.clock = clock;
        this.system = system;
        this.listener = listener;
        this.options = options;
    }

    /**
     * Runs the measurement. It removes its files at the end, even after an error.
     *
     * @param workDirectory new directory to create below the directory in the options
     * @param secondWriterDirectory new directory for the second writer, which disturbs the measured
     *     writes; may be equal to {@code workDirectory}
     * @param machine describes the processors and the JVM, for the report
     */
    public BenchResult run(Path workDirectory, Path secondWriterDirectory, String machine)
            throws IOException {
        StorageReport storage = new StorageInspector(system).inspect(options.directory());
        requireSpace(storage.facts().space().availableBytes());
        long wallMillis = clock.wallMillis();
        listener.progress(/* doneShare= */ 0, "preparing files");
        try (BenchFiles files = new BenchFiles(disk, workDirectory, options.fileBytes());
                Arena arena = Arena.ofShared();
                WriterTeam team = new WriterTeam(clock, Collections.max(options.depths()))) {
            files.create(clock);
            if (!secondWriterDirectory.equals(workDirectory)) {
                disk.createDirectory(secondWriterDirectory, Disk.OWNER_DIRECTORY);
            }
            MemorySegment payload = arena.allocate(DiskLoad.SIZE_MAX, ALIGNMENT);
            Noise.fill(payload, options.seed());
            Optional<ProcessorTime> before = ProcessorTime.now(system);
            List<Cell> cells = measureAll(files, secondWriterDirectory, payload, team);
            Optional<ProcessorTime> after = ProcessorTime.now(system);
            return new BenchResult(
                    wallMillis,
                    machine,
                    options,
                    storage,
                    files.whyNoDirectWrites() == null ? files.directAlignmentBytes() : 0,
                    files.zeroFillBytesPerSecond(),
                    cpuShare(before, after, ProcessorTime::busyShareSince),
                    cpuShare(before, after, ProcessorTime::stolenShareSince),
                    cells,
                    unavailable);
        } finally {
            if (!secondWriterDirectory.equals(workDirectory)) {
                BenchFiles.remove(disk, secondWriterDirectory);
            }
        }
    }

    /**
     * Applies {@code share} to the later and the earlier reading. Returns 0 if either is missing.
     */
    private static double cpuShare(
            Optional<ProcessorTime> before,
            Optional<ProcessorTime> after,
            ToDoubleBiFunction<ProcessorTime, ProcessorTime> share) {
        return before.isPresent() && after.isPresent()
                ? share.applyAsDouble(after.get(), before.get())
                : 0;
    }

    /** Removes the directory of a run, if it still exists. */
    public static void removeWorkDirectory(Disk disk, Path workDirectory) throws IOException {
        BenchFiles.remove(disk, workDirectory);
    }

    private void requireSpace(long availableBytes) throws IOException {
        if (availableBytes < options.bytesNeeded()) {
            throw new IOException(
                    "the benchmark needs "
                            + (options.bytesNeeded() >> 20)
                            + " MiB in "
                            + options.directory()
                            + ", "
                            + (availableBytes >> 20)
                            + " MiB are free");
        }
    }

    private List<Cell> measureAll(
            BenchFiles files, Path secondWriterDirectory, MemorySegment payload, WriterTeam team)
            throws IOException {
        prepareMethods(files, payload);
        List<DiskLoad> loads = options.loads();
        int totalWeight = loads.stream().mapToInt(Bench::weight).sum();
        long nanosPerWeight = options.seconds() * 1_000_000_000L / totalWeight;
        startNanos = clock.monotonicNanos();
        List<Cell> cells = new ArrayList<>();
        try (NativeWriter nativeWriter = nativeWriter(files, payload)) {
            int weightDone = 0;
            for (DiskLoad load : loads) {
                try (InterferingWriter _ =
                        new InterferingWriter(
                                disk,
                                clock,
                                secondWriterDirectory,
                                options.fileBytes(),
                                load.interference())) {
                    LoadRun loadRun = new LoadRun(load, files, payload, team, nativeWriter);
                    double startProgress = (double) weightDone / totalWeight;
                    double endProgress = (double) (weightDone + weight(load)) / totalWeight;
                    cells.addAll(
                            loadRun.run(nanosPerWeight * weight(load), startProgress, endProgress));
                }
                weightDone += weight(load);
            }
        }
        return cells;
    }

    private static int weight(DiskLoad load) {
        return load.depth() == 1 && load.sizeBytes() == 4096 ? GRADED_LOAD_WEIGHT : 1;
    }

    /**
     * Creates the cursor of each method, and tries one write with it. Methods that do not work here
     * go into {@link #unavailable}, with the reason.
     */
    private void prepareMethods(BenchFiles files, MemorySegment payload) {
        for (WritePath method : options.writePaths()) {
            cursors.put(method, new WriteCursor(method.fileKind(), files.fileBytes()));
            if (method.isDirect() && files.whyNoDirectWrites() != null) {
                unavailable.put(method, "O_DIRECT refused: " + files.whyNoDirectWrites());
            } else if (method == WritePath.NATIVE_LOOP) {
                if (!NativeLoop.isSupported()) {
                    unavailable.put(method, "only available on x86-64");
                }
            } else {
                try {
                    int length = Math.max(TRIAL_BYTES, files.directAlignmentBytes());
                    writer(method, files).write(payload.asSlice(0, length), /* position= */ 0);
                    files.reset(method.fileKind());
                } catch (IOException e) {
                    unavailable.put(method, String.valueOf(e.getMessage()));
                }
            }
        }
    }

    private WriteCursor cursor(WritePath method) {
        return Objects.requireNonNull(cursors.get(method));
    }

    private TimedWriter writer(WritePath method, BenchFiles files) {
        return new TimedWriter(clock, method, files.file(method.fileKind()), cursor(method));
    }

    /**
     * A native loop that writes the direct file, or a disabled one if it is not available or not
     * selected.
     */
    private NativeWriter nativeWriter(BenchFiles files, MemorySegment payload) {
        boolean wanted =
                options.writePaths().contains(WritePath.NATIVE_LOOP)
                        && !unavailable.containsKey(WritePath.NATIVE_LOOP);
        return new NativeWriter(wanted ? files.directPath() : null, payload, files.fileBytes());
    }

    /** Measures all methods under one load. */
    private final class LoadRun {
        private final DiskLoad load;
        private final BenchFiles files;
        private final MemorySegment payload;
        private final WriterTeam team;
        private final NativeWriter nativeWriter;
        private final Map<WritePath, Cell> cells = new EnumMap<>(WritePath.class);

        LoadRun(
                DiskLoad load,
                BenchFiles files,
                MemorySegment payload,
                WriterTeam team,
                NativeWriter nativeWriter) {
            this.load = load;
            this.files = files;
            this.payload = payload.asSlice(0, load.sizeBytes());
            this.team = team;
            this.nativeWriter = nativeWriter;
        }

        /**
         * Measures until the time is over.
         *
         * @param startProgress progress of the whole run at the start, from 0 to 1
         * @param endProgress progress of the whole run at the end
         */
        List<Cell> run(long budgetNanos, double startProgress, double endProgress)
                throws IOException {
            List<WritePath> order = new ArrayList<>();
            for (WritePath method : options.writePaths()) {
                if (isMeasurable(method)) {
                    order.add(method);
                    cells.put(method, new Cell(method, load));
                    resetFile(method);
                }
            }
            if (order.isEmpty()) {
                return List.of();
            }
            Random random = new Random(options.seed());
            long begin = clock.monotonicNanos();
            long end = begin;
            // At least one round is measured, however short the time is.
            for (int round = 0; end - begin < budgetNanos || round <= WARM_UP_ROUNDS; round++) {
                Collections.shuffle(order, random);
                for (WritePath method : order) {
                    runSlice(method, /* isMeasured= */ round >= WARM_UP_ROUNDS);
                    end = clock.monotonicNanos();
                    double share = Math.min(1.0, (double) (end - begin) / budgetNanos);
                    listener.progress(
                            startProgress + (endProgress - startProgress) * share, load.title());
                }
            }
            return List.copyOf(cells.values());
        }

        private boolean isMeasurable(WritePath method) {
            if (unavailable.containsKey(method)) {
                return false;
            }
            int alignment = files.directAlignmentBytes();
            if (method.isDirect() && alignment > 0 && load.sizeBytes() % alignment != 0) {
                return false;
            }
            return method != WritePath.NATIVE_LOOP || load.depth() == 1;
        }

        private void runSlice(WritePath method, boolean isMeasured) throws IOException {
            sliceLatency.reset();
            if (cursor(method).needsReset(load.sizeBytes())) {
                resetFile(method);
            }
            long start = clock.monotonicNanos();
            long elapsedNanos =
                    method == WritePath.NATIVE_LOOP
                            ? nativeWriter.run(load.sizeBytes(), SLICE_NANOS, clock, sliceLatency)
                            : writeFromJava(method);
            if (!method.isDurable()) {
                files.file(method.fileKind()).fdatasync();
            }
            if (isMeasured) {
                Objects.requireNonNull(cells.get(method))
                        .addSlice(start - startNanos, elapsedNanos, sliceLatency);
            }
        }

        /**
         * Starts again at the beginning of the file, with its blocks in the state that the method
         * needs.
         */
        private void resetFile(WritePath method) throws IOException {
            files.reset(method.fileKind());
            cursor(method).restart();
        }

        /** Writes for one slice, and returns how many nanoseconds that took. */
        private long writeFromJava(WritePath method) throws IOException {
            TimedWriter writer = writer(method, files);
            if (load.depth() > 1) {
                return team.run(writer, load.depth(), payload, SLICE_NANOS, sliceLatency);
            }
            long start = clock.monotonicNanos();
            return writer.writeUntil(payload, start + SLICE_NANOS, sliceLatency) - start;
        }
    }
}
