package dev.plinth.pagestore.file;

/**
 * Decides how much native memory the database's writer keeps in a buffer for its next transaction.
 * The limit follows the largest recent transaction, so a steady load allocates nothing, and the
 * memory of a burst is soon returned.
 */
public final class RetainedBytes {
    /** How much a buffer keeps after it was told to shrink. */
    public static final long BYTES_AFTER_SHRINK = 64 << 10;

    static final long BYTES_MIN = 2L << 20;
    static final long BYTES_MAX = 64L << 20;

    /** Each smaller transaction lowers the limit by a sixteenth. */
    private static final int DECAY_DIVISOR = 16;

    private long limit;

    /** Creates the limit for a writer that has not had a transaction yet. */
    public RetainedBytes() {}

    /** Updates the limit after a transaction that needed so many bytes, and returns it. */
    public long updateLimit(long neededBytes) {
        limit =
                Math.clamp(
                        Math.max(neededBytes, limit - limit / DECAY_DIVISOR), BYTES_MIN, BYTES_MAX);
        return limit;
    }
}
