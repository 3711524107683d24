package dev.plinth.raft;

import dev.plinth.raft.encoding.U64;
import dev.plinth.raft.quorum.IdSet;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The state machine behind a {@link RawNode}. It has the node's state and everything that does not
 * depend on its role: terms, role changes and sending. {@link Elections} handles the votes, and
 * {@link Reconfiguration} the changes of membership. {@link FollowerSteps}, {@link CandidateSteps}
 * and {@link LeaderSteps} define how each role handles messages.
 *
 * <p>Messages in which this node makes a promise (votes and acknowledgements, including those to
 * itself) are collected separately. They may only be sent after everything appended before them is
 * on stable storage.
 */
final class Raft {
    /** The id that stands for no member. */
    static final long NONE = 0;

    final RaftConfig config;

    final NodeLogger logger;

    final long id;
    final RaftLog log;
    final ProgressTracker tracker = new ProgressTracker();

    /** The reads for which this leader is confirming its term. */
    final PendingReads readOnly = new PendingReads();

    final NodeTracing tracing;

    // With the shortcuts (RaftConfig.oneRoundTrip), followers commit entries and confirm reads by
    // themselves.
    final LeaderShortcuts leaderShortcuts = new LeaderShortcuts(this);
    final FollowerShortcuts followerShortcuts = new FollowerShortcuts(this);

    final Elections elections = new Elections(this);
    final SuccessorPoll successorPoll = new SuccessorPoll(this);
    final Reconfiguration reconfiguration = new Reconfiguration(this);

    private final FollowerSteps followerSteps = new FollowerSteps(this);
    private final CandidateSteps candidateSteps = new CandidateSteps(this);
    private final LeaderSteps leaderSteps = new LeaderSteps(this);

    long term;
    long vote;
    long lead;
    Role role = Role.FOLLOWER;

    /** The last term that is known to be on stable storage. */
    private long storedTerm;

    /** Target of a pending leader transfer. */
    long leadTransferee;

    /** Whether this member has applied its own removal. */
    boolean isRemoved;

    /** No configuration change may be proposed until the log is applied up to this index. */
    long pendingConfIndex;

    /**
     * Payload size of the entries that this leader has appended but not applied. Entries of earlier
     * leaders are subtracted too when they are applied, so this may be too low.
     */
    long uncommittedSize;

    int electionElapsed;
    private int heartbeatElapsed;
    private int randomizedElectionTicks;

    /** Reads that arrived before this leader's first commit in its term. */
    List<Message> pendingReads = new ArrayList<>();

    /**
     * Receives the node's output directly. It is null as long as the application collects the
     * output as a {@link Ready}.
     */
    @Nullable NodeOutput output;

    private final Message.Builder reusedBuilder = Message.of(MessageType.APP);
    private SoftState softState = new SoftState(NONE, Role.FOLLOWER);
    private HardState hardState = HardState.EMPTY;
    private List<Message> messages = new ArrayList<>();
    private List<Message> messagesAfterAppend = new ArrayList<>();
    private List<ReadState> readStates = new ArrayList<>();

    Raft(RaftConfig config) {
        this.config = config;
        id = config.id();
        logger = new NodeLogger(config.logger());
        log = new RaftLog(config.storage(), config.committedSizePerReadyMax(), logger);
        tracing = new NodeTracing(this, config.tracer());
        RaftStorage.InitialState stored = config.storage().initialState();
        tracing.initState(stored);
        reconfiguration.restoreConfiguration(stored.confState());
        if (!stored.hardState().isEmpty()) {
            load(stored.hardState());
        }
        if (config.applied() != 0) {
            log.appliedTo(config.applied(), /* size= */ 0);
        }
        becomeFollower(term, NONE);
        logger.info(
                "newRaft %x [peers: [%s], term: %d, commit: %d, applied: %d, lastindex: %d,"
                        + " lastterm: %d]",
                id,
                hexList(tracker.config().voters().ids()),
                term,
                log.committed(),
                log.applied(),
                log.lastIndex(),
                log.lastTerm());
    }

