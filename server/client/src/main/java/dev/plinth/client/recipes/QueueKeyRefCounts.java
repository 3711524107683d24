package dev.plinth.client.recipes;

import dev.plinth.client.Bytes;
import dev.plinth.server.locks.ContenderQueue.Place;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Counts who uses the places of one session. A session has a single key in each queue, which all
 * its waiting and holding threads share. So only the last of them may delete it. Thread-safe.
 */
final class QueueKeyRefCounts {
    /** What the users of one place know together. Its monitor guards the fields. */
    static final class Shared {
        /** Held while the last user deletes the key. */
        private final Lock leaving = new ReentrantLock();

        private int users;

        /** The newest place that a user has seen. */
        @Nullable Place place;

        /** The value of a request that may have created a key without a user learning it. */
        @Nullable Bytes uncertainValue;

        /** The user that stands for all campaigns that the session has won. */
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
