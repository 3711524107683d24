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

        /** The key with the newest create revision that a user has seen. */
        @Nullable Place place;

        /**
         * The value of a request to enter the queue whose outcome is unknown, so that the key may
         * exist although no user knows it; null if there is no such request.
         */
        @Nullable Bytes uncertainValue;

        /** The one user that holds the leadership, however many campaigns the session has won. */
        @Nullable SessionQueue leadership;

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
        shared.leaving.lock();
        try {
            return shared;
        } finally {
            shared.leaving.unlock();
        }
    }

    /** Removes a user. Runs {@code leave} first if it is the last one. */
    void quit(Bytes name, Shared shared, Runnable leave) {
        shared.leaving.lock();
        try {
            if (shared.addUsers(0) == 1) {
                leave.run();
            }
        } finally {
            byName.compute(name, (_, _) -> shared.addUsers(-1) == 0 ? null : shared);
            shared.leaving.unlock();
        }
    }
}
