package dev.plinth.raft;

import dev.plinth.raft.encoding.U64;
import java.util.List;

/**
 * Handles raft messages while the node is a follower: it takes the leader's entries, heartbeats and
 * snapshots, and forwards requests to the leader.
 *
 * <p>The handlers for those three messages are static, because {@link CandidateSteps} calls them
 * too when a candidate hears from a leader.
 */
final class FollowerSteps {
    private final Raft raft;

    FollowerSteps(Raft raft) {
        this.raft = raft;
    }

    void step(Message message) throws RaftException {
        switch (message.type()) {
            case PROP -> forwardProposal(message);
            case APP -> {
                heardFromLeader(message);
                handleAppend(raft, message);
            }
            case HEARTBEAT -> {
                heardFromLeader(message);
                handleHeartbeat(raft, message);
            }
            case SNAP -> {
                heardFromLeader(message);
                handleSnapshot(raft, message);
            }
            case TRANSFER_LEADER -> forward(message, "dropping leader transfer msg");
            case FORGET_LEADER -> forgetLeader();
            case TIMEOUT_NOW -> {
                raft.logger.info(
                        "%x [term %d] received MsgTimeoutNow from %x and starts an election to get"
                                + " leadership.",
                        raft.id, raft.term, message.from());
                if (message.context().equals(SuccessorPoll.CONTEXT)) {
                    raft.successorPoll.begin(message.index());
                } else {
                    // No pre-vote: the leader asked this member to take over, not to find out
                    // whether it could.
                    raft.elections.campaignIfEligible(CampaignKind.TRANSFER);
                }
            }
            case PRE_VOTE_RESP -> raft.successorPoll.recordResponse(message.from());
            case READ_INDEX -> {
                // If the follower cannot confirm the read in one round trip itself, ask the leader.
                if (!raft.followerShortcuts.reads().tryBegin(message)) {
                    forward(message, "dropping index reading msg");
                }
            }
            case READ_INDEX_RESP -> handleReadIndexResponse(message);
            default -> {}
        }
    }

    private void heardFromLeader(Message message) {
        raft.electionElapsed = 0;
        raft.lead = message.from();
    }

    private void forwardProposal(Message message) throws RaftException {
        if (raft.lead == Raft.NONE) {
            raft.logger.info("%x no leader at term %d; dropping proposal", raft.id, raft.term);
            throw proposalDropped(message);
        }
        if (raft.config.disableProposalForwarding()) {
            raft.logger.info(
                    "%x not forwarding to leader %x at term %d; dropping proposal",
                    raft.id, raft.lead, raft.term);
            throw proposalDropped(message);
        }
        // Clear the term, because Raft.send decides which term a forwarded message has.
        raft.send(message.toBuilder().to(raft.lead).term(0));
    }

    private RaftException proposalDropped(Message message) {
        raft.config.metrics().proposalsDropped(message.entries().size());
        return new RaftException(RaftException.Reason.PROPOSAL_DROPPED);
    }

    private void forward(Message message, String logIfNoLeader) {
        if (raft.lead == Raft.NONE) {
            raft.logger.info("%x no leader at term %d; %s", raft.id, raft.term, logIfNoLeader);
            return;
        }
        raft.send(message.toBuilder().to(raft.lead).term(0));
    }

    private void forgetLeader() {
        if (raft.config.readOnlyOption() == ReadOnlyOption.LEASE_BASED) {
            raft.logger.error("ignoring MsgForgetLeader due to ReadOnlyLeaseBased");
            return;
        }
        if (raft.lead != Raft.NONE) {
            raft.logger.info("%x forgetting leader %x at term %d", raft.id, raft.lead, raft.term);
            raft.lead = Raft.NONE;
        }
    }

    private void handleReadIndexResponse(Message message) {
        if (message.entries().size() != 1) {
            raft.logger.error(
                    "%x invalid format of MsgReadIndexResp from %x, entries count: %d",
                    raft.id, message.from(), message.entries().size());
            return;
        }
        Bytes context = message.entries().get(0).data();
        raft.followerShortcuts.reads().confirmedByLeader(context);
        raft.addReadState(message.index(), context);
    }

