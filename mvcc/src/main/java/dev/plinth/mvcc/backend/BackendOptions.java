package dev.plinth.mvcc.backend;

/**
 * When to flush buffered changes to the page store, and when to make the page store durable.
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
     * etcd's limits for a flush, 100 ms and 10 000 operations; a checkpoint every 5 s or 64 MiB.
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
