package dev.plinth.server.memory;

/**
 * Limits how much of a disk one store may fill, when the main store and keyspaces share that disk.
 * The default methods limit nothing, and the main store uses them. Thread-safe.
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

    /** Whether the store may go on storing a snapshot that the leader is sending. */
    default boolean mayReceiveSnapshot(long snapshotIndex, long receivedBytes) {
        return true;
    }

    /**
     * Whether the store is still behind a snapshot that {@link #mayReceiveSnapshot} has refused.
     */
    default boolean isBehindRefusedSnapshot(long appliedIndex) {
        return false;
    }

    /**
     * Whether the store must stop on this member, because puts that other members have accepted are
     * filling the last free space of this disk. One thread calls this regularly. The call may block
     * on the disk.
     */
    default boolean mustStop() {
        return false;
    }

    /**
     * Whether the disk is so full that the stop which {@link #mustStop} asks for cannot wait, even
     * if the store's quorum still needs this member.
     */
    default boolean isCritical() {
        return false;
    }

    /**
     * Keeps the store from starting again until there is room. For a stop because of {@link
     * #mustStop}.
     */
    default void keepStopped() {}

    /** Measures the sizes of the store's files. Call this regularly. */
    default void measure() {}

    /** The size of the store's files at the last {@link #measure}; 0 if they are never measured. */
    default long usedBytes() {
        return 0;
    }
}
