package dev.plinth.steward.autopilot;

/**
 * The value of {@code --autopilot-interval}. Every waiting time of the autopilot is a multiple of
 * it.
 */
public record AutopilotInterval(long intervalNanos) {
    /** Returns the length of so many intervals, in nanoseconds. */
    long times(long intervals) {
        return intervals * intervalNanos;
    }
}
