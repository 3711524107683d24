package dev.plinth.server.sim.admission;

/**
 * How a client treats one call.
 *
 * @param sentBytesMax it pauses after so much of its request. If that is the request's length, only
 *     the end of the stream is missing
 * @param takenBytesMax it pauses after so much of the responses
 * @param stepNanos how long it needs for each step of sending or reading, at most
 * @param stepBytes how much it sends or takes in a step
 */
record Conduct(long sentBytesMax, long takenBytesMax, long stepNanos, int stepBytes) {
    private static final long ALL = Long.MAX_VALUE;

    static final Conduct PROMPT = new Conduct(ALL, ALL, 2_000_000, 256 << 10);

    /** About 400 KB a second. */
    static final Conduct SLOW = new Conduct(ALL, ALL, 300_000_000, 64 << 10);

    Conduct sendingOnly(long bytes) {
        return new Conduct(bytes, takenBytesMax, stepNanos, stepBytes);
    }

    Conduct takingOnly(long bytes) {
        return new Conduct(sentBytesMax, bytes, stepNanos, stepBytes);
    }
}
