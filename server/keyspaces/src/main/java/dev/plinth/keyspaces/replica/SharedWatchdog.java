package dev.plinth.keyspaces.replica;

import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.clients.status.DiskWatchdog;
import dev.plinth.text.GoDuration;
import dev.plinth.walio.WriteAheadLog;
import dev.plinth.walio.io.Clock;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Detects that the disk hangs, by watching the syncs of the logs of all stores of a member. The
 * stores share a disk, and an idle store has no write of its own that would show that the disk
 * hangs. A slow sync no longer counts once a sync that began clearly later has ended: the trouble
 * is then that of one store, and must not make the member unhealthy for the others. Any thread.
 */
final class SharedWatchdog implements DiskWatchdog {
    /**
     * How long a result is reused. A status report calls {@link #complaint} once for each keyspace,
     * and it would be too slow to look at all logs each time.
     */
    private static final long CACHE_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    private final Clock clock;
    private final long limitNanos;
    private final Set<WriteAheadLog> logs = ConcurrentHashMap.newKeySet();

    // Guarded by this.
    private long cachedAtNanos;
    private long cachedStallNanos;

    /**
     * Creates a watchdog that watches no log yet.
     *
     * @param limitNanos how long a sync may take
     */
    SharedWatchdog(Clock clock, long limitNanos) {
        this.clock = clock;
        this.limitNanos = limitNanos;
        this.cachedAtNanos = clock.monotonicNanos() - CACHE_NANOS;
    }

    /** Watches a store's log until the store is closed. */
    void watch(OpenedMember store) {
        WriteAheadLog log = store.wal();
        if (log != null) {
            logs.add(log);
            store.parts().onClose("watch of the log", () -> logs.remove(log));
        }
    }

    /**
     * Returns a message if the disk hangs, otherwise null. Tenants can read the message, so it does
     * not name the store.
     */
    @Override
    public synchronized @Nullable String complaint() {
        long now = clock.monotonicNanos();
        if (now - cachedAtNanos >= CACHE_NANOS) {
            cachedAtNanos = now;
            cachedStallNanos = longestStallNanos();
        }
        return cachedStallNanos < limitNanos
                ? null
                : "this member's disk hangs: the sync of a log has been running for "
                        + GoDuration.format(cachedStallNanos);
    }

    /** Returns how long the oldest running sync that still counts has taken; 0 if there is none. */
    private long longestStallNanos() {
        // Of the syncs that have ended in any log, take the one that began last, and how long ago
        // it began.
        long lastEndedAgeNanos =
                logs.stream()
                        .mapToLong(WriteAheadLog::lastCommitAgeNanos)
                        .min()
                        .orElse(Long.MAX_VALUE);
        // Ignore a running sync if that ended one began at least half the limit later. The margin
        // is needed because a disk that begins to hang may still complete a sync that came a moment
        // later.
        return logs.stream()
                .mapToLong(WriteAheadLog::commitRunningNanos)
                .filter(runningNanos -> runningNanos - limitNanos / 2 < lastEndedAgeNanos)
                .max()
                .orElse(0);
    }
}