    private static String hexList(IdSet ids) {
        StringBuilder text = new StringBuilder();
        for (int i = 0; i < ids.size(); i++) {
            text.append(i == 0 ? "" : ",").append(U64.hex(ids.get(i)));
        }
        return text.toString();
    }

    private void load(HardState state) {
        if (U64.lt(state.commit(), log.committed()) || U64.gt(state.commit(), log.lastIndex())) {
            throw logger.fatal(
                    "%x state.commit %d is out of range [%d, %d]",
                    id, state.commit(), log.committed(), log.lastIndex());
        }
        log.loadCommitted(state.commit());
        term = state.term();
        storedTerm = term;
        vote = state.vote();
    }

    boolean isTermStored() {
        return storedTerm == term;
    }

    /**
     * The leader and the role. Returns the same object until one of them changes, because callers
     * ask after every message.
     */
    SoftState softState() {
        if (softState.lead() != lead || softState.role() != role) {
            softState = new SoftState(lead, role);
        }
        return softState;
    }

    /** The term, vote and commit index. Returns the same object until one of them changes. */
    HardState hardState() {
        long commit = log.committed();
        if (hardState.term() != term || hardState.vote() != vote || hardState.commit() != commit) {
            hardState = new HardState(term, vote, commit);
        }
        return hardState;
    }

    // ---------------------------------------------------------------- outgoing messages

    boolean hasMessages() {
        return !messages.isEmpty() || !messagesAfterAppend.isEmpty();
    }

    List<Message> messages() {
        return messages;
    }

    List<Message> messagesAfterAppend() {
        return messagesAfterAppend;
    }

    List<ReadState> readStates() {
        return readStates;
    }

    /** Returns the collected messages. The caller may add to the list and hand it out. */
    List<Message> takeMessages() {
        List<Message> taken = messages;
        messages = new ArrayList<>();
        return taken;
    }

    /** Like {@link #takeMessages}, for the messages that must wait for the log to be stored. */
    List<Message> takeMessagesAfterAppend() {
        List<Message> taken = messagesAfterAppend;
        messagesAfterAppend = new ArrayList<>();
        return taken;
    }

    /** Starts new lists, because the old ones were handed out. */
    void clearMessages() {
        if (!messages.isEmpty()) {
            messages = new ArrayList<>();
        }
        if (!messagesAfterAppend.isEmpty()) {
            messagesAfterAppend = new ArrayList<>();
        }
    }

    void clearReadStates() {
        if (!readStates.isEmpty()) {
            readStates = new ArrayList<>();
        }
    }

    /**
     * Returns a reused builder, for frequent messages. There is only one, so send its message
     * before the next call.
     */
    Message.Builder reuseBuilder(MessageType type) {
        return reusedBuilder.type(type);
    }

    /**
     * Sends a message. Fills in the sender and, except in messages about votes and in ordinary
     * forwarded requests, the current term.
     */
    void send(Message.Builder builder) {
        if (builder.from() == NONE) {
            builder.from(id);
        }
        MessageType type = builder.type();
        if (type.isVoteMessage()) {
            if (builder.term() == 0) {
                throw logger.fatal("term should be set when sending %s", type);
            }
        } else {
            if (builder.term() != 0) {
                throw logger.fatal(
                        "term should not be set when sending %s (was %d)", type, builder.term());
            }
            // Ordinary forwarded requests have no term, so the leader accepts them in any term. A
            // TermProposal is the exception.
            boolean isForwarded = type == MessageType.PROP || type == MessageType.READ_INDEX;
            if (!isForwarded || TermProposal.isMarked(builder)) {
                builder.term(term);
            }
        }
        Message message = builder.buildAndClear();
        if (waitsForAppend(type)) {
            messagesAfterAppend.add(message);
        } else if (message.to() == id) {
            throw logger.fatal("message should not be self-addressed when sending %s", type);
        } else {
            messages.add(message);
        }
        tracing.sent(message);
    }

