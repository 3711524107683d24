package dev.plinth.raft;

import dev.plinth.raft.quorum.Vote;
import dev.plinth.raft.quorum.VoteResult;
import java.util.HashMap;
import java.util.Map;
import java.util.function.LongUnaryOperator;

/**
 * Holds a raft node's active configuration, what the leader knows about each member, and the votes
 * in the current election. From these, it computes the highest index that a quorum has stored,
 * whether a quorum is active, and the election's result.
 */
final class ProgressTracker {
    private final Map<Long, Boolean> votes = new HashMap<>();
    private final LongUnaryOperator matchOf = this::matchOf;
    private TrackedConfig config = TrackedConfig.EMPTY;
    private ProgressMap progress = new ProgressMap();

    TrackedConfig config() {
        return config;
    }

    ProgressMap progress() {
        return progress;
    }

    void set(TrackedConfig newConfig, ProgressMap newProgress) {
        config = newConfig;
        progress = newProgress;
    }

    private long matchOf(long id) {
        Progress peerProgress = progress.get(id);
        return peerProgress == null ? 0 : peerProgress.match();
    }

    /** The highest index that a quorum of the voters has stored. */
    long committedIndex() {
        return config.voters().committedIndex(matchOf);
    }

    /** Whether a quorum of the voters has answered recently. */
    boolean isQuorumActive() {
        return config.voters()
                        .voteResult(id -> {
                            Progress peerProgress = progress.get(id);
                            return peerProgress != null && peerProgress.isRecentActive()
                                    ? Vote.YES
                                    : Vote.NO;
                        })
                == VoteResult.WON;
    }

    void resetVotes() {
        votes.clear();
    }

    /** Whether we know a member's vote in the current election. */
    boolean hasVoted(long id) {
        return votes.containsKey(id);
    }

    /** Records a vote. Only a member's first response counts. */
    void recordVote(long id, boolean granted) {
        votes.putIfAbsent(id, granted);
    }

    VoteResult voteResult() {
        return config.voters()
                .voteResult(id -> {
                    Boolean granted = votes.get(id);
                    if (granted == null) {
                        return Vote.MISSING;
                    }
                    return granted ? Vote.YES : Vote.NO;
                });
    }

    /** Number of votes from current voters, for a log line. */
    int countVotes(boolean granted) {
        int count = 0;
        for (int i = 0; i < progress.size(); i++) {
            Boolean vote = votes.get(progress.idAt(i));
            if (!progress.at(i).isLearner() && vote != null && vote == granted) {
                count++;
            }
        }
        return count;
    }
}
