package dev.plinth.raft;

import dev.plinth.raft.encoding.U64;
import dev.plinth.raft.quorum.IdSet;
import java.util.List;

/**
 * Starts a raft node's election campaigns, and responds to the vote requests of other members, in
 * any role. {@link CandidateSteps} counts the votes that a campaign receives.
 */
final class Elections {
    private final Raft raft;

    Elections(Raft raft) {
        this.raft = raft;
    }

    /**
     * Starts a campaign, unless this member leads, cannot become leader, or has unapplied
     * membership changes. etcd calls this {@code hup}.
     */
    void campaignIfEligible(CampaignKind campaign) {
        if (raft.role == Role.LEADER) {
            raft.logger.debug("%x ignoring MsgHup because already leader", raft.id);
            return;
        }
        if (!raft.isPromotable()) {
            raft.logger.warn("%x is unpromotable and can not campaign", raft.id);
            return;
        }
        if (hasUnappliedConfChanges()) {
            raft.logger.warn(
                    "%x cannot campaign at term %d since there are still pending configuration"
                            + " changes to apply",
                    raft.id, raft.term);
            return;
        }
        raft.logger.info("%x is starting a new election at term %d", raft.id, raft.term);
        campaign(campaign);
    }

    /**
     * Whether there are committed but unapplied configuration changes. This member might then have
     * a wrong idea of the quorum.
     */
    private boolean hasUnappliedConfChanges() {
        long lo = raft.log.applied() + 1;
        long hi = raft.log.committed() + 1;
        while (U64.lt(lo, hi)) {
            List<Entry> batch;
            try {
                batch = raft.log.slice(lo, hi, raft.log.applyingSizeMax());
            } catch (StorageException e) {
                throw raft.logger.fatal(
                        "error scanning unapplied entries [%d, %d): %s", lo, hi, e.reason());
            }
            if (batch.isEmpty()) {
                throw raft.logger.fatal("got 0 entries in [%d, %d)", lo, hi);
            }
            for (int i = 0; i < batch.size(); i++) {
                if (batch.get(i).type() != EntryType.NORMAL) {
                    return true;
                }
            }
            lo += batch.size();
        }
        return false;
    }

    /** Becomes a candidate or pre-candidate, and asks all voters for their votes. */
    void campaign(CampaignKind campaign) {
        boolean preVote = campaign == CampaignKind.PRE_ELECTION;
        if (preVote) {
            raft.becomePreCandidate();
        } else {
            raft.becomeCandidate();
        }
        MessageType request = preVote ? MessageType.PRE_VOTE : MessageType.VOTE;
        long campaignTerm = preVote ? raft.term + 1 : raft.term;
        raft.config.metrics().campaignStarted(campaignTerm, preVote);
        // With asynchronous storage writes, the requests leave before the newest entries are
        // stored. So they claim only the stored part of the log. Otherwise, a crash could remove
        // entries on which a voter has based its vote.
        long claimedIndex =
                raft.config.asyncStorageWrites() ? raft.log.storedIndex() : raft.log.lastIndex();
        long claimedTerm = raft.log.termOfRecentEntry(claimedIndex);
        IdSet voters = raft.tracker.config().voters().ids();
        for (int i = 0; i < voters.size(); i++) {
            long voter = voters.get(i);
            if (voter == raft.id) {
                // Our own vote counts like any other, once it is stored.
                raft.send(Message.of(responseTo(request)).to(raft.id).term(campaignTerm));
                continue;
            }
            raft.logger.info(
                    "%x [logterm: %d, index: %d] sent %s request to %x at term %d",
                    raft.id, claimedTerm, claimedIndex, request, voter, raft.term);
            raft.send(
                    Message.of(request)
                            .to(voter)
                            .term(campaignTerm)
                            .index(claimedIndex)
                            .logTerm(claimedTerm)
                            .context(
                                    campaign == CampaignKind.TRANSFER
                                            ? CampaignKind.TRANSFER_CONTEXT
                                            : Bytes.EMPTY));
        }
    }

