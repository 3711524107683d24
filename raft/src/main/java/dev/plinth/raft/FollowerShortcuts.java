package dev.plinth.raft;

import dev.plinth.raft.encoding.U64;
import dev.plinth.raft.quorum.IdSet;
import java.util.function.LongUnaryOperator;

/**
 * Lets a follower commit entries without waiting for the leader's commit index. This is the
 * follower's part of the <em>shortcuts</em> of {@link RaftConfig#oneRoundTrip}. The leader
 * <em>declares</em> how much of its log it has stored ({@link LeaderShortcuts}). The follower
 * commits a declared entry as soon as it knows that a majority has stored it. {@link FollowerReads}
 * handles the reads. The additional messages are called {@linkplain Notice notices}.
 *
 * <p>The leader commits by the same rule, with the same configuration. So a follower only finds out
 * sooner what the leader would find out. When the term changes, the follower forgets everything
 * that it has heard.
 */
final class FollowerShortcuts {
    private final Raft raft;
    private final FollowerReads reads;
    private final LongUnaryOperator indexStoredBy = this::indexStoredBy;

    /** Whether the leader of this term has offered the shortcuts in a heartbeat. */
    private boolean isOffered;

    /**
     * The voters that take part, from the leader's last {@link Notice#OFFER}: one bit each, in the
     * order of their ids.
     */
    private long participantBits;

    /** Whether that offer said that a voter does not keep up. */
    private boolean isVoterBehind;

    /**
     * Whether that offer said that the leader understands a {@link TermProposal}: a forwarded
     * proposal that is valid only in the term in which it was sent.
     */
    private boolean takesTermProposals;

    /** The highest index that the leader has declared. */
    private long declaredIndex;

    /** The id of the leader that has made that declaration. */
    private long declaredBy;

    /** The entry that this member must have applied before it may use that declaration. */
    private long requiredAppliedIndex;

    /** The stored index that this member has last reported to the other followers. */
    private long lastReportedIndex;

    FollowerShortcuts(Raft raft) {
        this.raft = raft;
        this.reads = new FollowerReads(raft, this);
    }

    FollowerReads reads() {
        return reads;
    }

    void reset() {
        isOffered = false;
        participantBits = 0;
        isVoterBehind = false;
        takesTermProposals = false;
        lastReportedIndex = 0;
        reads.reset();
        forgetDeclaration();
    }

    private void forgetDeclaration() {
        declaredIndex = 0;
        declaredBy = Raft.NONE;
        requiredAppliedIndex = 0;
    }

    ShortcutStatus status() {
        if (!isOffered || raft.lead == Raft.NONE) {
            return ShortcutStatus.NOT_OFFERED;
        }
        if (participantBits == 0) {
            return ShortcutStatus.CHANGING;
        }
        return mayConfirmReads() && !isVoterBehind
                ? ShortcutStatus.IN_USE
                : ShortcutStatus.TOO_FEW_VOTERS;
    }

    /** Whether there is a leader, and a majority of the voters takes part. */
    boolean mayConfirmReads() {
        return raft.lead != Raft.NONE && Long.bitCount(participantBits) > voters().size() / 2;
    }

    /** Whether the leader of this term has said that it understands a {@link TermProposal}. */
    boolean leaderTakesTermProposals() {
        return takesTermProposals;
    }

    private IdSet voters() {
        return raft.tracker.config().voters().incoming();
    }

    /**
     * Takes note of the leader's offer, if the heartbeat has one, and returns a builder for the
     * response.
     */
    Message.Builder handleHeartbeat(Message heartbeat) {
        if (!raft.config.oneRoundTrip() || Notice.of(heartbeat) != Notice.OFFER) {
            return Message.of(MessageType.HEARTBEAT_RESP).to(heartbeat.from());
        }
        isOffered = true;
        participantBits = heartbeat.index();
        // An offer has flags in place of the log term.
        isVoterBehind = (heartbeat.logTerm() & Notice.VOTER_IS_BEHIND) != 0;
        takesTermProposals = (heartbeat.logTerm() & Notice.TAKES_TERM_PROPOSALS) != 0;
        return Notice.ACCEPTANCE.to(heartbeat.from()).index(storedIndexInTerm());
    }

