package dev.plinth.mvcc.backend;

/**
 * Says when to <em>flush</em>, which moves buffered changes to the database file without a sync,
 * and when to make a <em>checkpoint</em>, which makes that file durable.
 *
 * @param flushIntervalNanos how long changes may stay only in the write buffer
 * @param flushOperations number of changes that trigger a flush
 * @param flushBytes buffered bytes that trigger a flush
 * @param checkpointIntervalNanos maximum time between two checkpoints while there are changes
 * @param checkpointBytes number of bytes flushed since the last checkpoint that trigger a new one
 */
public record BackendOptions(
        long flushIntervalNanos,
        int flushOperations,
        long flushBytes,
        long checkpointIntervalNanos,
        long checkpointBytes) {

    /**
     * Flushes after 100 ms or 10 000 operations, as etcd does, or after 1 MiB. Makes a checkpoint
     * every 5 s or 64 MiB.
     */
    public static final BackendOptions DEFAULT =
            new BackendOptions(100_000_000L, 10_000, 1L << 20, 5_000_000_000L, 64L << 20);

    public BackendOptions {
        if (flushIntervalNanos <= 0
                || flushOperations <= 0
                || flushBytes <= 0
                || checkpointIntervalNanos <= 0
                || checkpointBytes <= 0) {
            throw new IllegalArgumentException("all limits must be positive");
        }
    }
}
