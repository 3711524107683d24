package dev.plinth.server.consensus;

import dev.plinth.raft.ConfChange;
import dev.plinth.raft.ConfChangeType;
import dev.plinth.raft.ConfState;
import dev.plinth.raft.HardState;
import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.raft.ProgressStatus;
import dev.plinth.raft.RaftException;
import dev.plinth.raft.RawNode;
import dev.plinth.raft.Ready;
import dev.plinth.raft.Role;
import dev.plinth.raft.SoftState;
import dev.plinth.raft.Status;
import dev.plinth.server.agent.Agent;
import dev.plinth.server.agent.MpscQueue;
import dev.plinth.server.member.Barrier;
import dev.plinth.server.member.Proposal;
import dev.plinth.server.member.RefusedException;
import dev.plinth.server.observe.Log;
import dev.plinth.walio.io.Clock;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Queue;
import java.util.SortedMap;
import java.util.function.Consumer;

/**
 * Owns the raft node. It handles all proposals, peers' messages, ticks and responses from the
 * workers. It never does disk I/O, so a slow disk delays neither heartbeats nor elections.
 *
 * <p>Each turn proposes everything that is waiting, as a single append. Then it distributes raft's
 * output. The {@link WalWriter} gets what must be stored, and the {@link ApplyLoop} gets what must
 * be applied. Messages to peers are sent immediately; raft itself holds back those that must wait
 * until something is stored. The workers' results return through {@link #step}.
 *
 * <p>Threads that bring work may run a turn themselves ({@link RaftWaker}). "The loop's thread" is
 * the one that runs the current turn.
 *
 * <p>Any thread may read {@link #status} and {@link #committedIndex}.
 */
public final class RaftLoop implements Agent, MessageReceiver {
    private static final int INBOX_MAX = 1 << 16;

    /**
     * If the inbox contains more than this, we reject messages from peers, to leave room for this
     * member's own workers.
     */
    private static final int INBOX_FOR_PEERS = INBOX_MAX / 2;

    /**
     * With more entries than this, it is faster to let the apply loop's own thread do the work, in
     * parallel with the log.
     */
    private static final int APPLY_HERE_MAX = 64;

    /** If the loop is late by this many ticks, it counts as stalled. */
    private static final int STALL_TICKS = 3;

    /** A task that uses the node, on the loop's thread. */
    private interface Command {
        void run(RawNode node) throws RaftException;
    }

    /**
     * The settings.
     *
     * @param localId this member's id
     * @param tickNanos length of a tick
     * @param electionTicks how many ticks to wait for a leader before starting an election
     * @param isPreVote whether candidates ask the others before they start a new term
     * @param drivesWorkers whether the loop may run the workers itself
     */
    public record Settings(
            long localId,
            long tickNanos,
            int electionTicks,
            boolean isPreVote,
            boolean drivesWorkers) {}

    /**
     * What the loop starts with.
     *
     * @param node raft, with the log as it was found
     * @param confState the voters and learners
     * @param committedIndex the last entry that is known to be committed
     */
    record Start(RawNode node, ConfState confState, long committedIndex) {}

    private final RawNode node;
    private final Settings settings;
    private final Clock clock;
    private final Log log;
    private final WalWriter wal;
    private final ApplyLoop apply;
    private final ProposalQueue proposals;
    private final ReadIndexer reads;
    private final StalledDiskHandover stalls;
    private final LateHeartbeats heartbeats;
    private final SnapshotDeliveries deliveries = new SnapshotDeliveries();
    private final EndedLeader endedLeader;
    private final AppendUrgency urgency = new AppendUrgency();
    private ProposalPacer pacer = new ProposalPacer();
    private PeerTransport transport = PeerTransport.NONE;
    private final MpscQueue<Command> inbox = new MpscQueue<>(INBOX_MAX);
    private final List<Message> outgoing = new ArrayList<>();
    private final StatusPublisher publisher;
    private volatile RaftWaker waker = () -> {};
    private volatile long lastTickNanos;
    private volatile long lastStallNanos;
    private Consumer<Long> ticked = _ -> {};
    private long nextTickNanos;

    /** When the next turn is due even if nothing arrives. */
    private volatile long nextTurnNanos;

    private volatile boolean isToldRemoved;
    private boolean isReleased;
    private boolean isCampaignWanted;

    /** Membership changes that wait for a leader. */
    private final Queue<ProposedChange> proposedChanges = new ArrayDeque<>();

    private record ProposedChange(ConfChange change, Consumer<RefusedException> refused) {}

