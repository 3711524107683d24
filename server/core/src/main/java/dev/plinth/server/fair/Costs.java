package dev.plinth.server.fair;

/**
 * The estimated costs of work, by which the {@link Scheduler} shares resources. The unit is one
 * written byte, which takes a member about 4 ns. Only the ratios matter, because each {@link
 * ConcurrencyLimit} measures how much cost this machine completes in a given time.
 */
public final class Costs {
    /**
     * The fixed cost of an operation that goes through the log or to another thread. Its bytes cost
     * extra.
     */
    public static final long CALL = 2048;

    /** The cost of a short call, which is one that an event loop serves itself. */
    public static final long SHORT_CALL = 1024;

    /** The cost assumed for work whose size is not known beforehand. */
    public static final long UNKNOWN = 64 << 10;

    /**
     * From this cost on, a write counts as large. A few dozen such writes ahead of a new call would
     * delay it for long, and fill the heap.
     */
    static final long LARGE = 128 << 10;

    /**
     * Short calls are too cheap to be scheduled one by one. Whenever the costs of a connection's
     * short calls add up to this, the scheduler gets one job for all of them.
     */
    static final long SHORT_CALL_BATCH = 64 << 10;

    static final int NANOS_PER_UNIT = 4;
    private static final int SENT_BYTES_PER_UNIT = 4;

    private Costs() {}

    public static long ofWrite(long bytes) {
        return CALL + bytes;
    }

    public static long ofSent(long bytes) {
        return bytes / SENT_BYTES_PER_UNIT;
    }

    /**
     * The cost of a read, by the size of its response or by its duration, whichever is more. A
     * count or a sort takes long, and returns little.
     */
    public static long ofRead(long bytes, long nanos) {
        return CALL + Math.max(ofSent(bytes), nanos / NANOS_PER_UNIT);
    }
}
