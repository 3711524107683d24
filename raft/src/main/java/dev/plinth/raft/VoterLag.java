package dev.plinth.raft;

import dev.plinth.raft.encoding.U64;
import java.util.Arrays;

/**
 * Tells a raft leader whether every voter keeps up with its log, so that it may let followers
 * commit by themselves ({@link RaftConfig#oneRoundTrip}). It counts heartbeats, not time.
 *
 * <p>A follower that commits an entry early may die before the leader hears of it. Reads must then
 * wait until the remaining voters have stored that entry, and any majority can be the one that
 * remains. So {@link LeaderShortcuts} allows early commits only for entries that all voters will
 * soon have.
 */
final class VoterLag {
    /** A voter may be silent, or lack an entry, for this many whole heartbeat intervals. */
    private static final int INTERVALS_MAX = 2;

    /**
     * The bytes in flight to a voter may exceed its recent acknowledgements by this much. Recent
     * means in this heartbeat interval and the one before. Without this limit, followers could
     * commit a burst of entries before anyone notices that a voter's connection is too slow.
     */
    private static final long EXTRA_BYTES_MAX = 256 << 10;

    private final Raft raft;

    /** The leader's last index at each of the recent heartbeats, the oldest first. */
    private final long[] lastIndexes = new long[INTERVALS_MAX + 1];

    VoterLag(Raft raft) {
        this.raft = raft;
    }

    void reset() {
        Arrays.fill(lastIndexes, 0);
    }

    /** Call this once in each heartbeat interval. */
    void nextInterval() {
        System.arraycopy(lastIndexes, 1, lastIndexes, 0, INTERVALS_MAX);
        lastIndexes[INTERVALS_MAX] = raft.log.lastIndex();
        ProgressMap members = raft.tracker.progress();
        for (int i = 0; i < members.size(); i++) {
            members.at(i).nextInterval();
        }
    }

    /**
     * Whether all other voters respond, and have all entries that are older than {@link
     * #INTERVALS_MAX} whole intervals.
     */
    boolean allKeepUp() {
        ProgressMap members = raft.tracker.progress();
        for (int i = 0; i < members.size(); i++) {
            if (isOtherVoter(members, i) && !keepsUp(members.at(i))) {
                return false;
            }
        }
        return true;
    }

    /**
     * Whether the entries up to an index were sent to all other voters, and no voter has too many
     * bytes in flight.
     */
    boolean allWillSoonHave(long index) {
        ProgressMap members = raft.tracker.progress();
        for (int i = 0; i < members.size(); i++) {
            if (isOtherVoter(members, i) && !willSoonHave(members.at(i), index)) {
                return false;
            }
        }
        return true;
    }

    private boolean isOtherVoter(ProgressMap members, int position) {
        return members.idAt(position) != raft.id && !members.at(position).isLearner();
    }

    private boolean keepsUp(Progress voter) {
        return voter.state() == ReplicationState.REPLICATE
                && voter.silentIntervals() <= INTERVALS_MAX
                && U64.ge(voter.match(), lastIndexes[0]);
    }

    private static boolean willSoonHave(Progress voter, long index) {
        // The bytes in flight leave out those that wait for the disk of a voter that is ahead of
        // it.
        return U64.gt(voter.next(), index)
                && !voter.isAheadOfDisk()
                && voter.bytesInFlight() <= voter.bytesAckedRecently() + EXTRA_BYTES_MAX;
    }
}
