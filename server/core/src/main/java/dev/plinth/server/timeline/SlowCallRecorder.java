package dev.plinth.server.timeline;

/**
 * Finds out where the time of slow calls went. Any thread may call it. It never waits and never
 * throws.
 *
 * <p>Times are monotonic. {@code startNanos} and {@code endNanos} enclose the whole call. {@code
 * admittedNanos} is when a write was proposed, or when a read was allowed to read the keys; 0 if
 * the call did not get that far. {@code readDoneNanos} is when a read was complete; 0 for a write.
 */
public interface SlowCallRecorder {
    /** Counts a read or a write, and examines it if it is among the slowest. */
    void record(
            long startNanos, long admittedNanos, long readDoneNanos, long endNanos, boolean isOk);

    /** Describes a call that has just ended, for its line in the log. */
    String explain(
            long startNanos, long admittedNanos, long readDoneNanos, long endNanos, boolean isOk);
}
