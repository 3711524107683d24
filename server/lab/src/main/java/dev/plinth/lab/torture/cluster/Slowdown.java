package dev.plinth.lab.torture.cluster;

import java.time.Duration;
import java.util.Locale;

/**
 * How slow the faults {@code slow-link} and {@code slow-network} make a link between two members,
 * in each direction.
 *
 * @param delay added to the link's usual delay
 * @param bytesPerSecond for all connections of the link together
 */
public record Slowdown(Duration delay, long bytesPerSecond) {
    public static final Slowdown NONE = new Slowdown(Duration.ZERO, Long.MAX_VALUE);

    /** The longer delay and the lower rate of the two. */
    Slowdown combinedWith(Slowdown other) {
        return new Slowdown(
                delay.compareTo(other.delay) > 0 ? delay : other.delay,
                Math.min(bytesPerSecond, other.bytesPerSecond));
    }

    @Override
    public String toString() {
        return String.format(
                Locale.ROOT, "%d ms, %d KiB/s", delay.toMillis(), bytesPerSecond >> 10);
    }
}
