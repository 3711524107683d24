package dev.plinth.server.replication.consensus;

/**
 * Says when a snapshot is needed so that the member can start again. A start loads all entries
 * since the last snapshot into the heap. Entries that change nothing count too, although they cause
 * no checkpoint. Only for the apply loop.
 */
final class ReplayLimit {
    /** What the entries since the last snapshot call for. */
    enum Need {
        NOTHING,
        SNAPSHOT_AT_NEXT_CHECKPOINT,

        /** The snapshot that was asked for still waits for its checkpoint. */
        CHECKPOINT_SOON,
        SNAPSHOT_NOW
    }

    /** The heap that a loaded entry takes in addition to its data. */
    static final long ENTRY_OVERHEAD_BYTES = 160;

    /** An early request lets an ordinary checkpoint take the snapshot, so that nobody waits. */
    private static final int REQUEST_DIVISOR = 4;

    /**
     * From this part of the limit on, checkpoints come early. The rest leaves room for what a
     * member applies while its disk stalls, when a forced snapshot would make all calls wait.
     */
    private static final int EARLY_CHECKPOINT_DIVISOR = 2;

    private final long bytesMax;

    /** The {@link #position} up to which a snapshot is known to exist. */
    private long snapshotPosition;

    // The index and the position at which a snapshot was asked for. The index is 0 if none was.
    private long requestedIndex;
    private long requestedPosition;

    /**
     * @param loadedBytes the size of the entries that this start has loaded
     */
    ReplayLimit(long bytesMax, long snapshotIndex, long loadedBytes) {
        this.bytesMax = bytesMax;
        this.snapshotPosition = position(snapshotIndex, -loadedBytes);
    }

    private static long position(long index, long appliedBytes) {
        return index * ENTRY_OVERHEAD_BYTES + appliedBytes;
    }

    /**
     * Call this after entries were applied.
     *
     * @param appliedBytes the size of all entries that were applied since the start
     * @param snapshotIndex the index of the newest snapshot
     */
    Need check(long appliedIndex, long appliedBytes, long snapshotIndex) {
        if (requestedIndex > 0 && snapshotIndex >= requestedIndex) {
            snapshotPosition = requestedPosition;
            requestedIndex = 0;
        }
        long position = position(appliedIndex, appliedBytes);
        long bytes = position - snapshotPosition;
        if (bytes <= (requestedIndex == 0 ? bytesMax / REQUEST_DIVISOR : bytesMax)) {
            return bytes > bytesMax / EARLY_CHECKPOINT_DIVISOR
                    ? Need.CHECKPOINT_SOON
                    : Need.NOTHING;
        }
        requestedIndex = appliedIndex;
        requestedPosition = position;
        return bytes > bytesMax ? Need.SNAPSHOT_NOW : Need.SNAPSHOT_AT_NEXT_CHECKPOINT;
    }

    /** Call this when a leader's snapshot has replaced the state. */
    void restored(long index, long appliedBytes) {
        snapshotPosition = position(index, appliedBytes);
        requestedIndex = 0;
    }
}
