package dev.plinth.lab.bench;

/**
 * A section of a report, for one kind of call.
 *
 * @param name what was measured, in one to three words
 * @param latencies of the calls
 * @param elapsedNanos from the start of the first call to the end of the last
 */
record Section(String name, Latencies latencies, long elapsedNanos) {
    double perSecond() {
        return latencies.count() * 1e9 / Math.max(1, elapsedNanos);
    }
}
