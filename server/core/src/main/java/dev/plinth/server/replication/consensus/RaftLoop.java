package dev.plinth.server.replication.consensus;

import dev.plinth.raft.Message;
import dev.plinth.raft.NodeOutput;
import dev.plinth.raft.ProgressStatus;
import dev.plinth.raft.RaftException;
import dev.plinth.raft.RawNode;
import dev.plinth.raft.ReadState;
import dev.plinth.raft.Role;
import dev.plinth.raft.ShortcutStatus;
import dev.plinth.raft.SoftState;
import dev.plinth.raft.Status;
import dev.plinth.server.agent.Agent;
import dev.plinth.server.agent.AgentWaker;
import dev.plinth.server.agent.TimerBudget;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.leadership.FastFailover;
import dev.plinth.server.replication.leadership.StalledDiskHandover;
import dev.plinth.server.replication.member.BarrierCallback;
import dev.plinth.server.replication.member.DiskStatus;
import dev.plinth.server.replication.member.Proposal;
import dev.plinth.server.replication.proposals.ApplyBacklog;
import dev.plinth.server.replication.proposals.PendingRevocations;
import dev.plinth.server.replication.proposals.ProposalPacer;
import dev.plinth.server.replication.proposals.ProposalQueue;
import dev.plinth.server.replication.reads.ReadIndexer;
import dev.plinth.server.timeline.Timeline;
import dev.plinth.walio.io.Clock;
import java.util.List;
import java.util.Locale;
import java.util.SortedMap;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Owns the raft node. It handles all proposals, peers' messages, ticks and responses from the
 * <em>workers</em>, which are the {@link WalWriter} and the {@link ApplyLoop}. In a cluster it
 * never waits for a disk, so a slow disk delays neither heartbeats nor elections.
 *
 * <p>Each turn runs what is in the {@link RaftInbox} and proposes everything that is waiting, as a
 * single append. Then {@link RaftOutput} distributes raft's messages. The workers' results return
 * through the inbox.
 *
 * <p>Threads that bring work may run a turn themselves ({@link TurnPolicy}). "The loop's thread" is
 * the one that runs the current turn.
 *
 * <p>Any thread may read {@link #status} and {@link #committedIndex}.
 */
public final class RaftLoop implements Agent {
    /**
     * How the loop measures time.
     *
     * @param electionTicks how many ticks to wait for a leader before starting an election
     */
    record Timing(Clock clock, long tickNanos, int electionTicks, Timeline timeline) {}

    /** Where the loop finds its work. */
    record Input(
            RaftInbox inbox,
            PeerInput peers,
            ProposalQueue proposals,
            ApplyBacklog backlog,
            MemberChanges memberChanges,
            ReadIndexer reads,
            Quiescence quiescence,
            DiskMonitor disk,
            BlockedCalls blockedCalls) {}

    /**
     * How long the loop sleeps while it is <i>quiescent</i>, which means that its group is idle and
     * has stopped ticking. One hour stands for "never", without a risk of overflow.
     */
    private static final long QUIESCENT_NANOS = 3_600_000_000_000L;

    private final RawNode node;
    private final Clock clock;
    private final Timeline timeline;
    private final long tickNanos;
    private final long electionNanos;
    private final RaftInbox inbox;
    private final PeerInput peers;
    private final ProposalQueue proposals;
    private final ApplyBacklog backlog;
    private final MemberChanges memberChanges;
    private final ReadIndexer reads;
    private final Quiescence quiescence;
    private final DiskMonitor disk;
    private final BlockedCalls blockedCalls;
    private final RaftOutput output;
    private final StatusPublisher publisher;
    private final WalWriter wal;
    private final AppliedIndex applied;
    private final Log log;
    private final StalledDiskHandover stalledDiskHandover;
    private final CommitTimes commitTimes = new CommitTimes();
    private final PendingRevocations revocations = new PendingRevocations();
    private ProposalPacer pacer = new ProposalPacer();
    private LongConsumer tickListener = _ -> {};
    private long nextTickNanos;

    /**
     * Spreads the ticks of many raft groups over time, by delaying some. Null unless this is one of
     * many groups.
     */
    private @Nullable TimerBudget tickBudget;

    /** Whether the next tick is booked with the {@link #tickBudget}. */
    private boolean isTickBooked;

    /** How long after {@link #nextTickNanos} the budget allows the tick. */
    private long tickDelayNanos;

    private boolean isCampaignWanted;

    /** When the next turn is due even if nothing arrives. */
    private volatile long nextTurnNanos;

    private volatile boolean isQuiescent;
    private volatile long committedIndex;
    private volatile long visibleIndex;
    private volatile long raftAppliedIndex;
    private volatile long raftStoredIndex;
    private volatile ShortcutStatus shortcuts;

    /**
     * Creates the loop. Call {@link #connect} before it runs.
     *
     * @param committedIndex the last entry that is known to be committed
     */
    RaftLoop(
            RawNode node,
            long committedIndex,
            Timing timing,
            Input input,
            RaftOutput output,
            StatusPublisher publisher,
            WalWriter wal,
            AppliedIndex applied,
            Log log) {
        this.node = node;
        this.committedIndex = committedIndex;
        this.visibleIndex = committedIndex;
        this.raftAppliedIndex = node.appliedIndex();
        this.raftStoredIndex = node.storedIndex();
        this.shortcuts = node.shortcutStatus();
        this.clock = timing.clock();
        this.timeline = timing.timeline();
        this.tickNanos = timing.tickNanos();
        this.electionNanos = timing.electionTicks() * tickNanos;
        this.inbox = input.inbox();
        this.peers = input.peers();
        this.proposals = input.proposals();
        this.backlog = input.backlog();
        this.memberChanges = input.memberChanges();
        this.reads = input.reads();
        this.quiescence = input.quiescence();
        this.disk = input.disk();
        this.blockedCalls = input.blockedCalls();
        this.output = output;
        this.publisher = publisher;
        this.wal = wal;
        this.applied = applied;
        this.log = log;
        this.stalledDiskHandover =
                new StalledDiskHandover(
                        disk::mustHandOver,
                        disk::mustHandOverForRead,
                        () -> Math.max(wal.writingNanos(), disk.status().stalledNanos()),
                        quiescence::isCold,
                        log);
        this.nextTickNanos = clock.monotonicNanos() + tickNanos;
        this.nextTurnNanos = nextTickNanos;
    }

    /**
     * Connects the loop to the other members and to the thread that runs it. {@code onTick} runs
     * once per tick and gets the monotonic time in nanoseconds.
     */
    void connect(PeerTransport transport, AgentWaker waker, LongConsumer onTick) {
        output.connect(transport);
        inbox.setWaker(waker);
        tickListener = onTick;
    }

    /** Lets a budget that many groups share delay this loop's ticks. Only before the start. */
    void useTickBudget(TimerBudget shared) {
        tickBudget = shared;
    }

    /** Adds a listener for changes of the status, on the loop's thread. Only before the start. */
    void onStatus(Consumer<RaftStatus> listener) {
        publisher.addListener(listener);
    }

    /** The current leader, term and role. Any thread. */
    public RaftStatus status() {
        return publisher.status();
    }

    /** The last committed entry that is on this member's disk. Any thread. */
    long storedCommitIndex() {
        // Beyond the applied entries, the disk may have an older leader's, which only raft knows.
        long knownIndex = Math.max(applied.get(), Math.min(committedIndex, raftStoredIndex));
        return Math.min(knownIndex, wal.stored().get());
    }

    /** Any thread. */
    DiskStatus diskStatus() {
        return disk.status();
    }

    /** Whether this member sends calls away, or has only just stopped doing so. Any thread. */
    boolean isSendingAway() {
        return blockedCalls.wasBlockedLately();
    }

    /** Sets what runs at each tick while this member is stuck. Any thread. */
    void whileStuck(Runnable action) {
        blockedCalls.whileStuck(action);
    }

    /** The highest index known to be committed. Any thread. */
    public long committedIndex() {
        return committedIndex;
    }

    /**
     * On the leader, the last entry that any member may have applied, since a follower can learn of
     * a commit first. See {@link RawNode#visibleIndex}. Any thread.
     */
    long visibleIndex() {
        return visibleIndex;
    }

    /** The entry that is about to revoke a lease; 0 if there is none. Any thread. */
    long revocationIndex(long lease) {
        return revocations.indexOf(lease);
    }

    /** Whether the loop has stopped ticking, because its group is idle. Any thread. */
    public boolean isQuiescent() {
        return isQuiescent;
    }

    /**
     * The status, at the last tick, of the shortcuts that let followers commit and read in one
     * round trip: whether they were usable, or why not. Any thread.
     */
    public ShortcutStatus shortcuts() {
        return shortcuts;
    }

    /**
     * The last entry that raft knows to be applied and stored. raft may still read all later ones.
     * Any thread.
     */
    long raftAppliedIndex() {
        return raftAppliedIndex;
    }

    // --- called by any thread ---

    /** Queues a proposal. Returns false if too many are waiting. */
    boolean offer(Proposal proposal) {
        if (!proposals.offer(proposal)) {
            return false;
        }
        inbox.requestArrived();
        return true;
    }

    void wake() {
        inbox.wake();
    }

    /** Call this after adding a waiter that only a tick would time out. */
    void waiterAdded() {
        if (quiescence.isAllowed()) {
            inbox.wake();
        }
    }

    /** Queues a read for the next read index round. */
    void read(BarrierCallback barrier, long deadlineNanos) {
        reads.addRead(barrier, deadlineNanos);
        inbox.requestArrived();
    }

    /**
     * Passes the barrier at once if a quorum has confirmed the leader of this term in a round that
     * began after {@code sinceNanos}. Otherwise, the barrier passes when the next round confirms a
     * leader, which may be another one.
     */
    void confirmLeader(long term, long sinceNanos, BarrierCallback barrier, long deadlineNanos) {
        if (reads.isConfirmedSince(term, sinceNanos)) {
            barrier.passed();
        } else {
            reads.addLeadershipCheck(barrier, deadlineNanos);
            inbox.requestArrived();
        }
    }

    /**
     * Shortens the wait for a leader by this many ticks. Stops when there is a leader or an
     * election has begun.
     */
    public void skipTicks(int ticks) {
        inbox.add(raftNode -> skip(raftNode, ticks));
    }

    private void skip(RawNode raftNode, int ticks) {
        for (int i = 0; i < ticks && waitsForLeader(raftNode); i++) {
            raftNode.tick();
        }
    }

    /**
     * Only a follower's wait may be shortened. For a candidate, the clock measures its own
     * election, so skipping ticks would start another one.
     */
    private boolean waitsForLeader(RawNode raftNode) {
        return status().leaderId() == 0
                && !raftNode.hasReady()
                && raftNode.basicStatus().softState().role() == Role.FOLLOWER;
    }

    /**
     * The members' progress as of the last tick; empty if this member was not the leader. Any
     * thread.
     */
    SortedMap<Long, ProgressStatus> progress() {
        return publisher.progress();
    }

    /**
     * Starts an election without waiting for a timeout, unless there is a leader by then. Use this
     * only if this member is likely to win.
     */
    void campaignSoon() {
        inbox.add(_ -> isCampaignWanted = true);
    }

    public CommitTimes commitTimes() {
        return commitTimes;
    }

    /** Passes raft's status to {@code consumer}, on the loop's thread. */
    void inspect(Consumer<Status> consumer) {
        inbox.add(raftNode -> consumer.accept(raftNode.status()));
    }

    void transferLeader(long memberId) {
        inbox.add(raftNode -> raftNode.transferLeader(memberId));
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
        return turn(/* isInline= */ false);
    }

    /** Runs a turn on a thread other than the loop's own. It never waits for a disk. */
    public int doWorkInline() {
        long planned = nextTurnNanos;
        int done = turn(/* isInline= */ true);
        if (nextTurnNanos - planned < 0) {
            // The loop's own thread would sleep too long.
            inbox.wake();
        }
        return done;
    }

    private int turn(boolean isInline) {
        int done = runInbox() + campaignIfWanted();
        long now = clock.monotonicNanos();
        if (isQuiescent) {
            nextTickNanos = now + tickNanos;
        } else if (now - tickDueNanos() >= 0) {
            tick(now);
            done++;
        }
        memberChanges.proposeWaiting(node, now);
        done += appendProposals(now);
        done += requestReadIndex(now);
        while (node.hasReady()) {
            handleOutput(node.output());
            if (!node.hasReady()) {
                // An inline turn must not block, and CLUSTER is the policy that never does.
                output.scheduleWorkerTurns(isInline ? TurnPolicy.CLUSTER : inbox.policy());
            }
            done += 1 + runInbox();
        }
        backlog.turnEnded();
        planReads(now);
        if (commitTimes.isTimedEntryCommitted(committedIndex)) {
            commitTimes.committed(clock.monotonicNanos());
        }
        if (quiescence.isAllowed()) {
            quiesceOrBookNextTick(now);
        }
        return done;
    }

    /**
     * Stops the ticks if the group is idle. Otherwise books the next tick with the budget, if there
     * is one. The next turn decides again.
     */
    private void quiesceOrBookNextTick(long now) {
        boolean mayQuiesce = quiescence.mayQuiesce();
        if (mayQuiesce) {
            // Do the last tick's chores now, because no tick will follow.
            output.tick();
            publisher.publishProgress();
            shortcuts = node.shortcutStatus();
            output.resetHeartbeatTiming();
            nextTurnNanos = now + QUIESCENT_NANOS;
            clearTickBooking();
        } else if (tickBudget != null && !isTickBooked) {
            isTickBooked = true;
            tickDelayNanos = tickBudget.reserve(nextTickNanos);
            if (nextTurnNanos == nextTickNanos) {
                nextTurnNanos = tickDueNanos();
            }
        }
        isQuiescent = mayQuiesce;
    }

    /**
     * Returns when the next tick is due, including the budget's delay. While a campaign is planned,
     * there is no delay, because clients are waiting for the new leader.
     */
    private long tickDueNanos() {
        return peers.plansCampaign() ? nextTickNanos : nextTickNanos + tickDelayNanos;
    }

    private void clearTickBooking() {
        isTickBooked = false;
        tickDelayNanos = 0;
    }

    private int runInbox() {
        int done = inbox.runAll(output);
        raftAppliedIndex = Math.min(node.appliedIndex(), node.storedIndex());
        updateStoredIndex();
        return done;
    }

    /**
     * raft counts a leader's snapshot as stored from its arrival. Until the disk has it, only the
     * entries that were committed before are known to be the right ones.
     */
    private void updateStoredIndex() {
        raftStoredIndex =
                node.hasUnstoredSnapshot()
                        ? Math.min(raftStoredIndex, committedIndex)
                        : node.storedIndex();
    }

    private void tick(long now) {
        long delayNanos = tickDueNanos() - nextTickNanos;
        if (delayNanos > 0) {
            nextTickNanos += delayNanos;
            output.heartbeatsDelayed(delayNanos);
        }
        clearTickBooking();
        if (inbox.policy() == TurnPolicy.CLUSTER) {
            timeline.recordTickIfLate(nextTickNanos, now, tickNanos);
        }
        if (!isStoringVote()) {
            node.tick();
        }
        output.tick();
        disk.tick(status().isLeader());
        stalledDiskHandover.tick(node);
        blockedCalls.tick();
        publisher.publishProgress();
        isCampaignWanted |= peers.tick(node, now);
        tickListener.accept(now);
        proposals.dropAbandoned();
        revocations.forgetUpTo(applied.get());
        shortcuts = node.shortcutStatus();
        quiescence.tick();
        nextTickNanos += tickNanos;
        if (now - nextTickNanos >= 0) {
            // After a stall, skip the missed ticks. Running them all at once would start an
            // election. If this is one of many groups, skip even the last missed tick: the groups
            // are late because CPU time is short, and two heartbeats in a row would make that
            // worse.
            nextTickNanos = quiescence.isAllowed() ? now + tickNanos : now;
        }
    }

    private int requestReadIndex(long now) {
        RaftStatus status = status();
        return reads.doWork(status.leaderId() == 0 ? 0 : status.term(), committedIndex, now);
    }

    /** Plans the turn for the reads that wait for their round. */
    private void planReads(long now) {
        long delay = reads.delayNanos(now);
        if (delay < nextTurnNanos - now) {
            nextTurnNanos = now + delay;
        }
    }

    /**
     * Appends the waiting proposals, or plans a later turn if the pacer wants to collect a larger
     * batch. Returns how many were taken.
     */
    private int appendProposals(long now) {
        boolean isPaced = status().isLeader() && inbox.policy().delaysForBatching;
        long appliedIndex = node.appliedIndex();
        pacer.applied(appliedIndex, now);
        long last = node.lastIndex();
        int waiting = proposals.size() + peers.waitingProposals();
        long delay = isPaced ? pacer.delayNanos(waiting, last - appliedIndex, now) : 0;
        long tickDue = tickDueNanos();
        nextTurnNanos = delay > 0 && delay < tickDue - now ? now + delay : tickDue;
        if (delay > 0) {
            return 0;
        }
        int taken = peers.stepProposals() + proposals.passCleanupsToRaft(node);
        if (!wal.isBehind() && !disk.isBlocked()) {
            taken += proposals.passToRaft(node, backlog.roomBytes());
        }
        if (status().isLeader() && node.lastIndex() > last) {
            commitTimes.appended(node.lastIndex(), now);
            if (isPaced) {
                pacer.appended(node.lastIndex(), now);
            }
        }
        return taken;
    }

    /**
     * Whether there is no leader and the log writer is busy, so that this member's vote may not be
     * durable yet. The election timeout must not run meanwhile. Otherwise, members with slow disks
     * would start one election after the other, and no one would win.
     */
    private boolean isStoringVote() {
        if (wal.writingNanos() == 0) {
            return false;
        }
        SoftState softState = node.basicStatus().softState();
        return softState.role() != Role.LEADER && softState.lead() == 0;
    }

    /**
     * Campaigns if requested. raft rejects this as long as there are committed membership changes
     * that are not applied yet. A member whose disk is behind could not win, and would only delay
     * the others.
     */
    private int campaignIfWanted() {
        if (!isCampaignWanted
                || Math.min(applied.get(), node.storedIndex()) < committedIndex
                || node.hasReady()) {
            return 0;
        }
        isCampaignWanted = false;
        if (!FastFailover.isWithoutLeader(node)) {
            return 0;
        }
        try {
            node.campaign();
        } catch (RaftException e) {
            log.debug("campaign refused", "error", e.getMessage());
        }
        return 1;
    }

    /**
     * Publishes raft's new commit index, leader and confirmed reads, and distributes its messages.
     */
    private void handleOutput(NodeOutput work) {
        requireNotDecreased("the commit index", committedIndex, node.committedIndex());
        boolean hasCommitted = node.committedIndex() > committedIndex;
        // Set this first: new entries may have replaced stored ones, and be committed already.
        updateStoredIndex();
        committedIndex = node.committedIndex();
        SoftState soft = work.takeSoftState();
        if (soft != null) {
            leaderMayHaveChanged(soft);
        }
        publisher.publishTermIfChanged(node.term());
        List<ReadState> confirmed = work.takeReadStates();
        if (!confirmed.isEmpty()) {
            reads.confirmed(confirmed, status().term(), clock.monotonicNanos());
        }
        // Do this before the messages leave, because followers act on them.
        visibleIndex = node.visibleIndex();
        Message append = work.takeAppend();
        if (append != null && status().isLeader()) {
            revocations.appended(append.entries());
        }
        if (append != null && !append.entries().isEmpty()) {
            (status().isLeader() ? timeline.appended() : timeline.received())
                    .mark(node.lastIndex(), clock.monotonicNanos());
        }
        if (hasCommitted) {
            timeline.committed().mark(committedIndex, clock.monotonicNanos());
        }
        output.distribute(append);
    }

    /**
     * Stops the member if an index that can only increase has decreased, because its state is then
     * not trustworthy.
     */
    static void requireNotDecreased(String what, long before, long after) {
        if (Long.compareUnsigned(after, before) < 0) {
            throw new IllegalStateException(
                    String.format(Locale.ROOT, "%s went from %d to %d", what, before, after));
        }
    }

    private void leaderMayHaveChanged(SoftState soft) {
        output.resetHeartbeatTiming();
        if (status().isLeader() && soft.role() != Role.LEADER) {
            quiescence.leadershipLost();
        }
        commitTimes.leaderChanged();
        revocations.forgetUpTo(Long.MAX_VALUE);
        pacer = new ProposalPacer();
        if (soft.lead() != status().leaderId()) {
            reads.leaderChanged();
        }
        // If this member gave up on its leader before the election timeout, clients get "no leader"
        // only after two timeouts instead of one. During the first, etcd would still keep its
        // clients waiting for the old leader.
        boolean isEarly = peers.isLeaderLostEarly();
        publisher.roleOrLeaderChanged(soft, isEarly ? 2 * electionNanos : electionNanos);
    }
}
