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
 * stores share a disk, so an idle store can learn of a hang from the others' writes. A slow sync is
 * ignored if another sync began clearly later and has already ended. The disk then works, and one
 * store's trouble must not make the member unhealthy for the others. Any thread.
 */
final class SharedWatchdog implements DiskWatchdog {
    /**
     * How long a result is reused. A status report calls {@link #stallReason} once for each
     * keyspace, and it would be too slow to look at all logs each time.
     */
    private static final long CACHE_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    private final Clock clock;
    private final long syncNanosMax;
    private final Set<WriteAheadLog> logs = ConcurrentHashMap.newKeySet();

    // Guarded by this.
    private long cachedAtNanos;
    private long cachedStallNanos;

    /**
     * Creates a watchdog that watches no log yet.
     *
     * @param syncNanosMax how long a sync may take
     */
    SharedWatchdog(Clock clock, long syncNanosMax) {
        this.clock = clock;
        this.syncNanosMax = syncNanosMax;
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
    public synchronized @Nullable String stallReason() {
        long now = clock.monotonicNanos();
        if (now - cachedAtNanos >= CACHE_NANOS) {
            cachedAtNanos = now;
            cachedStallNanos = longestStallNanos();
        }
        return cachedStallNanos < syncNanosMax
                ? null
                : "this member's disk hangs: the sync of a log has been running for "
                        + GoDuration.format(cachedStallNanos);
    }

    /** Returns how long the oldest running sync that still counts has taken; 0 if there is none. */
    private long longestStallNanos() {
        // How long ago the newest finished sync of any log began.
        long newestFinishedAgeNanos =
                logs.stream()
                        .mapToLong(WriteAheadLog::lastCommitAgeNanos)
                        .min()
                        .orElse(Long.MAX_VALUE);
        // Ignore a running sync if the finished sync began at least half the limit after it. The
        // margin is needed because a disk that begins to hang may still complete a sync that came a
        // moment later.
        return logs.stream()
                .mapToLong(WriteAheadLog::commitRunningNanos)
                .filter(runningNanos -> runningNanos - syncNanosMax / 2 < newestFinishedAgeNanos)
                .max()
                .orElse(0);
    }
}
