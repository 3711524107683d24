package dev.plinth.keyspaces.memory;

import dev.plinth.server.observability.ByteSizes;
import dev.plinth.server.observability.Log;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.FileSystemStatus;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;

/**
 * Keeps keyspaces from using the last free space of a disk, because their quotas may add up to more
 * than the disk has. A full disk would stop every store, also the main one.
 *
 * <p>The reserve is a tenth of the disk, and at most 2 GiB. Once the free space falls below the
 * reserve, only keyspaces that are smaller than the average may grow. Once half of the reserve is
 * gone, no keyspace may grow. Deletes, compactions and defragmentations go on, and the refusals end
 * when there is room again.
 *
 * <p>Any thread may use it. It reads the disk's free space when it is asked, at most ten times a
 * second.
 */
public final class DiskReserve {
    static final long REFRESH_INTERVAL_NANOS = 100_000_000;

    /** The reserve is the disk's size divided by this. */
    private static final int RESERVE_DIVISOR = 10;

    private static final long RESERVE_BYTES_MAX = 2L << 30;
    private static final long ANY_SIZE = Long.MAX_VALUE;

    private final Disk disk;
    private final Path directory;
    private final Clock clock;
    private final Log log;
    private final Set<LongSupplier> keyspaceSizes = ConcurrentHashMap.newKeySet();
    private final ReentrantLock refreshLock = new ReentrantLock();
    private volatile long nextRefreshNanos;

    /** The free space beyond the reserve; negative if part of the reserve is used. */
    private volatile long spareBytes = Long.MAX_VALUE;

    private volatile boolean isMostlyUsed;
    private volatile boolean isCritical;

    /** Only keyspaces with fewer bytes than this may grow. */
    private volatile long sizeLimit = ANY_SIZE;

    DiskReserve(Disk disk, Path directory, Clock clock, Log log) {
        this.disk = disk;
        this.directory = directory;
        this.clock = clock;
        this.log = log;
        this.nextRefreshNanos = clock.monotonicNanos();
    }

    /** Adds a keyspace, given as a function that returns the size of its files on this disk. */
    void add(LongSupplier sizeBytes) {
        keyspaceSizes.add(sizeBytes);
    }

    void remove(LongSupplier sizeBytes) {
        keyspaceSizes.remove(sizeBytes);
    }

    /** How much of a file system the keyspaces leave free. */
    public static long reserveBytes(FileSystemStatus status) {
        return Math.min(status.totalBytes() / RESERVE_DIVISOR, RESERVE_BYTES_MAX);
    }

    boolean mayGrow(LongSupplier sizeBytes) {
        refreshIfDue();
        long limit = sizeLimit;
        return limit == ANY_SIZE || sizeBytes.getAsLong() < limit;
    }

    /** The free space beyond the reserve; negative if part of the reserve is used. */
    long spareBytes() {
        refreshIfDue();
        return spareBytes;
    }

    /**
     * Whether three quarters of the reserve are gone. A replica that keeps growing may then be
     * stopped.
     */
    boolean isMostlyUsed() {
        refreshIfDue();
        return isMostlyUsed;
    }

    /** Whether less than a sixteenth of the reserve is left. */
    boolean isCritical() {
        refreshIfDue();
        return isCritical;
    }

    private void refreshIfDue() {
        long now = clock.monotonicNanos();
        if (now - nextRefreshNanos >= 0 && refreshLock.tryLock()) {
            try {
                nextRefreshNanos = now + REFRESH_INTERVAL_NANOS;
                refresh();
            } finally {
                refreshLock.unlock();
            }
        }
    }

    private void refresh() {
        FileSystemStatus status;
        try {
            status = disk.fileSystem(directory);
        } catch (IOException _) {
            return; // If the disk has failed, the writes to it will report that.
        }
        long reserve = reserveBytes(status);
        long free = status.availableBytes();
        spareBytes = free - reserve;
        isMostlyUsed = free < reserve / 4;
        isCritical = free < reserve / 16;
        long before = sizeLimit;
        sizeLimit = free >= reserve ? ANY_SIZE : free >= reserve / 2 ? meanBytes() : 0;
        if (before == ANY_SIZE && sizeLimit != ANY_SIZE) {
            log.warn(
                    "the disk is nearly full; refusing the puts of large keyspaces, and soon of all",
                    "path",
                    directory.toString(),
                    "free",
                    ByteSizes.text(free),
                    "reserve",
                    ByteSizes.text(reserve),
                    "remedy",
                    "enlarge the disk, or compact and defragment the databases on it");
        } else if (before != ANY_SIZE && sizeLimit == ANY_SIZE) {
            log.info("the disk has room for the keyspaces again", "free", ByteSizes.text(free));
        }
    }

    private long meanBytes() {
        return (long) keyspaceSizes.stream().mapToLong(LongSupplier::getAsLong).average().orElse(0);
    }
}
