package dev.plinth.mvcc.watch;

import org.jspecify.annotations.Nullable;

/**
 * A watcher: what it watches, and the next revision that it needs. Its events go to the
 * <em>sink</em> of its stream, which sends them to the client. Guarded by the lock of the {@link
 * WatchHub}.
 */
final class Watcher {
    /** Says how the hub serves a watcher. */
    enum State {
        /**
         * Has received everything up to the current revision, and gets new events with each commit.
         */
        SYNCED,
        /** Has fallen behind, and gets its events from history. */
        BEHIND,
        /** Was cancelled, or was told that its revisions are compacted. */
        DONE
    }

    final WatchStream stream;
    final long id;
    final byte[] key;

    /** The first key after the interval; null for a single key, and empty for no end. */
    final byte @Nullable [] end;

    final long startRevision;
    final boolean noPut;
    final boolean noDelete;

    State state = State.BEHIND;

    /**
     * The sink has accepted all events below this revision. While a watcher is in sync, commits
     * that do not affect it leave this unchanged.
     */
    long nextRevision;

    /** The watcher's index in the {@link WatcherGroup} that it was added to last. */
    int indexInGroup;

    /**
     * The sink rejected the event at {@link #nextRevision}, so there is no point in reading it
     * again until there is room.
     */
    boolean waitsForRoom;

    /**
     * Whether the watcher waits in {@link LongRevisions} for memory, because the events of its next
     * revision are large. Only for the thread that calls {@link WatchHub#doWork}.
     */
    boolean waitsForHeap;

    Watcher(WatchStream stream, long id, WatchRequest request) {
        this.stream = stream;
        this.id = id;
        this.key = request.key();
        this.end = request.end();
        this.startRevision = request.startRevision();
        this.noPut = request.noPut();
        this.noDelete = request.noDelete();
    }

    /** Whether the watcher wants this event and every later one of its keys. */
    boolean wantsAllFrom(WatchEvent event) {
        return event.modRevision() >= nextRevision && !noDelete && !noPut;
    }

    boolean wants(WatchEvent event) {
        return event.modRevision() >= nextRevision && !(event.isDelete() ? noDelete : noPut);
    }
}
