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
     * membership changes. The name comes from etcd's {@code MsgHup}.
     */
    void hup(CampaignKind campaign) {
        if (raft.role == Role.LEADER) {
            raft.out.debug("%x ignoring MsgHup because already leader", raft.id);
            return;
        }
        if (!raft.isPromotable()) {
            raft.out.warn("%x is unpromotable and can not campaign", raft.id);
            return;
        }
        if (hasUnappliedConfChanges()) {
            raft.out.warn(
                    "%x cannot campaign at term %d since there are still pending configuration"
                            + " changes to apply",
                    raft.id, raft.term);
            return;
        }
        raft.out.info("%x is starting a new election at term %d", raft.id, raft.term);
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
                throw raft.out.fatal(
                        "error scanning unapplied entries [%d, %d): %s", lo, hi, e.reason());
            }
            if (batch.isEmpty()) {
                throw raft.out.fatal("got 0 entries in [%d, %d)", lo, hi);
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
        long claimed =
                raft.config.asyncStorageWrites() ? raft.log.storedIndex() : raft.log.lastIndex();
        long claimedTerm = raft.log.lastTerm(claimed);
        IdSet voters = raft.tracker.config().voters().ids();
        for (int i = 0; i < voters.size(); i++) {
            long voter = voters.get(i);
            if (voter == raft.id) {
                // Our own vote counts like any other, once it is stored.
                raft.send(Message.of(responseTo(request)).to(raft.id).term(campaignTerm));
                continue;
            }
            raft.out.info(
                    "%x [logterm: %d, index: %d] sent %s request to %x at term %d",
                    raft.id, claimedTerm, claimed, request, voter, raft.term);
            raft.send(
                    Message.of(request)
                            .to(voter)
                            .term(campaignTerm)
                            .index(claimed)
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

    void respondToCandidate(Message m) {
        if (canVoteFor(m) && hasAllCommittedEntries(m)) {
            logVote("cast", "for", m);
            // A granted vote must contain the term that the candidate asked about. With our own
            // term, the candidate would drop it.
            raft.send(Message.of(responseTo(m.type())).to(m.from()).term(m.term()));
            if (m.type() == MessageType.VOTE) {
                raft.electionElapsed = 0;
                raft.vote = m.from();
            }
        } else {
            logVote("rejected", "from", m);
            raft.send(Message.of(responseTo(m.type())).to(m.from()).term(raft.term).reject(true));
        }
    }

    /**
     * Whether the candidate's log has everything that may be committed.
     *
     * <p>Usually, that means that its log is at least as up to date as ours. There is one
     * exception: this member was removed, and the candidate is the only voter left. That removal
     * needed both voters, so the candidate has stored it and all entries before it, and nothing was
     * committed without the candidate since. Without the exception, an entry that only the removed
     * member has would keep the candidate from ever leading.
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
    boolean canVoteFor(Message m) {
        return raft.vote == m.from()
                || (raft.vote == Raft.NONE && raft.lead == Raft.NONE)
                || (m.type() == MessageType.PRE_VOTE && U64.gt(m.term(), raft.term));
    }

    /** Logs "cast ... for" or "rejected ... from" about a candidate's request. */
    void logVote(String verb, String preposition, Message m) {
        raft.out.info(
                "%x [logterm: %d, index: %d, vote: %x] %s %s %s %x [logterm: %d, index: %d] at"
                        + " term %d",
                raft.id,
                raft.log.lastTerm(),
                raft.log.lastIndex(),
                raft.vote,
                verb,
                m.type(),
                preposition,
                m.from(),
                m.logTerm(),
                m.index(),
                raft.term);
    }

    /**
     * Whether to ignore a candidate with a higher term completely, which this method then logs. A
     * member that still hears from its leader must not be drawn into an election by one that does
     * not. The leader's <em>lease</em> is the election timeout after its last message.
     */
    boolean isLeaseGuarded(Message m) {
        if (m.type() != MessageType.VOTE && m.type() != MessageType.PRE_VOTE) {
            return false;
        }
        boolean forced = m.context().equals(CampaignKind.TRANSFER_CONTEXT);
        boolean inLease =
                raft.config.checkQuorum()
                        && raft.lead != Raft.NONE
                        && raft.electionElapsed < raft.config.electionTicks();
        if (forced || !inLease) {
            return false;
        }
        raft.out.info(
                "%x [logterm: %d, index: %d, vote: %x] ignored %s from %x [logterm: %d, index: %d]"
                        + " at term %d: lease is not expired (remaining ticks: %d)",
                raft.id,
                raft.log.lastTerm(),
                raft.log.lastIndex(),
                raft.vote,
                m.type(),
                m.from(),
                m.logTerm(),
                m.index(),
                raft.term,
                raft.config.electionTicks() - raft.electionElapsed);
        return true;
    }
}