    static void handleAppend(Raft raft, Message message) {
        RaftLog log = raft.log;
        if (U64.lt(message.index(), log.committed())) {
            // The append starts among committed entries. Tell the leader to continue after them.
            raft.send(Message.of(MessageType.APP_RESP).to(message.from()).index(log.committed()));
            return;
        }
        List<Entry> entries = message.entries();
        long committedBefore = log.committed();
        if (log.maybeAppend(message.index(), message.logTerm(), entries, message.commit())) {
            // This response is frequent, so it avoids allocating a builder.
            raft.send(
                    raft.reuseBuilder(MessageType.APP_RESP)
                            .to(message.from())
                            .index(message.index() + entries.size()));
            if (log.committed() != committedBefore) {
                raft.config.metrics().committed(committedBefore, log.committed());
            }
            return;
        }
        raft.logger.debug(
                "%x [logterm: %d, index: %d] rejected MsgApp [logterm: %d, index: %d] from %x",
                raft.id,
                log.termOrZero(message.index()),
                message.index(),
                message.logTerm(),
                message.index(),
                message.from());
        // This hint lets the leader skip a whole term of entries that cannot match.
        long hint =
                log.findConflictByTerm(
                        U64.min(message.index(), log.lastIndex()), message.logTerm());
        raft.send(
                Message.of(MessageType.APP_RESP)
                        .to(message.from())
                        .index(message.index())
                        .reject(true)
                        .rejectHint(hint)
                        .logTerm(log.termOrZero(hint)));
    }

    static void handleHeartbeat(Raft raft, Message message) {
        long committedBefore = raft.log.committed();
        raft.log.commitTo(message.commit());
        if (raft.log.committed() != committedBefore) {
            raft.config.metrics().committed(committedBefore, raft.log.committed());
        }
        // FollowerShortcuts builds the response, because the heartbeat may offer the shortcuts.
        raft.send(
                raft.followerShortcuts
                        .handleHeartbeat(message)
                        .commit(raft.output == null ? 0 : raft.output.commitToReport())
                        .context(message.context()));
    }

    static void handleSnapshot(Raft raft, Message message) {
        Snapshot snapshot = message.snapshot() == null ? Snapshot.EMPTY : message.snapshot();
        boolean restored = restore(raft, snapshot);
        raft.logger.info(
                restored
                        ? "%x [commit: %d] restored snapshot [index: %d, term: %d]"
                        : "%x [commit: %d] ignored snapshot [index: %d, term: %d]",
                raft.id,
                raft.log.committed(),
                snapshot.index(),
                snapshot.term());
        raft.send(
                Message.of(MessageType.APP_RESP)
                        .to(message.from())
                        .index(restored ? raft.log.lastIndex() : raft.log.committed()));
    }

    /**
     * Replaces the log and the configuration with a snapshot. Returns false if the log stays: the
     * snapshot is outdated or not meant for this member, or the log already has its last entry.
     */
    private static boolean restore(Raft raft, Snapshot snapshot) {
        RaftLog log = raft.log;
        if (U64.le(snapshot.index(), log.committed())) {
            return false;
        }
        if (raft.role != Role.FOLLOWER) {
            raft.logger.warn(
                    "%x attempted to restore snapshot as leader; should never happen", raft.id);
            raft.becomeFollower(raft.term + 1, Raft.NONE);
            return false;
        }
        ConfState conf = snapshot.metadata().confState();
        if (!conf.voters().contains(raft.id)
                && !conf.learners().contains(raft.id)
                && !conf.votersOutgoing().contains(raft.id)) {
            raft.logger.warn(
                    "%x attempted to restore snapshot but it is not in the ConfState %s; should"
                            + " never happen",
                    raft.id, conf);
            return false;
        }
        if (log.matchTerm(snapshot.index(), snapshot.term())) {
            raft.logger.info(
                    "%x [commit: %d, lastindex: %d, lastterm: %d] fast-forwarded commit to"
                            + " snapshot [index: %d, term: %d]",
                    raft.id,
                    log.committed(),
                    log.lastIndex(),
                    log.lastTerm(),
                    snapshot.index(),
                    snapshot.term());
            log.commitTo(snapshot.index());
            return false;
        }
        raft.reconfiguration.restoreFrom(snapshot);
        raft.logger.info(
                "%x [commit: %d, lastindex: %d, lastterm: %d] restored snapshot [index: %d, term:"
                        + " %d]",
                raft.id,
                log.committed(),
                log.lastIndex(),
                log.lastTerm(),
                snapshot.index(),
                snapshot.term());
        raft.config.metrics().snapshotRestored(snapshot.index());
        return true;
    }
}