    /**
     * Whether a message may only be sent once this node's state is stored. Votes and
     * acknowledgements make a promise about that state. Rejections promise nothing, but may show a
     * new term, which must be stored first.
     */
    boolean waitsForAppend(MessageType type) {
        return type == MessageType.APP_RESP
                || type == MessageType.VOTE_RESP
                || type == MessageType.PRE_VOTE_RESP;
    }

    void addReadState(long index, Bytes context) {
        readStates.add(new ReadState(index, context));
        config.metrics().readsConfirmed(1);
    }

    // ---------------------------------------------------------------- roles

    private void reset(long newTerm) {
        if (term != newTerm) {
            term = newTerm;
            vote = NONE;
        }
        lead = NONE;
        electionElapsed = 0;
        heartbeatElapsed = 0;
        randomizedElectionTicks =
                config.electionTicks() + config.random().nextInt(config.electionTicks());
        leadTransferee = NONE;
        tracker.resetVotes();
        long lastIndex = log.lastIndex();
        ProgressMap progress = tracker.progress();
        for (int i = 0; i < progress.size(); i++) {
            progress.at(i).reset(progress.idAt(i) == id ? lastIndex : 0, lastIndex + 1);
        }
        pendingConfIndex = 0;
        uncommittedSize = 0;
        readOnly.reset();
        leaderShortcuts.reset();
        followerShortcuts.reset();
    }

    void becomeFollower(long newTerm, long newLead) {
        reset(newTerm);
        lead = newLead;
        role = Role.FOLLOWER;
        logger.info("%x became follower at term %d", id, term);
        tracing.becameFollower();
        config.metrics().roleTaken(role, term);
    }

    /**
     * Starts a pre-vote. Keeps the term and the vote, because a pre-candidate has neither made a
     * promise nor received one.
     */
    void becomePreCandidate() {
        checkRoleIsNot(Role.LEADER, "invalid transition [leader -> pre-candidate]");
        tracker.resetVotes();
        role = Role.PRE_CANDIDATE;
        lead = NONE;
        logger.info("%x became pre-candidate at term %d", id, term);
        config.metrics().roleTaken(role, term);
    }

    void becomeCandidate() {
        checkRoleIsNot(Role.LEADER, "invalid transition [leader -> candidate]");
        reset(term + 1);
        vote = id;
        role = Role.CANDIDATE;
        logger.info("%x became candidate at term %d", id, term);
        tracing.becameCandidate();
        config.metrics().roleTaken(role, term);
    }

    void becomeLeader() {
        checkRoleIsNot(Role.FOLLOWER, "invalid transition [follower -> leader]");
        reset(term);
        lead = id;
        role = Role.LEADER;
        Progress own = tracker.progress().get(id);
        if (own != null) {
            own.becomeReplicate();
            own.setRecentActive(true);
        }
        // The log may contain unapplied configuration changes from an older leader. No new one may
        // follow until they are applied.
        pendingConfIndex = log.lastIndex();
        tracing.becameLeader();
        if (!leaderSteps.appendEntries(List.of(Entry.empty()))) {
            throw logger.fatal("empty entry was dropped");
        }
        logger.info("%x became leader at term %d", id, term);
        config.metrics().roleTaken(role, term);
    }

    private void checkRoleIsNot(Role forbidden, String text) {
        if (role == forbidden) {
            throw logger.fatal(text);
        }
    }

    // ---------------------------------------------------------------- time

    void tick() {
        if (role == Role.LEADER) {
            tickLeader();
        } else {
            followerShortcuts.reads().tick();
            successorPoll.tick();
            electionElapsed++;
            if (isPromotable() && electionElapsed >= randomizedElectionTicks) {
                electionElapsed = 0;
                stepLocal(MessageType.HUP, "error occurred during election: %s");
            }
        }
    }

