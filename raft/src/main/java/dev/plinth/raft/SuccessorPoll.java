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
 *
 * <p>The leader gives up a transfer after an election timeout, and then appends again. A successor
 * that lacks those entries would depose the leader and lose the election. So if the majority is
 * complete only in the second half of that time, the successor reports this to the leader, and
 * campaigns only if the leader confirms the transfer.
 */
final class SuccessorPoll {
    /** The context of a {@link MessageType#TIMEOUT_NOW} that asks for the poll. etcd ignores it. */
    static final Bytes CONTEXT = Bytes.utf8("PollFirst");

    /** The context of a {@link MessageType#TRANSFER_LEADER} that reports a late majority. */
    static final Bytes LATE_CONTEXT = Bytes.utf8("PolledLate");

    private final Raft raft;
    private IdSet responders = IdSet.EMPTY;
    private long term;
    private int ticksLeft;

    /** For how many more ticks the leader can be relied on to wait for the campaign. */
    private long timelyTicksLeft;

    SuccessorPoll(Raft raft) {
        this.raft = raft;
    }

    /**
     * The poll lasts at least as long as the leader waits for the transfer.
     *
     * @param transferTicks for how long the leader had been waiting when it asked for the poll
     */
    void begin(long transferTicks) {
        responders = IdSet.of(raft.id);
        term = raft.term;
        ticksLeft = raft.config.electionTicks();
        timelyTicksLeft = Math.ceilDiv(ticksLeft, 2) - transferTicks;
        ask();
        campaignIfMajority();
    }

    /** Asks again, so that a voter that returns ends the wait at once. */
    void tick() {
        if (ticksLeft > 0) {
            ticksLeft--;
            timelyTicksLeft--;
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
        if (result != VoteResult.WON) {
            return;
        }
        ticksLeft = 0;
        if (timelyTicksLeft > 0 || raft.lead == Raft.NONE) {
            raft.elections.campaignIfEligible(CampaignKind.TRANSFER);
        } else {
            raft.send(Message.of(MessageType.TRANSFER_LEADER).to(raft.lead).context(LATE_CONTEXT));
        }
    }
}
