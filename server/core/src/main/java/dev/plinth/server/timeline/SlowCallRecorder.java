package dev.plinth.server.timeline;

/**
 * Finds out where the time of slow calls went. Any thread may call it. It never waits and never
 * throws.
 *
 * <p>Times are monotonic nanoseconds. {@code start} and {@code end} enclose the whole call. {@code
 * begun} is when a write was proposed, or when a read was allowed to read the keys; 0 if the call
 * did not get that far. {@code found} is when a read was complete; 0 for a write.
 */
public interface SlowCallRecorder {
    /** Counts a read or a write, and examines it if it is among the slowest. */
    void ended(long start, long begun, long found, long end, boolean isOk);

    /** Describes a call that has just ended, for its line in the log. */
    String explain(long start, long begun, long found, long end, boolean isOk);
}