    /** Whether the log writer was given work and not started yet. */
    private boolean hasAppended;

    /** Whether the log writer was given work that can wait until the next tick. */
    private boolean hasDeferred;

    /** Number of entries that the apply loop was given and not started on yet. */
    private int applying;

    private volatile long committedIndex;
    private volatile long confirmedIndex;
    private volatile SortedMap<Long, ProgressStatus> progress = Collections.emptySortedMap();

    RaftLoop(
            Start start,
            Settings settings,
            Clock clock,
            Log log,
            WalWriter wal,
            ApplyLoop apply,
            ProposalQueue proposals,
            ReadIndexer reads,
            LateHeartbeats heartbeats) {
        this.node = start.node();
        this.settings = settings;
        this.publisher =
                new StatusPublisher(
                        node, settings.localId(), start.confState(), clock, log.named("raft"));
        this.committedIndex = start.committedIndex();
        this.confirmedIndex = start.node().appliedIndex();
        this.clock = clock;
        this.log = log;
        this.wal = wal;
        this.apply = apply;
        this.proposals = proposals;
        this.reads = reads;
        this.heartbeats = heartbeats;
        this.stalls =
                new StalledDiskHandover(
                        wal::writingNanos,
                        settings.electionTicks() * settings.tickNanos(),
                        log.named("raft"));
        this.endedLeader = new EndedLeader(settings.isPreVote());
        this.lastTickNanos = clock.monotonicNanos();
        this.lastStallNanos = lastTickNanos;
        this.nextTickNanos = lastTickNanos + settings.tickNanos();
        this.nextTurnNanos = nextTickNanos;
    }

    /**
     * Connects the loop to the other members and to the thread that runs it. {@code onTick} runs
     * once per tick and gets the monotonic time in nanoseconds.
     */
    void connect(PeerTransport peers, RaftWaker newWaker, Consumer<Long> onTick) {
        transport = peers;
        waker = newWaker;
        ticked = onTick;
    }

    /**
     * Adds a listener that is called on the loop's thread when the status changes. Call this before
     * the start.
     */
    void onStatus(Consumer<RaftStatus> listener) {
        publisher.addListener(listener);
    }

    /** The current leader, term and role. Any thread. */
    public RaftStatus status() {
        return publisher.status();
    }

    /**
     * The highest index that could be applied already: it is committed, and this member has stored
     * it. Any thread.
     */
    long appliableIndex() {
        return Math.min(committedIndex, wal.storedIndex());
    }

    /** The highest index known to be committed. Any thread. */
    public long committedIndex() {
        return committedIndex;
    }

    /**
     * The last entry that raft knows to be applied. raft may still read all later ones. Any thread.
     */
    long confirmedIndex() {
        return confirmedIndex;
    }

    // --- called by any thread ---

    /** Queues a proposal. Returns false if too many are waiting. */
    boolean offer(Proposal proposal) {
        if (!proposals.offer(proposal)) {
            return false;
        }
        runSoon();
        return true;
    }

    /** Queues a read for the next read index round. */
    void read(Barrier barrier, long deadlineNanos) {
        reads.add(barrier, deadlineNanos);
        runSoon();
    }

    /**
     * Shortens the wait for a leader by this many ticks. Stops when there is a leader or an
     * election has begun.
     */
    public void skipTicks(int ticks) {
        enqueue(target -> {
            for (int i = 0; i < ticks && waitsForLeader(target); i++) {
                target.tick();
            }
        });
    }

    /**
     * Only a follower's wait may be shortened. For a candidate, the clock measures its own
     * election, so skipping ticks would start another one.
     */
    private boolean waitsForLeader(RawNode target) {
        return status().leaderId() == 0
                && !target.hasReady()
                && target.basicStatus().softState().role() == Role.FOLLOWER;
    }

    /** Handles messages from the workers, possibly within this call. Hold no lock. */
    public void step(List<Message> messages) {
        add(target -> {
            stepAll(target, messages);
            confirmedIndex = target.appliedIndex();
        });
        if (drivesWorkers()) {
            waker.wake();
        } else {
            waker.runNow();
        }
    }

    @Override
    public boolean receive(List<Message> messages, Runnable taken) {
        if (inbox.size() >= INBOX_FOR_PEERS) {
            return false;
        }
        long receivedNanos = clock.monotonicNanos();
        boolean isAdded =
                inbox.offer(target -> {
                    stepReceived(target, messages, receivedNanos);
                    taken.run();
                });
        runSoon();
        return isAdded;
    }

