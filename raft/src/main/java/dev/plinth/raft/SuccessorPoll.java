package dev.plinth.raft;

import dev.plinth.raft.quorum.IdSet;
import dev.plinth.raft.quorum.Vote;
import dev.plinth.raft.quorum.VoteResult;

/**
 * Lets the successor of a leader with a slow disk campaign only when a majority can vote.
 *
 * <p>That leader may be unable to store its vote. If another voter is down or cannot store either,
 * the campaign would depose a leader that still confirms reads, and elect none. The leader cannot
 * decide this, because a voter that it does not reach may be within the successor's reach.
 *
 * <p>So the successor stays a follower, and first asks for pre-votes. Each response proves a
 * working disk, because it waits for the voter's writes. For safety, the effect is that of a {@link
 * MessageType#TIMEOUT_NOW} that arrives late or never.
 */
final class SuccessorPoll {
    /** The context of a {@link MessageType#TIMEOUT_NOW} that asks for the poll. etcd ignores it. */
    static final Bytes CONTEXT = Bytes.utf8("PollFirst");

    private final Raft raft;
    private IdSet responders = IdSet.EMPTY;
    private long term;
    private int ticksLeft;

    SuccessorPoll(Raft raft) {
        this.raft = raft;
    }

    /** The poll lasts as long as the leader waits for the transfer. */
    void begin() {
        responders = IdSet.of(raft.id);
        term = raft.term;
        ticksLeft = raft.config.electionTicks();
        ask();
        campaignIfMajority();
    }

    /** Asks again, so that a voter that returns ends the wait at once. */
    void tick() {
        if (ticksLeft > 0) {
            ticksLeft--;
        }
        if (isRunning()) {
            ask();
        }
    }

    /** A rejection counts too: it only says that the voter has entries that are on their way. */
    void recordResponse(long voter) {
        if (isRunning()) {
            responders = responders.with(voter);
            campaignIfMajority();
        }
    }

    private boolean isRunning() {
        return ticksLeft > 0 && raft.term == term && raft.role == Role.FOLLOWER;
    }

    private void ask() {
        long storedIndex = raft.log.storedIndex();
        for (long voter : raft.tracker.config().voters().ids().toList()) {
            if (!responders.contains(voter)) {
                raft.send(
                        Message.of(MessageType.PRE_VOTE)
                                .to(voter)
                                .term(term + 1)
                                .index(storedIndex)
                                .logTerm(raft.log.termOfRecentEntry(storedIndex))
                                .context(CampaignKind.TRANSFER_CONTEXT));
            }
        }
    }

    private void campaignIfMajority() {
        VoteResult result =
                raft.tracker
                        .config()
                        .voters()
                        .voteResult(id -> responders.contains(id) ? Vote.YES : Vote.MISSING);
        if (result == VoteResult.WON) {
            ticksLeft = 0;
            raft.elections.campaignIfEligible(CampaignKind.TRANSFER);
        }
    }
}
