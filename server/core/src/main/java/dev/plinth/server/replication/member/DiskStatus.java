package dev.plinth.server.replication.member;

/**
 * How far a member's disk is behind its log, and whether its reads hang, as of the last tick.
 *
 * @param stalledNanos for how long entries have been waiting for the disk; 0 unless the oldest has
 *     waited for an election timeout
 * @param hungReadNanos for how long a read from the database file has been waiting; 0 unless that
 *     is at least an election timeout
 * @param unstoredBytes the size of the committed entries that the disk lacks; 0 unless it stalls
 * @param unstoredBytesMax how far the member may run ahead of its disk; 0 if it may not
 * @param isHidden whether it stalls, but the member has applied the overdue entries, because the
 *     others have stored them, and takes new writes
 * @param isBlocked whether the member takes no new writes, because it could not apply them
 * @param isStuck whether it is blocked, and cannot apply entries that the others have committed
 */
public record DiskStatus(
        long stalledNanos,
        long hungReadNanos,
        long unstoredBytes,
        long unstoredBytesMax,
        boolean isHidden,
        boolean isBlocked,
        boolean isStuck) {
    /** The status of a disk that keeps up. */
    public static DiskStatus working(long unstoredBytesMax) {
        return new DiskStatus(
                0,
                0,
                0,
                unstoredBytesMax,
                /* isHidden= */ false,
                /* isBlocked= */ false,
                /* isStuck= */ false);
    }

    public boolean isStalled() {
        return stalledNanos > 0;
    }

    /**
     * Says what a stall means for the cluster.
     *
     * @param spareVoters see {@link LocalMember#spareVoters}
     */
    public static String describeSpareVoters(long spareVoters) {
        return spareVoters <= 0
                ? "the cluster has no spare member meanwhile"
                : "at most "
                        + spareVoters
                        + (spareVoters == 1 ? " more voter" : " more voters")
                        + " can fail meanwhile";
    }
}
