package dev.plinth.server.diagnostics.latency;

/**
 * A histogram of the durations of calls. Its buckets grow exponentially: each doubling of the time
 * has eight of them. Not thread-safe.
 */
final class DurationHistogram {
    /** The first bucket ends at 4 µs, and the last one begins at about a minute. */
    static final int BUCKETS = 176;

    /** Durations are counted in units of 2^12 ns, which is about 4 µs. */
    private static final int UNIT_BITS = 12;

    private static final int SUB_BUCKET_BITS = 3;

    static final int BUCKETS_PER_DOUBLING = 1 << SUB_BUCKET_BITS;

    /** The number of calls in each bucket. {@link #decayTo} makes them fractional. */
    private final float[] counts = new float[BUCKETS];

    /**
     * Returns the bucket of a duration. The position of its highest bit selects the doubling, and
     * the next three bits select the bucket within it.
     */
    static int bucket(long nanos) {
        long units = Math.max(0, nanos) >> UNIT_BITS;
        int shift = Math.max(0, Long.SIZE - 1 - SUB_BUCKET_BITS - Long.numberOfLeadingZeros(units));
        return Math.min(BUCKETS - 1, shift * BUCKETS_PER_DOUBLING + (int) (units >> shift));
    }

    /** Returns the shortest duration that falls into a bucket. */
    private static long lowestNanos(int bucket) {
        int shift = Math.max(0, bucket / BUCKETS_PER_DOUBLING - 1);
        return (long) (bucket - shift * BUCKETS_PER_DOUBLING) << shift << UNIT_BITS;
    }

    void add(int bucket, int count) {
        counts[bucket] += (float) count;
    }

    void add(DurationHistogram other) {
        for (int i = 0; i < BUCKETS; i++) {
            counts[i] += other.counts[i];
        }
    }

    /**
     * Scales all counts down until their total is at most {@code totalMax}, so that the calls so
     * far weigh less than those that are added later.
     */
    void decayTo(double totalMax) {
        float factor = (float) Math.min(1, totalMax / Math.max(1, count()));
        for (int i = 0; i < BUCKETS; i++) {
            counts[i] *= factor;
        }
    }

    double count() {
        double sum = 0;
        for (float count : counts) {
            sum += count;
        }
        return sum;
    }

    /**
     * Returns the shortest duration among the slowest {@code share} of the calls, rounded down to
     * the start of its bucket. So 0.01 gives the p99, and 0 gives the maximum. Returns 0 if there
     * are no calls.
     */
    long tailThresholdNanos(double share) {
        double left = share * count();
        for (int i = BUCKETS - 1; i > 0; i--) {
            left -= counts[i];
            if (left <= 0 && counts[i] > 0) {
                return lowestNanos(i);
            }
        }
        return 0;
    }
}
