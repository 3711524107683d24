package dev.plinth.server.replication.member;

/**
 * How far a member's disk is behind its log, as of the last tick.
 *
 * @param stalledNanos for how long entries have been waiting for the disk; 0 unless the oldest has
 *     waited for an election timeout
 * @param unstoredBytes the size of the committed entries that the disk lacks; 0 unless it stalls
 * @param unstoredBytesMax how far the member may run ahead of its disk; 0 if it may not
 * @param isBlocked whether the member takes no new writes, because it could not apply them
 * @param isStuck whether it is blocked, and cannot apply entries that the others have committed
 */
public record DiskStatus(
        long stalledNanos,
        long unstoredBytes,
        long unstoredBytesMax,
        boolean isBlocked,
        boolean isStuck) {
    /** The status of a disk that keeps up. */
    public static DiskStatus working(long unstoredBytesMax) {
        return new DiskStatus(0, 0, unstoredBytesMax, /* isBlocked= */ false, /* isStuck= */ false);
    }

    public boolean isStalled() {
        return stalledNanos > 0;
    }
}
