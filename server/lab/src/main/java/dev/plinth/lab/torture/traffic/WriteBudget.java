package dev.plinth.lab.torture.traffic;

/**
 * Limits the large writes of a torture round, so that the log fits on the small disk of the fault
 * {@code full-disk}, however fast the machine is. Thread-safe.
 */
final class WriteBudget {
    private static final double BYTES_PER_SECOND = 2 << 20;
    private static final long BYTES_MAX = 80 << 20;

    private long spentBytes;

    /**
     * Takes some bytes from the budget, and returns whether they were available. The budget grows
     * with time, up to a maximum.
     *
     * @param now nanoseconds since the start of the round
     */
    synchronized boolean tryTake(int bytes, long now) {
        if (spentBytes + bytes > Math.min(BYTES_MAX, BYTES_PER_SECOND * now / 1e9)) {
            return false;
        }
        spentBytes += bytes;
        return true;
    }
}
