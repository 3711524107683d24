package dev.plinth.raft;

import dev.plinth.raft.encoding.Quoted;
import dev.plinth.raft.encoding.U64;
import dev.plinth.raft.quorum.IdSet;
import dev.plinth.raft.quorum.JointConfig;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Handles raft messages while the node is the leader: proposals, replication, reads and leader
 * transfers.
 */
final class LeaderSteps {
    private final Raft raft;

    /**
     * A reused list for the entries that {@link #appendEntries} has given their term and index.
     * Empty between calls.
     */
    private final List<Entry> entriesToAppend = new ArrayList<>();

    LeaderSteps(Raft raft) {
        this.raft = raft;
    }

    Raft raft() {
        return raft;
    }

    void step(Message message) throws RaftException {
        switch (message.type()) {
            case BEAT -> {
                raft.leaderShortcuts.nextInterval();
                broadcastHeartbeat();
            }
            case CHECK_QUORUM -> checkQuorum();
            case PROP -> propose(message.entries());
            case READ_INDEX -> readIndex(message);
            case FORGET_LEADER -> {}
            default -> stepFromMember(message);
        }
    }

    private void stepFromMember(Message message) {
        Progress progress = raft.progressOf(message.from());
        if (progress == null) {
            raft.logger.debug("%x no progress available for %x", raft.id, message.from());
            return;
        }
        switch (message.type()) {
            case APP_RESP -> {
                progress.recordResponse();
                if (message.reject()) {
                    handleAppendRejected(message, progress);
                } else {
                    handleAppendAccepted(message.from(), message.index(), progress);
                }
            }
            case HEARTBEAT_RESP -> stepHeartbeatResponse(message, progress);
            case SNAP_STATUS -> handleSnapshotStatus(message, progress);
            case UNREACHABLE -> handleUnreachable(message, progress);
            case TRANSFER_LEADER -> {
                if (message.context().equals(SuccessorPoll.LATE_CONTEXT)) {
                    confirmTransfer(message.from(), progress);
                } else {
                    transferLeader(message, progress);
                }
            }
            default -> {}
        }
    }

    // ---------------------------------------------------------------- quorum check

    private void checkQuorum() {
        Progress own = raft.progressOf(raft.id);
        if (own != null) {
            own.setRecentActive(true);
        }
        if (!raft.tracker.isQuorumActive()) {
            raft.logger.warn("%x stepped down to follower since quorum is not active", raft.id);
            raft.config.metrics().quorumLost(raft.term);
            raft.becomeFollower(raft.term, Raft.NONE);
        }
        // The next check only counts responses that arrive from now on.
        ProgressMap members = raft.tracker.progress();
        for (int i = 0; i < members.size(); i++) {
            if (members.idAt(i) != raft.id) {
                members.at(i).setRecentActive(false);
            }
        }
    }

    // ---------------------------------------------------------------- proposals

    void propose(List<Entry> entries) throws RaftException {
        if (entries.isEmpty()) {
            throw raft.logger.fatal("%x stepped empty MsgProp", raft.id);
        }
        if (raft.progressOf(raft.id) == null) {
            // This leader was removed, and only leads until the others notice.
            throw dropProposals(entries);
        }
        if (raft.leadTransferee != Raft.NONE) {
            raft.logger.debug(
                    "%x [term %d] transfer leadership to %x is in progress; dropping proposal",
                    raft.id, raft.term, raft.leadTransferee);
            throw dropProposals(entries);
        }
        if (!appendEntries(withAllowedConfChanges(entries))) {
            throw dropProposals(entries);
        }
        broadcastAppend();
    }

    private RaftException dropProposals(List<Entry> entries) {
        raft.config.metrics().proposalsDropped(entries.size());
        return new RaftException(RaftException.Reason.PROPOSAL_DROPPED);
    }

