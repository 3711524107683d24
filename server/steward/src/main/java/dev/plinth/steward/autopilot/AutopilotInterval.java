package dev.plinth.steward.autopilot;

/** {@code --autopilot-interval}. Every waiting time of the autopilot is a multiple of it. */
public record AutopilotInterval(long intervalNanos) {
    long times(long intervals) {
        return intervals * intervalNanos;
    }
}
