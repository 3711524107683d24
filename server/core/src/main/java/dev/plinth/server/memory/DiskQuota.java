package dev.plinth.server.memory;

/**
 * Limits how much of a disk one store may fill, when the main store and keyspaces share that disk.
 * The defaults limit nothing, and are those of the main store. Any thread.
 */
public interface DiskQuota {
    DiskQuota UNLIMITED = new DiskQuota() {};

    /**
     * Whether the store's clients may add data. This is asked for each put, and by health checks.
     */
    default boolean mayGrow() {
        return true;
    }

    /**
     * How many bytes the files of the store's write-ahead log may take now.
     *
     * @param quotaBytes the quota of the store's database; negative if there is none
     */
    default long logBytesMax(long quotaBytes) {
        return Long.MAX_VALUE;
    }

    /**
     * Whether the store may go on storing a leader's snapshot, of which so many bytes have arrived.
     */
    default boolean mayReceive(long snapshotIndex, long bytes) {
        return true;
    }

    /** Whether the store is still behind a snapshot that {@link #mayReceive} has refused. */
    default boolean lacksSnapshot(long appliedIndex) {
        return false;
    }

    /**
     * Whether the store must stop on this member, because puts that other members have accepted are
     * taking the last of this disk. One thread calls this regularly. It may wait for the disk.
     */
    default boolean mustStop() {
        return false;
    }

    /**
     * Whether so little room is left that a store which {@link #mustStop} cannot wait until its
     * quorum can do without it.
     */
    default boolean isCritical() {
        return false;
    }

    /** Keeps a store that stops for {@link #mustStop} from starting again until there is room. */
    default void keepStopped() {}

    /** Measures the sizes of the store's files. Call this regularly. */
    default void measure() {}

    /** The size of all its files when they were last measured; 0 if they never are. */
    default long usedBytes() {
        return 0;
    }
}
