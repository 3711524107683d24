package dev.plinth.server.replication.consensus;

import dev.plinth.raft.RawNode;
import dev.plinth.server.replication.member.DiskStatus;
import dev.plinth.server.replication.proposals.ApplyBacklog;
import java.util.Arrays;
import java.util.function.LongSupplier;

/**
 * Watches how far this member's disk is behind its log, and says what follows from that.
 *
 * <ul>
 *   <li>The disk is <em>slow</em> for a while after any long write. The leader then sends this
 *       member what it needs to apply entries without its disk.
 *   <li>It <em>stalls</em> while an entry has been waiting for it for an election timeout.
 *   <li>The member is <em>blocked</em> while its disk stalls, and it cannot go on without it. It is
 *       also blocked while a read hangs, and it does not apply what is committed.
 * </ul>
 *
 * <p>It counts ticks and not time, so a pause of the process is no stall. Only for the raft loop,
 * except for {@link #status}.
 */
final class DiskMonitor {
    /** A disk that was slow once is likely to be so again soon. */
    private static final long SLOW_NANOS = 10_000_000_000L;

    /**
     * A leader hands over after a stall of this length. Until then, the cluster has no spare
     * member, and its commits wait for the slowest follower.
     */
    private static final long LEADER_STALL_NANOS_MAX = 15_000_000_000L;

    /** The member is stuck if it has not applied an entry this many ticks after its commit. */
    private static final int STUCK_TICKS = 3;

    /** The last tenth of the bound is left for the writes that are under way. */
    private static final int RESERVE_DIVISOR = 10;

    private final RawNode node;
    private final WalWriter wal;
    private final ApplyBacklog backlog;
    private final HungReads reads;
    private final long tickNanos;
    private final LongSupplier unstoredBytesMax;

    /** The last index of the log at each tick of the last election timeout, as a ring. */
    private final long[] lastIndexes;

    /** The highest commit index that was known at each of the last ticks, as a ring. */
    private final long[] commitIndexes = new long[STUCK_TICKS];

    private long ticks;

    /** The last index of the log an election timeout ago. */
    private long overdueIndex;

    /** The highest commit index that a leader has sent, even in an append that was dropped. */
    private long leaderCommit;

    /** The highest commit index that was known {@link #STUCK_TICKS} ago. */
    private long overdueCommit;

    private long lastHeartbeatTick;

    /** In how many ticks of a stall a heartbeat has arrived since the last append. */
    private long ticksWithOnlyHeartbeats;

    private long slowUntilTick;
    private long stalledTicks;
    private boolean isNearBound;
    private volatile DiskStatus status;

    /**
     * @param unstoredBytesMax how far the member may run ahead of its disk. If that is 0 at the
     *     start, it never does
     */
    DiskMonitor(
            RawNode node,
            WalWriter wal,
            ApplyBacklog backlog,
            HungReads reads,
            long tickNanos,
            int electionTicks,
            LongSupplier unstoredBytesMax) {
        this.node = node;
        this.wal = wal;
        this.backlog = backlog;
        this.reads = reads;
        this.tickNanos = tickNanos;
        this.unstoredBytesMax = unstoredBytesMax;
        this.lastIndexes = new long[electionTicks];
        this.status = DiskStatus.working(unstoredBytesMax.getAsLong());
    }

    /** Any thread. */
    DiskStatus status() {
        return status;
    }

    /** Whether ticks are needed to measure a read that waits, or to notice its end. */
    boolean isReadPending() {
        return reads.isPending();
    }

    void appendArrived(long commitIndex) {
        leaderCommit = Math.max(leaderCommit, commitIndex);
        ticksWithOnlyHeartbeats = 0;
    }

    void heartbeatArrived() {
        if (lastHeartbeatTick != ticks) {
            lastHeartbeatTick = ticks;
            ticksWithOnlyHeartbeats = isStalled() ? ticksWithOnlyHeartbeats + 1 : 0;
        }
    }

    /**
     * Whether the leader is heard, but has stopped its appends to this stalled member. It does so
     * when the member needs a snapshot, which may wait for the same disk. Heartbeats do not tell
     * how far the others have committed.
     */
    boolean isLeftBehind() {
        int electionTicks = lastIndexes.length;
        return ticksWithOnlyHeartbeats >= electionTicks / 2
                && ticks - lastHeartbeatTick < electionTicks;
    }

