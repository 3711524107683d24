package dev.plinth.server.autopilot;

/** {@code --autopilot-interval}. Every waiting time of the autopilot is a multiple of it. */
record Pace(long intervalNanos) {
    long times(long intervals) {
        return intervals * intervalNanos;
    }
}
