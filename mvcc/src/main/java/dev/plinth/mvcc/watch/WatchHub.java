package dev.plinth.mvcc.watch;

import dev.plinth.mvcc.buffer.Changes;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.walio.io.Check;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.LongPredicate;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Manages all watchers of a store. A watcher has no queue, just a position: the next revision that
 * it needs. If it is in sync, the apply loop sends it new events, which are encoded once and
 * shared. If it has fallen behind, {@link #doWork} sends it events from the history. So a slow
 * client takes only a few words of memory, no matter how far behind it is, and no one has to wait
 * for it.
 *
 * <p>The thread that calls {@code doWork} is the <em>syncer</em>. It works in <em>rounds</em>, each
 * of which reads a limited part of the history for some of the watchers that are behind. A revision
 * whose events take too much heap for a round is <em>long</em>, and is served separately ({@link
 * LongRevisions}). All others are <em>short</em>. Watchers of the same key or key interval form a
 * <em>group</em>.
 *
 * <p><b>Why events are never lost or duplicated.</b> Everything here happens under one lock. A
 * commit first becomes visible in the store. Then {@link #committed} announces it and advances
 * {@link #revision}. A watcher only counts as in sync if its position is above that revision, so it
 * gets the next announcement. {@link #doWork} reads history without the lock, so it may read a
 * commit that is not announced yet. A watcher that gets this commit from the history moves its
 * position past it, and the announcement then skips that watcher. After reading, {@link #doWork}
 * takes the lock again and compares positions with the current {@code revision}.
 *
 * <p><b>Why a compaction only cancels watchers that have missed something.</b> A watcher in sync
 * has received everything up to {@code revision}, however old its last event is. If it falls
 * behind, its position is the revision after that. A watcher that is behind skips history without
 * matching events, even while its stream is full, and stops at the first event that the stream
 * rejects. So if its position is below the compaction revision, an event for it may have been
 * deleted.
 *
 * <p>For each change, a commit takes one hash lookup and one interval search, and one encoding if
 * anyone watches the key. It then takes one call per affected watcher and one flush per affected
 * stream.
 */
public final class WatchHub {
    private static final int WATCHERS_PER_ROUND = 512;
    private static final int EVENTS_PER_ROUND = 1000;
    private static final long BYTES_PER_ROUND = 1 << 20;
    private static final int SCANNED_PER_ROUND = 10_000;

    /**
     * Limits the extra deliveries in one commit or round: an event that goes to n groups of
     * watchers counts as n - 1. Without a limit, one large delete that many different ranges cover
     * would fill the heap.
     */
    static final int EXTRA_DELIVERIES_MAX = 1 << 20;

    /** A commit for more watchers than this is a fan-out: see {@link WatchEvents#isBulk}. */
    static final int FEW_WATCHERS_MAX = 16;

    private final History history;
    private final ReentrantLock lock = new ReentrantLock();
    private final RoundLock roundLock = new RoundLock(lock);

    /** The watchers that are in sync. */
    private final WatcherIndex synced = new WatcherIndex();

    private final UnsyncedWatchers behind = new UnsyncedWatchers();

    /** The groups with events in the current commit. */
    private final List<WatcherGroup> groupsWithEvents = new ArrayList<>();

    /** The streams that have received something and still need a flush. */
    private final List<WatchStream> streamsToFlush = new ArrayList<>();

    /** The groups that watch the key of one change. */
    private final List<WatcherGroup> matchingGroups = new ArrayList<>();

    private final Consumer<WatcherGroup> addMatchingGroup = matchingGroups::add;

    /** The newest revision that has been announced to the hub. */
    private long revision;

    /** Whether the next round serves only one client; see {@link #chooseRound}. */
    private boolean isClientRoundNext;

    // Copies of the counts, so that the metrics thread need not wait for the lock during a long
    // commit. Written with the lock held.
    private volatile int watcherCount;
    private volatile int slowWatcherCount;

    private volatile Runnable wakeUp = () -> {};

    // Limits on the heap for the events of one revision, which limitEvents sets.
    private volatile long commitBytesMax = Long.MAX_VALUE;
    private volatile LongSupplier revisionBytesMax = () -> Long.MAX_VALUE;
    private volatile LongRevisions longRevisions =
            new LongRevisions(new BuildTurn(), _ -> true, this::wakeUp);

    /** The heap for the events of the current commit. */
    private long commitBytes;

    /** Creates a hub for a history, given its newest revision. */
    public WatchHub(History history, long revision) {
        this.history = history;
        this.revision = revision;
    }

    /** Opens a stream for one client. Never waits for a commit. */
    public WatchStream open(WatchSink sink) {
        return new WatchStream(this, sink, UnsyncedWatchers.ANONYMOUS);
    }

    /**
     * Opens a stream that gets a fair share of the reads from the history: users take turns, and so
     * do the connections of each user. Any objects may identify the user and the connection. They
     * are compared by {@code equals}.
     */
    public WatchStream open(WatchSink sink, Object user, Object connection) {
        return new WatchStream(this, sink, new UnsyncedWatchers.Owner(user, connection));
    }

    /**
     * Sets a callback that runs, on any thread, when there is work for {@link #doWork}. Use it to
     * wake that thread.
     */
    public void onWork(Runnable wakeUp) {
        this.wakeUp = wakeUp;
    }

    /**
     * Limits the heap for the events of one revision, which must reach a watcher together.
     *
     * @param immediateBytesMax if the events of a commit take more heap than this, the watchers get
     *     them later, from the history
     * @param hardBytesMax supplies the hard limit, whenever {@link #doWork} needs it. If a
     *     watcher's events in one revision exceed both limits, it is told that the revision is
     *     compacted
     */
    public void limitEvents(long immediateBytesMax, LongSupplier hardBytesMax) {
        commitBytesMax = immediateBytesMax;
        revisionBytesMax = () -> Math.max(immediateBytesMax, hardBytesMax.getAsLong());
    }

    /**
     * Makes this hub take turns with other stores at building long revisions, which are those above
     * the {@code immediateBytesMax} of {@link #limitEvents}. Call this before the first {@link
     * #doWork}. Then call {@code doWork} regularly while there are slow watchers.
     *
     * @param turn the one object that all stores of the process share
     * @param hasMemory tests whether the store may take the given number of bytes now. If the test
     *     fails for 30 s, the watcher is told that the revision is compacted
     */
    public void shareHeap(BuildTurn turn, LongPredicate hasMemory) {
        longRevisions = new LongRevisions(turn, hasMemory, this::wakeUp);
    }

    /** Number of watchers. Takes no lock. */
    public int watcherCount() {
        return watcherCount;
    }

    /** Number of watchers that have fallen behind. Takes no lock. */
    public int slowWatcherCount() {
        return slowWatcherCount;
    }

    // --- for streams; call these with the lock held ---

    void lock() {
        lock.lock();
    }

    void unlock() {
        lock.unlock();
    }

    long revision() {
        return revision;
    }

    void add(Watcher watcher) {
        if (watcher.startRevision <= 0 || watcher.startRevision > revision) {
            watcher.nextRevision = Math.max(revision + 1, watcher.startRevision);
            enterState(watcher, Watcher.State.SYNCED);
        } else {
            watcher.nextRevision = watcher.startRevision;
            enterState(watcher, Watcher.State.BEHIND);
            wakeUp();
        }
    }

    void remove(Watcher watcher) {
        leaveState(watcher);
        enterState(watcher, Watcher.State.DONE);
    }

    /** Takes a watcher out of {@link #synced} or {@link #behind}. Call {@link #enterState} next. */
    private void leaveState(Watcher watcher) {
        switch (watcher.state) {
            case SYNCED -> synced.remove(watcher);
            case BEHIND -> behind.remove(watcher);
            case DONE -> {}
        }
    }

    private void enterState(Watcher watcher, Watcher.State state) {
        watcher.state = state;
        switch (state) {
            case SYNCED -> {
                Check.that(
                        watcher.nextRevision > revision,
                        "a watcher at revision %d is not in sync with revision %d",
                        watcher.nextRevision,
                        revision);
                synced.add(watcher);
            }
            case BEHIND -> behind.add(watcher);
            case DONE -> {}
        }
        watcher.stream.recheck(watcher);
        slowWatcherCount = behind.size();
        watcherCount = synced.watcherCount() + behind.size();
    }

    void wakeUp() {
        wakeUp.run();
    }

    /** Notes that a stream has room again. This one needs no lock. */
    void resumed(WatchStream stream) {
        behind.resumed(stream);
        wakeUp();
    }

    // --- called by the apply loop ---

    /**
     * Sends the events of a write transaction, which has just become visible, to the watchers in
     * sync.
     */
    public void committed(long newRevision, Changes changes) {
        lock.lock();
        try {
            revision = newRevision;
            if (synced.isEmpty()) {
                return;
            }
            int extraDeliveries = 0;
            commitBytes = 0;
            for (int i = 0; i < changes.count(); i++) {
                extraDeliveries += collectEvent(newRevision, changes, i);
                // If the commit is too large to send now, drop the collected events. The watchers
                // then read them from the history.
                if (extraDeliveries > EXTRA_DELIVERIES_MAX || commitBytes > commitBytesMax) {
                    groupsWithEvents.forEach(WatcherGroup::endDelivery);
                    groupsWithEvents.clear();
                    if (extraDeliveries > EXTRA_DELIVERIES_MAX
                            || !tryMakeAffectedFallBehind(changes)) {
                        makeAllFallBehind(newRevision);
                    }
                    wakeUp();
                    return;
                }
            }
            boolean fellBehind = false;
            int affectedWatcherCount = 0;
            for (int i = 0; i < groupsWithEvents.size(); i++) {
                affectedWatcherCount += groupsWithEvents.get(i).count();
            }
            for (int i = 0; i < groupsWithEvents.size(); i++) {
                fellBehind |=
                        serveGroup(
                                groupsWithEvents.get(i),
                                /* isBulk= */ affectedWatcherCount > FEW_WATCHERS_MAX);
            }
            groupsWithEvents.clear();
            flushStreams();
            if (fellBehind) {
                wakeUp();
            }
        } finally {
            lock.unlock();
        }
    }

    /**
     * Whether a watcher in sync watches this key. This waits for the lock, which a commit may hold
     * for long, so do not call it on a socket's thread.
     */
    public boolean isWatched(byte[] key) {
        lock.lock();
        try {
            return synced.isWatched(key);
        } finally {
            lock.unlock();
        }
    }

    /**
     * Marks as behind only the watchers that want one of the changes, so that a compaction cannot
     * cancel the others. Gives up and returns false after it has looked at too many watchers that
     * do not want the changes.
     */
    private boolean tryMakeAffectedFallBehind(Changes changes) {
        long skipped = 0;
        for (int i = 0; i < changes.count() && !synced.isEmpty(); i++) {
            synced.forEachGroupWatching(changes.key(i), addMatchingGroup);
            boolean isDelete = changes.isTombstone(i);
            for (WatcherGroup group : matchingGroups) {
                for (int w = group.count() - 1; w >= 0; w--) {
                    Watcher watcher = group.get(w);
                    if (watcher.nextRevision > revision
                            || (isDelete ? watcher.noDelete : watcher.noPut)) {
                        skipped++;
                    } else {
                        fallBehind(watcher, revision);
                    }
                }
            }
            matchingGroups.clear();
            // Each change may skip one watcher without counting toward the limit.
            if (skipped > (long) EXTRA_DELIVERIES_MAX + i) {
                return false;
            }
        }
        return true;
    }

    /**
     * Adds the event of change {@code i} to each group that watches its key. Returns the number of
     * these groups besides the first.
     */
    private int collectEvent(long newRevision, Changes changes, int i) {
        synced.forEachGroupWatching(changes.key(i), addMatchingGroup);
        if (matchingGroups.isEmpty()) {
            return 0;
        }
        WatchEvent event = event(newRevision, changes, i);
        commitBytes += event.heapBytes();
        for (int g = 0; g < matchingGroups.size(); g++) {
            if (matchingGroups.get(g).collect(event)) {
                groupsWithEvents.add(matchingGroups.get(g));
            }
        }
        int extraDeliveries = matchingGroups.size() - 1;
        matchingGroups.clear();
        return extraDeliveries;
    }

    private static WatchEvent event(long revision, Changes changes, int i) {
        byte[] key = changes.key(i);
        return changes.isTombstone(i)
                ? WatchEvent.delete(key, revision)
                : WatchEvent.put(changes, i, revision);
    }

    /**
     * Sends the collected events to a group's watchers. Returns whether any of them fell behind.
     */
    private boolean serveGroup(WatcherGroup group, boolean isBulk) {
        boolean fellBehind = false;
        // Backwards, because a watcher that falls behind leaves the group.
        for (int i = group.count() - 1; i >= 0; i--) {
            Watcher watcher = group.get(i);
            if (watcher.nextRevision > revision) {
                continue;
            }
            WatchEvents events = group.eventsFor(watcher, isBulk);
            if (events == null || deliver(watcher, events, revision)) {
                watcher.nextRevision = revision + 1;
            } else {
                fellBehind = true;
                fallBehind(watcher, revision);
                watcher.waitsForRoom = true;
            }
        }
        group.endDelivery();
        return fellBehind;
    }

    /** Marks a watcher that was in sync as behind. */
    private void fallBehind(Watcher watcher, long firstMissedRevision) {
        leaveState(watcher);
        watcher.nextRevision = firstMissedRevision;
        enterState(watcher, Watcher.State.BEHIND);
    }

    private boolean deliver(Watcher watcher, WatchEvents events, long headerRevision) {
        boolean taken = watcher.stream.deliver(watcher, events, headerRevision);
        if (taken && watcher.stream.markForFlush()) {
            streamsToFlush.add(watcher.stream);
        }
        return taken;
    }

    private void flushStreams() {
        for (int i = 0; i < streamsToFlush.size(); i++) {
            streamsToFlush.get(i).flush();
        }
        streamsToFlush.clear();
    }

    /**
     * Handles the replacement of the store's content by a snapshot. Watchers in sync have received
     * everything up to the old revision. They get the rest from the new history.
     */
    public void restored(long newRevision) {
        lock.lock();
        try {
            long oldRevision = revision;
            revision = newRevision;
            makeAllFallBehind(oldRevision + 1);
        } finally {
            lock.unlock();
        }
        wakeUp();
    }

    /**
     * Makes the watchers in sync read revision {@code from} and the later ones from the history.
     */
    private void makeAllFallBehind(long from) {
        for (Watcher watcher : synced.all()) {
            long firstMissedRevision = Math.max(watcher.nextRevision, from);
            if (firstMissedRevision <= revision) {
                fallBehind(watcher, firstMissedRevision);
            } else {
                watcher.stream.recheck(watcher);
            }
        }
    }

    // --- called by the syncer's thread ---

    /**
     * Sends events to watchers that have fallen behind, a limited amount per call. Call this from
     * one background thread.
     *
     * @param nowNanos the monotonic time, which limits the waits of {@link #shareHeap}
     * @return number of watchers that made progress or began to wait for room. Only 0 means that
     *     there is nothing left to do now
     */
    public int doWork(long nowNanos) {
        return serveShortRevisions() + serveLongRevision(nowNanos);
    }

    private int serveShortRevisions() {
        List<Watcher> round = new ArrayList<>();
        WatcherIndex roundIndex = new WatcherIndex();
        long from = chooseRound(round, roundIndex);
        if (round.isEmpty()) {
            roundLock.resetAbortedRounds();
            return 0;
        }
        return roundLock.runRound(
                longRevisions.buildTurn(), () -> readAndServe(round, roundIndex, from));
    }

    /**
     * Reads the history from a revision on, and sends it to the round's watchers. Returns how many
     * of them made progress. A round that does not get the lock returns 1, so that another one
     * follows.
     */
    private int readAndServe(List<Watcher> round, WatcherIndex initialIndex, long from) {
        BuildTurn turn = longRevisions.buildTurn();
        WatcherIndex roundIndex = initialIndex;
        History.Slice slice = readSlice(from, roundIndex, commitBytesMax);
        // A null slice means that the revision "from" is long for these watchers. Retry with fewer
        // watchers. If none can be left out, queue them in longRevisions. If that fails too, cancel
        // them.
        while (slice == null) {
            if (!roundLock.lockOrAbort(turn)) {
                return 1;
            }
            boolean hasShrunk;
            try {
                hasShrunk = tryShrinkRound(round, roundIndex, from);
                roundIndex = indexOf(round);
            } finally {
                lock.unlock();
            }
            if (!hasShrunk && tryQueueAsLong(round, roundIndex, from)) {
                return round.size();
            }
            slice = hasShrunk ? readSlice(from, roundIndex, commitBytesMax) : compactedSlice(from);
        }
        if (!roundLock.lockOrAbort(turn)) {
            return 1;
        }
        try {
            return serveRound(round, roundIndex, slice);
        } finally {
            lock.unlock();
        }
    }

    /**
     * Queues the round's watchers for the long revision {@code from}. Returns false if that
     * revision can never be sent, because it is too large or damaged.
     */
    private boolean tryQueueAsLong(List<Watcher> round, WatcherIndex roundIndex, long from) {
        long bytesMax = revisionBytesMax.getAsLong();
        try {
            long bytes = history.heapBytesOf(from, roundIndex::mayWant, bytesMax);
            if (bytes <= bytesMax) {
                longRevisions.add(new LongRevisions.Wait(round, from, bytes));
                return true;
            }
        } catch (DatabaseException.Corrupted _) {
            // The database has already reported the damage to its listener.
        }
        return false;
    }

    private int serveLongRevision(long nowNanos) {
        LongRevisions queue = longRevisions;
        if (queue.isEmpty()) {
            return 0;
        }
        lock.lock();
        try {
            queue.forgetCancelled();
        } finally {
            lock.unlock();
        }
        LongRevisions.EndedWait endedWait = queue.poll(nowNanos);
        if (endedWait == null) {
            return 0;
        }
        LongRevisions.Wait wait = endedWait.request();
        // A wait that ends without the turn to build has timed out for lack of memory. Cancel its
        // watchers.
        if (!endedWait.hasTurn()) {
            return serveRound(wait.watchers, indexOf(wait.watchers), compactedSlice(wait.revision));
        }
        try {
            WatcherIndex roundIndex = indexOf(wait.watchers);
            History.Slice slice = readSlice(wait.revision, roundIndex, wait.heapBytes);
            // The slice is null if a leader's snapshot has made the measured size wrong. A later
            // round measures it again.
            return slice == null ? 1 : serveRound(wait.watchers, roundIndex, slice);
        } finally {
            // By now, each stream has either dropped the events or counts them toward its own
            // memory limit.
            queue.endTurn();
        }
    }

    /**
     * Sends a slice to as many of the round's watchers as {@link #EXTRA_DELIVERIES_MAX} allows, and
     * removes the others from {@code round}. Returns how many made progress or began to wait for
     * room.
     */
    private int serveRound(List<Watcher> round, WatcherIndex roundIndex, History.Slice slice) {
        int watchersMax = 1 + EXTRA_DELIVERIES_MAX / Math.max(1, slice.events().size());
        lock.lock();
        try {
            if (round.size() > watchersMax) {
                // The others keep their places in the queue.
                long upTo = slice.upTo();
                round.removeIf(watcher -> watcher.nextRevision > upTo);
                round.subList(Math.min(watchersMax, round.size()), round.size()).clear();
                roundIndex = indexOf(round);
            }
            int progressed = sendSlice(round, roundIndex, slice);
            flushStreams();
            return progressed;
        } finally {
            lock.unlock();
        }
    }

    /**
     * Removes watchers from a round whose first revision has too many events, so that no watcher
     * waits or is cancelled because of events that only another one wants. It keeps the watchers of
     * about half of the intervals. If there is only one interval, it keeps those with the same
     * filters as the first. Returns false if it removes none, because all want the same events.
     * Call this with the lock held.
     */
    private static boolean tryShrinkRound(List<Watcher> round, WatcherIndex roundIndex, long from) {
        int before = round.size();
        round.removeIf(watcher -> watcher.nextRevision != from);
        List<WatcherGroup> groups = round.stream().map(roundIndex::groupOf).distinct().toList();
        List<WatcherGroup> kept = groups.subList(0, (groups.size() + 1) / 2);
        round.removeIf(watcher -> !kept.contains(roundIndex.groupOf(watcher)));
        if (groups.size() == 1) {
            Watcher first = round.getFirst();
            round.removeIf(each -> each.noPut != first.noPut || each.noDelete != first.noDelete);
        }
        return round.size() < before;
    }

    private WatcherIndex indexOf(List<Watcher> round) {
        WatcherIndex index = new WatcherIndex();
        lock.lock();
        try {
            round.forEach(index::add);
        } finally {
            lock.unlock();
        }
        return index;
    }

    /**
     * A slice that reports a revision as compacted, so that the watchers that need it are
     * cancelled.
     */
    private static History.Slice compactedSlice(long revision) {
        return new History.Slice(
                List.of(), /* upTo= */ revision, /* compactRevision= */ revision + 1);
    }

    /**
     * Reads a slice of the history. If it meets a damaged page, it tries ever shorter slices. If
     * {@code from} itself is on such a page, that revision counts as compacted: clients know how to
     * recover from that, while Go's client hides the reason of any other cancellation. Watchers at
     * later positions are not cancelled.
     *
     * @return null if the events of {@code from} take more than {@code heapBytesMax}
     */
    private History.@Nullable Slice readSlice(
            long from, WatcherIndex roundIndex, long heapBytesMax) {
        // With a limit on the heap, skip the puts or deletes that every watcher filters out, so
        // that they do not count toward it.
        History.Filter filter =
                heapBytesMax == Long.MAX_VALUE
                        ? (key, _) -> roundIndex.isWatched(key)
                        : roundIndex::mayWant;
        for (int scannedMax = SCANNED_PER_ROUND; scannedMax > 0; scannedMax /= 2) {
            try {
                return history.readWithin(
                        from, filter, EVENTS_PER_ROUND, BYTES_PER_ROUND, scannedMax, heapBytesMax);
            } catch (DatabaseException.Corrupted _) {
                // The database has already reported the damage to its listener.
            }
        }
        return compactedSlice(from);
    }

    /**
     * Selects the watchers for a round, and adds them to {@code round} and {@code roundIndex}.
     * Returns the revision at which the round begins.
     *
     * <p>Every second round begins at the lowest position, so that the watchers furthest behind
     * catch up with the others and then share their reads. The other rounds serve one client at a
     * time. They begin at the position of that client's first watcher, and leave out its watchers
     * that are further behind. So each watcher has its turn, even if watchers with old positions
     * keep arriving, and however many watchers another client has.
     */
    private long chooseRound(List<Watcher> round, WatcherIndex roundIndex) {
        long lowest = Long.MAX_VALUE;
        lock.lock();
        try {
            round.addAll(
                    isClientRoundNext
                            ? behind.readyWatchersOfNextConnection(WATCHERS_PER_ROUND)
                            : behind.readyWatchers(WATCHERS_PER_ROUND));
            for (Watcher watcher : round) {
                lowest = Math.min(lowest, watcher.nextRevision);
            }
            if (round.isEmpty()) {
                return 0;
            }
            long from = isClientRoundNext ? round.getFirst().nextRevision : lowest;
            isClientRoundNext = !isClientRoundNext;
            round.removeIf(watcher -> watcher.nextRevision < from);
            for (Watcher watcher : round) {
                watcher.waitsForRoom = false;
                roundIndex.add(watcher);
            }
            return from;
        } finally {
            lock.unlock();
        }
    }

    /**
     * Gives each watcher its part of the slice. Returns how many made progress or began to wait for
     * room.
     */
    private int sendSlice(List<Watcher> round, WatcherIndex roundIndex, History.Slice slice) {
        for (WatchEvent event : slice.events()) {
            roundIndex.forEachGroupWatching(event.key(), group -> group.collect(event));
        }
        int progressed = 0;
        for (Watcher watcher : round) {
            if (watcher.state != Watcher.State.BEHIND) {
                continue;
            }
            if (watcher.nextRevision < slice.compactRevision()) {
                tellCompacted(watcher, slice.compactRevision());
            } else if (watcher.nextRevision <= slice.upTo()) {
                serveFromHistory(watcher, roundIndex, slice);
            } else if (watcher.nextRevision > revision) {
                leaveState(watcher);
                enterState(watcher, Watcher.State.SYNCED);
            } else {
                continue; // keeps its place in the queue, because it got nothing
            }
            progressed++;
            if (watcher.state == Watcher.State.BEHIND) {
                behind.moveToEnd(watcher);
            }
        }
        return progressed;
    }

    private void tellCompacted(Watcher watcher, long compactRevision) {
        if (watcher.stream.isBlocked()
                || !watcher.stream.deliverCompacted(watcher, compactRevision)) {
            watcher.waitsForRoom = true;
            return;
        }
        if (watcher.stream.markForFlush()) {
            streamsToFlush.add(watcher.stream);
        }
        remove(watcher);
    }

    private void serveFromHistory(Watcher watcher, WatcherIndex roundIndex, History.Slice slice) {
        WatchEvents events = roundIndex.groupOf(watcher).eventsFor(watcher, /* isBulk= */ true);
        if (events != null && !deliver(watcher, events, Math.max(revision, slice.upTo()))) {
            watcher.nextRevision = events.get(0).modRevision();
            watcher.waitsForRoom = true;
            return;
        }
        watcher.nextRevision = slice.upTo() + 1;
        if (watcher.nextRevision > revision) {
            leaveState(watcher);
            enterState(watcher, Watcher.State.SYNCED);
        }
    }
}
