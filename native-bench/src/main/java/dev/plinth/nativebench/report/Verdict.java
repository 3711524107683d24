package dev.plinth.nativebench.report;

import dev.plinth.nativebench.measure.BenchResult;
import dev.plinth.nativebench.measure.Cell;
import dev.plinth.nativebench.measure.DiskLoad;
import dev.plinth.nativebench.measure.Interference;
import dev.plinth.nativebench.measure.WritePath;
import dev.plinth.walio.check.BlockDevice;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/**
 * The conclusion of {@code plinth disk bench}: how well a disk suits a member's log. {@link #of}
 * derives it from the storage check and the measured {@link Cell}s. A cell has the latencies of one
 * write method ({@link WritePath}) under one load.
 *
 * @param gradedCell figures of the write method that Plinth would use here; empty if none was
 *     measured
 * @param reason the figures that determined the grade, and a recommendation
 * @param advice other conclusions from the figures
 */
public record Verdict(Grade grade, Optional<Cell> gradedCell, String reason, List<String> advice) {
    /** No device with a volatile cache can write and flush faster than this. */
    private static final long PLAUSIBLE_FLUSH_NANOS_MIN = 20_000;

    /**
     * The durable write methods, in the order of preference. The verdict uses the first one that
     * was measured.
     */
    private static final List<WritePath> PREFERRED =
            List.of(
                    WritePath.DIRECT_DSYNC,
                    WritePath.DIRECT_FDATASYNC,
                    WritePath.BUFFERED_DSYNC,
                    WritePath.BUFFERED_FDATASYNC,
                    WritePath.FALLOCATE);

    public Verdict {
        advice = List.copyOf(advice);
    }

    public static Verdict of(BenchResult result) {
        DiskLoad baseLoad = result.baseLoad();
        Optional<Cell> gradedCell =
                PREFERRED.stream()
                        .flatMap(path -> result.cell(path, baseLoad).stream())
                        .findFirst();
        if (gradedCell.isEmpty()) {
            return new Verdict(
                    Grade.UNUSABLE, gradedCell, "no durable write method was measured", List.of());
        }
        Cell cell = gradedCell.get();
        Optional<Cell> withSecondWriter = withSecondWriter(result, cell, Interference.DATABASE);
        Grade grade = grade(result, cell, withSecondWriter);
        return new Verdict(
                grade,
                gradedCell,
                reason(grade, cell, withSecondWriter),
                new Adviser(result, baseLoad, cell).collect());
    }

    /**
     * The figures of the same method and load while a second writer disturbed the disk, if that was
     * measured.
     */
    private static Optional<Cell> withSecondWriter(
            BenchResult result, Cell cell, Interference kind) {
        DiskLoad load = cell.load();
        return result.cell(cell.writePath(), new DiskLoad(load.sizeBytes(), load.depth(), kind));
    }

    private static Grade grade(BenchResult result, Cell cell, Optional<Cell> withSecondWriter) {
        // The storage check found an error. With --strict-storage, a member does not start.
        if (result.storage().isRefusedWhenStrict()) {
            return Grade.UNSAFE;
        }
        boolean volatileCache =
                result.storage().facts().writeCache() == BlockDevice.WriteCache.VOLATILE;
        if (volatileCache && cell.percentileNanos(50) < PLAUSIBLE_FLUSH_NANOS_MIN) {
            return Grade.SUSPICIOUS;
        }
        long p99 = cell.percentileNanos(99);
        // If there was no second writer, use the figure without one.
        long p99WithSecondWriter = withSecondWriter.map(b -> b.percentileNanos(99)).orElse(p99);
        for (Grade grade : Grade.values()) {
            if (grade.isMetBy(cell.percentileNanos(50), p99, p99WithSecondWriter)) {
                return grade;
            }
        }
        return Grade.UNUSABLE;
    }

    private static String reason(Grade grade, Cell cell, Optional<Cell> withSecondWriter) {
        String figures =
                "A %s commit takes %s (median) and %s (99th percentile) with %s"
                        .formatted(
                                Units.bytes(cell.load().sizeBytes()),
                                Units.time(cell.percentileNanos(50)),
                                Units.time(cell.percentileNanos(99)),
                                cell.writePath().label());
        String secondWriterFigure =
                withSecondWriter
                        .map(secondWriterCell ->
                                ", %s (99th) with a second writer"
                                        .formatted(
                                                Units.time(secondWriterCell.percentileNanos(99))))
                        .orElse("");
        return figures + secondWriterFigure + ". " + grade.recommendation();
    }

    /** Derives advice from the figures. */
    private static final class Adviser {
        private static final long WRITES_MIN = 1_000;

        private final BenchResult result;
        private final DiskLoad baseLoad;
        private final Cell gradedCell;
        private final List<String> hints = new ArrayList<>();

