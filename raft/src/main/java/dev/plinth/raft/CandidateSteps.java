package dev.plinth.raft;

/**
 * Handles raft messages while the node is a candidate or pre-candidate: it counts the votes, and
 * becomes a follower when it hears from a leader.
 */
final class CandidateSteps {
    private final Raft raft;

    CandidateSteps(Raft raft) {
        this.raft = raft;
    }

    void step(Message message) throws RaftException {
        switch (message.type()) {
            case PROP -> {
                raft.logger.info("%x no leader at term %d; dropping proposal", raft.id, raft.term);
                raft.config.metrics().proposalsDropped(message.entries().size());
                throw new RaftException(RaftException.Reason.PROPOSAL_DROPPED);
            }
            case APP -> {
                raft.becomeFollower(message.term(), message.from());
                FollowerSteps.handleAppend(raft, message);
            }
            case HEARTBEAT -> {
                raft.becomeFollower(message.term(), message.from());
                FollowerSteps.handleHeartbeat(raft, message);
            }
            case SNAP -> {
                raft.becomeFollower(message.term(), message.from());
                FollowerSteps.handleSnapshot(raft, message);
            }
            case VOTE_RESP, PRE_VOTE_RESP -> handleVoteResponse(message);
            case TIMEOUT_NOW ->
                    raft.logger.debug(
                            "%x [term %d state %s] ignored MsgTimeoutNow from %x",
                            raft.id, raft.term, raft.role, message.from());
            default -> {}
        }
    }

    /**
     * Counts a vote, and acts on the result once the election is decided. A response to a pre-vote
     * that arrives during a real election is late and ignored. So is a real vote that arrives
     * during a pre-vote.
     *
     * <p>A member's own vote arrives here once it is on stable storage ({@link Raft#send} holds it
     * back until then). Only then does the member become leader, even if the others already form a
     * quorum. Otherwise, it could forget the term in a crash, win it a second time, and write other
     * entries at the same indexes. etcd does not wait for the member's own vote.
     */
    private void handleVoteResponse(Message message) {
        boolean preVote = raft.role == Role.PRE_CANDIDATE;
        if (message.type() != (preVote ? MessageType.PRE_VOTE_RESP : MessageType.VOTE_RESP)) {
            return;
        }
        raft.logger.info(
                message.reject()
                        ? "%x received %s rejection from %x at term %d"
                        : "%x received %s from %x at term %d",
                raft.id,
                message.type(),
                message.from(),
                raft.term);
        ProgressTracker tracker = raft.tracker;
        tracker.recordVote(message.from(), !message.reject());
        raft.logger.info(
                "%x has received %d %s votes and %d vote rejections",
                raft.id,
                tracker.countVotes(/* granted= */ true),
                message.type(),
                tracker.countVotes(/* granted= */ false));
        switch (tracker.voteResult()) {
            case WON -> {
                if (preVote) {
                    raft.elections.campaign(CampaignKind.ELECTION);
                } else if (tracker.hasVoted(raft.id)) {
                    raft.becomeLeader();
                    raft.leaderSteps().broadcastAppend();
                }
            }
            // The term stays. A rejection with a higher term does not get here: Raft.step has
            // already made this member a follower in that term.
            case LOST -> raft.becomeFollower(raft.term, Raft.NONE);
            case PENDING -> {}
        }
    }
}