    /**
     * Replaces configuration changes that are not allowed now with empty entries, so that the other
     * entries keep their positions.
     */
    private List<Entry> withAllowedConfChanges(List<Entry> entries) {
        Entry[] replaced = null;
        for (int i = 0; i < entries.size(); i++) {
            Entry entry = entries.get(i);
            if (entry.type() == EntryType.NORMAL) {
                continue;
            }
            ConfChangeV2 change = decoded(entry);
            String refusal = change == null ? "undecodable" : confChangeRefusal(change);
            if (change != null
                    && (refusal.isEmpty() || raft.config.disableConfChangeValidation())) {
                raft.pendingConfIndex = raft.log.lastIndex() + i + 1;
                raft.tracing.acceptedConfChange(change);
                continue;
            }
            raft.logger.info(
                    "%x ignoring conf change %s at config %s: %s",
                    raft.id,
                    change == null ? "of " + entry.dataLength() + " bytes" : describe(change),
                    raft.tracker.config(),
                    refusal);
            if (replaced == null) {
                replaced = entries.toArray(new Entry[0]);
            }
            replaced[i] = Entry.proposal(EntryType.NORMAL, /* data= */ null);
        }
        return replaced == null ? entries : Arrays.asList(replaced);
    }

    private static @Nullable ConfChangeV2 decoded(Entry entry) {
        try {
            return entry.type() == EntryType.CONF_CHANGE
                    ? ConfChange.decode(entry.data()).asV2()
                    : ConfChangeV2.decode(entry.data());
        } catch (RaftDecodeException e) {
            return null;
        }
    }

    /** Why a change may not be proposed now; empty if it may. */
    String confChangeRefusal(ConfChangeV2 change) {
        long applied = raft.log.applied();
        if (U64.gt(raft.pendingConfIndex, applied)) {
            return NodeLogger.format(
                    "possible unapplied conf change at index %d (applied to %d)",
                    raft.pendingConfIndex, applied);
        }
        boolean joint = raft.tracker.config().voters().isJoint();
        boolean wantsToLeave = change.changes().isEmpty();
        if (joint && !wantsToLeave) {
            return "must transition out of joint config first";
        }
        if (!joint && wantsToLeave) {
            return "not in joint state; refusing empty conf change";
        }
        return "";
    }

    private static String describe(ConfChangeV2 change) {
        StringBuilder text = new StringBuilder("transition:").append(change.transition());
        for (ConfChangeV2.Single single : change.changes()) {
            text.append(" changes:{type:").append(single.type());
            text.append(" node_id:").append(U64.text(single.nodeId())).append('}');
        }
        Bytes context = change.context();
        if (context != null && !context.isEmpty()) {
            text.append(" context:").append(Quoted.text(context.toArray()));
        }
        return text.toString();
    }

    /**
     * Appends proposals to the log in the current term. Returns false if too much is uncommitted.
     * The leader also acknowledges the entries to itself. {@link Raft#send} holds that message back
     * until they are stored. If the application uses a {@link NodeOutput}, a call of {@link
     * #acknowledgeOwnEntries} replaces that message.
     */
    boolean appendEntries(List<Entry> proposals) {
        long payload = EntryList.payloadSize(proposals);
        if (!fitsUncommitted(payload)) {
            raft.logger.warn(
                    "%x appending new entries to log would exceed uncommitted entry size limit;"
                            + " dropping proposal",
                    raft.id);
            return false;
        }
        raft.uncommittedSize += payload;
        long lastIndex = raft.log.lastIndex();
        for (int i = 0; i < proposals.size(); i++) {
            Entry entry = proposals.get(i);
            lastIndex++;
            // An entry that was created here with the right term and index needs no copy. A decoded
            // ("contiguous") entry always gets one.
            boolean isReusable =
                    entry.index() == lastIndex
                            && entry.term() == raft.term
                            && !entry.isContiguous();
            entriesToAppend.add(
                    isReusable
                            ? entry
                            : entry.withTermAndIndex(raft.term, lastIndex, raft.config.wireForm()));
        }
        raft.tracing.leaderAppended(entriesToAppend);
        raft.log.append(entriesToAppend);
        entriesToAppend.clear();
        if (raft.output == null) {
            raft.send(Message.of(MessageType.APP_RESP).to(raft.id).index(lastIndex));
        }
        return true;
    }

    /**
     * Whether a payload stays within the limit for uncommitted entries. If nothing is uncommitted,
     * a proposal of any size fits. Entries without payload always fit.
     */
    private boolean fitsUncommitted(long payload) {
        return raft.uncommittedSize == 0
                || payload == 0
                || U64.le(raft.uncommittedSize + payload, raft.config.uncommittedSizeMax());
    }

    // ---------------------------------------------------------------- sending

