package dev.plinth.server.replication.consensus;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.raft.ConfChange;
import dev.plinth.raft.ConfChangeType;
import dev.plinth.raft.Entry;
import dev.plinth.raft.EntryType;
import dev.plinth.raft.RaftDecodeException;
import dev.plinth.raft.Snapshot;
import dev.plinth.server.agent.Agent;
import dev.plinth.server.agent.AgentWaker;
import dev.plinth.server.agent.MpscQueue;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.cluster.Membership;
import dev.plinth.server.state.cluster.Versions;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.state.snapshot.SnapshotInstaller;
import dev.plinth.walio.io.Check;
import java.util.List;
import java.util.Locale;
import java.util.OptionalLong;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Applies committed entries in order. It tells the backend where each entry begins and ends, so
 * that the entry's effects are in the same transaction as the consistent index, which is the index
 * of the last entry in the database. Then it completes the waiters and advances the applied index.
 *
 * <p>raft starts after the consistent index, so entries that the database already contains never
 * get here. A gap between entries stops the member.
 *
 * <p>If an entry needs a damaged page, the loop <em>stalls</em>: it applies nothing more, because
 * to skip or reject the entry would make this member differ from the others. The member keeps
 * running, with the state that it had before the entry.
 *
 * <p>Entries may get here before this member has stored them, but no flush can pass the {@link
 * StoredIndex}. So if the write buffer is full or a checkpoint is due, the loop <em>pauses</em>
 * until the log has all applied entries. It does not block meanwhile, because keyspaces share its
 * thread.
 *
 * <p>One call of {@link #doWork} is a <em>turn</em>. An <em>inline turn</em> is a short one that
 * another thread runs in place of the loop's own, to save a thread switch.
 */
public final class ApplyLoop implements Agent {
    /** Raft hands over 1 MiB of entries at most, and each of them may be a batch of its own. */
    private static final int QUEUE_MAX = 1 << 16;

    /**
     * Tells the rest of the member what applied entries have changed. Called on the apply loop,
     * unless a method says otherwise.
     */
    public interface Events {
        /** The empty entry at the start of a leader's term was applied. */
        void termBegun(long term);

        void membersChanged(ConfChange change, ClusterView view);

        /**
         * This member's log now durably records that a member's removal is committed, so the
         * removed member may stop. Called on the raft loop.
         */
        void removalDurable();

        /** A leader's snapshot replaced the state. */
        void restored(Snapshot snapshot, Backend backend, ClusterView view);

        /** The cluster was downgraded to an earlier version. */
        void versionLowered(ClusterView before, ClusterView after);

        /** An inline turn has applied entries, which changed only keys. This must not block. */
        void appliedInline(long appliedIndex);

        /** All entries of this turn were applied. */
        void batchApplied(long appliedIndex);
    }

    /** Executes a normal entry and completes the request that waits for it. */
    public interface EntryApplier {
        /**
         * Applies an entry's data.
         *
         * @param isNewer false if the database already contains its effects; this loop only passes
         *     newer entries
         */
        void apply(byte[] data, int offset, int length, boolean isNewer);
    }

    private record PendingInstall(Snapshot snapshot, Runnable done) {}

    private final SnapshotInstaller installer;
    private final Membership membership;
    private final AppliedIndex appliedIndex;
    private final StoredIndex storedIndex;
    private final Log log;
    private final RaftInbox inbox;

    /** Gets the first index of each batch, before it is applied. */
    private final LongConsumer onBatch;

    /**
     * Decides what an inline turn may apply; null forbids inline turns. They are forbidden if every
     * entry could trigger a checkpoint, because an inline turn must not wait for one.
     */
    private final @Nullable InlineApplyLimits inlineLimits;

    /**
     * The batches of committed entries. An empty list marks the place of the snapshot in {@link
     * #pendingInstall}. The log writer hands over only one snapshot at a time.
     */
    private final MpscQueue<List<Entry>> queue = new MpscQueue<>(QUEUE_MAX);

    /** The rest of the batch in which the loop has paused. It goes before the queue. */
    private @Nullable List<Entry> unfinishedBatch;

    private boolean isCheckpointDue;

    /** The last entry that the raft loop has handed over. */
    private volatile long enqueuedIndex;

    private volatile @Nullable PendingInstall pendingInstall;

    /** The task that {@link #runBetweenEntries} has left for the next turn. */
    private final AtomicReference<@Nullable Runnable> pendingTask = new AtomicReference<>();

    private final MemberChanges memberChanges;

    /**
     * The cluster's state after each entry that has changed it, by that entry's index. Snapshots at
     * an index below the applied one need it.
     */
    private final ConcurrentSkipListMap<Long, ClusterView> views = new ConcurrentSkipListMap<>();

    /**
     * Maps an entry's index to its term, with one key for each term: the first index of that term
     * seen here. It covers the entries applied since the member's start, and the last entry before
     * that. The terms are kept here because the in-memory log may drop an entry before the database
     * is durable up to it.
     */
    private final ConcurrentSkipListMap<Long, Long> terms = new ConcurrentSkipListMap<>();

    private volatile Backend backend;
    private @Nullable EntryApplier applier;
    private Runnable releaseResponses = () -> {};
    private @Nullable RaftLoop raft;
    private @Nullable Events events;
    private AgentWaker waker = () -> {};
    private ClusterView lastView;
    private long appliedBytes;
    private volatile long appliedTerm;
    private volatile boolean isStalled;
    private volatile boolean hasSnapshotAfterStall;

    ApplyLoop(
            Backend backend,
            Membership membership,
            AppliedIndex appliedIndex,
            StoredIndex storedIndex,
            RaftInbox inbox,
            @Nullable InlineApplyLimits inlineLimits,
            MemberChanges memberChanges,
            SnapshotInstaller installer,
            LongConsumer onBatch,
            Log log) {
        this.backend = backend;
        this.inbox = inbox;
        this.inlineLimits = inlineLimits;
        this.memberChanges = memberChanges;
        this.installer = installer;
        this.membership = membership;
        this.appliedIndex = appliedIndex;
        this.storedIndex = storedIndex;
        this.onBatch = onBatch;
        storedIndex.connect(appliedIndex.get(), () -> waker.wake());
        backend.awaitLogWith(storedIndex::await);
        this.log = log;
        if (appliedIndex.get() > 0) {
            membership.presumeDisputedEntry();
        }
        this.lastView = membership.view();
        views.put(appliedIndex.get(), lastView);
        if (backend.consistentTerm() > 0) {
            terms.put(appliedIndex.get(), backend.consistentTerm());
        }
    }

    /** Connects the loop. Call this before handing over any work. */
    void connect(RaftLoop raftLoop, AgentWaker newWaker) {
        raft = raftLoop;
        waker = newWaker;
    }

    /**
     * Sets what executes entries. Call this before handing over any work.
     *
     * @param newReleaseResponses completes the waiters whose results the applier has held back
     */
    void applyWith(EntryApplier newApplier, Runnable newReleaseResponses) {
        applier = newApplier;
        releaseResponses = newReleaseResponses;
    }

    /** Sets the listener. Call this before handing over any work. */
    void setListener(Events newEvents) {
        events = newEvents;
    }

    /**
     * Hands over committed entries. This wakes nobody, so the raft loop must then arrange a turn
     * through the {@link #waker}.
     */
    void enqueue(List<Entry> entries) {
        enqueuedIndex = entries.getLast().index();
        offer(entries);
    }

    /** The last entry that was handed over. Any thread. */
    long enqueuedIndex() {
        return enqueuedIndex;
    }

    private void offer(List<Entry> entries) {
        if (!queue.offer(entries)) {
            throw new IllegalStateException("the apply loop's queue is full: " + queue.size());
        }
    }

    /** Replaces the state with a leader's snapshot, after all work that was handed over earlier. */
    void install(Snapshot snapshot, Runnable done) {
        pendingInstall = new PendingInstall(snapshot, done);
        offer(List.of());
        waker.wake();
    }

    /**
     * Runs a task between two entries, when the log has all applied ones. It replaces an earlier
     * task that has not run yet. Any thread.
     */
    void runBetweenEntries(Runnable task) {
        pendingTask.set(task);
        waker.wake();
    }

    AgentWaker waker() {
        return waker;
    }

    /** Term of the last applied entry; 0 before the first one since the start. Any thread. */
    long appliedTerm() {
        return appliedTerm;
    }

    /**
     * The damaged page that keeps this member from writing its database; null if none does. Any
     * thread.
     */
    DatabaseException.@Nullable Corrupted damage() {
        return backend.damage();
    }

    /** Whether the loop applies nothing any more. Any thread. */
    public boolean isStalled() {
        return isStalled;
    }

    /**
     * Whether a leader's snapshot has arrived after a stall. The next start installs it. Any
     * thread.
     */
    public boolean hasSnapshotAfterStall() {
        return hasSnapshotAfterStall;
    }

    /** The cluster's state after the entry with this index. Any thread. */
    public ClusterView viewAt(long index) {
        var floor = views.floorEntry(index);
        return floor == null ? membership.view() : floor.getValue();
    }

    /** The term of an applied entry; empty if it is unknown here. Any thread. */
    OptionalLong termAt(long index) {
        var floor = terms.floorEntry(index);
        return floor == null ? OptionalLong.empty() : OptionalLong.of(floor.getValue());
    }

    /** Whether the cluster is being downgraded. Only for the apply loop. */
    boolean isDowngrading() {
        return lastView.downgradeTarget() != null;
    }

    /** See {@link Membership#takeSnapshotRequest}. Only for the apply loop. */
    boolean takeSnapshotRequest() {
        return membership.takeSnapshotRequest();
    }

    /**
     * Whether a new member might get another state than this one by replaying the whole log. Only
     * for the apply loop.
     */
    boolean mayHaveDisputedEntry() {
        return membership.hasDisputedEntry();
    }

    /** The size of all entries applied since the start. Only for the apply loop. */
    long appliedBytes() {
        return appliedBytes;
    }

    /**
     * Makes everything applied so far durable, before another entry is applied. That happens at
     * once unless the log is behind. Only for the apply loop.
     */
    void checkpoint() {
        isCheckpointDue = !isAllStoredOrWake();
        if (!isCheckpointDue) {
            backend.forceCommit();
        }
    }

    /**
     * Like {@link #checkpoint}, but leaves the work to the next ordinary turn, so that an inline
     * turn may call it.
     */
    void checkpointBeforeNextEntry() {
        isCheckpointDue = true;
        waker.wake();
    }

    /** Asks for a checkpoint in the background. Unlike the two above, it makes no entry wait. */
    void checkpointSoon() {
        backend.committer().checkpointSoon();
    }

    /** Whether the log has all applied entries. If not, its next write wakes this loop. */
    private boolean isAllStoredOrWake() {
        return storedIndex.reachedOrWake(backend.consistentIndex());
    }

    private boolean mustPause() {
        return isCheckpointDue
                || (backend.consistentIndex() > storedIndex.get()
                        && backend.isBufferFull()
                        && !isAllStoredOrWake());
    }

    /** Forgets terms and cluster states before the index. Any thread. */
    void forgetBelow(long index) {
        forgetBelow(index, views);
        forgetBelow(index, terms);
    }

    /** Keeps the last value at or below the index, because it still holds at that index. */
    private static void forgetBelow(long index, ConcurrentSkipListMap<Long, ?> byIndex) {
        Long floor = byIndex.floorKey(index);
        if (floor != null) {
            byIndex.headMap(floor).clear();
        }
    }

    @Override
    public String name() {
        return "apply-loop";
    }

    @Override
    public long idleNanosMax() {
        return Long.MAX_VALUE;
    }

    /**
     * Whether a snapshot waits to be installed. That takes long, because it reads the whole
     * database.
     */
    @Override
    public boolean hasLongWork() {
        return pendingInstall != null;
    }

    /**
     * Runs a short turn on a socket's thread. It applies only what {@link InlineApplyLimits}
     * admits, and wakes the loop's own thread for the rest.
     */
    public int doWorkInline() {
        int done = 0;
        for (List<Entry> next = queue.peek(); next != null && !isStalled; next = queue.peek()) {
            if (inlineLimits == null
                    || unfinishedBatch != null
                    || isCheckpointDue
                    || done + next.size() > InlineApplyLimits.ENTRIES_MAX
                    || !inlineLimits.admits(next)
                    || !backend.tryBeginEntries()) {
                break;
            }
            var _ = queue.poll();
            done += applyAll(next, /* isInline= */ true);
            events().appliedInline(appliedIndex.get());
            inlineLimits.chargeTime();
        }
        if (!queue.isEmpty() || pendingTask.get() != null) {
            waker.wake();
        }
        return done;
    }

    @Override
    public int doWork() {
        int done = 0;
        if (isCheckpointDue) {
            runUnlessDamaged(this::checkpoint);
        }
        // Leave work that arrives in the meantime for the next turn. Otherwise a busy loop would
        // never reach the end of this turn, where the log in memory is trimmed.
        for (int left = queue.size() + (unfinishedBatch == null ? 0 : 1); left > 0; left--) {
            List<Entry> entries = unfinishedBatch == null ? queue.poll() : unfinishedBatch;
            unfinishedBatch = null;
            if (entries == null) {
                break;
            }
            if (isStalled) {
                // Drop the work. An empty list stands for a snapshot.
                hasSnapshotAfterStall = hasSnapshotAfterStall || entries.isEmpty();
            } else if (entries.isEmpty()) {
                PendingInstall waiting = requireSet(pendingInstall);
                restore(waiting.snapshot());
                pendingInstall = null;
                waiting.done().run();
                done++;
            } else {
                done += applyAll(entries, /* isInline= */ false);
                if (unfinishedBatch != null) {
                    break;
                }
            }
        }
        if (done > 0 && !isStalled) {
            try {
                events().batchApplied(appliedIndex.get());
            } catch (DatabaseException.Corrupted e) {
                stall(e);
            }
        }
        if (pendingTask.get() == null || !isAllStoredOrWake()) {
            return done;
        }
        runUnlessDamaged(requireSet(pendingTask.getAndSet(null)));
        return done + 1;
    }

    private void runUnlessDamaged(Runnable task) {
        if (isStalled || damage() != null) {
            isCheckpointDue = false;
            return;
        }
        try {
            task.run();
        } catch (DatabaseException.Corrupted e) {
            stall(e);
        }
    }

    /**
     * Applies a batch, or as much of it as is possible before a pause. Returns how many entries.
     */
    private int applyAll(List<Entry> batch, boolean isInline) {
        if (!isInline && mustPause()) {
            unfinishedBatch = batch;
            return 0;
        }
        onBatch.accept(batch.getFirst().index());
        int count = 0;
        try {
            try {
                do {
                    applyEntry(batch.get(count++));
                } while (count < batch.size() && (isInline || !mustPause()));
            } finally {
                if (isInline) {
                    // Release the lock that tryBeginEntries() has taken.
                    backend.endMaintenance();
                }
            }
        } catch (DatabaseException.Corrupted e) {
            stall(e);
            return batch.size();
        }
        List<Entry> entries = batch;
        if (count < batch.size()) {
            entries = batch.subList(0, count);
            unfinishedBatch = batch.subList(count, batch.size());
        }
        releaseResponses.run();
        advanceApplied(entries.getLast().index());
        inbox.applied(entries);
        memberChanges.onBatchApplied();
        return entries.size();
    }

    private void stall(DatabaseException.Corrupted damage) {
        backend.stopWriting(damage);
        // The entries before the failed one are complete.
        releaseResponses.run();
        advanceApplied(backend.consistentIndex());
        isStalled = true;
    }

    private void advanceApplied(long index) {
        long committed = raft().committedIndex();
        Check.that(
                index <= committed,
                "entry %d was applied, and entry %d is the last committed one",
                index,
                committed);
        appliedIndex.advance(index);
    }

    private void restore(Snapshot snapshot) {
        long index = snapshot.index();
        Check.that(
                index > backend.consistentIndex(),
                "snapshot at index %d should be greater than the applied index %d",
                index,
                backend.consistentIndex());
        Backend installed = installer.install(snapshot);
        Check.that(
                installed.consistentIndex() == index,
                "the database of the snapshot at index %d holds entries up to index %d",
                index,
                installed.consistentIndex());
        installed.awaitLogWith(storedIndex::await);
        backend = installed;
        appliedTerm = snapshot.term();
        ClusterView view = membership.view();
        lastView = view;
        views.clear();
        views.put(index, view);
        terms.clear();
        terms.put(index, snapshot.term());
        advanceApplied(index);
        memberChanges.onRestored(view.confState());
        events().restored(snapshot, installed, view);
    }

    private void applyEntry(Entry entry) {
        long index = entry.index();
        // A database that has no index yet accepts any entry as its first.
        if (index != backend.consistentIndex() + 1 && backend.consistentIndex() != 0) {
            throw new IllegalStateException(
                    String.format(
                            Locale.ROOT,
                            "committed entry %d does not follow the database's index %d",
                            index,
                            backend.consistentIndex()));
        }
        appliedBytes += entry.dataLength();
        backend.beginEntry(index, entry.term());
        boolean isApplied = false;
        try {
            switch (entry.type()) {
                case NORMAL -> {
                    if (entry.dataLength() == 0) {
                        events().termBegun(entry.term());
                    } else {
                        applier()
                                .apply(
                                        entry.dataArray(),
                                        entry.dataOffset(),
                                        entry.dataLength(),
                                        /* isNewer= */ true);
                    }
                }
                case CONF_CHANGE -> applyConfChange(entry);
                case CONF_CHANGE_V2 ->
                        throw new IllegalStateException(
                                "unknown entry type; must be either EntryNormal or"
                                        + " EntryConfChange");
            }
            // Do this within the entry: whoever reads the database at this index will need its term
            // and view.
            if (entry.term() != appliedTerm) {
                appliedTerm = entry.term();
                terms.put(index, entry.term());
            }
            ClusterView view = membership.view();
            if (!view.equals(lastView)) {
                ClusterView before = lastView;
                lastView = view;
                views.put(index, view);
                if (entry.type() == EntryType.NORMAL) {
                    announceLateLearners(index, before, view);
                }
                if (isLowered(before.version(), view.version())) {
                    events().versionLowered(before, view);
                }
            }
            isApplied = true;
        } catch (DatabaseException.Corrupted e) {
            backend.stopWriting(e);
            throw e;
        } finally {
            if (isApplied) {
                backend.endEntry();
            } else {
                backend.abandonEntry();
            }
        }
    }

    /**
     * Tells raft and the transport of a learner that this member had refused, and has added now
     * that the learner has published its attributes.
     */
    private void announceLateLearners(long index, ClusterView before, ClusterView view) {
        for (long id : view.members().keySet()) {
            if (!before.members().containsKey(id)) {
                ConfChange addition = ConfChange.of(ConfChangeType.ADD_LEARNER_NODE, id);
                events().membersChanged(addition, view);
                memberChanges.onApplied(index, addition, view, events()::removalDurable);
            }
        }
    }

    private static boolean isLowered(@Nullable String before, @Nullable String after) {
        return before != null && after != null && Versions.compare(after, before) < 0;
    }

    private void applyConfChange(Entry entry) {
        // The change may remove this member, which then fails all waiters.
        releaseResponses.run();
        ConfChange change;
        try {
            change = ConfChange.decode(entry.data());
        } catch (RaftDecodeException e) {
            throw new IllegalStateException("conf change in entry " + entry.index(), e);
        }
        RefusedException refusal = membership.validate(change);
        if (refusal != null) {
            memberChanges.onRejected(entry.index(), change, refusal);
            return;
        }
        membership.apply(change);
        ClusterView view = membership.view();
        events().membersChanged(change, view);
        memberChanges.onApplied(entry.index(), change, view, events()::removalDurable);
        log.infoAsDebugIfScoped()
                .info(
                        "applied a configuration change through raft",
                        "local-member-id",
                        MemberIds.text(membership.localId()),
                        "raft-conf-change",
                        change.type().toString(),
                        "raft-conf-change-node-id",
                        MemberIds.text(change.nodeId()));
    }

    private EntryApplier applier() {
        return requireSet(applier);
    }

    private RaftLoop raft() {
        return requireSet(raft);
    }

    private Events events() {
        return requireSet(events);
    }

    /** Returns a part that is set after construction, and fails if it is still null. */
    private static <T> T requireSet(@Nullable T part) {
        if (part == null) {
            throw new IllegalStateException("not connected");
        }
        return part;
    }
}
