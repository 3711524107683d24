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
    private final List<Entry> placed = new ArrayList<>();

    LeaderSteps(Raft raft) {
        this.raft = raft;
    }

    Raft raft() {
        return raft;
    }

    void step(Message m) throws RaftException {
        switch (m.type()) {
            case BEAT -> {
                raft.leaderShortcuts.nextInterval();
                broadcastHeartbeat();
            }
            case CHECK_QUORUM -> checkQuorum();
            case PROP -> propose(m.entries());
            case READ_INDEX -> readIndex(m);
            case FORGET_LEADER -> {}
            default -> stepFromMember(m);
        }
    }

    private void stepFromMember(Message m) {
        Progress progress = raft.progressOf(m.from());
        if (progress == null) {
            raft.out.debug("%x no progress available for %x", raft.id, m.from());
            return;
        }
        switch (m.type()) {
            case APP_RESP -> {
                progress.responded();
                if (m.reject()) {
                    appendRejected(m, progress);
                } else {
                    appendAccepted(m.from(), m.index(), progress);
                }
            }
            case HEARTBEAT_RESP -> stepHeartbeatResponse(m, progress);
            case SNAP_STATUS -> snapshotStatus(m, progress);
            case UNREACHABLE -> unreachable(m, progress);
            case TRANSFER_LEADER -> transferLeader(m, progress);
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
            raft.out.warn("%x stepped down to follower since quorum is not active", raft.id);
            raft.config.metrics().quorumLost(raft.term);
            raft.becomeFollower(raft.term, Raft.NONE);
        }
        // The next check only counts responses that arrive from now on.
        ProgressMap members = raft.tracker.progress();
        for (int i = 0; i < members.size(); i++) {
            if (members.id(i) != raft.id) {
                members.at(i).setRecentActive(false);
            }
        }
    }

    // ---------------------------------------------------------------- proposals

    void propose(List<Entry> entries) throws RaftException {
        if (entries.isEmpty()) {
            throw raft.out.fatal("%x stepped empty MsgProp", raft.id);
        }
        if (raft.progressOf(raft.id) == null) {
            // This leader was removed, and only leads until the others notice.
            throw dropped(entries);
        }
        if (raft.leadTransferee != Raft.NONE) {
            raft.out.debug(
                    "%x [term %d] transfer leadership to %x is in progress; dropping proposal",
                    raft.id, raft.term, raft.leadTransferee);
            throw dropped(entries);
        }
        if (!appendEntries(withAllowedConfChanges(entries))) {
            throw dropped(entries);
        }
        broadcastAppend();
    }

    private RaftException dropped(List<Entry> entries) {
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
                raft.tracing.changedConf(change);
                continue;
            }
            raft.out.info(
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
            return NodeLog.format(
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
     * #storedOwn} replaces that message.
     */
    boolean appendEntries(List<Entry> proposals) {
        long payload = EntryList.payloadSize(proposals);
        if (!fitsUncommitted(payload)) {
            raft.out.warn(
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
            boolean isPlaced =
                    entry.index() == lastIndex
                            && entry.term() == raft.term
                            && !entry.isContiguous();
            placed.add(
                    isPlaced
                            ? entry
                            : entry.placedAt(raft.term, lastIndex, raft.config.wireForm()));
        }
        raft.tracing.replicated(placed);
        raft.log.append(placed);
        placed.clear();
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
            if (members.id(i) != raft.id) {
                maybeSendAppend(members.id(i), members.at(i), /* sendIfEmpty= */ true);
            }
        }
    }

    private void broadcastCommit() {
        ProgressMap members = raft.tracker.progress();
        for (int i = 0; i < members.size(); i++) {
            if (members.id(i) != raft.id) {
                boolean needsCommitIndex = !raft.leaderShortcuts.commitsByItself(members.at(i));
                maybeSendAppend(members.id(i), members.at(i), needsCommitIndex);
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
        // Otherwise we would never notice that
        // messages were lost.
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
                raft.compose(MessageType.APP)
                        .to(to)
                        .index(progress.next() - 1)
                        .logTerm(prevTerm)
                        .entries(entries)
                        .commit(raft.log.committed()));
        progress.sentEntries(entries.size(), EntryList.payloadSize(entries));
        progress.sentCommit(raft.log.committed());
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
            raft.out.debug("ignore sending snapshot to %x since it is not recently active", to);
            return false;
        }
        Snapshot snapshot;
        try {
            snapshot = raft.log.snapshot();
        } catch (StorageException e) {
            if (e.reason() == StorageException.Reason.SNAPSHOT_TEMPORARILY_UNAVAILABLE) {
                raft.out.debug(
                        "%x failed to send snapshot to %x because snapshot is temporarily"
                                + " unavailable",
                        raft.id, to);
                return false;
            }
            throw raft.out.fatal("%s", e.reason());
        }
        if (snapshot.isEmpty()) {
            throw raft.out.fatal("need non-empty snapshot");
        }
        raft.out.debug(
                "%x [firstindex: %d, commit: %d] sent snapshot[index: %d, term: %d] to %x [%s]",
                raft.id,
                raft.log.firstIndex(),
                raft.log.committed(),
                snapshot.index(),
                snapshot.term(),
                to,
                progress);
        progress.becomeSnapshot(snapshot.index());
        raft.out.debug("%x paused sending replication messages to %x [%s]", raft.id, to, progress);
        raft.config.metrics().snapshotSent(to, snapshot.index());
        raft.send(Message.of(MessageType.SNAP).to(to).snapshot(snapshot));
        return true;
    }

    private void broadcastHeartbeat() {
        Bytes context = raft.readOnly.heartbeatContext();
        ProgressMap members = raft.tracker.progress();
        for (int i = 0; i < members.size(); i++) {
            if (members.id(i) != raft.id) {
                long commit = heartbeatCommit(members.at(i));
                raft.send(
                        raft.leaderShortcuts
                                .heartbeatTo(members.id(i))
                                .commit(commit)
                                .context(context));
                members.at(i).sentCommit(commit);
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

    private void appendRejected(Message m, Progress progress) {
        raft.out.debug(
                "%x received MsgAppResp(rejected, hint: (index %d, term %d)) from %x for index %d",
                raft.id, m.rejectHint(), m.logTerm(), m.from(), m.index());
        raft.config.metrics().appendRejected(m.from());
        // Both sides skip whole terms, so a long divergent tail only needs one probe per term.
        long hint =
                m.logTerm() == 0
                        ? m.rejectHint()
                        : raft.log.findConflictByTerm(m.rejectHint(), m.logTerm());
        if (!progress.maybeDecreaseTo(m.index(), hint)) {
            return;
        }
        raft.out.debug("%x decreased progress of %x to [%s]", raft.id, m.from(), progress);
        if (progress.state() == ReplicationState.REPLICATE) {
            progress.becomeProbe();
        }
        maybeSendAppend(m.from(), progress, /* sendIfEmpty= */ true);
    }

    /**
     * Counts the entries that this leader has stored itself, like an acknowledgement from a
     * follower.
     */
    void storedOwn(long index) {
        Progress own = raft.progressOf(raft.id);
        if (own != null) {
            appendAccepted(raft.id, index, own);
        }
    }

    private void appendAccepted(long from, long index, Progress progress) {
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
                    raft.out.debug(
                            "%x recovered from needing snapshot, resumed sending replication"
                                    + " messages to %x [%s]",
                            raft.id, from, progress);
                    progress.becomeReplicate();
                }
            }
            case REPLICATE -> progress.freeWindowUpTo(index);
        }
        boolean own = from == raft.id;
        if (maybeCommit()) {
            releasePendingReads();
            broadcastCommit();
        } else if (!own
                && progress.canBumpCommit(raft.log.committed())
                && !raft.leaderShortcuts.commitsByItself(progress)) {
            maybeSendAppend(from, progress, /* sendIfEmpty= */ true);
        }
        if (own) {
            raft.leaderShortcuts.stored(index);
        } else {
            boolean sent = true;
            while (sent) {
                sent = maybeSendAppend(from, progress, /* sendIfEmpty= */ false);
            }
        }
        if (from == raft.leadTransferee && progress.match() == raft.log.lastIndex()) {
            raft.out.info("%x sent MsgTimeoutNow to %x after received MsgAppResp", raft.id, from);
            raft.send(Message.of(MessageType.TIMEOUT_NOW).to(from));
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
        raft.leaderShortcuts.releaseHeld();
        return true;
    }

    private void stepHeartbeatResponse(Message m, Progress progress) {
        progress.responded();
        progress.setFlowPaused(false);
        if (U64.lt(progress.match(), raft.log.lastIndex())
                || progress.state() == ReplicationState.PROBE) {
            maybeSendAppend(m.from(), progress, /* sendIfEmpty= */ true);
        }
        // Reads are numbered, and a heartbeat's context has the number of the last read before it.
        long position = U64.min(ReadOnly.positionIn(m.context()), raft.readOnly.position());
        raft.leaderShortcuts.stepHeartbeatResponse(m, progress, position);
        if (raft.config.readOnlyOption() != ReadOnlyOption.SAFE || m.context().isEmpty()) {
            return;
        }
        raft.readOnly.recordAck(m.from(), position);
        for (ReadOnly.Pending read : raft.readOnly.takeConfirmed(raft.tracker.config().voters())) {
            raft.leaderShortcuts.confirmed(read);
        }
    }

    private void snapshotStatus(Message m, Progress progress) {
        if (progress.state() != ReplicationState.SNAPSHOT) {
            return;
        }
        if (m.reject()) {
            progress.forgetPendingSnapshot();
        }
        progress.becomeProbe();
        raft.out.debug(
                m.reject()
                        ? "%x snapshot failed, resumed sending replication messages to %x [%s]"
                        : "%x snapshot succeeded, resumed sending replication messages to %x [%s]",
                raft.id,
                m.from(),
                progress);
        // The next append waits for a sign of life: the member's own response to the snapshot or to
        // a heartbeat.
        progress.setFlowPaused(true);
    }

    private void unreachable(Message m, Progress progress) {
        // The appends in flight are probably lost, so restart from the last known match.
        if (progress.state() == ReplicationState.REPLICATE) {
            progress.becomeProbe();
        }
        raft.out.debug(
                "%x failed to send message to %x because it is unreachable [%s]",
                raft.id, m.from(), progress);
    }

    // ---------------------------------------------------------------- leader transfer

    private void transferLeader(Message m, Progress progress) {
        if (progress.isLearner()) {
            raft.out.debug("%x is learner. Ignored transferring leadership", raft.id);
            return;
        }
        long transferee = m.from(); // this message names the wanted leader as its sender
        long previous = raft.leadTransferee;
        if (previous != Raft.NONE) {
            if (previous == transferee) {
                raft.out.info(
                        "%x [term %d] transfer leadership to %x is in progress, ignores request to"
                                + " same node %x",
                        raft.id, raft.term, transferee, transferee);
                return;
            }
            raft.abortLeaderTransfer();
            raft.out.info(
                    "%x [term %d] abort previous transferring leadership to %x",
                    raft.id, raft.term, previous);
        }
        if (transferee == raft.id) {
            raft.out.debug(
                    "%x is already leader. Ignored transferring leadership to self", raft.id);
            return;
        }
        raft.out.info(
                "%x [term %d] starts to transfer leadership to %x", raft.id, raft.term, transferee);
        // The transfer must complete within one election timeout from now.
        raft.electionElapsed = 0;
        raft.leadTransferee = transferee;
        if (progress.match() == raft.log.lastIndex()) {
            raft.send(Message.of(MessageType.TIMEOUT_NOW).to(transferee));
            raft.out.info(
                    "%x sends MsgTimeoutNow to %x immediately as %x already has up-to-date log",
                    raft.id, transferee, transferee);
        } else {
            maybeSendAppend(transferee, progress, /* sendIfEmpty= */ true);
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
    private void readIndex(Message m) {
        if (!hasCommittedInTerm()) {
            raft.pendingReads.add(m);
        } else if (decidesAlone()) {
            respondToRead(m, raft.log.committed());
        } else if (!raft.leaderShortcuts.helpsToConfirm(m)) {
            confirmRead(m);
        }
    }

    /**
     * Whether this leader is the only voter. A removed or demoted leader continues for a while, and
     * the one remaining voter may already have elected itself. So such a leader must ask that
     * voter. etcd does not check who the only voter is, and responds with an outdated index in this
     * case.
     */
    private boolean decidesAlone() {
        JointConfig voters = raft.tracker.config().voters();
        return voters.isSingleton() && voters.contains(raft.id);
    }

    boolean hasCommittedInTerm() {
        return raft.log.termOrZero(raft.log.committed()) == raft.term;
    }

    /**
     * Starts a round of heartbeats that confirms a read, or responds at once with lease-based
     * reads. A request of this leader with {@code reject} set comes from {@link
     * RawNode#confirmLeadership}, and need not wait for the entries that followers may commit by
     * themselves ({@link LeaderShortcuts#declared}).
     */
    private void confirmRead(Message m) {
        if (raft.config.readOnlyOption() == ReadOnlyOption.LEASE_BASED) {
            respondToRead(m, raft.log.committed());
            return;
        }
        boolean isOnlyAboutTerm = m.from() == raft.id && m.reject();
        long declared = isOnlyAboutTerm ? 0 : raft.leaderShortcuts.declared();
        raft.readOnly.add(raft.log.committed(), declared, m);
        raft.readOnly.recordAck(raft.id, raft.readOnly.position());
        broadcastHeartbeat();
    }

    private void releasePendingReads() {
        if (raft.pendingReads.isEmpty()) {
            return;
        }
        if (!hasCommittedInTerm()) {
            raft.out.error(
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
                if (members.id(i) != raft.id) {
                    maybeSendAppend(members.id(i), members.at(i), /* sendIfEmpty= */ false);
                }
            }
        }
        IdSet voters = raft.tracker.config().voters().ids();
        if (raft.leadTransferee != Raft.NONE && !voters.contains(raft.leadTransferee)) {
            raft.abortLeaderTransfer();
        }
    }
}
