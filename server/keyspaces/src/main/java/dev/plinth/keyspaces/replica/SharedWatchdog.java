package dev.plinth.keyspaces.replica;

import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.clients.call.OtherStores;
import dev.plinth.server.replication.member.DiskStatus;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.text.GoDuration;
import dev.plinth.walio.WriteAheadLog;
import dev.plinth.walio.io.Clock;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Detects that the disk hangs, by watching the syncs of the logs of all stores of a member. The
 * stores share a disk, so an idle store can learn of a hang from the others' writes. A slow sync is
 * ignored if another sync began clearly later and has already ended. The disk then works, and one
 * store's trouble must not make the member unhealthy for the others. Any thread.
 */
final class SharedWatchdog implements OtherStores.Logs {
    /**
     * How long a result is reused. A status report calls {@link #stallReason} once for each
     * keyspace, and it would be too slow to look at all logs each time.
     */
    private static final long CACHE_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    private final Clock clock;
    private final long syncNanosMax;
    private final Map<WriteAheadLog, LocalMember> stores = new ConcurrentHashMap<>();
    private volatile @Nullable OpenedMember mainStore;

    // Guarded by this.
    private long cachedAtNanos;
    private long cachedStallNanos;
    private boolean cachedStopsWrites;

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

    /** Call this before any keyspace is watched. */
    void watchMainStore(OpenedMember store) {
        mainStore = store;
        watch(store);
    }

    /** Watches a keyspace's log, and adds its slow syncs to those of the main store. */
    void watchKeyspace(OpenedMember store) {
        OpenedMember main = mainStore;
        if (main != null) {
            store.consensus().slowSyncs().alsoCountIn(main.consensus().slowSyncs());
        }
        watch(store);
    }

    /** Watches a store's log until the store is closed. */
    private void watch(OpenedMember store) {
        WriteAheadLog log = store.wal();
        if (log != null) {
            stores.put(log, store.consensus().member());
            store.parts().onClose("watch of the log", () -> stores.remove(log));
        }
    }

    /**
     * Returns a message if the disk hangs, otherwise null. Tenants can read the message, so it does
     * not name the store.
     */
    @Override
    public synchronized @Nullable String stallReason() {
        refresh();
        return cachedStallNanos < syncNanosMax
                ? null
                : "this member's disk hangs: the sync of a log has been running for "
                        + GoDuration.format(cachedStallNanos);
    }

    @Override
    public synchronized boolean stopsWrites() {
        refresh();
        return cachedStopsWrites;
    }

    @Override
    public List<DiskStatus> stalled() {
        OpenedMember main = mainStore;
        LocalMember mainMember = main == null ? null : main.consensus().member();
        return stores.values().stream()
                .filter(store -> !store.equals(mainMember))
                .map(LocalMember::disk)
                .filter(DiskStatus::isStalled)
                .toList();
    }

    @Override
    public long hungReadNanos() {
        return stores.values().stream()
                .mapToLong(store -> store.disk().hungReadNanos())
                .max()
                .orElse(0);
    }

    private void refresh() {
        long now = clock.monotonicNanos();
        if (now - cachedAtNanos >= CACHE_NANOS) {
            cachedAtNanos = now;
            cachedStallNanos = longestStallNanos(_ -> true);
            cachedStopsWrites =
                    cachedStallNanos >= syncNanosMax
                            && longestStallNanos(store -> !store.disk().isHidden()) >= syncNanosMax;
        }
    }

    /** Returns how long the oldest running sync that still counts has taken; 0 if there is none. */
    private long longestStallNanos(Predicate<LocalMember> isIncluded) {
        // How long ago the newest finished sync of any log began.
        long newestFinishedAgeNanos =
                stores.keySet().stream()
                        .mapToLong(WriteAheadLog::lastCommitAgeNanos)
                        .min()
                        .orElse(Long.MAX_VALUE);
        // Ignore a running sync if the finished sync began at least half the limit after it. The
        // margin is needed because a disk that begins to hang may still complete a sync that came a
        // moment later.
        return stores.entrySet().stream()
                .filter(store -> isIncluded.test(store.getValue()))
                .mapToLong(store -> store.getKey().commitRunningNanos())
                .filter(runningNanos -> runningNanos - syncNanosMax / 2 < newestFinishedAgeNanos)
                .max()
                .orElse(0);
    }
}
