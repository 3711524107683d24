package dev.plinth.tools.load;

import java.io.IOException;

/**
 * The result of a {@link LoadRun}: the latencies and errors of its calls, and its duration.
 *
 * @param elapsedNanos the time from the start of the run to the end of its last call
 */
public record LoadResult(Latencies latencies, long elapsedNanos) {
    /** Returns the number of successful calls per second. */
    public double perSecond() {
        return latencies.count() * 1e9 / Math.max(1, elapsedNanos);
    }

    public String failuresText() {
        return latencies.failures() + " calls failed, the first with " + latencies.firstError();
    }

    /**
     * Throws if any call has failed. This is for runs that a measurement depends on, such as one
     * that fills the store.
     */
    public LoadResult requireNoFailure() throws IOException {
        if (latencies.failures() > 0) {
            throw new IOException(failuresText());
        }
        return this;
    }
}
