package dev.plinth.server.replication.consensus;

import dev.plinth.raft.Entry;
import dev.plinth.raft.HardState;
import dev.plinth.raft.MemoryStorage;
import dev.plinth.raft.Message;
import dev.plinth.raft.Snapshot;
import dev.plinth.raft.SnapshotMetadata;
import dev.plinth.raft.StorageException;
import dev.plinth.server.agent.Agent;
import dev.plinth.server.agent.AgentWaker;
import dev.plinth.server.replication.proposals.ApplyBacklog;
import dev.plinth.server.timeline.SpanRing;
import dev.plinth.walio.io.Check;
import dev.plinth.walio.io.Clock;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Makes the log durable. In each turn, it takes everything that the raft loop has handed over,
 * writes it as one batch with one sync, and then reports it to the raft loop. So nothing is
 * acknowledged, to a peer or to this member itself, before it is on stable storage.
 *
 * <p>This follows raft's rules for asynchronous storage writes, because the queue is first-in,
 * first-out and has a single consumer. Appends reach the log in the order in which they were made,
 * and are reported in the same order. If a write fails, this throws and the member stops. A
 * snapshot from the leader ends its batch, and the writer pauses until the apply loop has installed
 * it.
 *
 * <p>Only the writer adds snapshot marks (the log's snapshot records) and releases log files. A
 * restart begins at the newest mark. So a new mark is never below an earlier one, or above the
 * log's commit index. The files before a mark are released only once the database durably contains
 * that mark's state.
 *
 * <p>A batch costs one write with its sync, whatever its size. Each entry costs one copy to the
 * log's buffer.
 */
public final class WalWriter implements Agent {
    private static final long BATCH_BYTES_MAX = 8L << 20;
    private static final long SLOW_NANOS = 1_000_000_000L;

    /** A sync that takes this long would be noticed by clients, if the member waited for it. */
    private static final long NOTICEABLE_NANOS = 20_000_000L;

    private static final long NOT_WRITING = Long.MIN_VALUE;

    /** Receives the duration of each sync. */
    public interface SyncObserver {
        /** A sync took this long. {@code isSlow} says whether to warn the operator. */
        void synced(long nanos, boolean isSlow);
    }

    /** Replaces the state with a snapshot. Runs {@code done} afterwards. */
    interface Installer {
        void install(Snapshot snapshot, Runnable done);
    }

    private record Mark(SnapshotMetadata snapshot, Runnable done) {}

    private record Sync(Runnable done) {}

    private record Shrink(long durableIndex) {}

    private EntryLog log;
    private final MemoryStorage storage;
    private final Clock clock;
    private final SpanRing writeSpans;
    private final SyncObserver observer;
    private final LogTruncator.SnapshotFiles snapshotFiles;

    /**
     * The work in order: a {@link Message} with an append, a {@link HardState}, or a {@link Mark},
     * {@link Sync} or {@link Shrink}.
     */
    private final WalQueue queue = new WalQueue();

    private final StoredIndex stored;

    private final List<Object> batch = new ArrayList<>();
    private Consumer<Message> reportStored = _ -> {};
    private Runnable wakeRaft = () -> {};
    private boolean raftNeedsWaking;
    private Installer installer = (_, _) -> {};
    private AgentWaker waker = () -> {};

    /** The append whose snapshot is being installed. Everything after it has to wait. */
    private volatile @Nullable Message appendAwaitingInstall;

    private volatile boolean isSnapshotInstalled;

    /** The last hard state that was written to the log. */
    private HardState writtenState;

    /**
     * The last hard state that raft has handed over. Each append carries one, which is often the
     * same again.
     */
    private HardState receivedState;

    /** Index of the last entry in the log, whether it is synced or not. */
    private long lastIndex;

    /**
     * The highest commit index so far. It starts no higher than the last entry, because a log that
     * has lost its end may name a higher one.
     */
    private long committedIndex;

    /** The index of the newest snapshot mark. */
    private long markedIndex;

    /** When the current batch began; {@link #NOT_WRITING} between batches. */
    private volatile long writingSinceNanos = NOT_WRITING;

    private volatile boolean hadNoticeableSync;

    /**
     * Creates the writer. Call {@link #connect} before it runs.
     *
     * @param log makes entries durable
     * @param storage the raft loop's view of what is stored; it begins at the log's newest mark
     * @param writtenState the hard state that is already in the log
     * @param clock measures the syncs
     * @param writeSpans records when each batch was written, so that slow calls can be explained
     * @param observer receives the duration of each sync
     * @param snapshotFiles stores files for the leader's snapshots, which older releases need
     */
    public WalWriter(
            EntryLog log,
            MemoryStorage storage,
            HardState writtenState,
            Clock clock,
            SpanRing writeSpans,
            SyncObserver observer,
            LogTruncator.SnapshotFiles snapshotFiles) {
        this.log = log;
        this.storage = storage;
        this.writtenState = writtenState;
        this.receivedState = storage.hardState();
        this.clock = clock;
        this.writeSpans = writeSpans;
        this.observer = observer;
        this.snapshotFiles = snapshotFiles;
        this.markedIndex = storage.firstIndex() - 1;
        this.lastIndex = storage.lastIndex();
        this.committedIndex = Math.min(writtenState.commit(), lastIndex);
        this.stored = new StoredIndex(lastIndex);
    }

    /**
     * Replaces the log with a wrapper, for example one with which a simulator records the writes.
     * Only before the first turn.
     */
    public void wrapLog(UnaryOperator<EntryLog> wrapper) {
        log = wrapper.apply(log);
    }

    /** Connects the writer. Call this before handing over any work. */
    void connect(
            Consumer<Message> onStored,
            Runnable afterReports,
            Installer snapshotInstaller,
            AgentWaker newWaker) {
        reportStored = onStored;
        wakeRaft = afterReports;
        installer = snapshotInstaller;
        waker = newWaker;
    }

    /**
     * Hands over a storage message from the raft loop. This wakes nobody, so the raft loop must
     * then arrange a turn through the {@link #waker}.
     */
    void append(Message message) {
        queue.add(message);
    }

    /** Hands over a hard state with a new commit index. Like {@link #append}, this wakes nobody. */
    void enqueueCommit(HardState state) {
        queue.add(state);
    }

    AgentWaker waker() {
        return waker;
    }

    /**
     * Adds a snapshot mark, then releases the log files before it. If there is a newer mark by
     * then, does nothing.
     *
     * @param snapshot what the database durably contains
     * @param done runs on the writer's thread when the mark is durable
     */
    void markSnapshot(SnapshotMetadata snapshot, Runnable done) {
        queue.add(new Mark(snapshot, done));
        waker.wake();
    }

    /**
     * Makes everything that is already queued durable. This includes the commit index, which would
     * otherwise wait for the next entry.
     *
     * @param done runs on the writer's thread afterwards
     */
    void sync(Runnable done) {
        queue.add(new Sync(done));
        waker.wake();
    }

    /** Calls {@link EntryLog#shrink} after everything that is already queued. */
    void shrink(long durableIndex) {
        queue.add(new Shrink(durableIndex));
        waker.wake();
    }

    /**
     * Whether so much is waiting that the log should take no new proposals, and no appends from a
     * leader. The rest of the queue is for messages that cannot wait, such as votes. Any thread.
     */
    boolean isBehind() {
        return queue.isHalfFull();
    }

    /** The last entry that is on stable storage. */
    public StoredIndex stored() {
        return stored;
    }

    /** Whether the writer waits for the apply loop to install a snapshot. Any thread. */
    boolean isInstallingSnapshot() {
        return appendAwaitingInstall != null;
    }

    /**
     * Whether the running write, or a sync since the last call, has taken so long that clients
     * could notice. Only for the raft loop.
     */
    boolean wasNoticeablySlow() {
        if (hadNoticeableSync) {
            hadNoticeableSync = false;
            return true;
        }
        return writingNanos() >= NOTICEABLE_NANOS;
    }

    /**
     * How long the current batch has been running, in nanoseconds; 0 if there is none. Any thread.
     */
    long writingNanos() {
        long since = writingSinceNanos;
        return since == NOT_WRITING ? 0 : clock.monotonicNanos() - since;
    }

    @Override
    public String name() {
        return "wal-writer";
    }

    @Override
    public long idleNanosMax() {
        return Long.MAX_VALUE;
    }

    @Override
    public int doWork() {
        // While a snapshot is being installed, the only work is to continue after it.
        if (appendAwaitingInstall == null ? queue.isEmpty() : !isSnapshotInstalled) {
            return 0;
        }
        try {
            return writeBatch();
        } catch (IOException e) {
            throw new UncheckedIOException("write-ahead log: " + e.getMessage(), e);
        }
    }

    private int writeBatch() throws IOException {
        Message installedAppend = appendAwaitingInstall;
        if (installedAppend != null) {
            appendAwaitingInstall = null;
            isSnapshotInstalled = false;
            publishStored(installedAppend);
            wakeRaftIfReported();
        }
        boolean mustSync = false;
        boolean hasSnapshot = false;
        long bytes = 0;
        while (bytes < BATCH_BYTES_MAX && !hasSnapshot) {
            Object work = queue.poll();
            if (work == null) {
                break;
            }
            if (work instanceof Mark mark && mark.snapshot().index() <= markedIndex) {
                // There is a newer mark now, from a leader's snapshot or from another checkpoint.
                continue;
            }
            if (batch.isEmpty()) {
                writingSinceNanos = clock.monotonicNanos();
                writeSpans.begin(writingSinceNanos);
            }
            batch.add(work);
            switch (work) {
                case Message message -> {
                    mustSync |= write(message);
                    hasSnapshot = message.snapshot() != null;
                    bytes += ApplyBacklog.bytesOf(message.entries());
                }
                case HardState state -> mustSync |= write(state);
                case Mark(SnapshotMetadata snapshot, Runnable _) -> {
                    writeMark(snapshot);
                    if (writtenState.commit() < snapshot.index()) {
                        // After a restart, the database can be ahead of the logged commit index. A
                        // start ignores marks above the commit index, so raise that index with the
                        // same sync.
                        writtenState =
                                new HardState(
                                        writtenState.term(), writtenState.vote(), snapshot.index());
                        log.saveState(writtenState);
                    }
                    mustSync = true;
                }
                // A Sync or a Shrink.
                default -> mustSync = true;
            }
        }
        if (mustSync) {
            long start = clock.monotonicNanos();
            log.sync();
            long took = clock.monotonicNanos() - start;
            writeSpans.end(lastIndex, start + took);
            observer.synced(took, took > SLOW_NANOS);
            if (took >= NOTICEABLE_NANOS) {
                hadNoticeableSync = true;
            }
        }
        // A batch without a sync is not recorded.
        writeSpans.cancel();
        writingSinceNanos = NOT_WRITING;
        int done = batch.size() + (installedAppend == null ? 0 : 1);
        for (int i = 0; i < batch.size(); i++) {
            finish(batch.get(i));
        }
        batch.clear();
        wakeRaftIfReported();
        return done;
    }

    /**
     * Writes the message's content to the log. Returns whether it needs a sync, which a new commit
     * index alone does not.
     */
    private boolean write(Message message) throws IOException {
        boolean mustSync = false;
        Snapshot snapshot = message.snapshot();
        if (snapshot != null) {
            snapshotFiles.save(snapshot);
            writeMark(snapshot.metadata());
            lastIndex = snapshot.index();
            // Raise the commit index before the entries are written, because a start ignores a mark
            // above it. Otherwise, a crash that tore the log after these entries would leave a gap
            // before them.
            var _ = write(new HardState(message.term(), message.vote(), snapshot.index()));
            mustSync = true;
        }
        if (!message.entries().isEmpty()) {
            checkAndAdvanceLastIndex(message.entries());
            log.append(message.entries());
            mustSync = true;
        }
        boolean isRepeated =
                message.commit() == receivedState.commit()
                        && message.term() == receivedState.term()
                        && message.vote() == receivedState.vote();
        return (!isRepeated && write(message.hardState())) || mustSync;
    }

    /**
     * Writes a hard state if it is new. Returns whether it needs a sync, as a new term or vote
     * does.
     */
    private boolean write(HardState state) throws IOException {
        receivedState = state;
        if (state.isEmpty() || state.equals(writtenState)) {
            return false;
        }
        checkAndAdvanceCommit(state);
        log.saveState(state);
        boolean mustSync =
                state.term() != writtenState.term() || state.vote() != writtenState.vote();
        writtenState = state;
        return mustSync;
    }

    /**
     * Checks that the entries leave no gap and replace no committed entry, and updates {@link
     * #lastIndex}. A gap would make the log unreadable, and a replaced entry might be the last copy
     * of a committed one.
     */
    private void checkAndAdvanceLastIndex(List<Entry> entries) {
        long first = entries.getFirst().index();
        long last = entries.getLast().index();
        Check.that(
                first <= lastIndex + 1, "entry %d leaves a gap after entry %d", first, lastIndex);
        Check.that(last - first + 1 == entries.size(), "entries %d to %d have a gap", first, last);
        Check.that(
                first > committedIndex,
                "entry %d would replace entries that are committed up to %d",
                first,
                committedIndex);
        lastIndex = last;
    }

    /**
     * Checks that a hard state follows the written one, and updates {@link #committedIndex}. A
     * member that forgets its term or its vote can elect a second leader.
     */
    private void checkAndAdvanceCommit(HardState state) {
        Check.that(
                Long.compareUnsigned(state.term(), writtenState.term()) >= 0,
                "term %d follows term %d",
                state.term(),
                writtenState.term());
        Check.that(
                state.term() != writtenState.term()
                        || writtenState.vote() == 0
                        || state.vote() == writtenState.vote(),
                "a second vote in term %d",
                state.term());
        Check.that(
                state.commit() <= lastIndex,
                "entry %d is committed, and the log ends with entry %d",
                state.commit(),
                lastIndex);
        committedIndex = Math.max(committedIndex, state.commit());
    }

    private void writeMark(SnapshotMetadata snapshot) throws IOException {
        Check.that(
                snapshot.index() >= markedIndex,
                "snapshot mark at index %d is older than the newest one at index %d",
                snapshot.index(),
                markedIndex);
        log.saveSnapshot(snapshot);
        markedIndex = snapshot.index();
    }

    private void finish(Object work) throws IOException {
        if (work instanceof Message append) {
            Snapshot snapshot = append.snapshot();
            if (snapshot == null) {
                publishStored(append);
                return;
            }
            // Nothing from this append may be acknowledged before the snapshot is installed.
            appendAwaitingInstall = append;
            stored.set(snapshot.index());
            installer.install(
                    snapshot,
                    () -> {
                        isSnapshotInstalled = true;
                        waker.wake();
                    });
        } else if (work instanceof Mark(SnapshotMetadata snapshot, Runnable done)) {
            // Releasing files may wait for the disk, which must not delay the appends reported so
            // far.
            wakeRaftIfReported();
            log.releaseTo(snapshot.index());
            done.run();
        } else if (work instanceof Sync(Runnable done)) {
            done.run();
        } else if (work instanceof Shrink(long durableIndex)) {
            wakeRaftIfReported();
            log.shrink(durableIndex <= writtenState.commit() ? durableIndex : 0);
        }
    }

    /** Adds a durable append to raft's storage in memory, and reports it to the raft loop. */
    private void publishStored(Message message) throws IOException {
        Snapshot snapshot = message.snapshot();
        if (snapshot != null) {
            resetStorageTo(snapshot);
        }
        storage.append(message.entries());
        if (!message.entries().isEmpty()) {
            stored.set(message.entries().getLast().index());
        }
        reportStored.accept(message);
        raftNeedsWaking = true;
    }

    private void resetStorageTo(Snapshot snapshot) throws IOException {
        try {
            storage.applySnapshot(snapshot);
        } catch (StorageException e) {
            throw new IOException("snapshot of the leader: " + e.getMessage(), e);
        }
        log.releaseTo(snapshot.index());
    }

    /** Arranges a turn of the raft loop, if appends were reported to it since the last call. */
    private void wakeRaftIfReported() {
        if (raftNeedsWaking) {
            raftNeedsWaking = false;
            wakeRaft.run();
        }
    }
}