    @Override
    public void unreachable(long memberId) {
        // If the inbox is full, this report is lost like everything else. raft will notice by
        // itself.
        var _ = offer(target -> target.reportUnreachable(memberId));
    }

    @Override
    public void ended(long memberId) {
        // If the inbox is full, this report is lost. The transport repeats it.
        var _ = offer(target -> endedLeader.ended(target, memberId, publisher.members()));
    }

    @Override
    public void removed(long peerId) {
        isToldRemoved = true;
        // If the inbox is full, this report is lost, and the member stays a little longer.
        var _ = offer(_ -> isReleased |= !publisher.members().learners().contains(peerId));
    }

    /** Whether a peer has told us that this member was removed. Any thread. */
    boolean isToldRemoved() {
        return isToldRemoved;
    }

    /**
     * Whether a voter has told us so. If only a learner has, the voters may still need this
     * member's vote. Only for the loop's thread.
     */
    boolean isReleased() {
        return isReleased;
    }

    @Override
    public void snapshotSent(long memberId, boolean isDelivered) {
        enqueue(target -> {
            if (isDelivered) {
                deliveries.delivered(memberId, clock.monotonicNanos());
            } else {
                deliveries.failed(target, memberId);
            }
        });
    }

    @Override
    public void connected(long memberId) {
        // If the inbox is full, this report is lost like everything else. raft will find out a
        // little later.
        var _ = offer(target -> deliveries.reconnected(target, memberId));
    }

    /**
     * Proposes a membership change that was registered with the apply loop, as soon as there is a
     * leader, unless it has timed out by then. If raft rejects it, {@code refused} runs on the
     * loop.
     */
    void proposeConfChange(ConfChange change, Consumer<RefusedException> refused) {
        enqueue(_ -> proposedChanges.add(new ProposedChange(change, refused)));
    }

    private void proposeChanges() {
        while (!proposedChanges.isEmpty() && node.takesProposals()) {
            ProposedChange next = proposedChanges.remove();
            if (apply.isChangeInTime(next.change.id(), clock.monotonicNanos())) {
                try {
                    node.proposeConfChange(next.change);
                } catch (RaftException e) {
                    next.refused.accept(RefusedException.unmapped(String.valueOf(e.getMessage())));
                }
            }
        }
    }

    /**
     * Makes a committed membership change effective in raft. For a change that was rejected, pass a
     * node id of 0.
     *
     * @param index index of the change's entry
     */
    void applyConfChange(long index, ConfChange change) {
        enqueue(target -> publisher.membersChanged(target.applyConfChange(index, change)));
    }

    /**
     * Completes a membership change. Call this when raft knows that the entry is applied: until
     * then, it ignores further changes.
     *
     * <p>A removal is only complete when this member's log durably contains the commit index.
     * Otherwise, with two members, a power loss could leave the remaining member in need of the
     * removed one's vote.
     *
     * @param done runs afterwards, on the loop or on the log writer
     */
    void completeConfChange(ConfChangeType type, Runnable done) {
        enqueue(_ -> {
            if (type == ConfChangeType.REMOVE_NODE) {
                wal.sync(done);
            } else {
                done.run();
            }
        });
    }

    /** From now on, this member only votes to help the others continue without it. Any thread. */
    void leaveVoters() {
        enqueue(RawNode::removed);
    }

    /** Takes over the members from a leader's snapshot that has replaced the state. */
    void restored(ConfState members) {
        enqueue(_ -> publisher.membersChanged(members));
    }

    /**
     * The members' progress as of the last tick; empty if this member was not the leader. Any
     * thread.
     */
    SortedMap<Long, ProgressStatus> progress() {
        return progress;
    }

    /**
     * Starts an election without waiting for a timeout, unless there is a leader by then. Use this
     * only if this member is likely to win.
     */
    void campaignSoon() {
        enqueue(_ -> isCampaignWanted = true);
    }

    /** Passes raft's status to {@code taker}, on the loop's thread. */
    void inspect(Consumer<Status> taker) {
        enqueue(target -> taker.accept(target.status()));
    }

    /** Asks the leader to transfer its leadership to a member. */
    void transferLeader(long memberId) {
        enqueue(target -> target.transferLeader(memberId));
    }

    private void runSoon() {
        if (drivesWorkers()) {
            waker.wake();
        } else {
            waker.runSoon();
        }
    }

    /** Whether the loop runs the workers itself. Such turns block, so they need its own thread. */
    private boolean drivesWorkers() {
        return settings.drivesWorkers() && status().soleLeaderTerm() != 0;
    }

