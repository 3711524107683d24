package dev.plinth.client.recipes;

import dev.plinth.client.Bytes;
import dev.plinth.server.locks.ContenderQueue.Place;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Counts the users of a session's key in each lock or election. A session has a single key in each
 * queue, which all its waiting and holding threads share. So only the last user may delete the key.
 * Each user is a {@link SessionQueue}. Thread-safe.
 */
final class QueueKeyRefCounts {
    /** The state that the users of one key share. Its monitor guards the fields. */
    static final class Shared {
        /** Held while the last user deletes the key. */
        private final Lock leaving = new ReentrantLock();

        private int users;

        /**
         * The key and its create revision. If the key was created several times, this is the newest
         * one that a user has seen.
         */
        @Nullable Place place;

        /**
         * The value that a user has tried to write to the key, if the outcome of that write is
         * unknown; otherwise null. The key may then exist although no user knows its {@link
         * #place}.
         */
        @Nullable Bytes uncertainValue;

        /** The one user that holds the leadership, however many campaigns the session has won. */
        @Nullable SessionQueue leadership;

        /** Changes the number of users, and returns the new number. A change of 0 only reads it. */
        private synchronized int addUsers(int change) {
            users += change;
            return users;
        }
    }

    private final Map<Bytes, Shared> byName = new ConcurrentHashMap<>();

    /** Adds a user. If the key is being deleted, this waits, so that the user creates a new one. */
    Shared join(Bytes name) {
        Shared shared =
                byName.compute(
                        name,
                        (_, present) -> {
                            Shared used = present == null ? new Shared() : present;
                            int _ = used.addUsers(1);
                            return used;
                        });
        // The lock is only taken to wait for a deletion in progress.
        shared.leaving.lock();
        try {
            return shared;
        } finally {
            shared.leaving.unlock();
        }
    }

    /** Removes a user. If it is the last one, runs {@code deleteKey} first. */
    void quit(Bytes name, Shared shared, Runnable deleteKey) {
        shared.leaving.lock();
        try {
            if (shared.addUsers(0) == 1) {
                deleteKey.run();
            }
        } finally {
            byName.compute(name, (_, _) -> shared.addUsers(-1) == 0 ? null : shared);
            shared.leaving.unlock();
        }
    }
}
