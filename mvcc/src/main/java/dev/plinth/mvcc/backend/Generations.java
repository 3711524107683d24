package dev.plinth.mvcc.backend;

import dev.plinth.mvcc.reclaim.Epochs;
import dev.plinth.pagestore.Database;
import java.util.ArrayDeque;
import java.util.concurrent.TimeUnit;

/**
 * Keeps the states of the database file that readers use. Each is a {@link Generation}, a shared
 * read transaction. New readers get the newest one, and older ones are closed once {@link Epochs}
 * says that no one reads them. All changes need the backend's flush lock; any thread may call
 * {@link #newest}.
 */
final class Generations {
    private static final long CLOSE_WAIT_SECONDS = 10;

    /**
     * A generation that new readers no longer get.
     *
     * @param epoch readers that have pinned this epoch or a later one cannot be using it
     */
    private record RetiredGeneration(Generation generation, long epoch) {}

    private final Epochs epochs;
    private final ArrayDeque<RetiredGeneration> retired = new ArrayDeque<>();
    private volatile Generation newest;

    Generations(Epochs epochs, Generation first) {
        this.epochs = epochs;
        this.newest = first;
    }

    Generation newest() {
        return newest;
    }

    /** Makes the current state of the database available to new readers. */
    void publish(Database database) {
        Generation old = newest;
        newest = new Generation(database.beginRead());
        retired.add(new RetiredGeneration(old, epochs.advance()));
        closeUnused();
    }

    /** Closes generations that no one reads any more. */
    void closeUnused() {
        if (retired.isEmpty()) {
            return;
        }
        long oldestPinnedEpoch = epochs.minimumPinned();
        while (!retired.isEmpty() && retired.peekFirst().epoch() <= oldestPinnedEpoch) {
            retired.removeFirst().generation().close();
        }
    }

    /** Waits for the last reader, then closes all generations. */
    void close() {
        awaitReaders();
        newest.close();
        for (RetiredGeneration old : retired) {
            old.generation().close();
        }
        retired.clear();
    }

    private void awaitReaders() {
        if (!epochs.awaitUnpinned(CLOSE_WAIT_SECONDS, TimeUnit.SECONDS)) {
            throw new IllegalStateException("a view of the store is still open");
        }
    }
}
