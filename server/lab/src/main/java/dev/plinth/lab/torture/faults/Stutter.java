package dev.plinth.lab.torture.faults;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * When the fault {@code stuttering-disk} stops a member's disk, and at which of those stops it
 * kills the member. The member then dies with entries that it has applied, but that its log lacks.
 *
 * @param seed determines all times
 * @param kills whether some stops end with a kill
 */
public record Stutter(long seed, boolean kills) {
    public static final Stutter NONE = new Stutter(0, false);

    private static final int MILLIS_MIN = 20;

    /** A call that waits for two stops still meets a deadline of 5 s. */
    private static final int MILLIS_MAX = 2_000;

    /** In a shorter stop, a member rarely gets ahead of its disk. */
    private static final Duration KILL_AFTER_MIN = Duration.ofMillis(200);

    /** The share of the longer stops that end with a kill. */
    private static final double KILL_SHARE = 0.25;

    /**
     * One stop of the disk.
     *
     * @param downtime how long the member stays down after the kill that ends the stop; null if
     *     there is no kill
     * @param gap how long the disk then works
     */
    record Stop(Duration length, @Nullable Duration downtime, Duration gap) {}

    /** Returns stops that, with their gaps, last at least for this time. */
    List<Stop> stops(Duration time) {
        RandomGenerator random = new SplittableRandom(seed);
        List<Stop> stops = new ArrayList<>();
        Duration left = time;
        while (left.isPositive()) {
            Duration length = drawTime(random);
            Duration downtime = drawTime(random);
            Duration gap = drawTime(random);
            boolean endsWithKill =
                    random.nextDouble() < KILL_SHARE
                            && kills
                            && length.compareTo(KILL_AFTER_MIN) >= 0;
            stops.add(new Stop(length, endsWithKill ? downtime : null, gap));
            left = left.minus(length).minus(gap);
        }
        return stops;
    }

    /** Draws on a logarithmic scale, so that short times are as common as long ones. */
    private static Duration drawTime(RandomGenerator random) {
        double exponent = random.nextDouble(Math.log(MILLIS_MIN), Math.log(MILLIS_MAX));
        return Duration.ofMillis(Math.round(Math.exp(exponent)));
    }
}
