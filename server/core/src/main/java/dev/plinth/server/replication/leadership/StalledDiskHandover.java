package dev.plinth.server.replication.leadership;

import dev.plinth.raft.BasicStatus;
import dev.plinth.raft.ProgressStatus;
import dev.plinth.raft.RawNode;
import dev.plinth.raft.Role;
import dev.plinth.raft.Status;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.text.GoDuration;
import java.util.OptionalLong;
import java.util.function.BooleanSupplier;
import java.util.function.LongPredicate;
import java.util.function.LongSupplier;

/**
 * Transfers the leadership when this member cannot lead on with its stalled disk.
 *
 * <p>If a write never returns, the leader still sends heartbeats, because the raft loop does no
 * disk I/O. So no one starts an election, but the entries that it cannot store fill its memory, and
 * then all writes wait.
 *
 * <p>The successor must be a voter that has stored an entry which this member could not store. That
 * proves that the voter's disk works. If there is no such voter, for example because all disks
 * hang, nothing happens.
 *
 * <p>A leader whose reads hang has stored everything, so its successor needs only the committed
 * entries.
 *
 * <p>A failed transfer is retried. raft aborts a transfer after an election timeout, and knows by
 * then whether the target is dead.
 *
 * <p>The raft loop calls this once per tick.
 */
public final class StalledDiskHandover {
    private final BooleanSupplier isDue;
    private final BooleanSupplier isDueForRead;
    private final LongSupplier stalledNanos;
    private final LongPredicate isCold;
    private final Log log;

    /** Whether a transfer has already been tried during this stall. */
    private boolean isRetry;

    /**
     * @param isDue whether a leader must hand over
     * @param isDueForRead whether it must because a read hangs, while writes work
     * @param stalledNanos for how long the disk has been stalling
     * @param isCold whether a member's process is still warming up
     */
    public StalledDiskHandover(
            BooleanSupplier isDue,
            BooleanSupplier isDueForRead,
            LongSupplier stalledNanos,
            LongPredicate isCold,
            Log log) {
        this.isCold = isCold;
        this.isDue = isDue;
        this.isDueForRead = isDueForRead;
        this.stalledNanos = stalledNanos;
        this.log = log;
    }

    /** Begins a transfer if this member leads, must hand over, and no transfer is running. */
    public void tick(RawNode node) {
        boolean writeHangs = isDue.getAsBoolean();
        if (!writeHangs && !isDueForRead.getAsBoolean()) {
            isRetry = false;
            return;
        }
        BasicStatus basic = node.basicStatus();
        if (basic.softState().role() != Role.LEADER || basic.leadTransferee() != 0) {
            return;
        }
        Status status = node.status();
        ProgressStatus own = status.progress().get(status.id());
        if (own == null) {
            return;
        }
        // If no voter has responded since the last quorum check, the next tick tries again.
        LongPredicate responds = id -> hasResponded(status, id);
        long required = writeHangs ? own.match() + 1 : node.committedIndex();
        OptionalLong best = SuccessorRanking.best(status, required, responds);
        if (best.isPresent()) {
            // The first attempt prefers a voter that has finished its warm-up. That voter's disk
            // may have stalled since, so a retry chooses only by the length of the logs.
            long successor =
                    isRetry
                            ? best.getAsLong()
                            : SuccessorRanking.preferWarm(
                                    status, best.getAsLong(), required, isCold, responds);
            isRetry = true;
            logTransfer(successor, writeHangs);
            node.transferLeader(successor);
        }
    }

    private void logTransfer(long successor, boolean writeHangs) {
        if (!writeHangs) {
            log.warn(
                    "a read from the database file hangs; transferring leadership",
                    "transferee-member-id",
                    MemberIds.text(successor));
            return;
        }
        log.warn(
                "a write to the log hangs; transferring leadership to a member that has stored"
                        + " more",
                "running-for",
                GoDuration.format(stalledNanos.getAsLong()),
                "transferee-member-id",
                MemberIds.text(successor),
                "remedy",
                "check the kernel log for disk errors; replace the member if they continue");
    }

    private static boolean hasResponded(Status status, long id) {
        ProgressStatus progress = status.progress().get(id);
        return progress != null && progress.recentActive();
    }
}
