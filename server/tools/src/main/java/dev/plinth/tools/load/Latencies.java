package dev.plinth.tools.load;

import java.util.Map;
import java.util.TreeMap;
import org.HdrHistogram.Histogram;
import org.HdrHistogram.HistogramIterationValue;

/**
 * Records how long calls took and which errors they failed with. One thread writes. Others may read
 * once they know that it has finished.
 *
 * <p>The count, minimum, maximum, mean and standard deviation are exact. Percentiles come from a
 * histogram with three significant digits, so they are off by a thousandth at most. Recording a
 * call allocates nothing and takes a few nanoseconds, no matter how many calls there are.
 */
public final class Latencies {
    private static final int SIGNIFICANT_DIGITS = 3;

    private final Histogram histogram = new Histogram(SIGNIFICANT_DIGITS);
    private final PerSecondSeries perSecondSeries = new PerSecondSeries();
    private final Map<String, Integer> errors = new TreeMap<>();
    private String firstError = "";
    private long fastestNanos = Long.MAX_VALUE;
    private long slowestNanos;
    private double sumNanos;
    private double sumOfSquares;

    /** Records a call by its begin and end, in nanoseconds of the same clock. */
    public void record(long beginNanos, long endNanos) {
        long nanos = Math.max(0, endNanos - beginNanos);
        histogram.recordValue(nanos);
        fastestNanos = Math.min(fastestNanos, nanos);
        slowestNanos = Math.max(slowestNanos, nanos);
        sumNanos += nanos;
        sumOfSquares += (double) nanos * nanos;
        perSecondSeries.record(beginNanos, nanos);
    }

    /** Records several events that happened at the same moment and took no time. */
    public void recordInstantEvents(long nowNanos, int count) {
        if (count > 0) {
            histogram.recordValueWithCount(0, count);
            fastestNanos = 0;
            perSecondSeries.recordInstantEvents(nowNanos, count);
        }
    }

    /** Records a failed call. It counts only as an error, and has no latency. */
    public void recordFailure(String error) {
        firstError = errors.isEmpty() ? error : firstError;
        errors.merge(error, 1, Integer::sum);
    }

    /** Adds everything that another object recorded. */
    public void add(Latencies other) {
        histogram.add(other.histogram);
        firstError = errors.isEmpty() ? other.firstError : firstError;
        perSecondSeries.add(other.perSecondSeries);
        other.errors.forEach((error, count) -> errors.merge(error, count, Integer::sum));
        fastestNanos = Math.min(fastestNanos, other.fastestNanos);
        slowestNanos = Math.max(slowestNanos, other.slowestNanos);
        sumNanos += other.sumNanos;
        sumOfSquares += other.sumOfSquares;
    }

    /** Returns the number of recorded calls, without those that failed. */
    public long count() {
        return histogram.getTotalCount();
    }

    public long fastestNanos() {
        return count() == 0 ? 0 : fastestNanos;
    }

    public long slowestNanos() {
        return slowestNanos;
    }

    public double meanNanos() {
        return count() == 0 ? 0 : sumNanos / count();
    }

    /** Standard deviation of the whole population, not of a sample. */
    public double deviationNanos() {
        double mean = meanNanos();
        return count() == 0 ? 0 : Math.sqrt(Math.max(0, sumOfSquares / count() - mean * mean));
    }

    /** Returns how many calls have failed with each error text. */
    public Map<String, Integer> errors() {
        return errors;
    }

    public long failures() {
        return errors.values().stream().mapToLong(Integer::longValue).sum();
    }

    /** Returns the text of the first error; empty if no call failed. */
    public String firstError() {
        return firstError;
    }

    /** A percentile in milliseconds; NaN if no call succeeded. */
    public double percentileMillis(double percent) {
        return count() == 0 ? Double.NaN : percentileNanos(percent) / 1e6;
    }

    public PerSecondSeries perSecondSeries() {
        return perSecondSeries;
    }

    /**
     * The latency at a percentile: the shortest time that at least this share of calls did not
     * exceed.
     *
     * @param percent above 0, at most 100
     */
    public long percentileNanos(double percent) {
        if (count() == 0) {
            return 0;
        }
        // The histogram rounds, perhaps to more than the slowest call took.
        long nanos = histogram.getValueAtPercentile(percent);
        return Math.clamp(nanos, fastestNanos, slowestNanos);
    }

    /**
     * The latency at an index, with all calls sorted from fast to slow.
     *
     * @param index from 0 to the number of calls minus one
     */
    public long nanosAtIndex(long index) {
        long seen = 0;
        for (HistogramIterationValue step : histogram.recordedValues()) {
            seen += step.getCountAddedInThisIterationStep();
            if (seen > index) {
                return Math.clamp(step.getValueIteratedTo(), fastestNanos, slowestNanos);
            }
        }
        throw new IndexOutOfBoundsException("call " + index + " of " + count());
    }

    /**
     * Counts, for each limit, the calls that took longer than the previous limit but not longer
     * than this one.
     *
     * @param limits nanoseconds, in ascending order; the last one must not be below the longest
     *     time
     */
    public long[] bucketCounts(double[] limits) {
        long[] counts = new long[limits.length];
        int bucket = 0;
        for (HistogramIterationValue step : histogram.recordedValues()) {
            long lowest = histogram.lowestEquivalentValue(step.getValueIteratedTo());
            long nanos = Math.clamp(lowest, fastestNanos, slowestNanos);
            while (bucket < limits.length - 1 && nanos > limits[bucket]) {
                bucket++;
            }
            counts[bucket] += step.getCountAddedInThisIterationStep();
        }
        return counts;
    }
}
