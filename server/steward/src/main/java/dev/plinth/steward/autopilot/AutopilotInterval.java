package dev.plinth.steward.autopilot;

/**
 * The value of {@code --autopilot-interval}. Every waiting time of the autopilot is a multiple of
 * it.
 */
public record AutopilotInterval(long intervalNanos) {
    /** Returns the length of {@code intervals} intervals, in nanoseconds. */
    long toNanos(long intervals) {
        return intervals * intervalNanos;
    }
}
