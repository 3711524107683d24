package dev.plinth.raft;

/**
 * What a raft leader knows about one member's log, as reported in a {@link Status}.
 *
 * @param match highest index known to be stored there
 * @param next index of the next entry to send
 * @param state how the leader sends entries to it
 * @param pendingSnapshot index of the snapshot being sent, 0 if there is none
 * @param recentActive whether it has responded since the last quorum check
 * @param paused whether the leader must wait for a response before it sends more
 * @param inflight number of unanswered appends
 * @param learner whether it has no vote
 */
public record ProgressStatus(
        long match,
        long next,
        ReplicationState state,
        long pendingSnapshot,
        boolean recentActive,
        boolean paused,
        int inflight,
        boolean learner) {}