    void broadcastAppend() {
        ProgressMap members = raft.tracker.progress();
        for (int i = 0; i < members.size(); i++) {
            if (members.idAt(i) != raft.id) {
                maybeSendAppend(members.idAt(i), members.at(i), /* sendIfEmpty= */ true);
            }
        }
    }

    private void broadcastCommit() {
        ProgressMap members = raft.tracker.progress();
        for (int i = 0; i < members.size(); i++) {
            if (members.idAt(i) != raft.id) {
                boolean needsCommitIndex = !raft.leaderShortcuts.commitsByItself(members.at(i));
                maybeSendAppend(members.idAt(i), members.at(i), needsCommitIndex);
            }
        }
    }

    /**
     * Sends what the member is missing: entries, or a snapshot if those were compacted. With {@code
     * sendIfEmpty}, also sends an empty append with just the commit index.
     *
     * @return whether anything was sent
     */
    private boolean maybeSendAppend(long to, Progress progress, boolean sendIfEmpty) {
        if (progress.isPaused()) {
            return false;
        }
        // Allow empty appends even if the window (the limit for unanswered appends) is full.
        // Otherwise we would never notice that messages were lost.
        boolean hasRoom =
                progress.state() != ReplicationState.REPLICATE || !progress.isWindowFull();
        long prevTerm;
        List<Entry> entries;
        try {
            prevTerm = raft.log.term(progress.next() - 1);
            entries = hasRoom ? entriesFor(progress, sendIfEmpty) : List.of();
        } catch (StorageException e) {
            // The entries were compacted. The storage may still have them elsewhere, which saves a
            // snapshot.
            RaftStorage.OlderEntries older =
                    progress.isRecentActive()
                            ? raft.config
                                    .storage()
                                    .olderEntries(to, progress.next(), raft.config.messageSizeMax())
                            : null;
            if (older == null) {
                return maybeSendSnapshot(to, progress);
            }
            prevTerm = older.previousTerm();
            entries = hasRoom ? older.entries() : List.of();
        }
        if (entries.isEmpty() && !sendIfEmpty) {
            return false;
        }
        raft.send(
                raft.reuseBuilder(MessageType.APP)
                        .to(to)
                        .index(progress.next() - 1)
                        .logTerm(prevTerm)
                        .entries(entries)
                        .commit(raft.log.committed()));
        progress.sentEntries(entries.size(), EntryList.payloadSize(entries));
        progress.setSentCommit(raft.log.committed());
        return true;
    }

    /**
     * Returns the entries to send. If they were compacted and {@code sendIfEmpty} is set, this
     * throws, so that the caller sends older entries or a snapshot. Without {@code sendIfEmpty},
     * nothing has to be sent now, so this returns an empty list instead.
     */
    private List<Entry> entriesFor(Progress progress, boolean sendIfEmpty) throws StorageException {
        try {
            return raft.log.entries(progress.next(), raft.config.messageSizeMax());
        } catch (StorageException e) {
            if (sendIfEmpty) {
                throw e;
            }
            return List.of();
        }
    }

    private boolean maybeSendSnapshot(long to, Progress progress) {
        if (!progress.isRecentActive()) {
            raft.logger.debug("ignore sending snapshot to %x since it is not recently active", to);
            return false;
        }
        Snapshot snapshot;
        try {
            snapshot = raft.log.snapshot();
        } catch (StorageException e) {
            if (e.reason() == StorageException.Reason.SNAPSHOT_TEMPORARILY_UNAVAILABLE) {
                raft.logger.debug(
                        "%x failed to send snapshot to %x because snapshot is temporarily"
                                + " unavailable",
                        raft.id, to);
                return false;
            }
            throw raft.logger.fatal("%s", e.reason());
        }
        if (snapshot.isEmpty()) {
            throw raft.logger.fatal("need non-empty snapshot");
        }
        raft.logger.debug(
                "%x [firstindex: %d, commit: %d] sent snapshot[index: %d, term: %d] to %x [%s]",
                raft.id,
                raft.log.firstIndex(),
                raft.log.committed(),
                snapshot.index(),
                snapshot.term(),
                to,
                progress);
        progress.becomeSnapshot(snapshot.index());
        raft.logger.debug(
                "%x paused sending replication messages to %x [%s]", raft.id, to, progress);
        raft.config.metrics().snapshotSent(to, snapshot.index());
        raft.send(Message.of(MessageType.SNAP).to(to).snapshot(snapshot));
        return true;
    }

