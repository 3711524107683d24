package dev.plinth.client.recipes;

import dev.plinth.client.Bytes;
import dev.plinth.client.Cmp;
import dev.plinth.client.EtcdException;
import java.time.Duration;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * A fair lock between sessions: whoever has waited longest gets it next. A session that holds the
 * lock gets it again at once, so threads that exclude each other need separate sessions. The
 * session keeps the lock until each {@link Held} is closed.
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
     *     session then leaves the queue, unless another of its threads waits or holds the lock
     */
    public Held lock() {
        return acquire(/* deadlineNanos= */ null).orElseThrow();
    }

    /** Takes the lock if it is free. */
    public Optional<Held> tryLock() {
        return tryLock(Duration.ZERO);
    }

    /** Waits a limited time for the lock. Returns empty if the time has run out. */
    public Optional<Held> tryLock(Duration timeout) {
        return acquire(System.nanoTime() + timeout.toNanos());
    }

    private Optional<Held> acquire(@Nullable Long deadlineNanos) {
        return AcquireAttempt.acquire(session, name, /* leaderValue= */ null, deadlineNanos)
                .map(Held::new);
    }

    /** The held lock. It lasts until it is closed or the session is lost. */
    @SuppressWarnings("ClassCanBeStatic") // Adding static would change the released API.
    public final class Held implements AutoCloseable {
        private final AcquireAttempt attempt;

        private Held(AcquireAttempt attempt) {
            this.attempt = attempt;
        }

        /**
         * Whether this is not closed and the session is still alive, as far as this program knows.
         */
        public boolean isHeld() {
            return attempt.isHeld();
        }

        /**
         * A number that increases with every new holder. Other systems can use it to reject
         * requests from former holders.
         */
        public long fencingToken() {
            return attempt.place().createRevision();
        }

        /** A transaction condition that holds only while the lock is held. */
        public Cmp stillHeld() {
            return attempt.stillInQueue();
        }

        /** The key that represents this hold on the lock. */
        public Bytes key() {
            return attempt.key();
        }

        /** Gives up this hold on the lock, even if the thread is interrupted. */
        @Override
        public void close() {
            attempt.release();
        }
    }
}
