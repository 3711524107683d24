package dev.plinth.keyspaces.memory;

import dev.plinth.server.memory.DiskQuota;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import java.nio.file.Path;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Divides the disk between the replicas of a member, counting all files of each replica.
 * Thread-safe.
 *
 * <p>The {@link DiskReserve} is disk space that should stay free, and the <em>spare room</em> is
 * the free space beyond it. No quota limits a replica's log, a leader's snapshot, or the puts that
 * other members have accepted. This class keeps them from using up the reserve.
 */
final class SharedDisk {
    /** Room for a few of the largest entries. */
    static final long LOG_BYTES_MIN = 8 << 20;

    /** What a replica may take of the reserve, so that small keyspaces can still catch up. */
    static final long SLACK_BYTES = 8 << 20;

    /**
     * A log takes at most the spare room divided by this. The spare room shrinks as other logs
     * grow.
     */
    private static final int LOG_SPARE_DIVISOR = 4;

    /** A snapshot that did not fit gets another try after this, since it may have shrunk. */
    static final long RETRY_NANOS = TimeUnit.MINUTES.toNanos(1);

    static final long MEASURE_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final Disk disk;
    private final long logBytesMin;
    private final Clock clock;
    private final DiskReserve dataReserve;

    /** Null without {@code --wal-dir}. */
    private final @Nullable DiskReserve logReserve;

    /** The keyspaces whose replicas have stopped for lack of room. */
    private final Set<Long> stoppedClusterIds = ConcurrentHashMap.newKeySet();

    /**
     * @param walDir null if the logs are in the data directory
     * @param logBytesMin what each log may take, however small its quota or the free space is
     */
    SharedDisk(
            Disk disk,
            Path dataDir,
            @Nullable Path walDir,
            long logBytesMin,
            Clock clock,
            Log log) {
        this.disk = disk;
        this.logBytesMin = logBytesMin;
        this.clock = clock;
        dataReserve = new DiskReserve(disk, dataDir, clock, log);
        logReserve = walDir == null ? null : new DiskReserve(disk, walDir, clock, log);
    }

    Quota addReplica(long clusterId, DataDir dir, LongSupplier databaseBytes) {
        return new Quota(clusterId, dir, databaseBytes);
    }

    /** Whether a replica has stopped for lack of disk space, and that space is still lacking. */
    boolean mustStayStopped(long clusterId) {
        if (stoppedClusterIds.contains(clusterId) && !dataReserve.isMostlyUsed()) {
            stoppedClusterIds.remove(clusterId);
        }
        return stoppedClusterIds.contains(clusterId);
    }

    /** A leader's snapshot whose transfer was aborted, because it began to use the reserve. */
    private record RefusedSnapshot(long index, long receivedBytes, long refusedAtNanos) {}

    /** The share of one replica, until it is closed. */
    final class Quota implements DiskQuota, AutoCloseable {
        private final long clusterId;
        private final DataDir dir;
        private final LongSupplier databaseBytes;
        private final LongSupplier dataBytes;
        private final LongSupplier logBytes;

        /**
         * The size of the replica's data directory, minus {@link #databaseBytes}, which needs no
         * measuring.
         */
        private volatile long otherBytes;

        /** The size of the log if it is outside the replica's data directory; otherwise 0. */
        private volatile long separateLogBytes;

        private volatile long measuredAtNanos;
        private volatile @Nullable RefusedSnapshot refused;

        /**
         * The smallest size of the database since the disk last had room. Growth is measured from
         * it.
         */
        private long baselineBytes;

        private Quota(long clusterId, DataDir dir, LongSupplier databaseBytes) {
            this.clusterId = clusterId;
            this.dir = dir;
            this.databaseBytes = databaseBytes;
            this.baselineBytes = databaseBytes.getAsLong();
            this.dataBytes = () -> databaseBytes.getAsLong() + otherBytes;
            this.logBytes = () -> separateLogBytes;
            this.measuredAtNanos = clock.monotonicNanos();
            dataReserve.add(dataBytes);
            if (logReserve != null) {
                logReserve.add(logBytes);
            }
        }

        @Override
        public boolean mayGrow() {
            return dataReserve.mayGrow(dataBytes)
                    && (logReserve == null || logReserve.mayGrow(logBytes));
        }

        @Override
        public long logBytesMax(long quotaBytes) {
            long bytes =
                    (logReserve == null ? dataReserve : logReserve).spareBytes()
                            / LOG_SPARE_DIVISOR;
            return Math.max(logBytesMin, quotaBytes < 0 ? bytes : Math.min(bytes, quotaBytes / 2));
        }

        @Override
        public boolean mayReceiveSnapshot(long snapshotIndex, long receivedBytes) {
            long now = clock.monotonicNanos();
            RefusedSnapshot last = refused;
            // Refuse a retry at its start if it still cannot fit. The leader retries at once, and
            // each attempt would fill the disk up to the reserve, which makes the other keyspaces
            // refuse puts.
            if (receivedBytes == 0
                    && last != null
                    && now - last.refusedAtNanos() < RETRY_NANOS
                    && dataReserve.spareBytes() < last.receivedBytes()) {
                return false;
            }
            boolean hasRoom = receivedBytes < SLACK_BYTES || dataReserve.spareBytes() >= 0;
            if (!hasRoom) {
                refused = new RefusedSnapshot(snapshotIndex, receivedBytes, now);
            }
            return hasRoom;
        }

        @Override
        public boolean isBehindRefusedSnapshot(long appliedIndex) {
            RefusedSnapshot last = refused;
            return last != null && appliedIndex < last.index();
        }

        @Override
        public boolean mustStop() {
            // While space is short, the replicas' sizes decide which may grow, so they must be
            // current. They are measured here, so that puts and probes need not wait for the disk.
            boolean isShort =
                    dataReserve.spareBytes() < 0
                            || (logReserve != null && logReserve.spareBytes() < 0);
            if (isShort && clock.monotonicNanos() - measuredAtNanos >= MEASURE_INTERVAL_NANOS) {
                measure();
            }
            // Puts that reuse free pages take no room, so only growth counts.
            long bytes = databaseBytes.getAsLong();
            baselineBytes = dataReserve.isMostlyUsed() ? Math.min(baselineBytes, bytes) : bytes;
            return bytes - baselineBytes > SLACK_BYTES;
        }

        @Override
        public boolean isCritical() {
            return dataReserve.isCritical();
        }

        @Override
        public void keepStopped() {
            stoppedClusterIds.add(clusterId);
        }

        @Override
        public void measure() {
            measuredAtNanos = clock.monotonicNanos();
            // The database file can be larger than its pages, because it grows in advance and keeps
            // that size after a crash. The excess counts in otherBytes.
            long pageBytes =
                    Math.min(FolderSize.of(disk, dir.database()), databaseBytes.getAsLong());
            otherBytes = Math.max(0, FolderSize.of(disk, dir.root()) - pageBytes);
            separateLogBytes =
                    dir.wal().startsWith(dir.root()) ? 0 : FolderSize.of(disk, dir.wal());
        }

        @Override
        public long usedBytes() {
            return dataBytes.getAsLong() + separateLogBytes;
        }

        @Override
        public void close() {
            dataReserve.remove(dataBytes);
            if (logReserve != null) {
                logReserve.remove(logBytes);
            }
        }
    }
}
