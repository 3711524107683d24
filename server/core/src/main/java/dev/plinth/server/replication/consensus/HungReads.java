package dev.plinth.server.replication.consensus;

import dev.plinth.server.observability.Log;

/**
 * Notices that one read from the database file has been waiting for the device for an election
 * timeout. Long work, or many reads that each end in time, do not count. Only for the raft loop.
 */
final class HungReads {
    private final DatabaseReads reads;
    private final int electionTicks;
    private final Log log;
    private long load;
    private long waitedTicks;
    private long ledTicks;

    HungReads(DatabaseReads reads, int electionTicks, Log log) {
        this.reads = reads;
        this.electionTicks = electionTicks;
        this.log = log;
    }

    void tick(boolean isLeader) {
        long oldest = reads.oldestPageLoad();
        waitedTicks = oldest != 0 && oldest == load ? waitedTicks + 1 : 0;
        load = oldest;
        ledTicks = isLeader ? ledTicks + 1 : 0;
        if (waitedTicks == electionTicks) {
            log.warn(
                    "a read from the database file hangs",
                    "remedy",
                    "check the kernel log for disk errors; replace the member if they continue");
        }
    }

    /** Whether a read was waiting for the device at the last tick. */
    boolean isPending() {
        return load != 0;
    }

    boolean isHanging() {
        return waitedTicks >= electionTicks;
    }

    /** For how long the read has been waiting; 0 unless it hangs. */
    long hangingTicks() {
        return isHanging() ? waitedTicks : 0;
    }

    /**
     * Whether this member leads, and should hand over. A new leader first leads for an election
     * timeout. Otherwise, members whose reads all hang would begin a new term at each tick.
     */
    boolean isHandoverDue() {
        return isHanging() && ledTicks >= electionTicks;
    }
}