    /** The highest index that is known to be committed. This member's log may end before it. */
    long knownCommit() {
        return Math.max(leaderCommit, node.committedIndex());
    }

    void tick(boolean isLeader) {
        reads.tick(isLeader);
        if (wal.isInstallingSnapshot()) {
            // The entries wait for the snapshot, and that is no fault of the disk.
            Arrays.fill(lastIndexes, 0);
        }
        boolean isSlow =
                wal.wasNoticeablySlow() || isUnstored(lastIndexes[slot(ticks, lastIndexes)]);
        ticks++;
        overdueIndex = exchange(lastIndexes, node.lastIndex());
        overdueCommit = exchange(commitIndexes, knownCommit());
        if (isSlow) {
            slowUntilTick = ticks + SLOW_NANOS / tickNanos;
        }
        node.output().setDiskSlow(ticks < slowUntilTick);
        stalledTicks = isStalled() ? Math.max(stalledTicks + 1, lastIndexes.length) : 0;
        long bytesMax = unstoredBytesMax.getAsLong();
        long bytes = isStalled() ? backlog.committedUnstoredBytes() : 0;
        isNearBound = bytes > 0 && bytes >= bytesMax - bytesMax / RESERVE_DIVISOR;
        boolean isSick = isStalled() || reads.isHanging();
        boolean wasSick = status.isStalled() || status.hungReadNanos() > 0 || status.isBlocked();
        if (isSick || wasSick || status.unstoredBytesMax() != bytesMax) {
            boolean isBlocked = bytesMax > 0 && cannotGoOn();
            status =
                    new DiskStatus(
                            stalledTicks * tickNanos,
                            reads.hangingTicks() * tickNanos,
                            bytes,
                            bytesMax,
                            /* isHidden= */ isStalled() && !isBlocked && hasAppliedOverdueEntries(),
                            isBlocked,
                            /* isStuck= */ isBlocked && hasOverdueCommit());
        }
    }

    private static int slot(long tick, long[] ring) {
        return (int) (tick % ring.length);
    }

    /** Puts this tick's value into a ring, and returns the one that it replaces. */
    private long exchange(long[] ring, long value) {
        long oldest = ring[slot(ticks, ring)];
        ring[slot(ticks, ring)] = value;
        return oldest;
    }

    /** A leader may have cut the log since the index was its last one. */
    private boolean isUnstored(long index) {
        return node.storedIndex() < Math.min(index, node.lastIndex());
    }

    private boolean isStalled() {
        return isUnstored(overdueIndex);
    }

    private boolean hasAppliedOverdueEntries() {
        return node.appliedIndex() >= Math.min(overdueIndex, node.lastIndex());
    }

    private boolean hasOverdueCommit() {
        return node.appliedIndex() < overdueCommit;
    }

    private boolean isEnabled() {
        return status.unstoredBytesMax() > 0;
    }

    /**
     * Whether this member could not apply a new write before its disk works again. This changes
     * between ticks too, so that no write is proposed after a new term has begun.
     */
    boolean isBlocked() {
        return cannotGoOn() && isEnabled();
    }

    private boolean cannotGoOn() {
        if (reads.isHanging() && hasOverdueCommit()) {
            return true;
        }
        return isStalled()
                && (isNearBound
                        || hasOverdueCommit()
                        || !node.output().canApplyUnstored()
                        || node.isTransferringLeadership());
    }

    /**
     * Whether this member must hand over because a read hangs. Any entry may be the first to need
     * the disk, and a member whose writes work loses nothing by following.
     */
    boolean mustHandOverForRead() {
        return reads.isHandoverDue() && !isStalled();
    }

    /**
     * Whether this member, if it leads, must hand over. A leader that hands over cannot store the
     * new term, and so stops serving. So it leads on while that does the others no harm.
     */
    boolean mustHandOver() {
        boolean writeHangs = wal.writingNanos() >= lastIndexes.length * tickNanos;
        if (writeHangs
                && (!node.output().canApplyUnstored() || node.appliedIndex() < overdueIndex)) {
            return true;
        }
        // The stall may have begun up to a tick before the first one that has counted.
        boolean isTooLong = (stalledTicks + 1) * tickNanos >= LEADER_STALL_NANOS_MAX;
        return isEnabled() && isStalled() && (isNearBound || isTooLong || hasOverdueCommit());
    }
}
