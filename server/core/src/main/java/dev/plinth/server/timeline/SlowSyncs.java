package dev.plinth.server.timeline;

import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Measures how much of the last minute went into slow syncs of a log. That shows a disk that stops
 * often but briefly. Percentiles miss it, because each stop delays only one of many syncs. Any
 * thread.
 */
public final class SlowSyncs {
    /** From this share on, the log and {@code plinth ctl doctor} report that the disk stutters. */
    public static final double STUTTER_SHARE = 0.1;

    private static final long SLOW_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
    private static final long WINDOW_NANOS = TimeUnit.MINUTES.toNanos(1);

    /** The ring has room for a minute of spans of this length. */
    private static final long SPAN_NANOS_MIN = SLOW_NANOS / 2;

    private static final int CAPACITY_BITS = 11;

    private final SpanRing spans = new SpanRing(CAPACITY_BITS);
    private volatile @Nullable SlowSyncs total;

    /** Guarded by this. */
    private long lastEndNanos = Long.MIN_VALUE;

    /** Counts all further syncs in {@code other} too, because its log is on the same disk. */
    public void alsoCountIn(SlowSyncs other) {
        total = other;
    }

    /** Notes a sync that has just ended. Time in which several logs have waited counts once. */
    public void record(long beginNanos, long endNanos) {
        if (endNanos - beginNanos < SLOW_NANOS) {
            return;
        }
        synchronized (this) {
            long uncountedSinceNanos = Math.max(beginNanos, lastEndNanos);
            if (endNanos - uncountedSinceNanos >= SPAN_NANOS_MIN) {
                spans.add(/* value= */ 0, uncountedSinceNanos, endNanos);
                lastEndNanos = endNanos;
            }
        }
        SlowSyncs other = total;
        if (other != null) {
            other.record(beginNanos, endNanos);
        }
    }

    /** Returns the share of the minute before {@code nowNanos}, from 0 to 1. */
    public double share(long nowNanos) {
        return (double) spans.nanosWithin(nowNanos - WINDOW_NANOS, nowNanos) / WINDOW_NANOS;
    }
}
