package dev.plinth.server.replication.consensus;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.BackendOptions;
import dev.plinth.pagestore.Database;
import dev.plinth.raft.Bytes;
import dev.plinth.raft.Entry;
import dev.plinth.raft.HardState;
import dev.plinth.raft.Peer;
import dev.plinth.raft.RaftException;
import dev.plinth.raft.Snapshot;
import dev.plinth.raft.WireForm;
import dev.plinth.server.agent.CallerRunsAgent;
import dev.plinth.server.config.CompatVersion;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.memory.MemoryQuota;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.member.EntryProposal;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.cluster.MemberJson;
import dev.plinth.server.state.cluster.MemberVersion;
import dev.plinth.server.state.cluster.Membership;
import dev.plinth.server.state.result.ApplyResult;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.state.result.ResponseBody;
import dev.plinth.server.testing.FakeDatabaseReads;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.LinuxDisk;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** A member whose loops run on the test's thread, turn by turn, with a manual clock. */
public final class OneMember implements AutoCloseable {
    static final long TICK_NANOS = 100_000_000L;
    public static final long TIMEOUT_NANOS = 7_000_000_000L;
    static final long WAITING_BYTES = 1 << 30;
    static final long BACKLOG_BYTES = 32 << 20;
    static final long UNSTORED_BYTES = 8 << 20;
    static final long CATCH_UP_BYTES = 1 << 20;
    static final long SPARE_BYTES = CATCH_UP_BYTES / 2;

    /** A proposal and its outcome. */
    public static final class Outcome extends EntryProposal {
        private final long leadersTerm;
        public @Nullable ApplyResult result;
        @Nullable RefusedException refusal;

        /** Whether the caller no longer waits for the result. */
        boolean isGivenUp;

        boolean isRepeatable = true;
        private boolean isCleanup;

        public Outcome(long id, long leadersTerm) {
            this(id, leadersTerm, Long.BYTES);
        }

        public Outcome(long id, long leadersTerm, int entryBytes) {
            super(id, ByteBuffer.allocate(entryBytes).putLong(id).array());
            this.leadersTerm = leadersTerm;
        }

        @Override
        public boolean isCleanup() {
            return isCleanup;
        }

        public boolean isOpen() {
            return result == null && refusal == null;
        }

        /** The reason for the refusal. Throws if the proposal was not refused. */
        EtcdError refusedWith() {
            return Objects.requireNonNull(refusal, "not refused").error();
        }

        @Override
        public long requiredLeaderTerm() {
            return leadersTerm;
        }

        @Override
        public boolean isRepeatable() {
            return isRepeatable;
        }

        @Override
        public boolean isAwaited() {
            return !isGivenUp;
        }

        @Override
        public void applied(ApplyResult applied) {
            result = applied;
        }

        @Override
        public void failed(RefusedException reason) {
            refusal = reason;
        }
    }

    /** A clock that only the test advances. */
    public static final class ManualClock implements Clock {
        public long nanos = 1_000_000_000L;

        /** Lets a test act in the middle of a method that reads the clock. Runs once. */
        Runnable beforeNextReading = () -> {};

        @Override
        public long monotonicNanos() {
            Runnable action = beforeNextReading;
            beforeNextReading = () -> {};
            action.run();
            return nanos;
        }

        @Override
        public long wallMillis() {
            return nanos / 1_000_000;
        }
    }

    final MemoryLog log;
    final Backend backend;
    final Membership membership;
    final Consensus consensus;
    private final CallerRunsAgent wal;
    private final CallerRunsAgent apply;
    final FakeDatabaseReads reads = new FakeDatabaseReads();
    final List<Long> appliedIds = new ArrayList<>();
    final List<Snapshot> snapshotFiles = new ArrayList<>();
    int termsBegun;
    long leaseExtensionNanos;

    /** Whether the member was removed from the cluster. A server would exit now. */
    boolean hasLeft;

    /** Whether the apply loop gets no turns. */
    boolean isApplyStalled;

    /** Whether the log writer gets no turns. */
    boolean isLogStalled;

    /** Runs in the apply loop before each entry takes effect. */
    Runnable beforeApplying = () -> {};

    private final ManualClock clock;

    /**
     * Starts a member.
     *
     * @param members number of initial members, or 0 for a restart; the others never answer
     * @param drivesWorkers whether the raft loop also runs the worker loops
     */
    OneMember(Path database, MemoryLog log, int members, boolean drivesWorkers) {
        this(database, log, members, drivesWorkers, 0, new ManualClock(), _ -> PeerTransport.NONE);
    }

