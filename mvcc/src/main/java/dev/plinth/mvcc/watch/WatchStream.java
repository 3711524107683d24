package dev.plinth.mvcc.watch;

import dev.plinth.mvcc.error.MvccException.Reason;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.SequencedSet;

/**
 * Creates and cancels the watchers of one client stream, and passes their events and progress
 * notifications to the stream's {@link WatchSink}. If the sink rejects events, it gets no more
 * until it calls {@link #resume}.
 *
 * <p>Any thread may call the public methods. They briefly take the lock of the {@link WatchHub},
 * which distributes the store's events, and never do I/O.
 */
public final class WatchStream implements AutoCloseable {

    /** Means all watchers of a stream in {@link WatchSink#progress}. */
    public static final long ALL_WATCHERS = -1;

    private static final long NOT_BLOCKED = -1;

    final UnsyncedWatchers.Owner owner;
    private final WatchHub hub;
    private final WatchSink sink;

    // Guarded by the hub's lock.
    private final Map<Long, Watcher> watchers = new HashMap<>();

    /** Contains each watcher that is not in sync, so that a request for progress skips the rest. */
    private final SequencedSet<Watcher> maybeNotInSync = new LinkedHashSet<>();

    private long nextId;
    private boolean closed;
    private boolean needsFlush;

    /**
     * The value of {@link #resumeCount} just before the sink rejected something. The stream is
     * <em>blocked</em>, and gets no events, as long as the two are equal.
     */
    private long resumeCountAtRejection = NOT_BLOCKED;

    /** Counts the calls of {@link #resume}. */
    private volatile long resumeCount;

    WatchStream(WatchHub hub, WatchSink sink, UnsyncedWatchers.Owner owner) {
        this.owner = owner;
        this.hub = hub;
        this.sink = sink;
    }

    /**
     * Adds a watcher. Calls {@link WatchSink#created} before this method returns and before any
     * event.
     *
     * @return the watch id
     * @throws dev.plinth.mvcc.error.MvccException for a duplicate id or an empty range; no watcher
     *     was created then
     */
    public long watch(WatchRequest request) {
        byte[] end = request.end();
        if (end != null && end.length > 0 && Arrays.compareUnsigned(request.key(), end) >= 0) {
            throw Reason.EMPTY_WATCH_RANGE.exception();
        }
        hub.lock();
        try {
            if (closed) {
                throw new IllegalStateException("the stream is closed");
            }
            long id = chooseId(request.watchId());
            Watcher watcher = new Watcher(this, id, request);
            watchers.put(id, watcher);
            sink.created(id, hub.revision());
            hub.add(watcher);
            flush();
            return id;
        } finally {
            hub.unlock();
        }
    }

    private long chooseId(long wanted) {
        if (wanted != 0) {
            if (watchers.containsKey(wanted)) {
                throw Reason.DUPLICATE_WATCH_ID.exception();
            }
            return wanted;
        }
        while (watchers.containsKey(nextId)) {
            nextId++;
        }
        return nextId++;
    }

    /**
     * Ends a watcher. After this returns, the sink gets nothing more for it.
     *
     * @return false if there is no such watcher
     */
    public boolean cancel(long watchId) {
        hub.lock();
        try {
            Watcher watcher = watchers.remove(watchId);
            if (watcher == null) {
                return false;
            }
            hub.remove(watcher);
            maybeNotInSync.remove(watcher);
            return true;
        } finally {
            hub.unlock();
        }
    }

    /** Sends a progress notification for a watcher if it is in sync; otherwise does nothing. */
    public void requestProgress(long watchId) {
        hub.lock();
        try {
            Watcher watcher = watchers.get(watchId);
            if (watcher != null && isInSync(watcher)) {
                sink.progress(watchId, hub.revision());
                sink.flush();
            }
        } finally {
            hub.unlock();
        }
    }

    /**
     * Sends a progress notification for {@link #ALL_WATCHERS} if every watcher of the stream is in
     * sync.
     *
     * @return whether it was sent
     */
    public boolean requestProgressAll() {
        hub.lock();
        try {
            while (!maybeNotInSync.isEmpty() && isInSync(maybeNotInSync.getFirst())) {
                maybeNotInSync.removeFirst();
            }
            if (watchers.isEmpty() || !maybeNotInSync.isEmpty()) {
                return false;
            }
            boolean taken = sink.progress(ALL_WATCHERS, hub.revision());
            sink.flush();
            return taken;
        } finally {
            hub.unlock();
        }
    }

    /**
     * Whether a watcher has received everything up to the hub's revision, and nothing later. It may
     * be ahead if it has just caught up from the history, or if it starts at a future revision.
     */
    private boolean isInSync(Watcher watcher) {
        return watcher.state == Watcher.State.SYNCED
                && hub.revision() >= watcher.startRevision
                && hub.revision() >= watcher.nextRevision - 1;
    }

    /**
     * Tells the hub that the sink has room again, after it rejected something. It takes no lock.
     */
    // a lost increment does not matter: the value still changes
    @SuppressWarnings("NonAtomicVolatileUpdate")
    public void resume() {
        resumeCount++;
        hub.resumed(this);
    }

    /** Ends all watchers of the stream. */
    @Override
    public void close() {
        hub.lock();
        try {
            closed = true;
            watchers.values().forEach(hub::remove);
            watchers.clear();
            maybeNotInSync.clear();
        } finally {
            hub.unlock();
        }
    }

    // --- for the hub; call these with its lock held ---

    /** Call this whenever a watcher may have got out of sync. */
    void recheck(Watcher watcher) {
        if (!isInSync(watcher)) {
            maybeNotInSync.add(watcher);
        }
    }

    boolean isBlocked() {
        return resumeCountAtRejection == resumeCount;
    }

    /**
     * Sends events to the sink. Returns false if it rejects them; the stream is then blocked until
     * it resumes.
     */
    boolean deliver(Watcher watcher, WatchEvents events, long revision) {
        if (isBlocked()) {
            return false;
        }
        long resumeCountBefore = resumeCount;
        boolean taken = sink.events(watcher.id, events, revision);
        resumeCountAtRejection = taken ? NOT_BLOCKED : resumeCountBefore;
        return taken;
    }

    boolean deliverCompacted(Watcher watcher, long compactRevision) {
        long resumeCountBefore = resumeCount;
        boolean taken = sink.compacted(watcher.id, compactRevision);
        resumeCountAtRejection = taken ? NOT_BLOCKED : resumeCountBefore;
        return taken;
    }

    /** Marks the stream for a flush. Returns false if it was already marked. */
    boolean markForFlush() {
        boolean first = !needsFlush;
        needsFlush = true;
        return first;
    }

    void flush() {
        needsFlush = false;
        sink.flush();
    }
}
