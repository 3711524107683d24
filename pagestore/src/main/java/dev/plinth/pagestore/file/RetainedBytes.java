package dev.plinth.pagestore.file;

/**
 * Decides how much native memory a writer keeps for its next transaction. It follows the largest
 * recent one, so a steady load allocates nothing, and the memory of a burst is soon returned.
 */
public final class RetainedBytes {
    /** What a writer keeps that has little to do. */
    public static final long QUIET_BYTES = 64 << 10;

    static final long BYTES_MIN = 2L << 20;
    static final long BYTES_MAX = 64L << 20;

    /** Each smaller transaction lowers the limit by one part in so many. */
    private static final int DECAY_PARTS = 16;

    private long limit;

    /** Creates the limit for a writer that has not had a transaction yet. */
    public RetainedBytes() {}

    /** The limit after a transaction that needed so many bytes. */
    public long after(long neededBytes) {
        limit =
                Math.clamp(
                        Math.max(neededBytes, limit - limit / DECAY_PARTS), BYTES_MIN, BYTES_MAX);
        return limit;
    }
}
