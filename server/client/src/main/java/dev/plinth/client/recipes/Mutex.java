package dev.plinth.client.recipes;

import dev.plinth.client.Bytes;
import dev.plinth.client.Cmp;
import dev.plinth.client.EtcdException;
import dev.plinth.server.queue.ContenderQueue.Entry;
import dev.plinth.server.queue.ContenderQueue.Place;
import java.time.Duration;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * A fair lock between sessions: whoever has waited longest gets it next. A session that holds the
 * lock gets it again at once, so threads that exclude each other need separate sessions.
 */
public final class Mutex {
    private final Session session;
    private final Bytes name;

    Mutex(Session session, Bytes name) {
        this.session = session;
        this.name = name;
    }

    /**
     * Waits for the lock.
     *
     * @throws SessionLostException if the session is lost while it waits
     * @throws EtcdException if the cluster cannot be reached or the thread is interrupted; the
     *     session then leaves the queue, at the latest when it ends
     */
    public Held lock() {
        return acquire(null).orElseThrow();
    }

    /** Takes the lock if it is free. */
    public Optional<Held> tryLock() {
        SessionQueue queue = new SessionQueue(session, name, null);
        Entry entry = queue.enter(Bytes.EMPTY);
        if (entry.isFirst()) {
            return Optional.of(new Held(queue, entry.place()));
        }
        queue.leave(entry.place());
        return Optional.empty();
    }

    /** Waits a limited time for the lock. */
    public Optional<Held> tryLock(Duration most) {
        return acquire(System.nanoTime() + most.toNanos());
    }

    private Optional<Held> acquire(@Nullable Long deadlineNanos) {
        SessionQueue queue = new SessionQueue(session, name, deadlineNanos);
        Entry entry = queue.enter(Bytes.EMPTY);
        return entry.isFirst() || queue.awaitTurn(entry.place())
                ? Optional.of(new Held(queue, entry.place()))
                : Optional.empty();
    }

    /** The held lock. It lasts until it is closed or the session is lost. */
    public final class Held implements AutoCloseable {
        private final SessionQueue queue;
        private final Place place;

        private Held(SessionQueue queue, Place place) {
            this.queue = queue;
            this.place = place;
        }

        /** Whether the session is still alive, as far as this program knows. */
        public boolean isHeld() {
            return session.isAlive();
        }

        /**
         * A number that increases with every new holder. Other systems can use it to reject
         * requests from former holders.
         */
        public long fencingToken() {
            return place.createRevision();
        }

        /** A transaction condition that holds only while the lock is held. */
        public Cmp stillHeld() {
            return queue.stillThere(place);
        }

        /** The key that represents this hold on the lock. */
        public Bytes key() {
            return queue.key();
        }

        /** Releases the lock, even if the thread is interrupted. */
        @Override
        public void close() {
            queue.leave(place);
        }
    }
}
