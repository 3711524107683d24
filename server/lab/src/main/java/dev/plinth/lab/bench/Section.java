package dev.plinth.lab.bench;

import dev.plinth.tools.load.Latencies;
import dev.plinth.tools.load.LoadResult;

/**
 * A section of a benchmark's report: the latencies and the rate of one kind of call.
 *
 * @param name what was measured, in one to three words
 * @param elapsedNanos from the start of the first call to the end of the last
 */
record Section(String name, Latencies latencies, long elapsedNanos) {
    Section(String name, LoadResult result) {
        this(name, result.latencies(), result.elapsedNanos());
    }

    double perSecond() {
        return new LoadResult(latencies, elapsedNanos).perSecond();
    }
}
