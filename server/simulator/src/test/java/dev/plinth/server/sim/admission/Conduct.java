package dev.plinth.server.sim.admission;

import static dev.plinth.server.sim.SimulationOptions.SECOND;

/**
 * How a client treats one call.
 *
 * @param sentBytesMax it pauses after so much of its request. If that is the request's length, only
 *     the end of the stream is missing
 * @param takenBytesMax it pauses after so much of the responses
 * @param stepNanos how long it needs for each step of sending or reading, at most
 * @param stepBytes how much it sends or takes in a step
 * @param windowBytes its flow-control window, which it reopens whenever it has read half of it
 * @param halfWindowNanos how long it needs to read that half
 */
record Conduct(
        long sentBytesMax,
        long takenBytesMax,
        long stepNanos,
        int stepBytes,
        long windowBytes,
        long halfWindowNanos) {
    /** A member must not end the call of a client that reads at least this fast. */
    static final int BYTES_PER_SECOND_MIN = 64 << 10;

    private static final long ALL = Long.MAX_VALUE;

    static final Conduct PROMPT = new Conduct(ALL, ALL, 2_000_000, 256 << 10, ALL, 0);

    /** About 400 KB a second. */
    static final Conduct SLOW = new Conduct(ALL, ALL, 300_000_000, 64 << 10, ALL, 0);

    Conduct sendingOnly(long bytes) {
        return new Conduct(
                bytes, takenBytesMax, stepNanos, stepBytes, windowBytes, halfWindowNanos);
    }

    Conduct takingOnly(long bytes) {
        return new Conduct(sentBytesMax, bytes, stepNanos, stepBytes, windowBytes, halfWindowNanos);
    }

    /** The member sees nothing of such a client between two updates of its window. */
    Conduct readingThrough(int window, int bytesPerSecond) {
        long nanos = window / 2 * SECOND / bytesPerSecond;
        return new Conduct(sentBytesMax, takenBytesMax, stepNanos, stepBytes, window, nanos);
    }

    /** How long the slowest permitted reader needs for what this client takes of a response. */
    long readingNanos(long responseBytes) {
        boolean isPrompt = takenBytesMax == ALL && windowBytes == ALL;
        return isPrompt
                ? 0
                : Math.min(takenBytesMax, responseBytes) * SECOND / BYTES_PER_SECOND_MIN;
    }
}