    private void broadcastHeartbeat() {
        Bytes context = raft.readOnly.heartbeatContext();
        ProgressMap members = raft.tracker.progress();
        for (int i = 0; i < members.size(); i++) {
            if (members.idAt(i) != raft.id) {
                long commit = heartbeatCommit(members.at(i));
                raft.send(
                        raft.leaderShortcuts
                                .heartbeatTo(members.idAt(i))
                                .commit(commit)
                                .context(context));
                members.at(i).setSentCommit(commit);
            }
        }
    }

    /**
     * The commit index to put into a heartbeat. It is at most the member's match index, because the
     * member may have different entries after that, and must not commit those.
     */
    long heartbeatCommit(Progress progress) {
        return U64.min(progress.match(), raft.log.committed());
    }

    // ---------------------------------------------------------------- responses

    private void handleAppendRejected(Message message, Progress progress) {
        raft.logger.debug(
                "%x received MsgAppResp(rejected, hint: (index %d, term %d)) from %x for index %d",
                raft.id, message.rejectHint(), message.logTerm(), message.from(), message.index());
        raft.config.metrics().appendRejected(message.from());
        // Both sides skip whole terms, so a long divergent tail only needs one probe per term.
        long hint =
                message.logTerm() == 0
                        ? message.rejectHint()
                        : raft.log.findConflictByTerm(message.rejectHint(), message.logTerm());
        if (!progress.maybeDecreaseTo(message.index(), hint)) {
            return;
        }
        raft.logger.debug("%x decreased progress of %x to [%s]", raft.id, message.from(), progress);
        if (progress.state() == ReplicationState.REPLICATE) {
            progress.becomeProbe();
        }
        maybeSendAppend(message.from(), progress, /* sendIfEmpty= */ true);
    }

    /**
     * Counts the entries that this leader has stored itself, like an acknowledgement from a
     * follower.
     */
    void acknowledgeOwnEntries(long index) {
        Progress own = raft.progressOf(raft.id);
        if (own != null) {
            handleAppendAccepted(raft.id, index, own);
        }
    }

    private void handleAppendAccepted(long from, long index, Progress progress) {
        if (U64.lt(raft.log.lastIndex(), index)) {
            // This member has another log, for example from an earlier restore. It would count as
            // having stored entries that it has never received.
            return;
        }
        // While we probe, a response that only repeats the match index counts too: it shows where
        // the logs agree.
        boolean hasAdvanced = progress.maybeUpdate(index);
        if (!hasAdvanced
                && !(progress.match() == index && progress.state() == ReplicationState.PROBE)) {
            return;
        }
        switch (progress.state()) {
            case PROBE -> progress.becomeReplicate();
            case SNAPSHOT -> {
                if (U64.ge(progress.match() + 1, raft.log.firstIndex())) {
                    raft.logger.debug(
                            "%x recovered from needing snapshot, resumed sending replication"
                                    + " messages to %x [%s]",
                            raft.id, from, progress);
                    progress.becomeReplicate();
                }
            }
            case REPLICATE -> progress.freeWindowUpTo(index);
        }
        boolean isFromSelf = from == raft.id;
        if (maybeCommit()) {
            releasePendingReads();
            broadcastCommit();
        } else if (!isFromSelf
                && progress.canBumpCommit(raft.log.committed())
                && !raft.leaderShortcuts.commitsByItself(progress)) {
            maybeSendAppend(from, progress, /* sendIfEmpty= */ true);
        }
        if (isFromSelf) {
            raft.leaderShortcuts.maybeDeclare(index);
        } else {
            fillWindow(from, progress);
        }
        if (from == raft.leadTransferee && progress.match() == raft.log.lastIndex()) {
            raft.logger.info(
                    "%x sent MsgTimeoutNow to %x after received MsgAppResp", raft.id, from);
            sendTimeoutNow(from);
        }
    }

    private void fillWindow(long to, Progress progress) {
        boolean sent = true;
        while (sent) {
            sent = maybeSendAppend(to, progress, /* sendIfEmpty= */ false);
        }
    }

    /** Commits what a quorum has stored. Returns whether the commit index increased. */
    boolean maybeCommit() {
        long before = raft.log.committed();
        if (!raft.log.maybeCommit(raft.tracker.committedIndex(), raft.term)) {
            return false;
        }
        raft.tracing.committed();
        raft.config.metrics().committed(before, raft.log.committed());
        raft.leaderShortcuts.releaseWaitingReads();
        return true;
    }

