package dev.plinth.mvcc.watch;

import org.jspecify.annotations.Nullable;

/** A watcher: what it watches, and the next revision that it needs. Guarded by the hub's lock. */
final class Watcher {
    /** Says how the hub serves a watcher. */
    enum Place {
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

    Place place = Place.BEHIND;

    /**
     * The sink has accepted all events below this revision. While a watcher is in sync, commits
     * that do not affect it leave this unchanged.
     */
    long next;

    /** The watcher's index in the {@link WatcherGroup} that it was added to last. */
    int indexInGroup;

    /**
     * The sink rejected the event at {@link #next}, so there is no point in reading it again until
     * there is room.
     */
    boolean waitsForRoom;

    /**
     * Whether it waits in {@link LongRevisions} for the memory to build its next revision. Only for
     * the thread that calls {@link WatchHub#doWork}.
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
        return event.modRevision() >= next && !noDelete && !noPut;
    }

    boolean wants(WatchEvent event) {
        return event.modRevision() >= next && !(event.isDelete() ? noDelete : noPut);
    }
}