    private void tickLeader() {
        heartbeatElapsed++;
        electionElapsed++;
        if (electionElapsed >= config.electionTicks()) {
            electionElapsed = 0;
            if (config.checkQuorum()) {
                // The log text is etcd's, although this sends no heartbeat.
                stepLocal(
                        MessageType.CHECK_QUORUM,
                        "error occurred during checking sending heartbeat: %s");
            }
            // Give up on a transfer that takes longer than an election would.
            if (role == Role.LEADER && leadTransferee != NONE) {
                abortLeaderTransfer();
            }
        }
        if (role != Role.LEADER) {
            return;
        }
        if (heartbeatElapsed >= config.heartbeatTicks()) {
            heartbeatElapsed = 0;
            stepLocal(MessageType.BEAT, "error occurred during checking sending heartbeat: %s");
        }
    }

    /**
     * Handles a message from this node to itself, and logs a refusal with {@code refusalFormat}.
     */
    private void stepLocal(MessageType type, String refusalFormat) {
        try {
            step(Message.of(type).from(id).build());
        } catch (RaftException e) {
            logger.debug(refusalFormat, e.reason());
        }
    }

    /** Advances the clock without starting an election, for idle nodes. */
    void tickQuiesced() {
        electionElapsed++;
    }

    void setRandomizedElectionTicks(int ticks) {
        randomizedElectionTicks = ticks;
    }

    /**
     * Whether this member could become leader: it must be a voter, and have no snapshot that waits
     * to be stored.
     */
    boolean isPromotable() {
        Progress own = tracker.progress().get(id);
        return own != null && !own.isLearner() && !log.unstable().hasSnapshot();
    }

    void abortLeaderTransfer() {
        leadTransferee = NONE;
    }

    // ---------------------------------------------------------------- step

    void step(Message message) throws RaftException {
        Notice notice = config.oneRoundTrip() ? Notice.of(message) : Notice.NONE;
        if (notice.isShortcutOnly()) {
            // The message belongs to the shortcuts alone, and has no meaning in etcd's protocol.
            followerShortcuts.step(notice, message);
            return;
        }
        tracing.received(message);
        if (message.term() != 0 && message.term() != term) {
            if (U64.gt(message.term(), term)) {
                if (elections.ignoresVoteDuringLease(message)) {
                    return; // ignore a candidate while our leader is alive
                }
                adoptHigherTerm(message);
            } else {
                handleLowerTerm(message);
                return;
            }
        }
        switch (message.type()) {
            case HUP ->
                    elections.campaignIfEligible(
                            config.preVote() ? CampaignKind.PRE_ELECTION : CampaignKind.ELECTION);
            case STORAGE_APPEND_RESP -> handleStored(message);
            case STORAGE_APPLY_RESP -> handleApplied(message.entries());
            case VOTE, PRE_VOTE -> elections.respondToCandidate(message);
            default -> {
                switch (role) {
                    case FOLLOWER -> followerSteps.step(message);
                    case CANDIDATE, PRE_CANDIDATE -> candidateSteps.step(message);
                    case LEADER -> leaderSteps.step(message);
                }
            }
        }
        advanceShortcuts();
    }

    /** Call this after each input, which may let a follower commit or complete a read. */
    void advanceShortcuts() {
        if (config.oneRoundTrip() && role != Role.LEADER) {
            followerShortcuts.advance();
        }
    }

    /**
     * Moves to a higher term. A pre-vote asks about a term that no one has yet, so neither the
     * request nor a granted response changes our term.
     */
    private void adoptHigherTerm(Message message) {
        if (message.type() == MessageType.PRE_VOTE
                || (message.type() == MessageType.PRE_VOTE_RESP && !message.reject())) {
            return;
        }
        logger.info(
                "%x [term: %d] received a %s message with higher term from %x [term: %d]",
                id, term, message.type(), message.from(), message.term());
        boolean fromLeader =
                message.type() == MessageType.APP
                        || message.type() == MessageType.HEARTBEAT
                        || message.type() == MessageType.SNAP;
        becomeFollower(message.term(), fromLeader ? message.from() : NONE);
    }