    private void stepHeartbeatResponse(Message message, Progress progress) {
        progress.recordResponse();
        progress.setFlowPaused(false);
        // A member with another log, for example from an earlier restore, may report any index.
        progress.recordReportedCommit(
                U64.le(message.commit(), raft.log.lastIndex()) ? message.commit() : 0);
        if (U64.lt(progress.match(), raft.log.lastIndex())
                || progress.state() == ReplicationState.PROBE) {
            maybeSendAppend(message.from(), progress, /* sendIfEmpty= */ true);
        }
        if (progress.isAheadOfDisk()) {
            fillWindow(message.from(), progress);
        }
        // Reads are numbered, and a heartbeat's context has the number of the last read before it.
        long readNumber =
                U64.min(
                        PendingReads.readNumberIn(message.context()),
                        raft.readOnly.lastReadNumber());
        raft.leaderShortcuts.stepHeartbeatResponse(message, progress, readNumber);
        if (raft.config.readOnlyOption() != ReadOnlyOption.SAFE || message.context().isEmpty()) {
            return;
        }
        raft.readOnly.recordAck(message.from(), readNumber);
        for (PendingReads.Read read : raft.readOnly.takeConfirmed(raft.tracker.config().voters())) {
            raft.leaderShortcuts.respondWhenCommitted(read);
        }
    }

    private void handleSnapshotStatus(Message message, Progress progress) {
        if (progress.state() != ReplicationState.SNAPSHOT) {
            return;
        }
        if (message.reject()) {
            progress.forgetPendingSnapshot();
        }
        progress.becomeProbe();
        raft.logger.debug(
                message.reject()
                        ? "%x snapshot failed, resumed sending replication messages to %x [%s]"
                        : "%x snapshot succeeded, resumed sending replication messages to %x [%s]",
                raft.id,
                message.from(),
                progress);
        // The next append waits for a sign of life: the member's own response to the snapshot or to
        // a heartbeat.
        progress.setFlowPaused(true);
    }

    private void handleUnreachable(Message message, Progress progress) {
        // The appends in flight are probably lost, so restart from the last known match.
        if (progress.state() == ReplicationState.REPLICATE) {
            progress.becomeProbe();
        }
        raft.logger.debug(
                "%x failed to send message to %x because it is unreachable [%s]",
                raft.id, message.from(), progress);
    }

    // ---------------------------------------------------------------- leader transfer

    private void transferLeader(Message message, Progress progress) {
        if (progress.isLearner()) {
            raft.logger.debug("%x is learner. Ignored transferring leadership", raft.id);
            return;
        }
        long transferee = message.from(); // this message names the wanted leader as its sender
        long previous = raft.leadTransferee;
        if (previous != Raft.NONE) {
            if (previous == transferee) {
                raft.logger.info(
                        "%x [term %d] transfer leadership to %x is in progress, ignores request to"
                                + " same node %x",
                        raft.id, raft.term, transferee, transferee);
                return;
            }
            raft.abortLeaderTransfer();
            raft.logger.info(
                    "%x [term %d] abort previous transferring leadership to %x",
                    raft.id, raft.term, previous);
        }
        if (transferee == raft.id) {
            raft.logger.debug(
                    "%x is already leader. Ignored transferring leadership to self", raft.id);
            return;
        }
        raft.logger.info(
                "%x [term %d] starts to transfer leadership to %x", raft.id, raft.term, transferee);
        // The transfer must complete within one election timeout from now.
        raft.electionElapsed = 0;
        raft.leadTransferee = transferee;
        if (progress.match() == raft.log.lastIndex()) {
            sendTimeoutNow(transferee);
            raft.logger.info(
                    "%x sends MsgTimeoutNow to %x immediately as %x already has up-to-date log",
                    raft.id, transferee, transferee);
        } else {
            maybeSendAppend(transferee, progress, /* sendIfEmpty= */ true);
        }
    }

    private void sendTimeoutNow(long successor) {
        boolean mayNotVote = raft.output != null && raft.output.hidesSlowDisk();
        raft.send(
                Message.of(MessageType.TIMEOUT_NOW)
                        .to(successor)
                        .index(mayNotVote ? raft.electionElapsed : 0)
                        .context(mayNotVote ? SuccessorPoll.CONTEXT : Bytes.EMPTY));
    }

