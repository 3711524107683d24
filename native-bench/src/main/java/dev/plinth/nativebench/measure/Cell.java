package dev.plinth.nativebench.measure;

import java.util.ArrayList;
import java.util.List;
import org.HdrHistogram.Histogram;

/**
 * The latencies that the disk benchmark has measured for one write method under one load: one cell
 * in the matrix of methods and loads. Only one thread writes.
 */
public final class Cell {
    /** The highest latency that is recorded. Longer ones count as this value. */
    static final long LATENCY_NANOS_MAX = 60_000_000_000L;

    /** Precision of the latencies. */
    private static final int SIGNIFICANT_DIGITS = 3;

    /**
     * The figures of one slice, which is a period of about 40 ms in which only this method writes.
     *
     * @param atNanos start of the slice, relative to the start of the run
     * @param medianNanos median latency of its writes
     * @param maxNanos latency of its slowest write
     */
    public record Point(long atNanos, long medianNanos, long maxNanos) {}

    private final WritePath writePath;
    private final DiskLoad load;
    private final Histogram latency = newHistogram();
    private final List<Point> points = new ArrayList<>();
    private long busyNanos;

    Cell(WritePath writePath, DiskLoad load) {
        this.writePath = writePath;
        this.load = load;
    }

    static Histogram newHistogram() {
        return new Histogram(1, LATENCY_NANOS_MAX, SIGNIFICANT_DIGITS);
    }

    /** Adds the latencies of a slice that began at {@code atNanos} and lasted {@code tookNanos}. */
    void addSlice(long atNanos, long tookNanos, Histogram slice) {
        if (slice.getTotalCount() == 0) {
            return;
        }
        latency.add(slice);
        busyNanos += tookNanos;
        points.add(new Point(atNanos, slice.getValueAtPercentile(50), slice.getMaxValue()));
    }

    public WritePath writePath() {
        return writePath;
    }

    public DiskLoad load() {
        return load;
    }

    /** Latencies in nanoseconds. */
    public Histogram latency() {
        return latency;
    }

    public List<Point> points() {
        return List.copyOf(points);
    }

    public long count() {
        return latency.getTotalCount();
    }

    /** A percentile of the latency, in nanoseconds. */
    public long percentileNanos(double percent) {
        return latency.getValueAtPercentile(percent);
    }

    /** Whether there were enough writes for this percentile, such as 1,000 for 99.9. */
    public boolean hasEnoughWritesFor(double percent) {
        return count() * (100 - percent) / 100 >= 1;
    }

    /** Writes per second of the time spent on this method. */
    public double writesPerSecond() {
        return busyNanos == 0 ? 0 : count() * 1e9 / busyNanos;
    }
}