    /**
     * Starts one of several members.
     *
     * @param index number of this member
     * @param clock shared by all members
     * @param transport connects the members
     */
    OneMember(
            Path database,
            MemoryLog log,
            int members,
            boolean drivesWorkers,
            int index,
            ManualClock clock,
            Function<MessageReceiver, PeerTransport> transport) {
        this.log = log;
        this.clock = clock;
        backend =
                Backend.open(
                        Database.open(new LinuxDisk(), database, Backend.databaseOptions()),
                        BackendOptions.DEFAULT);
        long localId = id(index);
        Log quiet = QuietLog.create();
        membership = new Membership(backend, localId, 1, 1, quiet);
        membership.load();
        List<Peer> peers = new ArrayList<>();
        for (int i = 0; i < members; i++) {
            peers.add(peer(i));
        }
        peers.sort((a, b) -> Long.compareUnsigned(a.id(), b.id()));
        try {
            consensus =
                    new Consensus(
                            new Consensus.Settings(
                                    TICK_NANOS,
                                    10,
                                    /* isPreVote= */ true,
                                    /* isOneRoundTrip= */ true,
                                    WireForm.V3_7,
                                    TIMEOUT_NANOS,
                                    MemberVersion.fixed(CompatVersion.V3_7),
                                    drivesWorkers,
                                    MemoryQuota.of(WAITING_BYTES),
                                    MemoryQuota.of(BACKLOG_BYTES),
                                    UNSTORED_BYTES,
                                    new LogTruncator.Settings(
                                            localId,
                                            10,
                                            5,
                                            () -> CATCH_UP_BYTES,
                                            () -> SPARE_BYTES,
                                            () -> Long.MAX_VALUE,
                                            /* replayBytesMax= */ Long.MAX_VALUE,
                                            /* forcesCheckpoints= */ false)),
                            new Consensus.RecoveredLog(
                                    0, 0, log.durableState(), log.durableEntries(), peers),
                            new Consensus.Parts(
                                    membership,
                                    backend,
                                    log,
                                    snapshotFiles::add,
                                    this::install,
                                    () -> null,
                                    reads),
                            hooks(),
                            new Consensus.Environment(clock, new Random(index + 1), quiet));
        } catch (RaftException e) {
            throw new AssertionError(e);
        }
        consensus.applyWith(this::apply);
        wal = new CallerRunsAgent(consensus.walWriter());
        apply = new CallerRunsAgent(consensus.applyLoop());
        consensus.connect(transport.apply(consensus.receiver()), () -> {}, wal, apply);
        consensus.begin();
    }

    private Consensus.Hooks hooks() {
        return new Consensus.Hooks() {
            @Override
            public void leaderChanged() {}

            @Override
            public void leadershipBegun(long term, long extendNanos) {
                leaseExtensionNanos = extendNanos;
                termsBegun++;
            }

            @Override
            public void leadershipLost(long term) {}

            @Override
            public void heartbeatLate() {}

            @Override
            public void batchApplied() {}

            @Override
            public void removedFromCluster() {
                hasLeft = true;
            }

            @Override
            public void synced(long nanos, boolean isSlow) {}
        };
    }

    /** The entries of these tests leave nothing in the database but their index. */
    private Backend install(Snapshot snapshot) {
        backend.beginEntry(snapshot.index(), snapshot.term());
        backend.endEntry();
        return backend;
    }

    private void apply(byte[] data, int offset, int length, boolean isNewer) {
        long id = ByteBuffer.wrap(data, offset, length).getLong();
        // A sole member commits alone, so its own disk must have the entry.
        if (membership.view().members().size() == 1
                && backend.consistentIndex() > log.durableIndex()) {
            throw new AssertionError("applied before it was durable: " + id);
        }
        beforeApplying.run();
        appliedIds.add(id);
        consensus
                .waiters()
                .complete(id, new ApplyResult.Done(appliedIds.size(), ResponseBody.EMPTY));
    }

    private static Peer peer(int i) {
        ClusterMember member =
                new ClusterMember(id(i), "m" + i, List.of("http://m" + i + ":1"), List.of(), false);
        return new Peer(member.id(), Bytes.utf8(MemberJson.write(member)));
    }

    static long id(int i) {
        return MemberIds.ofInitialMember(List.of("http://m" + i + ":1"), "t");
    }

    Outcome propose() {
        return propose(0);
    }

    /** Proposes an entry that only the leader of the given term may propose. */
    Outcome propose(long leadersTerm) {
        return propose(new Outcome(consensus.member().nextRequestId(), leadersTerm));
    }

    /** Proposes an entry of the given size. */
    Outcome proposeBytes(int entryBytes) {
        return propose(new Outcome(consensus.member().nextRequestId(), 0, entryBytes));
    }

    Outcome proposeCleanup() {
        Outcome outcome = new Outcome(consensus.member().nextRequestId(), 0);
        outcome.isCleanup = true;
        return propose(outcome);
    }

    private Outcome propose(Outcome outcome) {
        consensus.member().propose(outcome);
        return outcome;
    }

    /** Runs the loops until they have nothing left to do. */
    void settle() {
        int done;
        do {
            done = turn();
        } while (done > 0);
    }

    /** Advances the clock without running any loop. */
    void stall(long nanos) {
        clock.nanos += nanos;
    }

    /** Runs each loop once. */
    int turn() {
        return consensus.raftLoop().doWork()
                + (isLogStalled ? 0 : wal.doWork())
                + (isApplyStalled ? 0 : apply.doWork());
    }

    /** Runs only the raft loop, once. */
    void raftTurn() {
        consensus.raftLoop().doWork();
    }

    void advance(long nanos) {
        for (long left = nanos; left > 0; left -= TICK_NANOS) {
            clock.nanos += TICK_NANOS;
            settle();
        }
    }

    List<Entry> durableEntries() {
        return log.durableEntries();
    }

    HardState durableState() {
        return log.durableState();
    }

    @Override
    public void close() {
        consensus.close();
        consensus.storeAppliedEntries();
        backend.close();
    }
}
