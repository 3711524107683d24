package dev.plinth.tools.load;

import java.io.IOException;

/**
 * The calls of a {@link LoadRun}.
 *
 * @param elapsedNanos from the start of the run to the end of its last call
 */
public record LoadResult(Latencies latencies, long elapsedNanos) {
    public double perSecond() {
        return latencies.count() * 1e9 / Math.max(1, elapsedNanos);
    }

    public String failuresText() {
        return latencies.failures() + " calls failed, the first with " + latencies.firstError();
    }

    /** For runs on whose effect a measurement depends. */
    public LoadResult requireNoFailure() throws IOException {
        if (latencies.failures() > 0) {
            throw new IOException(failuresText());
        }
        return this;
    }
}
