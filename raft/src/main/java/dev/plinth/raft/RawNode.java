package dev.plinth.raft;

import dev.plinth.raft.encoding.U64;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * A raft node without threads. The application feeds it messages and ticks, and does the work that
 * {@link #ready} returns.
 *
 * <pre>
 *   step(message), tick(), propose(...)  -->  RawNode  -->  ready(): store, send, apply
 *                                               ^                        |
 *                                               +---- advance(), or the responses of the workers
 * </pre>
 *
 * <p>In synchronous mode, the application does all the work and then calls {@link #advance}. With
 * {@link RaftConfig#asyncStorageWrites}, it passes storing and applying to two workers as messages.
 * Each such message contains responses, which the application delivers when the work is done. In
 * that mode, the application may also take the work from {@link #output} instead of {@link #ready}.
 *
 * <p>Not thread-safe: a single thread must own it. Everything it returns is immutable and can be
 * used on any thread. If any method throws {@link RaftFatalError}, the member must stop.
 */
public final class RawNode {
    /** The id of the worker that stores the log, as sender and receiver of messages. */
    public static final long LOCAL_APPEND_THREAD = -1L;

    /** The id of the worker that applies entries, as sender and receiver of messages. */
    public static final long LOCAL_APPLY_THREAD = -2L;

    private final Raft raft;
    private final boolean asyncStorageWrites;
    private SoftState previousSoftState;
    private HardState previousHardState;

    /** In synchronous mode: the responses that {@link #advance} delivers to this node. */
    private List<Message> stepsOnAdvance = List.of();

    /**
     * Creates a node from the state in its storage.
     *
     * @throws RaftFatalError if that state contradicts itself
     */
    public RawNode(RaftConfig config) {
        raft = new Raft(config);
        asyncStorageWrites = config.asyncStorageWrites();
        previousSoftState = raft.softState();
        previousHardState = raft.hardState();
    }

    /** Whether the id belongs to one of the node's own workers. */
    public static boolean isLocalTarget(long id) {
        return id == LOCAL_APPEND_THREAD || id == LOCAL_APPLY_THREAD;
    }

    Raft raft() {
        return raft;
    }

    // ---------------------------------------------------------------- input

    /** Advances the clock by one tick. */
    public void tick() {
        raft.tick();
    }

    /** Advances the clock by one tick, but never starts an election. For idle groups. */
    public void tickQuiesced() {
        raft.tickQuiesced();
    }

    /** Starts an election now. */
    public void campaign() throws RaftException {
        raft.step(Message.of(MessageType.HUP).build());
    }

    /**
     * Writes the initial configuration to an empty log, as committed entries of term 1. It is
     * active immediately. The entries are also returned for applying, so applying them again must
     * be harmless.
     *
     * @throws RaftException if there are no peers or the log is not empty
     */
    public void bootstrap(List<Peer> peers) throws RaftException {
        if (peers.isEmpty()) {
            throw new RaftException(RaftException.Reason.NO_PEERS_TO_BOOTSTRAP);
        }
        if (raft.config.storage().lastIndex() != 0) {
            throw new RaftException(RaftException.Reason.BOOTSTRAP_OF_NONEMPTY_STORAGE);
        }
        // This makes sure that the first Ready contains the hard state.
        previousHardState = HardState.EMPTY;
        raft.becomeFollower(/* newTerm= */ 1, Raft.NONE);
        WireForm form = raft.config.wireForm();
        List<Entry> entries = new ArrayList<>();
        for (Peer peer : peers) {
            ConfChange change =
                    new ConfChange(/* id= */ 0, ConfChangeType.ADD_NODE, peer.id(), peer.context());
            entries.add(
                    Entry.of(
                            /* term= */ 1,
                            entries.size() + 1L,
                            EntryType.CONF_CHANGE,
                            Bytes.wrap(change.toBytes(form)),
                            form));
        }
        raft.log.append(entries);
        raft.log.bootstrapCommit(entries.size());
        for (Peer peer : peers) {
            raft.reconfiguration.applyConfChange(
                    ConfChange.of(ConfChangeType.ADD_NODE, peer.id()).asV2());
        }
    }

    /**
     * Proposes a normal entry. The array is not copied, so do not change it afterwards.
     *
     * @throws RaftException if the proposal was dropped
     */
    public void propose(byte[] data) throws RaftException {
        propose(List.of(Entry.proposal(data)));
    }

    /**
     * Proposes several entries as one append: either all are accepted or none. The list is only
     * used during the call.
     *
     * @param proposals created with {@link Entry#proposal(byte[])}; not empty
     * @throws RaftException if the proposal was dropped
     */
    public void propose(List<Entry> proposals) throws RaftException {
        if (isLeader()) {
            raft.leaderSteps().propose(proposals);
        } else {
            List<Entry> forwarded = List.copyOf(proposals);
            raft.step(Message.of(MessageType.PROP).from(raft.id).entries(forwarded).build());
        }
    }

    /**
     * Whether {@link #proposeInTerm} may be called. A leader always may. A follower needs {@link
     * RaftConfig#oneRoundTrip}, and its leader must have announced in a heartbeat that it takes
     * such proposals.
     */
    public boolean canProposeInTerm() {
        return isLeader() || raft.followerShortcuts.leaderTakesTermProposals();
    }

    /**
     * Like {@link #propose(List)}, but the entries enter the log in the current term or never. If
     * an entry of a later term is committed before them, they are lost and may be proposed again.
     *
     * @throws RaftException if the proposal was dropped
     * @throws IllegalStateException unless {@link #canProposeInTerm}
     */
    public void proposeInTerm(List<Entry> proposals) throws RaftException {
        if (isLeader()) {
            raft.leaderSteps().propose(proposals);
        } else if (canProposeInTerm()) {
            raft.step(TermProposal.of(raft.id, List.copyOf(proposals)));
        } else {
            throw new IllegalStateException("the leader does not take proposals for one term");
        }
    }

    /**
     * Creates an entry like {@link Entry#proposal(byte[], int, int)}, for the next call of {@link
     * #propose(List)}. On a leader, the entry already has its term and index, so that appending it
     * needs no copy.
     *
     * @param position the entry's position in the list for that call, from 0
     */
    public Entry proposal(byte[] data, int offset, int length, int position) {
        if (!isLeader()) {
            return Entry.proposal(data, offset, length);
        }
        long index = raft.log.lastIndex() + 1 + position;
        return Entry.proposalAt(raft.term, index, data, offset, length, raft.config.wireForm());
    }

    /**
     * Proposes a configuration change. The caller does not learn whether the change was valid until
     * it is applied: an invalid change becomes an empty entry.
     *
     * @throws RaftException if the proposal was dropped
     */
    public void proposeConfChange(ConfChange change) throws RaftException {
        proposeConfChange(
                EntryType.CONF_CHANGE, Bytes.wrap(change.toBytes(raft.config.wireForm())));
    }

    /**
     * Like {@link #proposeConfChange(ConfChange)}, for several members at once.
     *
     * @throws RaftException if the proposal was dropped
     */
    public void proposeConfChange(ConfChangeV2 change) throws RaftException {
        proposeConfChange(
                EntryType.CONF_CHANGE_V2, Bytes.wrap(change.toBytes(raft.config.wireForm())));
    }

    private void proposeConfChange(EntryType type, Bytes data) throws RaftException {
        List<Entry> entries = List.of(Entry.proposal(type, data));
        raft.step(Message.of(MessageType.PROP).entries(entries).build());
    }

    /**
     * Makes a committed configuration change effective. Call this for every committed change; if
     * the application rejects the change, pass it with a node id of 0.
     *
     * <p>A leader's snapshot may replace the log while entries are still on their way to the state
     * machine. The snapshot then already includes every change up to its index, so this method
     * skips those. The methods without an index cannot do that. Use them only if no message can
     * arrive between {@link #ready} and applying the entries.
     *
     * @param index index of the entry
     * @return the new configuration, for the next snapshot
     */
    public ConfState applyConfChange(long index, ConfChange change) {
        return raft.reconfiguration.applyConfChangeAt(index, change.asV2());
    }

    /** Like {@link #applyConfChange(long, ConfChange)}, for several members at once. */
    public ConfState applyConfChange(long index, ConfChangeV2 change) {
        return raft.reconfiguration.applyConfChangeAt(index, change);
    }

    /**
     * Makes a committed configuration change effective. See {@link #applyConfChange(long,
     * ConfChange)} for when to use which method.
     */
    public ConfState applyConfChange(ConfChange change) {
        return raft.reconfiguration.applyConfChange(change.asV2());
    }

    /** Like {@link #applyConfChange(ConfChange)}, for several members at once. */
    public ConfState applyConfChange(ConfChangeV2 change) {
        return raft.reconfiguration.applyConfChange(change);
    }

    /**
     * Handles a message from another member, or a response from a local worker.
     *
     * @throws RaftException if the message is rejected; the node is then unchanged
     */
    public void step(Message message) throws RaftException {
        boolean fromWorker = isLocalTarget(message.from());
        if (message.type().isLocal() && !fromWorker) {
            throw new RaftException(RaftException.Reason.LOCAL_MESSAGE);
        }
        if (message.type().isResponse() && !fromWorker && raft.progressOf(message.from()) == null) {
            throw new RaftException(RaftException.Reason.PEER_NOT_FOUND);
        }
        if (!isWellFormed(message)) {
            throw new RaftException(RaftException.Reason.MALFORMED_MESSAGE);
        }
        raft.step(message);
    }

    /**
     * Checks what the handlers rely on. If a peer's message breaks these rules, it is rejected.
     * Such a message must not crash this member.
     */
    private static boolean isWellFormed(Message message) {
        return switch (message.type()) {
            case APP -> areConsecutiveAfter(message.index(), message.entries());
            case PROP -> !message.entries().isEmpty();
            case READ_INDEX -> message.entries().size() == 1;
            case VOTE, PRE_VOTE, VOTE_RESP, PRE_VOTE_RESP -> message.term() != 0;
            default -> true;
        };
    }

    /** Whether the entries have consecutive indexes, starting right after {@code index}. */
    private static boolean areConsecutiveAfter(long index, List<Entry> entries) {
        for (int i = 0; i < entries.size(); i++) {
            if (entries.get(i).index() != index + 1 + i) {
                return false;
            }
        }
        return true;
    }

    /** Tells the node that messages to a member could not be delivered. */
    public void reportUnreachable(long id) {
        stepNeverRejected(Message.of(MessageType.UNREACHABLE).from(id));
    }

    /** Tells the node how sending a snapshot ended. Call this for each snapshot message. */
    public void reportSnapshot(long id, SnapshotStatus status) {
        stepNeverRejected(
                Message.of(MessageType.SNAP_STATUS)
                        .from(id)
                        .reject(status == SnapshotStatus.FAILURE));
    }

    /** Asks the leader to transfer its leadership to the member. */
    public void transferLeader(long transferee) {
        stepNeverRejected(Message.of(MessageType.TRANSFER_LEADER).from(transferee));
    }

    /** Index of the last entry in the log, whether it is stored yet or not. */
    public long lastIndex() {
        return raft.log.lastIndex();
    }

    /**
     * Whether the node would accept a proposal. It drops them while it knows no leader, and while
     * it is transferring its leadership.
     */
    public boolean takesProposals() {
        return raft.lead != Raft.NONE && raft.leadTransferee == Raft.NONE;
    }

    /**
     * Call this when this member has applied its own removal. If only one voter remains, that voter
     * may not know yet that the removal is committed, and may still need this member's vote. After
     * this call, that voter gets the vote even if its log is shorter. This is safe because in a
     * group of two voters, both have every committed entry.
     */
    public void removed() {
        raft.isRemoved = true;
    }

    /**
     * Forgets the leader without starting a new term, so that this member can immediately vote for
     * another one.
     */
    public void forgetLeader() {
        stepNeverRejected(Message.of(MessageType.FORGET_LEADER));
    }

    /**
     * Requests an index for a linearizable read. The response is a {@link ReadState} with the same
     * context. It may never come; then ask again. It may also come twice, or after a restart, so
     * never use a context again.
     */
    public void readIndex(Bytes context) {
        stepNeverRejected(readRequest(context));
    }

    /**
     * Asks a majority whether this node still leads. The response is a {@link ReadState} whose
     * index means nothing. Unlike {@link #readIndex}, this never waits for another member's disk.
     * On a follower, it does the same as {@code readIndex}.
     */
    public void confirmLeadership(Bytes context) {
        Message.Builder request = readRequest(context);
        // On a leader's own request, "reject" means that only the term has to be confirmed.
        stepNeverRejected(raft.role == Role.LEADER ? request.from(raft.id).reject(true) : request);
    }

    private static Message.Builder readRequest(Bytes context) {
        Entry request = Entry.proposal(context.array(), context.offset(), context.length());
        return Message.of(MessageType.READ_INDEX).entries(List.of(request));
    }

    /** Handles a message of a type that is never rejected. */
    private void stepNeverRejected(Message.Builder message) {
        try {
            raft.step(message.build());
        } catch (RaftException e) {
            throw new AssertionError(e);
        }
    }

    // ---------------------------------------------------------------- output

    /**
     * Switches this node permanently from {@link #ready} to a {@link NodeOutput}, which hands out
     * the same work with fewer objects. Call this after {@link #bootstrap}, if at all.
     *
     * @throws IllegalStateException without {@link RaftConfig#asyncStorageWrites}, or with a
     *     tracer. A tracer needs messages that a {@code NodeOutput} does not create
     */
    public NodeOutput output() {
        if (!asyncStorageWrites || raft.config.tracer() != null) {
            throw new IllegalStateException("this needs asynchronous storage writes and no tracer");
        }
        NodeOutput output = raft.output;
        if (output == null) {
            output = new NodeOutput(raft, previousSoftState, previousHardState);
            raft.output = output;
        }
        return output;
    }

    /** Whether {@link #ready} or {@link #output} has anything to return. */
    public boolean hasReady() {
        if (raft.output != null) {
            return raft.output.hasAny();
        }
        HardState hardState = raft.hardState();
        return raft.hasMessages()
                || raft.log.unstable().hasNextEntries()
                || raft.log.hasNextCommitted(mayApplyUnstable())
                || !raft.softState().equals(previousSoftState)
                || (!hardState.isEmpty() && !hardState.equals(previousHardState))
                || raft.log.nextUnstableSnapshot() != null
                || !raft.readStates().isEmpty();
    }

    /**
     * Whether committed entries may be returned before they are stored here. The application must
     * then store them before applying them.
     */
    private boolean mayApplyUnstable() {
        return !asyncStorageWrites;
    }

    /** Returns what to do now, and accepts it: it will not be returned again. */
    public Ready ready() {
        Ready ready = buildReady(/* handOver= */ true);
        acceptReady(ready);
        return ready;
    }

    /**
     * Returns what to do now without accepting it. Call {@link #acceptReady} before any other
     * input.
     */
    public Ready readyWithoutAccept() {
        return buildReady(/* handOver= */ false);
    }

    /**
     * Creates a Ready.
     *
     * @param handOver whether the Ready may take over the collected lists, which avoids copying
     *     them
     */
    private Ready buildReady(boolean handOver) {
        if (raft.output != null) {
            throw new IllegalStateException("output() has replaced ready()");
        }
        SoftState softState = raft.softState();
        HardState hardState = raft.hardState();
        List<Entry> entries = raft.log.unstable().nextEntries();
        Snapshot snapshot = raft.log.nextUnstableSnapshot();
        List<Entry> committed = raft.log.nextCommitted(mayApplyUnstable());
        boolean softChanged = !softState.equals(previousSoftState);
        boolean hardChanged = !hardState.isEmpty() && !hardState.equals(previousHardState);
        HardState newHardState = hardChanged ? hardState : null;
        return new Ready(
                softChanged ? softState : null,
                newHardState,
                frozen(raft.readStates()),
                entries,
                snapshot,
                committed,
                asyncStorageWrites
                        ? messagesForAsyncMode(handOver, newHardState, entries, snapshot, committed)
                        : messagesForSyncMode(handOver),
                hardState.mustSyncAfter(previousHardState, entries.size()));
    }

    /**
     * Returns an unmodifiable view of the list. After handing out a list, the node starts a new one
     * and never changes the old one. An empty list is not handed out, so the node keeps using it.
     */
    private static <T> List<T> frozen(List<T> collected) {
        return collected.isEmpty() ? List.of() : Collections.unmodifiableList(collected);
    }

    private List<Message> takeOrCopyMessages(boolean handOver) {
        return handOver ? raft.takeMessages() : new ArrayList<>(raft.messages());
    }

    private List<Message> messagesForSyncMode(boolean handOver) {
        List<Message> afterAppend = raft.messagesAfterAppend();
        if (raft.messages().isEmpty() && afterAppend.isEmpty()) {
            return List.of();
        }
        List<Message> all = takeOrCopyMessages(handOver);
        // Messages to the node itself are delivered by advance().
        for (Message message : afterAppend) {
            if (message.to() != raft.id) {
                all.add(message);
            }
        }
        return frozen(all);
    }

    private List<Message> messagesForAsyncMode(
            boolean handOver,
            @Nullable HardState hardState,
            List<Entry> entries,
            @Nullable Snapshot snapshot,
            List<Entry> committed) {
        boolean append =
                !entries.isEmpty()
                        || hardState != null
                        || snapshot != null
                        || !raft.messagesAfterAppend().isEmpty();
        boolean apply = !committed.isEmpty();
        if (!append && !apply && raft.messages().isEmpty()) {
            return List.of();
        }
        List<Message> all = takeOrCopyMessages(handOver);
        if (append) {
            all.add(storageAppend(handOver, hardState, entries, snapshot));
        }
        if (apply) {
            all.add(
                    Message.of(MessageType.STORAGE_APPLY)
                            .to(LOCAL_APPLY_THREAD)
                            .from(raft.id)
                            .entries(committed)
                            .responses(List.of(storageApplyResponse(committed)))
                            .build());
        }
        return Collections.unmodifiableList(all);
    }

    private Message storageAppend(
            boolean handOver,
            @Nullable HardState hardState,
            List<Entry> entries,
            @Nullable Snapshot snapshot) {
        List<Message> responses =
                handOver
                        ? raft.takeMessagesAfterAppend()
                        : new ArrayList<>(raft.messagesAfterAppend());
        if (needsStorageAppendResponse(snapshot)) {
            responses.add(storageAppendResponse(snapshot));
        }
        Message.Builder append =
                Message.of(MessageType.STORAGE_APPEND)
                        .to(LOCAL_APPEND_THREAD)
                        .from(raft.id)
                        .entries(entries)
                        .snapshot(snapshot)
                        .responses(frozen(responses));
        return (hardState == null ? append : append.hardState(hardState)).build();
    }

    private boolean needsStorageAppendResponse(@Nullable Snapshot snapshot) {
        return raft.log.unstable().hasEntries() || snapshot != null;
    }

    /**
     * The response that tells the node that its log is stored. It confirms the end of the whole
     * log, even if this write contains no entries. The node ignores responses from an earlier term,
     * so the end of the log must be confirmed again in each new term.
     */
    private Message storageAppendResponse(@Nullable Snapshot snapshot) {
        Message.Builder response =
                Message.of(MessageType.STORAGE_APPEND_RESP)
                        .to(raft.id)
                        .from(LOCAL_APPEND_THREAD)
                        .term(raft.term)
                        .snapshot(snapshot);
        if (raft.log.unstable().hasEntries()) {
            response.index(raft.log.lastIndex()).logTerm(raft.log.lastTerm());
        }
        return response.build();
    }

    private Message storageApplyResponse(List<Entry> committed) {
        return Message.of(MessageType.STORAGE_APPLY_RESP)
                .to(raft.id)
                .from(LOCAL_APPLY_THREAD)
                .entries(committed)
                .build();
    }

    /**
     * Accepts the result of {@link #readyWithoutAccept}. The application must now do that work.
     *
     * @throws RaftFatalError in synchronous mode, if {@link #advance} was not called for the
     *     previous Ready
     */
    public void acceptReady(Ready ready) {
        if (ready.softState() != null) {
            previousSoftState = ready.softState();
        }
        if (ready.hardState() != null) {
            previousHardState = ready.hardState();
        }
        if (!ready.readStates().isEmpty()) {
            raft.clearReadStates();
        }
        if (!asyncStorageWrites) {
            collectStepsOnAdvance(ready);
        }
        raft.clearMessages();
        raft.log.unstable().acceptInProgress();
        List<Entry> committed = ready.committedEntries();
        if (!committed.isEmpty()) {
            raft.log.acceptApplying(
                    committed.getLast().index(),
                    EntryList.encodedSize(committed),
                    mayApplyUnstable());
        }
        raft.tracing.readyTaken();
    }

    /**
     * Collects what {@link #advance} will deliver. The node's messages to itself come before the
     * {@link MessageType#STORAGE_APPEND_RESP}, as they do in asynchronous mode.
     */
    private void collectStepsOnAdvance(Ready ready) {
        if (!stepsOnAdvance.isEmpty()) {
            throw raft.logger.fatal("two accepted Ready structs without call to Advance");
        }
        List<Message> steps = new ArrayList<>();
        for (Message message : raft.messagesAfterAppend()) {
            if (message.to() == raft.id) {
                steps.add(message);
            }
        }
        if (needsStorageAppendResponse(ready.snapshot())) {
            steps.add(storageAppendResponse(ready.snapshot()));
        }
        if (!ready.committedEntries().isEmpty()) {
            steps.add(storageApplyResponse(ready.committedEntries()));
        }
        stepsOnAdvance = steps;
    }

    /**
     * Confirms that everything in the last {@link Ready} is stored and applied. Only for
     * synchronous mode.
     *
     * @throws RaftFatalError with asynchronous storage writes
     */
    public void advance() {
        if (asyncStorageWrites) {
            throw raft.logger.fatal("Advance must not be called when using AsyncStorageWrites");
        }
        List<Message> steps = stepsOnAdvance;
        stepsOnAdvance = List.of();
        for (Message message : steps) {
            try {
                raft.step(message);
            } catch (RaftException e) {
                raft.logger.debug("step on advance was refused: %s", e.reason());
            }
        }
    }

    // ---------------------------------------------------------------- status

    public Status status() {
        SortedMap<Long, ProgressStatus> progress = new TreeMap<>(Long::compareUnsigned);
        if (raft.role == Role.LEADER) {
            ProgressMap members = raft.tracker.progress();
            for (int i = 0; i < members.size(); i++) {
                progress.put(members.idAt(i), members.at(i).status());
            }
        }
        return new Status(
                raft.id,
                raft.hardState(),
                raft.softState(),
                raft.log.applied(),
                raft.leadTransferee,
                raft.tracker.config().toConfState(),
                Collections.unmodifiableSortedMap(progress));
    }

    /**
     * The index of the last entry that a {@link MessageType#STORAGE_APPLY_RESP} has reported as
     * applied. The storage must keep all later ones, because a candidate looks for membership
     * changes in them.
     */
    public long appliedIndex() {
        return raft.log.applied();
    }

    /**
     * The index of the last entry that was reported as stored and has not been replaced since, or
     * of a snapshot that has replaced the log.
     */
    public long storedIndex() {
        return raft.log.storedIndex();
    }

    /** Whether a snapshot has replaced the log, and was not reported as stored yet. */
    public boolean hasUnstoredSnapshot() {
        return raft.log.unstable().snapshot() != null;
    }

    /** Whether this leader is handing its leadership to another member. */
    public boolean isTransferringLeadership() {
        return raft.leadTransferee != Raft.NONE;
    }

    /**
     * On a leader, an upper bound for the commit index of all members. It can exceed the leader's
     * own commit index in two cases: before the leader's first commit in its term, and while {@link
     * RaftConfig#oneRoundTrip} lets followers commit by themselves. The entries up to this index
     * need not all be committed, so the next leader may replace some. On other nodes, this is the
     * commit index.
     */
    public long visibleIndex() {
        if (raft.role == Role.LEADER && !raft.leaderSteps().hasCommittedInTerm()) {
            return raft.log.lastIndex();
        }
        return U64.max(raft.log.committed(), raft.leaderShortcuts.declaredIndex());
    }

    /** Whether this node uses {@link RaftConfig#oneRoundTrip} at present, or why not. */
    public ShortcutStatus shortcutStatus() {
        return raft.shortcutStatus();
    }

    public long term() {
        return raft.term;
    }

    public boolean isLeader() {
        return raft.role == Role.LEADER;
    }

    /** The highest index that this node knows to be committed. */
    public long committedIndex() {
        return raft.log.committed();
    }

    public BasicStatus basicStatus() {
        return new BasicStatus(
                raft.id,
                raft.hardState(),
                raft.softState(),
                raft.log.applied(),
                raft.leadTransferee);
    }
}
