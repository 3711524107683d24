package dev.plinth.server.memory;

/**
 * What a store may do with a disk that other stores need too. The defaults limit nothing, and are
 * those of the main store. Any thread.
 */
public interface DiskQuota {
    DiskQuota UNLIMITED = new DiskQuota() {};

    /** Whether its clients may add data. It is asked for each put, and by each probe. */
    default boolean mayGrow() {
        return true;
    }

    /**
     * How much the files of its log may take now.
     *
     * @param quotaBytes that of its database; negative if there is none
     */
    default long logBytesMax(long quotaBytes) {
        return Long.MAX_VALUE;
    }

    /** Whether it may go on storing a leader's snapshot, of which so many bytes have arrived. */
    default boolean mayReceive(long snapshotIndex, long bytes) {
        return true;
    }

    /** Whether it is still behind a snapshot that it was not allowed to receive. */
    default boolean lacksSnapshot(long appliedIndex) {
        return false;
    }

    /**
     * Whether the store must stop here, because puts that other members have accepted are taking
     * the last of this disk. One thread calls this regularly. It may wait for the disk.
     *
     * @param isDispensable whether the other members can go on without it
     */
    default boolean mustStop(boolean isDispensable) {
        return false;
    }

    /** Looks at the sizes of its files. Call this regularly. */
    default void measure() {}

    /** The size of all its files when they were last measured; 0 if they never are. */
    default long usedBytes() {
        return 0;
    }
}