    /**
     * Handles a declaration, a report of a stored index, or a question about a read. These notices
     * have no meaning in etcd's protocol.
     */
    void step(Notice notice, Message message) {
        Progress sender = raft.progressOf(message.from());
        if (!isOfThisTerm(message) || raft.role == Role.LEADER || sender == null) {
            return;
        }
        if (notice == Notice.QUESTION) {
            raft.send(
                    Notice.STORED
                            .to(message.from())
                            .index(storedIndexInTerm())
                            .context(message.context()));
            return;
        }
        if (notice == Notice.STORED) {
            sender.recordStoredIndex(message.index());
        } else if (U64.gt(message.index(), declaredIndex)) {
            declaredIndex = message.index();
            declaredBy = message.from();
            requiredAppliedIndex =
                    message.logTerm(); // a declaration has this index in place of the log term
        }
        if (!message.context().isEmpty()) {
            reads.recordResponse(notice, message);
        }
        advance();
    }

    /**
     * Whether a notice is from the current term. An index from another term belongs to another
     * leader's log, and says nothing about this one.
     */
    boolean isOfThisTerm(Message message) {
        return message.term() == raft.term;
    }

    /**
     * The index up to which this member has stored the present leader's log; 0 if that is not
     * certain. It is certain if the last stored entry has the leader's term, and the hard state
     * with that term is stored too. The second condition is needed because a torn write can store
     * the entries without the hard state. After another crash, an older leader could then replace
     * those entries.
     */
    long storedIndexInTerm() {
        long stored = raft.log.storedIndex();
        return raft.isTermStored() && raft.log.matchTerm(stored, raft.term) ? stored : 0;
    }

    /** Tells the other followers what this member has just stored, if they need that to commit. */
    void reportStoredIndex() {
        if (!isOffered || isMajorityWithLeader() || !voters().contains(raft.id)) {
            return;
        }
        long stored = storedIndexInTerm();
        if (U64.gt(stored, lastReportedIndex) && status() == ShortcutStatus.IN_USE) {
            lastReportedIndex = stored;
            sendToOtherVoters(Notice.STORED, stored, Bytes.EMPTY);
        }
    }

    /** Whether this member and the leader alone are a majority of the voters. */
    boolean isMajorityWithLeader() {
        return voters().size() <= 3 && voters().contains(raft.id);
    }

    /** Sends a notice to the voters that take part, except this member and the leader. */
    void sendToOtherVoters(Notice notice, long index, Bytes context) {
        IdSet ids = voters();
        for (int i = 0; i < Math.min(ids.size(), Long.SIZE); i++) {
            long id = ids.get(i);
            if ((participantBits >>> i & 1) != 0 && id != raft.id && id != raft.lead) {
                raft.send(notice.to(id).index(index).context(context));
            }
        }
    }

    /**
     * Commits the declared entries that a majority has stored, and completes the reads that are now
     * confirmed.
     */
    void advance() {
        RaftLog log = raft.log;
        long before = log.committed();
        if (U64.gt(declaredIndex, before) && hasLeadersConfiguration()) {
            long index = U64.min(U64.min(indexStoredByMajority(), declaredIndex), log.lastIndex());
            if (log.maybeCommit(index, raft.term)) {
                raft.config.metrics().committed(before, index);
            }
        }
        reads.completeConfirmed();
    }

    /**
     * Whether this member has applied all configuration changes that the leader had when it made
     * its declaration.
     */
    boolean hasLeadersConfiguration() {
        return U64.ge(raft.log.applied(), requiredAppliedIndex);
    }

    long indexStoredByMajority() {
        return raft.tracker.config().voters().committedIndex(indexStoredBy);
    }

    /** The index up to which a member is known to have stored the leader's log. */
    long indexStoredBy(long id) {
        if (id == declaredBy) {
            return declaredIndex;
        }
        Progress progress = raft.progressOf(id);
        return id == raft.id
                ? storedIndexInTerm()
                : progress == null ? 0 : progress.reportedStoredIndex();
    }

    Raft raft() {
        return raft;
    }
}