    private void enqueue(Command command) {
        add(command);
        waker.wake();
    }

    private void add(Command command) {
        if (!inbox.offer(command)) {
            throw new IllegalStateException("the raft loop's inbox is full: " + inbox.size());
        }
    }

    private boolean offer(Command command) {
        if (!inbox.offer(command)) {
            return false;
        }
        waker.wake();
        return true;
    }

    /**
     * Whether this loop has run without a stall for two election timeouts. Any thread. If so, we
     * can trust what it says about the leader: it has heard from a quorum in that time, or it would
     * have stepped down. After a stall, the leadership must be confirmed first, because the first
     * tick runs before the messages that arrived in the meantime.
     */
    boolean hearsItsPeers() {
        long now = clock.monotonicNanos();
        return now - lastTickNanos < STALL_TICKS * settings.tickNanos()
                && now - lastStallNanos > 2L * settings.electionTicks() * settings.tickNanos();
    }

    // --- called by the loop's thread ---

    @Override
    public String name() {
        return "raft-loop";
    }

    @Override
    public long idleNanosMax() {
        return nextTurnNanos - clock.monotonicNanos();
    }

    @Override
    public int doWork() {
        return turn(/* isGuest= */ false);
    }

    /** A turn on another thread than the loop's own. It never waits for a disk. */
    public int doWorkAsGuest() {
        long planned = nextTurnNanos;
        int done = turn(/* isGuest= */ true);
        if (nextTurnNanos - planned < 0) {
            // The loop's own thread would sleep too long.
            waker.wake();
        }
        return done;
    }

    private int turn(boolean isGuest) {
        int done = runCommands() + campaignIfWanted();
        long now = clock.monotonicNanos();
        if (now - nextTickNanos >= 0) {
            tick(now);
            done++;
        }
        proposeChanges();
        done += appendProposals(now);
        done += reads.doWork(node, status(), committedIndex, now);
        while (node.hasReady()) {
            work(node.ready());
            if (!node.hasReady()) {
                handOver(!isGuest && drivesWorkers());
            }
            done += 1 + runCommands();
        }
        return done;
    }

    private void tick(long now) {
        if (!isStoringVote()) {
            node.tick();
        }
        if (now - lastTickNanos >= STALL_TICKS * settings.tickNanos()) {
            lastStallNanos = now;
        }
        lastTickNanos = now;
        if (hasDeferred) {
            hasDeferred = false;
            wal.wake();
        }
        stalls.tick(node);
        progress = status().isLeader() ? node.status().progress() : Collections.emptySortedMap();
        deliveries.tick(node, progress, now);
        isCampaignWanted |= endedLeader.tick(node);
        ticked.accept(now);
        proposals.forgetLate();
        proposedChanges.removeIf(late -> !apply.isChangeInTime(late.change.id(), now));
        // After a stall, skip the missed ticks. Running them all at once would start an election.
        nextTickNanos = Math.max(nextTickNanos + settings.tickNanos(), now);
    }

    /**
     * Appends the waiting proposals, or plans the turn that will. A member that is alone needs no
     * pacing, because its proposals collect while this loop writes the log.
     */
    private int appendProposals(long now) {
        boolean isPaced = status().isLeader() && !drivesWorkers();
        long applied = node.appliedIndex();
        pacer.applied(applied, now);
        long last = node.lastIndex();
        long delay = isPaced ? pacer.delayNanos(proposals.size(), last - applied, now) : 0;
        nextTurnNanos = delay > 0 && delay < nextTickNanos - now ? now + delay : nextTickNanos;
        if (delay > 0 || wal.isBehind()) {
            return 0;
        }
        int taken = proposals.append(node);
        if (isPaced && node.lastIndex() > last) {
            pacer.appended(node.lastIndex(), now);
        }
        return taken;
    }

    /**
     * Whether there is no leader, and this member's vote is not on stable storage yet. Its election
     * time must not run out meanwhile. With slow disks, each member would start one election after
     * the other, and no one would win.
     */
    private boolean isStoringVote() {
        if (wal.writingNanos() == 0) {
            return false;
        }
        SoftState now = node.basicStatus().softState();
        return now.role() != Role.LEADER && now.lead() == 0;
    }

