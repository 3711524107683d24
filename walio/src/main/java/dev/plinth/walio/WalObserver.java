package dev.plinth.walio;

import java.nio.file.Path;

/**
 * Receives events from the write-ahead log, for metrics. The log calls it on the thread that
 * writes, and on the thread that fills the next segment with zeros. So implementations must be
 * quick and must not call the log.
 */
public interface WalObserver {
    /** Ignores all events. */
    WalObserver NONE = new WalObserver() {};

    /**
     * A batch is durable.
     *
     * @param nanos duration of the write and sync
     * @param records number of records
     * @param bytes size of their frames
     */
    default void committed(long nanos, int records, long bytes) {}

    /** A file or directory was synced outside of a commit. */
    default void synced(long nanos) {}

    /** The log continues in this new segment. */
    default void cut(Path segment) {}

    /**
     * The log needed the next segment before it was filled with zeros, so part of it is only
     * reserved. Commits to that part are slower.
     */
    default void fellBackToReservedSpace() {}

    /**
     * There is no space for the next segment: the disk is about to be full. The current segment
     * still accepts writes until it is full. After that the log fails, unless space has been freed
     * by then.
     */
    default void ranOutOfSpace() {}
}
