package dev.plinth.server.diagnostics.latency;

/**
 * A histogram of the durations of calls. Its buckets grow exponentially: each doubling of the time
 * has eight of them. One thread at a time.
 */
final class Durations {
    /** The first bucket ends at 4 µs, and the last one begins at about a minute. */
    static final int BUCKETS = 176;

    private static final int UNIT_BITS = 12;
    private static final int STEP_BITS = 3;

    /** How many buckets a doubling has. */
    static final int STEPS = 1 << STEP_BITS;

    private final float[] counts = new float[BUCKETS];

    static int bucket(long nanos) {
        long units = Math.max(0, nanos) >> UNIT_BITS;
        int shift = Math.max(0, Long.SIZE - 1 - STEP_BITS - Long.numberOfLeadingZeros(units));
        return Math.min(BUCKETS - 1, shift * STEPS + (int) (units >> shift));
    }

    private static long lowestNanos(int bucket) {
        int shift = Math.max(0, bucket / STEPS - 1);
        return (long) (bucket - shift * STEPS) << shift << UNIT_BITS;
    }

    void add(int bucket, int count) {
        counts[bucket] += (float) count;
    }

    void add(Durations other) {
        for (int i = 0; i < BUCKETS; i++) {
            counts[i] += other.counts[i];
        }
    }

    /**
     * Scales all counts down to this total at most, so that older calls weigh less than new ones.
     */
    void fadeTo(double count) {
        float factor = (float) Math.min(1, count / Math.max(1, count()));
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
     * The time that the slowest {@code share} of the calls have at least taken, so 0.01 gives the
     * p99; 0 without calls.
     */
    long slowestNanos(double share) {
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
