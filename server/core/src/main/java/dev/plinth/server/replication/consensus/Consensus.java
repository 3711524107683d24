package dev.plinth.server.replication.consensus;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.StorageVersion;
import dev.plinth.raft.ConfChange;
import dev.plinth.raft.ConfChangeType;
import dev.plinth.raft.ConfState;
import dev.plinth.raft.Entry;
import dev.plinth.raft.HardState;
import dev.plinth.raft.MemoryStorage;
import dev.plinth.raft.Peer;
import dev.plinth.raft.RaftConfig;
import dev.plinth.raft.RaftException;
import dev.plinth.raft.RawNode;
import dev.plinth.raft.Snapshot;
import dev.plinth.raft.SnapshotMetadata;
import dev.plinth.raft.StorageException;
import dev.plinth.raft.WireForm;
import dev.plinth.server.agent.AgentWaker;
import dev.plinth.server.agent.TimerBudget;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.memory.MemoryQuota;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.RaftLoggerAdapter;
import dev.plinth.server.replication.leadership.FastFailover;
import dev.plinth.server.replication.leadership.LateHeartbeats;
import dev.plinth.server.replication.member.PeerPrograms;
import dev.plinth.server.replication.member.RequestIds;
import dev.plinth.server.replication.proposals.ApplyBacklog;
import dev.plinth.server.replication.proposals.ForwardedProposals;
import dev.plinth.server.replication.proposals.ProposalQueue;
import dev.plinth.server.replication.proposals.ResponseBatcher;
import dev.plinth.server.replication.proposals.WaitRegistry;
import dev.plinth.server.replication.reads.ReadIndexer;
import dev.plinth.server.state.apply.Waiters;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.cluster.MemberVersion;
import dev.plinth.server.state.cluster.Membership;
import dev.plinth.server.state.snapshot.SnapshotInstaller;
import dev.plinth.server.timeline.SlowSyncs;
import dev.plinth.server.timeline.Timeline;
import dev.plinth.walio.io.Clock;
import java.util.List;
import java.util.function.LongConsumer;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Creates and connects a member's raft loop, log writer and apply loop, and everything that belongs
 * to them. It starts no threads. Either run {@link #raftLoop}, {@link #walWriter} and {@link
 * #applyLoop} on a thread each and connect their wakers, or call them in turn from a single thread.
 */
public final class Consensus implements AutoCloseable {
    /**
     * The settings.
     *
     * @param electionTicks how many ticks to wait for a leader before starting an election
     * @param isOneRoundTrip whether followers may learn of commits and confirm reads by themselves,
     *     and rounds of reads may overlap
     * @param wireForm which release's encoding to use for entries
     * @param requestTimeoutNanos after how long a request fails with a timeout
     * @param runsInlineWhenAlone whether the raft loop runs the log writer and the apply loop
     *     itself when this member is the only voter
     * @param proposalQuota the memory limit for the proposals that wait to enter the log; forwarded
     *     proposals have a second limit of the same size
     * @param backlogQuota the memory limit for the entries in the log that are not yet applied and
     *     stored
     * @param unstoredBytesMax how far this member may apply entries before it has stored them, if
     *     the quota allows as much; 0 for not at all
     * @param truncation when to take snapshots, and how much of the log to keep
     */
    public record Settings(
            long tickNanos,
            int electionTicks,
            boolean isPreVote,
            boolean isOneRoundTrip,
            WireForm wireForm,
            long requestTimeoutNanos,
            MemberVersion version,
            boolean runsInlineWhenAlone,
            MemoryQuota proposalQuota,
            MemoryQuota backlogQuota,
            long unstoredBytesMax,
            LogTruncator.Settings truncation) {}

    /**
     * The content of the log at start.
     *
     * @param snapshotIndex index of the snapshot record from which replay started
     * @param entries entries after the snapshot
     * @param firstMembers initial members of a new cluster; empty if this member has a log
     */
    public record RecoveredLog(
            long snapshotIndex,
            long snapshotTerm,
            HardState state,
            List<Entry> entries,
            List<Peer> firstMembers) {}

    /**
     * The components that the loops use.
     *
     * @param log makes entries durable
     * @param storageVersion schema version of the database, null if unknown
     */
    public record Parts(
            Membership membership,
            Backend backend,
            EntryLog log,
            LogTruncator.SnapshotFiles snapshotFiles,
            SnapshotInstaller installer,
            Supplier<@Nullable StorageVersion> storageVersion,
            DatabaseReads reads) {}

    /** Events in the life of the member. Each is called on the loop that notices it. */
    public interface Hooks {
        /**
         * This member became leader of the term and has applied its first entry. Called on the
         * apply loop, while it applies that entry. The raft loop may report the loss of the same
         * leadership before or during this call.
         *
         * @param extendNanos how much time to add to every lease
         */
        void leadershipBegun(long term, long extendNanos);

        /** This member is no longer the leader of the term. Called on the raft loop. */
        void leadershipLost(long term);

        /**
         * A leader is known again: a new one, possibly this member, or the previous one after a
         * time without any. Called on the raft loop.
         */
        void leaderChanged();

        /** A heartbeat was sent too late. Called on the raft loop. */
        void heartbeatLate();

        /** Entries were applied that may have changed more than keys. Called on the apply loop. */
        void batchApplied();

        /**
         * This member was removed from the cluster, and the others know it. Called on the raft
         * loop.
         */
        void removedFromCluster();

        /** The log was synced. Called on the log writer. */
        void synced(long nanos, boolean isSlow);
    }

    /** The clock, the source of randomness and the process log. */
    public record Environment(Clock clock, RandomGenerator random, Log log) {}

    /**
     * An etcd leader doubts its own leadership once its raft loop is more than this many ticks
     * late.
     */
    private static final int ETCD_LATE_TICKS = 3;

    private final Settings settings;
    private final Parts parts;
    private final AppliedIndex applied = new AppliedIndex();

    /** Records when the loops did what, so that slow calls can be explained. */
    private final Timeline timeline = new Timeline();

    private final SlowSyncs slowSyncs = new SlowSyncs();

    private final WaitRegistry waiters = new WaitRegistry();
    private final ResponseBatcher responses = new ResponseBatcher(waiters);
    private final ReadIndexer reads;
    private final WalWriter wal;
    private final ApplyLoop applyLoop;
    private final MemberChanges memberChanges;
    private final ProposalQueue proposals;
    private final ForwardedProposals forwarded;
    private final RaftInbox inbox;
    private final Quiescence quiescence;
    private final DiskMonitor disk;
    private final PeerInput peerInput;
    private final RaftLoop raftLoop;
    private final LogTruncator logTruncator;
    private final MemoryStorage memoryStorage;
    private final TieredStorage tieredStorage;
    private final ConsensusMember member;
    private final RemovalShutdown removalShutdown;
    private final boolean startedAsSoleVoter;
    private PeerTransport transport = PeerTransport.NONE;
    private volatile Runnable onActivity = () -> {};

    /**
     * Creates the loops. Call {@link #applyWith} and {@link #connect} before they run.
     *
     * @throws RaftException if raft rejects the log's content
     */
    public Consensus(
            Settings settings,
            RecoveredLog recovered,
            Parts parts,
            Hooks hooks,
            Environment environment)
            throws RaftException {
        this.settings = settings;
        this.parts = parts;
        Clock clock = environment.clock();
        Log log = environment.log();
        Log raftLogger = log.named("raft").infoAsDebugIfScoped();
        Membership membership = parts.membership();
        long localId = membership.localId();
        memoryStorage = createStorage(recovered, membership.view(), parts.backend());
        tieredStorage = new TieredStorage(memoryStorage, clock, log);
        applied.initialize(parts.backend().consistentIndex());
        RawNode node =
                new RawNode(
                        RaftConfig.of(localId, tieredStorage, environment.random())
                                .electionTicks(settings.electionTicks())
                                .heartbeatTicks(1)
                                .applied(applied.get())
                                .asyncStorageWrites(true)
                                .inflightBytesMax(PeerTransport.IN_FLIGHT_BYTES_MAX)
                                .checkQuorum(true)
                                .preVote(settings.isPreVote())
                                .oneRoundTrip(settings.isOneRoundTrip())
                                .wireForm(settings.wireForm())
                                .logger(new RaftLoggerAdapter(raftLogger))
                                .build());
        if (!recovered.firstMembers().isEmpty()) {
            node.bootstrap(recovered.firstMembers());
        }
        if (settings.unstoredBytesMax() > 0) {
            node.output().allowApplyingUnstored();
        }
        ConfState confState = confState(recovered, membership.view());
        startedAsSoleVoter = confState.voters().equals(List.of(localId));
        RequestIds ids = new RequestIds(localId, clock.wallMillis());
        SnapshotSequencer snapshotSequencer =
                new SnapshotSequencer(
                        parts.snapshotFiles(), recovered.snapshotIndex(), recovered.snapshotTerm());
        wal =
                new WalWriter(
                        parts.log(),
                        memoryStorage,
                        recovered.state(),
                        clock,
                        timeline.written(),
                        (nanos, isSlow) -> {
                            long now = clock.monotonicNanos();
                            slowSyncs.record(now - nanos, now);
                            hooks.synced(nanos, isSlow);
                        },
                        snapshotSequencer);
        reads =
                new ReadIndexer(
                        node,
                        ids,
                        (index, deadlineNanos, barrier) ->
                                applied.whenReached(
                                        index, deadlineNanos, EtcdError.TIMEOUT, barrier),
                        timeline.readIndexRounds(),
                        settings.isOneRoundTrip());
        inbox = new RaftInbox(node, raftLogger);
        // A first election takes up to two timeouts. Until then, health checks wait for its result.
        long firstLeaderNanos = 2L * settings.electionTicks() * settings.tickNanos();
        StatusPublisher publisher =
                new StatusPublisher(node, localId, confState, firstLeaderNanos, clock, raftLogger);
        if (settings.runsInlineWhenAlone()) {
            // Let the inbox choose which threads run the loops, by whether this member is alone.
            publisher.addListener(inbox::updateTurnPolicy);
        }
        memberChanges = new MemberChanges(inbox, publisher, wal);
        // If snapshots must be taken after an exact number of entries, any entry may force a
        // checkpoint. Then only the apply loop's own thread may apply entries.
        InlineApplyLimits inlineLimits =
                settings.truncation().forcesCheckpoints()
                        ? null
                        : new InlineApplyLimits(clock, parts.reads(), waiters::isWaiting);
        applyLoop =
                new ApplyLoop(
                        parts.backend(),
                        membership,
                        applied,
                        wal.stored(),
                        inbox,
                        inlineLimits,
                        memberChanges,
                        parts.installer(),
                        index -> timeline.applying().mark(index, clock.monotonicNanos()),
                        log);
        removalShutdown = new RemovalShutdown(inbox, hooks::removedFromCluster);
        ApplyBacklog backlog = new ApplyBacklog(node, recovered.entries(), settings.backlogQuota());
        // Take the larger size and not the sum, because the unapplied entries are mostly in the
        // storage too.
        settings.backlogQuota()
                .setUsageSource(() -> Math.max(backlog.publishedBytes(), memoryStorage.bytes()));
        forwarded =
                new ForwardedProposals(
                        node,
                        proposal -> !wal.isBehind() && backlog.tryAdmitProposal(proposal),
                        inbox::step,
                        settings.proposalQuota(),
                        MessageReceiver.PROPOSAL_WAIT_NANOS_MAX,
                        log);
        disk =
                new DiskMonitor(
                        node,
                        wal,
                        backlog,
                        new HungReads(parts.reads(), settings.electionTicks(), log),
                        settings.tickNanos(),
                        settings.electionTicks(),
                        this::unstoredBytesMax);
        quiescence = new Quiescence(node, publisher, settings.electionTicks(), this::needsTicks);
        peerInput =
                new PeerInput(
                        inbox,
                        publisher,
                        wal,
                        backlog,
                        disk,
                        forwarded,
                        new FastFailover(settings.isPreVote(), settings.electionTicks()),
                        removalShutdown,
                        quiescence,
                        clock);
        proposals =
                new ProposalQueue(waiters, membership::isRemoved, clock, settings.proposalQuota());
        LateHeartbeats heartbeats =
                new LateHeartbeats(settings.tickNanos(), hooks::heartbeatLate, log);
        raftLoop =
                new RaftLoop(
                        node,
                        memoryStorage.hardState().commit(),
                        new RaftLoop.Timing(
                                clock, settings.tickNanos(), settings.electionTicks(), timeline),
                        new RaftLoop.Input(
                                inbox,
                                peerInput,
                                proposals,
                                backlog,
                                memberChanges,
                                reads,
                                quiescence,
                                disk,
                                new BlockedCalls(
                                        node,
                                        disk,
                                        proposals,
                                        applied,
                                        ids,
                                        settings.electionTicks(),
                                        Math.ceilDiv(
                                                settings.requestTimeoutNanos(),
                                                settings.tickNanos()))),
                        new RaftOutput(
                                node.output(),
                                inbox,
                                wal,
                                backlog,
                                applyLoop,
                                publisher,
                                heartbeats,
                                quiescence,
                                timeline.stored(),
                                clock),
                        publisher,
                        wal,
                        applied,
                        raftLogger);
        logTruncator =
                new LogTruncator(
                        settings.truncation(),
                        tieredStorage,
                        wal,
                        applyLoop,
                        snapshotSequencer,
                        raftLoop::progress,
                        log);
        member =
                new ConsensusMember(
                        new ConsensusMember.Identity(
                                membership, settings.version(), parts.storageVersion()),
                        new ConsensusMember.Timeouts(
                                clock,
                                settings.requestTimeoutNanos(),
                                settings.electionTicks() * settings.tickNanos()),
                        new ConsensusMember.PendingRequests(applied, waiters, memberChanges, ids),
                        applyLoop,
                        raftLoop,
                        removalShutdown);
        registerListeners(hooks);
    }

    /** While stores share the memory, the quota of each can be smaller, and changes. */
    private long unstoredBytesMax() {
        long halfOfQuota = Math.max(1, settings.backlogQuota().limitBytes() / 2);
        return Math.min(settings.unstoredBytesMax(), halfOfQuota);
    }

    /** Adds a listener for changes of the leader, term or role. Only before the loops start. */
    public void onStatus(Runnable listener) {
        raftLoop.onStatus(_ -> listener.run());
    }

    /**
     * Lets this raft group <i>quiesce</i>, which means that it stops ticking while it is idle. This
     * is for keyspaces, where many groups run on the same members. All members of the group must
     * call this, and their transport must call {@link MessageReceiver#contactChanged}. Only before
     * the start.
     */
    public void allowQuiescence() {
        quiescence.allow();
        peerInput.varyCampaignOrderBy(parts.membership().clusterId());
    }

    /**
     * Lets this group tick less often while many other groups are awake. It needs {@link
     * #allowQuiescence}. Only before the start.
     */
    public void useTickBudget(TimerBudget budget) {
        raftLoop.useTickBudget(budget);
    }

    /**
     * Lets this member campaign as soon as it is in contact with a majority. It needs {@link
     * #allowQuiescence}. Without pre-vote, the member still waits for the timeout, because an early
     * campaign could depose a leader.
     */
    public void shortenFirstElection() {
        peerInput.campaignAtStart();
    }

    /** Whether pending work relies on ticks for its retry, its timeout or its completion. */
    private boolean needsTicks() {
        return proposals.size() > 0
                || forwarded.queuedEntries() > 0
                || reads.hasCallers()
                || applied.hasWaiters()
                || memberChanges.hasWaiters()
                || removalShutdown.knowsOfRemoval()
                || disk.status().isStalled()
                || disk.status().isBlocked()
                || disk.isReadPending()
                || waiters.size() > 0;
    }

    /** Lets slow followers catch up from the log's files. */
    public void catchUpFrom(TieredStorage.LogFiles files) {
        tieredStorage.useFiles(files);
    }

    /** Sets a quick callback for applied entries and for changes of the leader. Any thread. */
    public void onActivity(Runnable callback) {
        onActivity = callback;
    }

    /**
     * Asks the apply loop to free the memory that an earlier burst of writes has needed. Any
     * thread.
     *
     * @param freesFiles whether the log's files must shrink too, which costs a snapshot
     */
    public void shrink(boolean freesFiles) {
        waiters.shrink();
        applyLoop.runBetweenEntries(() -> {
            logTruncator.shrink(applied.get(), raftLoop.raftAppliedIndex(), freesFiles);
            settings.backlogQuota().refresh();
        });
    }

    /**
     * Asks the apply loop to drop the entries that it has applied, so that a follower that lacks
     * one gets a snapshot. {@code onDropped} gets the index of the last one. Repeat the call unless
     * it has run. Any thread.
     */
    public void dropAppliedEntries(LongConsumer onDropped) {
        applyLoop.runBetweenEntries(() -> {
            long index = logTruncator.dropApplied(applied.get(), raftLoop.raftAppliedIndex());
            if (index > 0) {
                onDropped.accept(index);
            }
        });
    }

    /** The index of the snapshot from which a start would read the log. Any thread. */
    public long durableSnapshotIndex() {
        return logTruncator.durableSnapshotIndex();
    }

    /** Number of this member's proposals that wait for a result. Any thread. */
    public int waitingProposals() {
        return waiters.size();
    }

    /** How many read index requests had to be repeated. Any thread. */
    public long slowReadIndexes() {
        return reads.slowRounds();
    }

    /** How many reads failed because no read index request was answered. Any thread. */
    public long failedReadIndexes() {
        return reads.failedReaders();
    }

    /** Size of the proposals that wait to enter the log. Any thread. */
    public long waitingProposalBytes() {
        return proposals.bytes();
    }

    /** How many writes of other members this one has dropped. Any thread. */
    public long droppedForwardedWrites() {
        return forwarded.droppedEntries();
    }

    public SlowSyncs slowSyncs() {
        return slowSyncs;
    }

    /** Size of the log entries in memory. Any thread. */
    public long logMemoryBytes() {
        return memoryStorage.bytes();
    }

    /**
     * How much time a new leader adds to the leases. An election can be over in milliseconds, and
     * the old leader may not hear of it. If the old leader is an etcd, it goes on renewing leases
     * until it has checked its quorum twice, even if it has been removed.
     *
     * <p>A member that has always been the only voter has no such rival. Like etcd, it adds one
     * election timeout for the time in which no one could renew.
     */
    private long leaseExtensionNanos() {
        ClusterView view = parts.membership().view();
        boolean hasNoRival = view.confState().voters().size() == 1 && view.removedIds().isEmpty();
        int ticks = settings.electionTicks();
        return (hasNoRival ? ticks : 2L * ticks + ETCD_LATE_TICKS) * settings.tickNanos();
    }

    /** Queues again all proposals from earlier terms that still have no result. */
    private void repeatLostProposals(long term) {
        // First send the results that the batcher holds back. Their proposals would look lost
        // otherwise.
        responses.releaseHeldResults();
        if (proposals.repeatLostBefore(term)) {
            raftLoop.wake();
        }
    }

    private void registerListeners(Hooks hooks) {
        parts.backend().onCheckpoint(logTruncator::checkpointed);
        raftLoop.onStatus(new LeadershipListener(hooks)::changed);
        raftLoop.onStatus(_ -> onActivity.run());
        applyLoop.setListener(
                new ApplyLoop.Events() {
                    @Override
                    public void termBegun(long term) {
                        repeatLostProposals(term);
                        RaftStatus status = raftLoop.status();
                        if (status.isLeader() && status.term() == term) {
                            hooks.leadershipBegun(term, leaseExtensionNanos());
                        }
                    }

                    @Override
                    public void membersChanged(ConfChange change, ClusterView view) {
                        if (change.type() == ConfChangeType.REMOVE_NODE
                                && change.nodeId() == parts.membership().localId()) {
                            removalShutdown.begin();
                        }
                        // After a removal, the connections stay until removalDurable().
                        if (change.type() != ConfChangeType.REMOVE_NODE) {
                            updateConnections(view);
                        }
                    }

                    @Override
                    public void removalDurable() {
                        updateConnections(parts.membership().view());
                    }

                    // Updates the connections, unless this member was removed: then it keeps them,
                    // because the others may still need it.
                    private void updateConnections(ClusterView view) {
                        if (!removalShutdown.hasAppliedRemoval()) {
                            transport.setMembers(view);
                        }
                    }

                    @Override
                    public void restored(Snapshot snapshot, Backend backend, ClusterView view) {
                        // The snapshot may contain any earlier proposal, so none may be repeated.
                        proposals.forgetAttempts();
                        logTruncator.restored(snapshot.index());
                        backend.onCheckpoint(logTruncator::checkpointed);
                        transport.setMembers(view);
                    }

                    @Override
                    public void versionLowered(ClusterView before, ClusterView after) {
                        logTruncator.versionLowered(before.version(), after.version());
                    }

                    @Override
                    public void appliedInline(long appliedIndex) {
                        logTruncator.trim(appliedIndex, raftLoop.raftAppliedIndex());
                        logTruncator.limitReplay(appliedIndex);
                        settings.backlogQuota().refresh();
                        onActivity.run();
                    }

                    @Override
                    public void batchApplied(long appliedIndex) {
                        // An ordinary turn needs all that an inline turn needs, and more.
                        appliedInline(appliedIndex);
                        hooks.batchApplied();
                        logTruncator.saveIfUrgent(appliedIndex);
                    }
                });
    }

    /**
     * Reports new leaders and the end of this member's leadership. Called only by the raft loop.
     */
    private static final class LeadershipListener {
        private final Hooks hooks;

        /** The term in which this member leads; 0 if it does not lead. */
        private long ownLeaderTerm;

        private long previousLeaderId;

        LeadershipListener(Hooks hooks) {
            this.hooks = hooks;
        }

        void changed(RaftStatus status) {
            long newOwnLeaderTerm = status.isLeader() ? status.term() : 0;
            if (ownLeaderTerm != 0 && ownLeaderTerm != newOwnLeaderTerm) {
                hooks.leadershipLost(ownLeaderTerm);
            }
            ownLeaderTerm = newOwnLeaderTerm;
            if (status.leaderId() != 0 && status.leaderId() != previousLeaderId) {
                hooks.leaderChanged();
            }
            previousLeaderId = status.leaderId();
        }
    }

    /**
     * Creates raft's view of the log. If the stored commit index is lower than what the database
     * contains, it is raised. A commit index need not be durable, but applied entries were
     * certainly committed.
     */
    private static MemoryStorage createStorage(
            RecoveredLog recovered, ClusterView members, Backend backend) {
        MemoryStorage storage = new MemoryStorage();
        ConfState confState = members.confState();
        if (recovered.snapshotIndex() > 0 || !confState.voters().isEmpty()) {
            try {
                storage.applySnapshot(
                        new Snapshot(
                                /* data= */ null,
                                new SnapshotMetadata(
                                        confState,
                                        recovered.snapshotIndex(),
                                        recovered.snapshotTerm())));
            } catch (StorageException e) {
                throw new IllegalStateException("empty storage", e);
            }
        }
        storage.append(recovered.entries());
        HardState state = recovered.state();
        long commit =
                Math.min(storage.lastIndex(), Math.max(state.commit(), backend.consistentIndex()));
        storage.setHardState(new HardState(state.term(), state.vote(), commit));
        return storage;
    }

    private static ConfState confState(RecoveredLog recovered, ClusterView members) {
        return recovered.firstMembers().isEmpty()
                ? members.confState()
                : ConfState.of(recovered.firstMembers().stream().map(Peer::id).toList(), List.of());
    }

    /** Sets what executes committed entries. It completes the requests in {@link #waiters}. */
    public void applyWith(ApplyLoop.EntryApplier applier) {
        applyLoop.applyWith(applier, responses::releaseHeldResults);
    }

    /**
     * Connects the loops with each other, with the other members, and with the threads that run
     * them.
     *
     * @param sender sends messages to the other members, and passes their messages to {@link
     *     #receiver}
     */
    public void connect(
            PeerTransport sender,
            AgentWaker raftWaker,
            AgentWaker walWaker,
            AgentWaker applyWaker) {
        transport = sender;
        parts.membership().setRunsEtcd(id -> sender.programs().of(id) == PeerPrograms.Program.ETCD);
        member.connect(transport);
        raftLoop.connect(transport, raftWaker, this::expireRequests);
        wal.connect(inbox::stored, inbox::endStoredBatch, applyLoop::install, walWaker);
        applyLoop.connect(raftLoop, applyWaker);
    }

    /** Starts the member's work. If it is the only voter, it campaigns immediately. */
    public void begin() {
        ClusterView view = parts.membership().view();
        long self = parts.membership().localId();
        if (parts.membership().isRemoved()) {
            // This member was removed earlier, but stopped before the others knew. They may still
            // need its vote.
            removalShutdown.begin();
        }
        transport.setMembers(view.withoutRemovalOf(self));
        if (startedAsSoleVoter) {
            raftLoop.campaignSoon();
        }
    }

    /**
     * Sends the responses that are held back for a batch, and fails requests that have waited too
     * long. The raft loop calls this at each tick. On a member that is alone, another thread must
     * call it too, because the raft loop also writes the log there and may be waiting for the disk.
     * Any thread.
     */
    public void expireRequests(long nowNanos) {
        responses.releaseFromOtherThread();
        member.expire(nowNanos);
    }

    /** Whether this member had the only vote when it started. */
    public boolean startedAlone() {
        return startedAsSoleVoter;
    }

    /** This member's requests that wait for their entry to be applied. */
    public Waiters waiters() {
        return responses;
    }

    public MessageReceiver receiver() {
        return peerInput;
    }

    MemberChanges memberChanges() {
        return memberChanges;
    }

    public Timeline timeline() {
        return timeline;
    }

    public RaftLoop raftLoop() {
        return raftLoop;
    }

    public WalWriter walWriter() {
        return wal;
    }

    public ApplyLoop applyLoop() {
        return applyLoop;
    }

    public ConsensusMember member() {
        return member;
    }

    /**
     * Stores all entries that the apply loop has got, so that the database can be flushed. Call
     * this when the raft loop and the log writer have stopped.
     */
    public void storeAppliedEntries() {
        boolean hasWork = true;
        while (hasWork && wal.stored().get() < applyLoop.enqueuedIndex()) {
            hasWork = wal.doWork() > 0;
        }
    }

    /** Fails all waiters and rejects new requests. Stop the threads after this. */
    @Override
    public void close() {
        member.stop();
    }
}