    static MessageType responseTo(MessageType request) {
        return request == MessageType.VOTE ? MessageType.VOTE_RESP : MessageType.PRE_VOTE_RESP;
    }

    void respondToCandidate(Message message) {
        if (canVoteFor(message) && hasAllCommittedEntries(message)) {
            logVote("cast", "for", message);
            // A granted vote must contain the term that the candidate asked about. With our own
            // term, the candidate would drop it.
            raft.send(
                    Message.of(responseTo(message.type())).to(message.from()).term(message.term()));
            if (message.type() == MessageType.VOTE) {
                raft.electionElapsed = 0;
                raft.vote = message.from();
            }
        } else {
            logVote("rejected", "from", message);
            raft.send(
                    Message.of(responseTo(message.type()))
                            .to(message.from())
                            .term(raft.term)
                            .reject(true));
        }
    }

    /**
     * Whether the candidate's log has everything that may be committed.
     *
     * <p>Usually, that means that its log is at least as up to date as ours. There is one
     * exception: this member was removed, and the candidate is the only voter left. Committing that
     * removal needed both voters, so the candidate has the log up to it. Every later commit has
     * needed the candidate too. Without the exception, the removed member would refuse its vote
     * forever if it has one entry more than the candidate.
     */
    private boolean hasAllCommittedEntries(Message candidate) {
        IdSet voters = raft.tracker.config().voters().ids();
        return raft.log.isUpToDate(candidate.logTerm(), candidate.index())
                || (raft.isRemoved && voters.size() == 1 && voters.get(0) == candidate.from());
    }

    /**
     * Whether this member can still vote for the candidate in this term. Learners vote too, because
     * a learner may have become a voter without knowing it yet.
     */
    boolean canVoteFor(Message message) {
        return raft.vote == message.from()
                || (raft.vote == Raft.NONE && raft.lead == Raft.NONE)
                || (message.type() == MessageType.PRE_VOTE && U64.gt(message.term(), raft.term));
    }

    /** Logs "cast ... for" or "rejected ... from" about a candidate's request. */
    void logVote(String verb, String preposition, Message message) {
        raft.logger.info(
                "%x [logterm: %d, index: %d, vote: %x] %s %s %s %x [logterm: %d, index: %d] at"
                        + " term %d",
                raft.id,
                raft.log.lastTerm(),
                raft.log.lastIndex(),
                raft.vote,
                verb,
                message.type(),
                preposition,
                message.from(),
                message.logTerm(),
                message.index(),
                raft.term);
    }

    /**
     * Whether to ignore a vote request with a higher term; logs that if so. A member ignores such
     * requests during its leader's <em>lease</em>, which is the election timeout after the leader's
     * last message. So a candidate that has lost contact cannot depose a working leader.
     */
    boolean ignoresVoteDuringLease(Message message) {
        if (message.type() != MessageType.VOTE && message.type() != MessageType.PRE_VOTE) {
            return false;
        }
        boolean forced = message.context().equals(CampaignKind.TRANSFER_CONTEXT);
        boolean inLease =
                raft.config.checkQuorum()
                        && raft.lead != Raft.NONE
                        && raft.electionElapsed < raft.config.electionTicks();
        if (forced || !inLease) {
            return false;
        }
        raft.logger.info(
                "%x [logterm: %d, index: %d, vote: %x] ignored %s from %x [logterm: %d, index: %d]"
                        + " at term %d: lease is not expired (remaining ticks: %d)",
                raft.id,
                raft.log.lastTerm(),
                raft.log.lastIndex(),
                raft.vote,
                message.type(),
                message.from(),
                message.logTerm(),
                message.index(),
                raft.term,
                raft.config.electionTicks() - raft.electionElapsed);
        return true;
    }
}