        Adviser(BenchResult result, DiskLoad baseLoad, Cell gradedCell) {
            this.result = result;
            this.baseLoad = baseLoad;
            this.gradedCell = gradedCell;
        }

        List<String> collect() {
            adviseOnUnreliableRun();
            adviseOnZeroFill();
            adviseOnLowerBounds();
            adviseOnEtcdMethod();
            adviseOnSecondWriters();
            adviseOnTailLatency();
            adviseOnUnavailableMethods();
            return hints;
        }

        private void adviseOnUnreliableRun() {
            if (result.processorsBusyShare() > 0.5) {
                hints.add(
                        String.format(
                                Locale.ROOT,
                                "Other programs, or other virtual machines on the same host, kept the"
                                        + " processors %.0f %% busy during the run, so the figures include"
                                        + " waiting for a processor. Repeat the run on a quiet"
                                        + " machine before you judge the disk.",
                                result.processorsBusyShare() * 100));
            }
            if (gradedCell.count() < WRITES_MIN) {
                hints.add(
                        String.format(
                                Locale.ROOT,
                                "Only %,d writes for the verdict: use more --seconds.",
                                gradedCell.count()));
            }
        }

        /** The median latency of a write method, divided by that of the graded one. */
        private Optional<Double> medianRatio(WritePath path) {
            return result.cell(path, baseLoad)
                    .map(cell ->
                            (double) cell.percentileNanos(50) / gradedCell.percentileNanos(50));
        }

        /** Compares the graded method with writes to a file that is allocated but not zeroed. */
        private void adviseOnZeroFill() {
            medianRatio(WritePath.FALLOCATE)
                    .ifPresent(ratio -> {
                        if (ratio > 1.2) {
                            hints.add(
                                    String.format(
                                            Locale.ROOT,
                                            "Filling segments with zeros in advance helps: a write to"
                                                    + " blocks that are only allocated takes"
                                                    + " %.2f times as long.",
                                            ratio));
                        } else if (ratio < 1.05) {
                            hints.add(
                                    "Filling segments with zeros in advance gains nothing here (copy on write,"
                                            + " thin provisioning, or a device that detects"
                                            + " zeros).");
                        }
                    });
        }

        /** Compares the graded method with writes without a sync, and with writes without Java. */
        private void adviseOnLowerBounds() {
            result.cell(WritePath.NO_SYNC, baseLoad)
                    .ifPresent(cell -> {
                        double share =
                                (double) cell.percentileNanos(50) / gradedCell.percentileNanos(50);
                        boolean volatileCache =
                                result.storage().facts().writeCache()
                                        == BlockDevice.WriteCache.VOLATILE;
                        if (share > 0.9 && volatileCache) {
                            hints.add(
                                    ("A durable write costs no more than one without a"
                                            + " sync, though the device reports a volatile"
                                            + " cache: either the device has power-loss"
                                            + " protection, or something ignores flushes."));
                        }
                    });
            medianRatio(WritePath.NATIVE_LOOP)
                    .ifPresent(ratio ->
                            hints.add(
                                    String.format(
                                            Locale.ROOT,
                                            "The same writes from a loop of machine code take %.2f"
                                                    + " times as long. Faster Java code could"
                                                    + " not save more than the difference.",
                                            ratio)));
        }

        private void adviseOnEtcdMethod() {
            result.cell(WritePath.FALLOCATE, baseLoad)
                    .ifPresent(cell ->
                            hints.add(
                                    ("etcd's write method has a 99th percentile of %s"
                                                    + " here; etcd asks for less than 10"
                                                    + " ms.")
                                            .formatted(Units.time(cell.percentileNanos(99)))));
        }

        private void adviseOnSecondWriters() {
            for (Interference kind : Interference.values()) {
                Optional<Cell> withSecondWriter =
                        kind == Interference.NONE
                                ? Optional.empty()
                                : Verdict.withSecondWriter(result, gradedCell, kind);
                withSecondWriter.ifPresent(cell -> {
                    double ratio =
                            (double) cell.percentileNanos(99) / gradedCell.percentileNanos(99);
                    if (ratio > 3) {
                        hints.add(
                                String.format(
                                        Locale.ROOT,
                                        "The second writer (%s) makes the 99th percentile %.1f"
                                                + " times as high: put the log on its own"
                                                + " device.",
                                        kind.label(),
                                        ratio));
                    }
                });
            }
        }

        private void adviseOnTailLatency() {
            if (gradedCell.hasEnoughWritesFor(99.9)
                    && gradedCell.percentileNanos(99.9) > 100 * gradedCell.percentileNanos(50)) {
                hints.add(
                        "The slowest of a thousand commits takes more than 100 times the median:"
                                + " garbage collection of a consumer SSD, a throttled cloud volume,"
                                + " or a neighbour.");
            }
        }

        private void adviseOnUnavailableMethods() {
            result.unavailable()
                    .forEach((path, why) ->
                            hints.add(path.label() + " is not possible here: " + why));
        }
    }
}
