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
 * Each user is an {@link AcquireAttempt}. Thread-safe.
 */
final class QueueKeyRefCounts {
    /** The state that the users of one key share. Its monitor guards the fields. */
    static final class SharedKey {
        /** Held while the last user deletes the key. */
        private final Lock deletionLock = new ReentrantLock();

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

        /**
         * The user that holds the leadership. There is at most one, even if several campaigns of
         * the session have won.
         */
        @Nullable AcquireAttempt leadership;

        /** Changes the number of users, and returns the new number. A change of 0 only reads it. */
        private synchronized int addUsers(int change) {
            users += change;
            return users;
        }
    }

    private final Map<Bytes, SharedKey> byName = new ConcurrentHashMap<>();

    /** Adds a user. If the key is being deleted, this waits, so that the user creates a new one. */
    SharedKey addUser(Bytes name) {
        SharedKey shared =
                byName.compute(
                        name,
                        (_, present) -> {
                            SharedKey used = present == null ? new SharedKey() : present;
                            int _ = used.addUsers(1);
                            return used;
                        });
        // The lock is only taken to wait for a deletion in progress.
        shared.deletionLock.lock();
        try {
            return shared;
        } finally {
            shared.deletionLock.unlock();
        }
    }

    /** Removes a user. If it is the last one, runs {@code deleteKey} first. */
    void removeUser(Bytes name, SharedKey shared, Runnable deleteKey) {
        shared.deletionLock.lock();
        try {
            if (shared.addUsers(0) == 1) {
                deleteKey.run();
            }
        } finally {
            byName.compute(name, (_, _) -> shared.addUsers(-1) == 0 ? null : shared);
            shared.deletionLock.unlock();
        }
    }
}
