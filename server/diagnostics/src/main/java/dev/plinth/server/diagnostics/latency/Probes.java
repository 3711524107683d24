package dev.plinth.server.diagnostics.latency;

/** Asks the kernel and the JVM what has delayed this process. Not thread-safe. */
interface Probes {
    /**
     * Records in {@code into} what has happened since the last sample.
     *
     * @param isInBackground whether no call waits for this thread, so that slow work is allowed
     */
    void sample(Overlaps into, long nowNanos, boolean isInBackground);

    /**
     * Records the latest pause of the garbage collector in {@code into}, if pauses are frequent.
     * The JVM reports only the last pause, so the next one could replace it before the next sample.
     */
    void catchPause(Overlaps into);
}
