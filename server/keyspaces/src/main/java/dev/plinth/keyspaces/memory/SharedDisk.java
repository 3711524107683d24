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
 * Divides the disk between the replicas of a member. It counts all files of each replica. It also
 * keeps the data that no quota limits from using up the {@link DiskReserve}: a replica's log, a
 * leader's snapshot, and the puts that other members have accepted. Any thread.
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
    private static final int SPARE_PARTS = 4;

    /** A snapshot that did not fit gets another try after this, since it may have shrunk. */
    static final long RETRY_NANOS = TimeUnit.MINUTES.toNanos(1);

    static final long MEASURE_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final Disk disk;
    private final long logBytesMin;
    private final Clock clock;
    private final DiskReserve data;

    /** Null without {@code --wal-dir}. */
    private final @Nullable DiskReserve logs;

    /** The keyspaces whose replicas have stopped for lack of room. */
    private final Set<Long> stopped = ConcurrentHashMap.newKeySet();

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
        data = new DiskReserve(disk, dataDir, clock, log);
        logs = walDir == null ? null : new DiskReserve(disk, walDir, clock, log);
    }

    Quota join(long clusterId, DataDir dir, LongSupplier databaseBytes) {
        return new Quota(clusterId, dir, databaseBytes);
    }

    /** Whether a replica that has stopped for lack of room would only take more of it. */
    boolean keepsStopped(long clusterId) {
        if (stopped.contains(clusterId) && !data.isExhausted()) {
            stopped.remove(clusterId);
        }
        return stopped.contains(clusterId);
    }

    /** A leader's snapshot of which so many bytes had arrived when it touched the reserve. */
    private record Refusal(long index, long bytes, long nanos) {}

    /** The share of one replica, until it is closed. */
    final class Quota implements DiskQuota, AutoCloseable {
        private final long clusterId;
        private final DataDir dir;
        private final LongSupplier databaseBytes;
        private final LongSupplier dataBytes;
        private final LongSupplier logBytes;

        /** The data directory without the pages of the database, whose size is always known. */
        private volatile long otherBytes;

        private volatile long separateLogBytes;
        private volatile long measuredNanos;
        private volatile @Nullable Refusal refused;

        /** The least size of the database since the disk was last seen with room. */
        private long allowedBytes;

        private Quota(long clusterId, DataDir dir, LongSupplier databaseBytes) {
            this.clusterId = clusterId;
            this.dir = dir;
            this.databaseBytes = databaseBytes;
            this.allowedBytes = databaseBytes.getAsLong();
            this.dataBytes = () -> databaseBytes.getAsLong() + otherBytes;
            this.logBytes = () -> separateLogBytes;
            this.measuredNanos = clock.monotonicNanos();
            data.add(dataBytes);
            if (logs != null) {
                logs.add(logBytes);
            }
        }

        @Override
        public boolean mayGrow() {
            return data.mayGrow(dataBytes) && (logs == null || logs.mayGrow(logBytes));
        }

        @Override
        public long logBytesMax(long quotaBytes) {
            long bytes = (logs == null ? data : logs).spareBytes() / SPARE_PARTS;
            return Math.max(logBytesMin, quotaBytes < 0 ? bytes : Math.min(bytes, quotaBytes / 2));
        }

        @Override
        public boolean mayReceive(long snapshotIndex, long bytes) {
            long now = clock.monotonicNanos();
            Refusal last = refused;
            // The leader tries again at once. Each try would write the disk full up to the
            // reserve, where the other keyspaces refuse puts.
            if (bytes == 0
                    && last != null
                    && now - last.nanos() < RETRY_NANOS
                    && data.spareBytes() < last.bytes()) {
                return false;
            }
            boolean hasRoom = bytes < SLACK_BYTES || data.spareBytes() >= 0;
            if (!hasRoom) {
                refused = new Refusal(snapshotIndex, bytes, now);
            }
            return hasRoom;
        }

        @Override
        public boolean lacksSnapshot(long appliedIndex) {
            Refusal last = refused;
            return last != null && appliedIndex < last.index();
        }

        @Override
        public boolean mustStop() {
            // The sizes now decide who may grow. Puts and probes must not wait for the files.
            boolean isShort = data.spareBytes() < 0 || (logs != null && logs.spareBytes() < 0);
            if (isShort && clock.monotonicNanos() - measuredNanos >= MEASURE_NANOS) {
                measure();
            }
            // Puts that reuse free pages take no room, so only growth counts.
            long bytes = databaseBytes.getAsLong();
            allowedBytes = data.isExhausted() ? Math.min(allowedBytes, bytes) : bytes;
            return bytes - allowedBytes > SLACK_BYTES;
        }

        @Override
        public boolean isCritical() {
            return data.isCritical();
        }

        @Override
        public void keepStopped() {
            stopped.add(clusterId);
        }

        @Override
        public void measure() {
            measuredNanos = clock.monotonicNanos();
            // The file grows ahead of its pages, and keeps what it has grown before a crash.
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
            data.remove(dataBytes);
            if (logs != null) {
                logs.remove(logBytes);
            }
        }
    }
}