    /**
     * Handles a message with a lower term. Most are dropped, but two kinds get a response, because
     * otherwise a node that returned with a higher term than everyone else could never rejoin. An
     * old leader learns the new term and steps down. An old candidate learns it and stops its
     * useless requests.
     */
    private void handleLowerTerm(Message message) {
        boolean fromLeader =
                message.type() == MessageType.HEARTBEAT || message.type() == MessageType.APP;
        if (fromLeader && (config.checkQuorum() || config.preVote())) {
            send(Message.of(MessageType.APP_RESP).to(message.from()));
        } else if (message.type() == MessageType.PRE_VOTE) {
            elections.logVote("rejected", "from", message);
            send(Message.of(MessageType.PRE_VOTE_RESP).to(message.from()).term(term).reject(true));
        } else if (message.type() == MessageType.STORAGE_APPEND_RESP) {
            // Do not count the entries as stored: a write of the current term may be about to
            // replace them.
            if (message.index() != 0) {
                logger.info(
                        "%x [term: %d] ignored entry appends from a %s message with lower term"
                                + " [term: %d]",
                        id, term, message.type(), message.term());
            }
            Snapshot snapshot = message.snapshot();
            if (snapshot != null) {
                appliedSnapshot(snapshot);
            }
        } else {
            logger.info(
                    "%x [term: %d] ignored a %s message with lower term from %x [term: %d]",
                    id, term, message.type(), message.from(), message.term());
        }
    }

    /**
     * Handles the report that a write to the log is on stable storage. The message has the term of
     * that write, and its last entry or its snapshot.
     */
    void handleStored(Message message) {
        if (message.index() != 0) {
            log.stableTo(message.index(), message.logTerm());
        }
        storedTerm = message.term();
        followerShortcuts.reportStoredIndex();
        Snapshot snapshot = message.snapshot();
        if (snapshot != null) {
            appliedSnapshot(snapshot);
        }
    }

    void handleApplied(List<Entry> entries) {
        if (!entries.isEmpty()) {
            appliedTo(entries.getLast().index(), EntryList.encodedSize(entries));
            long payload = EntryList.payloadSize(entries);
            uncommittedSize = U64.gt(uncommittedSize, payload) ? uncommittedSize - payload : 0;
        }
    }

    void appliedSnapshot(Snapshot snapshot) {
        log.unstable().stableSnapshotTo(snapshot.index());
        appliedTo(snapshot.index(), /* size= */ 0);
    }

    /**
     * Records that the log is applied up to {@code index}.
     *
     * @param size encoded size of the entries that were just applied
     */
    void appliedTo(long index, long size) {
        long newApplied = U64.max(index, log.applied());
        log.appliedTo(newApplied, size);
        if (tracker.config().autoLeave()
                && U64.ge(newApplied, pendingConfIndex)
                && role == Role.LEADER) {
            proposeLeavingJoint();
        }
    }

    /**
     * Proposes to leave the joint configuration. This may fail while leadership changes; we try
     * again after each applied entry.
     */
    private void proposeLeavingJoint() {
        Entry leave = Entry.proposal(EntryType.CONF_CHANGE_V2, /* data= */ null);
        try {
            step(Message.of(MessageType.PROP).entries(List.of(leave)).build());
            logger.info(
                    "initiating automatic transition out of joint configuration %s",
                    tracker.config());
        } catch (RaftException e) {
            logger.debug(
                    "not initiating automatic transition out of joint configuration %s: %s",
                    tracker.config(), e.reason());
        }
    }

    ShortcutStatus shortcutStatus() {
        if (!config.oneRoundTrip()) {
            return ShortcutStatus.OFF;
        }
        return role == Role.LEADER ? leaderShortcuts.status() : followerShortcuts.status();
    }

    LeaderSteps leaderSteps() {
        return leaderSteps;
    }

    @Nullable Progress progressOf(long member) {
        return tracker.progress().get(member);
    }
}