    /**
     * Lets a successor campaign whose {@link SuccessorPoll} has ended late, if it can still win.
     * One that lacks entries polls again when it has stored them.
     */
    private void confirmTransfer(long successor, Progress progress) {
        if (successor == raft.leadTransferee && progress.match() == raft.log.lastIndex()) {
            // Nothing may be appended until the successor's request for a vote is here.
            raft.electionElapsed = 0;
            raft.send(Message.of(MessageType.TIMEOUT_NOW).to(successor));
        }
    }

    // ---------------------------------------------------------------- reads

    /**
     * Handles a request for a read index. Defers it until this leader has committed an entry in its
     * own term, because it may not know yet what earlier leaders committed. This applies to a
     * single voter too: after a restart, the commit index on its disk may be outdated. etcd
     * responds to a single voter's reads immediately, possibly with a state from before the
     * restart.
     */
    private void readIndex(Message message) {
        if (!hasCommittedInTerm()) {
            raft.pendingReads.add(message);
        } else if (isOnlyVoter()) {
            respondToRead(message, raft.log.committed());
        } else if (!raft.leaderShortcuts.answerFollowerRead(message)) {
            confirmRead(message);
        }
    }

    /**
     * Whether this leader is the only voter. A removed or demoted leader continues for a while, and
     * the one remaining voter may already have elected itself. So such a leader must ask that
     * voter. etcd does not check who the only voter is, and responds with an outdated index in this
     * case.
     */
    private boolean isOnlyVoter() {
        JointConfig voters = raft.tracker.config().voters();
        return voters.isSingleton() && voters.contains(raft.id);
    }

    boolean hasCommittedInTerm() {
        return raft.log.termOrZero(raft.log.committed()) == raft.term;
    }

    /**
     * Starts a round of heartbeats that confirms a read, or responds at once with lease-based
     * reads.
     */
    private void confirmRead(Message message) {
        if (raft.config.readOnlyOption() == ReadOnlyOption.LEASE_BASED) {
            respondToRead(message, raft.log.committed());
            return;
        }
        // With the shortcuts, followers may commit by themselves up to the index that this leader
        // has declared as stored, so a read must wait for that index. Requests from
        // RawNode.confirmLeadership, which are marked with "reject", read no data and need not
        // wait.
        boolean isLeadershipCheck = message.from() == raft.id && message.reject();
        long declared = isLeadershipCheck ? 0 : raft.leaderShortcuts.declaredIndex();
        raft.readOnly.add(raft.log.committed(), declared, message);
        raft.readOnly.recordAck(raft.id, raft.readOnly.lastReadNumber());
        broadcastHeartbeat();
    }

    private void releasePendingReads() {
        if (raft.pendingReads.isEmpty()) {
            return;
        }
        if (!hasCommittedInTerm()) {
            raft.logger.error(
                    "pending MsgReadIndex should be released only after first commit in current"
                            + " term");
            return;
        }
        List<Message> pending = raft.pendingReads;
        raft.pendingReads = new ArrayList<>();
        pending.forEach(this::readIndex);
    }

    void respondToRead(Message request, long index) {
        if (request.from() == Raft.NONE || request.from() == raft.id) {
            raft.addReadState(index, request.entries().get(0).data());
        } else {
            raft.send(
                    Message.of(MessageType.READ_INDEX_RESP)
                            .to(request.from())
                            .index(index)
                            .entries(request.entries()));
        }
    }

    // ---------------------------------------------------------------- configuration

    /**
     * Handles a new configuration. It may allow more entries to be committed, and it may have new
     * members that need the whole log.
     */
    void configurationChanged() {
        if (maybeCommit()) {
            broadcastAppend();
        } else {
            ProgressMap members = raft.tracker.progress();
            for (int i = 0; i < members.size(); i++) {
                if (members.idAt(i) != raft.id) {
                    maybeSendAppend(members.idAt(i), members.at(i), /* sendIfEmpty= */ false);
                }
            }
        }
        IdSet voters = raft.tracker.config().voters().ids();
        if (raft.leadTransferee != Raft.NONE && !voters.contains(raft.leadTransferee)) {
            raft.abortLeaderTransfer();
        }
    }
}
