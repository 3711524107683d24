package dev.plinth.lab.bench;

import java.util.Map;
import java.util.TreeMap;
import org.HdrHistogram.Histogram;
import org.HdrHistogram.HistogramIterationValue;

/**
 * Records how long calls took and which errors they met. One thread writes. Others may read once
 * they know that it has finished.
 *
 * <p>The count, minimum, maximum, mean and standard deviation are exact. Percentiles come from a
 * histogram with three significant digits, so they are off by a thousandth at most. Recording a
 * call allocates nothing and takes a few nanoseconds, no matter how many there are.
 */
final class Latencies {
    private static final int DIGITS = 3;

    private final Histogram histogram = new Histogram(DIGITS);
    private final SecondSeries seconds = new SecondSeries();
    private final Map<String, Integer> errors = new TreeMap<>();
    private long fastest = Long.MAX_VALUE;
    private long slowest;
    private double sum;
    private double squares;

    /** Records a call by its begin and end, in nanoseconds of the same clock. */
    void record(long beginNanos, long endNanos) {
        long nanos = Math.max(0, endNanos - beginNanos);
        histogram.recordValue(nanos);
        fastest = Math.min(fastest, nanos);
        slowest = Math.max(slowest, nanos);
        sum += nanos;
        squares += (double) nanos * nanos;
        seconds.record(beginNanos, nanos);
    }

    /** Records several events that happened at the same moment and took no time. */
    void recordMoments(long nowNanos, int count) {
        if (count > 0) {
            histogram.recordValueWithCount(0, count);
            fastest = 0;
            seconds.recordMoments(nowNanos, count);
        }
    }

    /** Records a call that failed. */
    void failed(String error) {
        errors.merge(error, 1, Integer::sum);
    }

    /** Adds everything that another object recorded. */
    void add(Latencies other) {
        histogram.add(other.histogram);
        seconds.add(other.seconds);
        other.errors.forEach((error, count) -> errors.merge(error, count, Integer::sum));
        fastest = Math.min(fastest, other.fastest);
        slowest = Math.max(slowest, other.slowest);
        sum += other.sum;
        squares += other.squares;
    }

    /** Number of successful calls. */
    long count() {
        return histogram.getTotalCount();
    }

    long fastestNanos() {
        return count() == 0 ? 0 : fastest;
    }

    long slowestNanos() {
        return slowest;
    }

    double meanNanos() {
        return count() == 0 ? 0 : sum / count();
    }

    /** Standard deviation of the whole population, not of a sample. */
    double deviationNanos() {
        double mean = meanNanos();
        return count() == 0 ? 0 : Math.sqrt(Math.max(0, squares / count() - mean * mean));
    }

    /** Number of failed calls by error. */
    Map<String, Integer> errors() {
        return errors;
    }

    SecondSeries seconds() {
        return seconds;
    }

    /**
     * The latency at a percentile: the shortest time that at least this share of calls did not
     * exceed.
     *
     * @param percent above 0, at most 100
     */
    long nanosAt(double percent) {
        if (count() == 0) {
            return 0;
        }
        // The histogram rounds, perhaps to more than the slowest call took.
        long nanos = histogram.getValueAtPercentile(percent);
        return Math.clamp(nanos, fastest, slowest);
    }

    /**
     * The latency at an index, with all calls sorted from fast to slow.
     *
     * @param index from 0 to the number of calls minus one
     */
    long nanosAtIndex(long index) {
        long seen = 0;
        for (HistogramIterationValue step : histogram.recordedValues()) {
            seen += step.getCountAddedInThisIterationStep();
            if (seen > index) {
                return Math.clamp(step.getValueIteratedTo(), fastest, slowest);
            }
        }
        throw new IndexOutOfBoundsException("call " + index + " of " + count());
    }

    /**
     * Counts, for each limit, the calls that took longer than the previous limit but not longer
     * than this one.
     *
     * @param limits in ascending order; the last one must not be below the longest time
     */
    long[] countsUpTo(double[] limits) {
        long[] counts = new long[limits.length];
        int at = 0;
        for (HistogramIterationValue step : histogram.recordedValues()) {
            long lowest = histogram.lowestEquivalentValue(step.getValueIteratedTo());
            long nanos = Math.clamp(lowest, fastest, slowest);
            while (at < limits.length - 1 && nanos > limits[at]) {
                at++;
            }
            counts[at] += step.getCountAddedInThisIterationStep();
        }
        return counts;
    }
}