    /**
     * Starts the workers. If this member is the only one, no one waits for this loop in the
     * meantime. The loop then runs the workers itself, which saves switching threads. Their
     * responses are in the inbox afterwards. If a worker's own thread is in the middle of a turn,
     * the loop only wakes it.
     */
    private void handOver(boolean isAlone) {
        if (hasAppended) {
            hasAppended = false;
            if (!isAlone || wal.doWork() == 0) {
                wal.wake();
            }
        }
        if (applying > 0) {
            if (!isAlone || applying > APPLY_HERE_MAX || apply.doWork() == 0) {
                apply.wake();
            }
            applying = 0;
        }
    }

    /**
     * Campaigns if requested. raft rejects this as long as there are committed membership changes
     * that are not applied yet.
     */
    private int campaignIfWanted() {
        if (!isCampaignWanted || apply.appliedIndex() < committedIndex || node.hasReady()) {
            return 0;
        }
        isCampaignWanted = false;
        if (!EndedLeader.isWithoutLeader(node)) {
            return 0;
        }
        try {
            node.campaign();
        } catch (RaftException e) {
            log.named("raft").debug("campaign refused", "error", e.getMessage());
        }
        return 1;
    }

    private int runCommands() {
        int done = 0;
        for (Command command = inbox.poll(); command != null; command = inbox.poll()) {
            try {
                command.run(node);
            } catch (RaftException e) {
                log.named("raft").debug("command refused", "error", e.getMessage());
            }
            done++;
        }
        return done;
    }

    private void stepReceived(RawNode target, List<Message> messages, long receivedNanos) {
        for (int i = 0; i < messages.size(); i++) {
            Message message = messages.get(i);
            boolean isTaken =
                    switch (message.type()) {
                        case PROP -> mayPropose(receivedNanos);
                        // Even an empty append needs a response from the log writer. raft repeats
                        // appends.
                        case APP -> !wal.isBehind();
                        default -> true;
                    };
            if (isTaken) {
                stepOne(target, message);
            }
        }
    }

    /**
     * Whether a forwarded proposal may enter the log. Otherwise it is lost, as on a broken
     * connection, and its caller times out.
     */
    private boolean mayPropose(long receivedNanos) {
        return clock.monotonicNanos() - receivedNanos < PROPOSAL_WAIT_NANOS_MAX && !wal.isBehind();
    }

    private void stepAll(RawNode target, List<Message> messages) {
        for (int i = 0; i < messages.size(); i++) {
            stepOne(target, messages.get(i));
        }
    }

    private void stepOne(RawNode target, Message message) {
        try {
            target.step(message);
        } catch (RaftException e) {
            log.named("raft").debug("message refused", "error", e.getMessage());
        }
    }

    private void work(Ready ready) {
        HardState state = ready.hardState();
        if (state != null) {
            requireOrder("the commit index", committedIndex, state.commit());
            committedIndex = state.commit();
        }
        SoftState soft = ready.softState();
        if (soft != null) {
            leaderMayHaveChanged(soft);
        }
        if (state != null) {
            publisher.termIs(state.term());
        }
        if (!ready.readStates().isEmpty()) {
            reads.confirmed(ready.readStates(), status().term());
        }
        for (Message message : ready.messages()) {
            if (message.type() == MessageType.STORAGE_APPEND) {
                wal.append(message);
                hasAppended |= urgency.isUrgent(message) || drivesWorkers();
                hasDeferred = !hasAppended;
            } else if (message.type() == MessageType.STORAGE_APPLY) {
                apply.apply(message);
                applying += message.entries().size();
            } else {
                if (message.type() == MessageType.HEARTBEAT) {
                    heartbeats.sent(message.to(), clock.monotonicNanos());
                } else if (message.type() == MessageType.SNAP) {
                    // Update the progress now, so that the log keeps the entries that follow the
                    // snapshot.
                    progress = node.status().progress();
                }
                outgoing.add(message);
            }
        }
        if (!outgoing.isEmpty()) {
            transport.send(List.copyOf(outgoing));
            outgoing.clear();
        }
    }

    /**
     * Stops the member if an index that can only increase has decreased, because its state is then
     * not trustworthy.
     */
    static void requireOrder(String what, long before, long after) {
        if (Long.compareUnsigned(after, before) < 0) {
            throw new IllegalStateException(
                    String.format(Locale.ROOT, "%s went from %d to %d", what, before, after));
        }
    }

    private void leaderMayHaveChanged(SoftState soft) {
        heartbeats.reset();
        pacer = new ProposalPacer();
        if (soft.lead() != status().leaderId()) {
            reads.leaderChanged();
        }
        publisher.roleOrLeaderChanged(soft);
    }
}
