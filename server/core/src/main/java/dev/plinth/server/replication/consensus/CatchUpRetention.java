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
     * {@link #truncationLimit} makes at most one check per heartbeat. The limit must be higher than
     * one or two, because raft regularly clears the followers' {@code recentActive}, and each then
     * looks silent until it responds.
     */
    private static final int SILENT_CHECKS_MAX = 10;

    /**
     * The followers for which entries are kept, each with its number of checks without a response.
     */
    private final Map<Long, Integer> silentChecks = new HashMap<>();

    /** The progress that the previous call of {@link #truncationLimit} was given. */
    private SortedMap<Long, ProgressStatus> lastProgress = Collections.emptySortedMap();

    /**
     * Returns the index up to which the log may be truncated without dropping entries that a
     * follower needs after its snapshot. Each call with a new {@code progress} counts as a check.
     *
     * @param progress what the leader knows about the members; empty on other members
     * @param wantedIndex where to truncate if there were no such followers
     */
    @SuppressWarnings("ReferenceEquality") // the same object contains no news
    long truncationLimit(SortedMap<Long, ProgressStatus> progress, long wantedIndex) {
        boolean isNewCheck = progress != lastProgress;
        lastProgress = progress;
        silentChecks.keySet().retainAll(progress.keySet());
        long limit = wantedIndex;
        for (Map.Entry<Long, ProgressStatus> member : progress.entrySet()) {
            ProgressStatus follower = member.getValue();
            if (updateAndCheckRetention(member.getKey(), follower, wantedIndex, isNewCheck)) {
                // The follower has stored everything up to here, or gets it with the snapshot.
                limit = Math.min(limit, Math.max(follower.match(), follower.pendingSnapshot()));
            }
        }
        return limit;
    }

    /** Updates a follower's count of silent checks, and returns whether entries are kept for it. */
    private boolean updateAndCheckRetention(
            long id, ProgressStatus follower, long wantedIndex, boolean isNewCheck) {
        if (follower.state() == ReplicationState.SNAPSHOT) {
            silentChecks.put(id, 0);
            return true;
        }
        Integer checks = silentChecks.get(id);
        if (checks == null) {
            return false;
        }
        int silent = follower.recentActive() ? 0 : checks + (isNewCheck ? 1 : 0);
        if (follower.match() >= wantedIndex || silent > SILENT_CHECKS_MAX) {
            silentChecks.remove(id);
            return false;
        }
        silentChecks.put(id, silent);
        return true;
    }
}
