package dev.plinth.server.diagnostics.latency;

/** Asks the kernel and the JVM what has delayed this process. Not thread-safe. */
interface Probes {
    /**
     * Records in {@code into} the delays since the last sample, such as GC pauses and CPU
     * throttling.
     *
     * @param isInBackground whether no call waits for this thread, so that slow work is allowed
     */
    void sample(Overlaps into, long nowNanos, boolean isInBackground);

    /**
     * Records the latest pause of the garbage collector in {@code into}, if pauses are frequent.
     * The JVM reports only its latest pause, so {@link #sample} alone would miss some.
     */
    void recordGcPauseIfFrequent(Overlaps into);
}
