package dev.plinth.server.replication.consensus;

import dev.plinth.raft.ProgressStatus;
import dev.plinth.raft.ReplicationState;
import java.util.Collections;
import java.util.HashMap;
import java.util.Map;
import java.util.SortedMap;

/**
 * Prevents truncation of log entries that a follower will need after its snapshot. These are the
 * entries written while the snapshot was being sent. Without them, the follower would need another
 * snapshot, and under constant writes this would never end. We keep the entries until the follower
 * has stored everything that would be truncated otherwise, or has not responded for several
 * heartbeats. Not thread-safe.
 */
final class CatchUpRetention {
    /**
     * After this many checks without a response, the leader no longer keeps entries for a follower.
     * There is at most one check per heartbeat. It must be more than one or two, because after each
     * check of the quorum, every follower looks silent until it responds.
     */
    private static final int SILENT_CHECKS_MAX = 10;

    /**
     * The followers for which entries are kept, each with its number of checks without a response.
     */
    private final Map<Long, Integer> silentChecks = new HashMap<>();

    /** The progress that the previous call of {@link #floor} was given. */
    private SortedMap<Long, ProgressStatus> checked = Collections.emptySortedMap();

    /**
     * Returns the index up to which the log may be truncated without dropping entries that a
     * follower needs after its snapshot. Each call with a new {@code progress} counts as a check.
     *
     * @param progress what the leader knows about the members; empty on other members
     * @param cutIndex where to truncate if there were no such followers
     */
    @SuppressWarnings("ReferenceEquality") // the same object contains no news
    long floor(SortedMap<Long, ProgressStatus> progress, long cutIndex) {
        boolean isNew = progress != checked;
        checked = progress;
        silentChecks.keySet().retainAll(progress.keySet());
        long floor = cutIndex;
        for (Map.Entry<Long, ProgressStatus> member : progress.entrySet()) {
            ProgressStatus known = member.getValue();
            if (isWaitedFor(member.getKey(), known, cutIndex, isNew)) {
                // The follower has stored everything up to here, or gets it with the snapshot.
                floor = Math.min(floor, Math.max(known.match(), known.pendingSnapshot()));
            }
        }
        return floor;
    }

    /** Updates a follower's count of silent checks, and returns whether entries are kept for it. */
    private boolean isWaitedFor(long id, ProgressStatus known, long cutIndex, boolean isNew) {
        if (known.state() == ReplicationState.SNAPSHOT) {
            silentChecks.put(id, 0);
            return true;
        }
        Integer checks = silentChecks.get(id);
        if (checks == null) {
            return false;
        }
        int silent = known.recentActive() ? 0 : checks + (isNew ? 1 : 0);
        if (known.match() >= cutIndex || silent > SILENT_CHECKS_MAX) {
            silentChecks.remove(id);
            return false;
        }
        silentChecks.put(id, silent);
        return true;
    }
}
