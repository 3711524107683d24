package dev.plinth.server.observability;

/**
 * The upper bounds of a histogram's buckets in ascending order. There is always an additional
 * bucket without a limit. Immutable.
 *
 * <p>For a metric that etcd has too, use etcd's bounds, so that dashboards can compare both
 * servers. Most of them double from bucket to bucket.
 */
public final class Buckets {
    /** 1 ms to 8.192 s: etcd's buckets for syncs, commits and requests. */
    public static final Buckets SYNC_SECONDS = doubling(/* first= */ 0.001, /* count= */ 14);

    private final double[] bounds;

    private Buckets(double[] bounds) {
        this.bounds = bounds;
    }

    /** Creates {@code count} bounds, each twice the previous one. */
    public static Buckets doubling(double first, int count) {
        double[] bounds = new double[count];
        double bound = first;
        for (int i = 0; i < count; i++) {
            bounds[i] = bound;
            bound *= 2;
        }
        return new Buckets(bounds);
    }

    /** Creates buckets with these bounds, which must be in ascending order. */
    public static Buckets of(double... bounds) {
        return new Buckets(bounds.clone());
    }

    int count() {
        return bounds.length;
    }

    double bound(int index) {
        return bounds[index];
    }

    /** The first bucket that includes a value; {@link #count} if it is above all bounds. */
    int indexOf(double value) {
        int index = 0;
        while (index < bounds.length && value > bounds[index]) {
            index++;
        }
        return index;
    }
}
