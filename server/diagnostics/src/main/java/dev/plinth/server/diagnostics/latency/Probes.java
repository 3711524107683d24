package dev.plinth.server.diagnostics.latency;

/** Asks the kernel and the JVM what has delayed this process. One thread at a time. */
interface Probes {
    /**
     * Adds what has happened since the last sample.
     *
     * @param isLeisurely whether no call waits for this thread
     */
    void sample(Overlaps into, long nowNanos, boolean isLeisurely);

    /**
     * Notes the last pause of the garbage collector, if the next one may come before the next
     * sample.
     */
    void catchPause(Overlaps into);
}
