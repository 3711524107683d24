package dev.plinth.keyspaces.memory;

import dev.plinth.server.boot.engine.Surroundings;
import dev.plinth.server.shared.memory.DiskShare;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Charges each replica for all of its files, and keeps those that no quota counts out of the {@link
 * DiskReserve}: its log, a leader's snapshot, and the puts that other members have accepted. Any
 * thread.
 */
final class SharedDisk {
    /** Room for a few of the largest entries. */
    static final long LOG_BYTES_MIN = 8 << 20;

    /** What a replica may take of the reserve, so that small keyspaces can still catch up. */
    static final long SLACK_BYTES = 8 << 20;

    /** A log takes at most this part of the spare room, which shrinks as other logs grow. */
    private static final int SPARE_PARTS = 4;

    private static final long MEASURE_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final Disk disk;
    private final Clock clock;
    private final DiskReserve data;

    /** Null without {@code --wal-dir}. */
    private final @Nullable DiskReserve logs;

    /** The keyspaces whose replicas have stopped for lack of room. */
    private final Set<Long> stopped = ConcurrentHashMap.newKeySet();

    SharedDisk(Surroundings main) {
        disk = main.disk();
        clock = main.clock();
        data = new DiskReserve(disk, main.dir().root(), clock, main.log());
        logs =
                main.config().identity().walDir() == null
                        ? null
                        : new DiskReserve(disk, main.dir().wal(), clock, main.log());
    }

    Share join(long clusterId, DataDir dir, LongSupplier databaseBytes) {
        return new Share(clusterId, dir, databaseBytes);
    }

    /** Whether a replica that has stopped for lack of room would only take more of it. */
    boolean keepsStopped(long clusterId) {
        if (stopped.contains(clusterId) && !data.isExhausted()) {
            stopped.remove(clusterId);
        }
        return stopped.contains(clusterId);
    }

    /** The share of one replica, until it is closed. */
    final class Share implements DiskShare, AutoCloseable {
        private final long clusterId;
        private final DataDir dir;
        private final LongSupplier dataBytes;
        private final LongSupplier logBytes;

        /** The data directory without the database, whose size is always known. */
        private volatile long otherBytes;

        private volatile long separateLogBytes;
        private volatile long measuredNanos;
        private volatile long refusedIndex;

        /** What had been put when the disk was last seen with room. */
        private long allowedPutBytes;

        private Share(long clusterId, DataDir dir, LongSupplier databaseBytes) {
            this.clusterId = clusterId;
            this.dir = dir;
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
            if (data.spareBytes() >= 0 && (logs == null || logs.spareBytes() >= 0)) {
                return true;
            }
            if (clock.monotonicNanos() - measuredNanos >= MEASURE_NANOS) {
                measure();
            }
            return data.mayGrow(dataBytes) && (logs == null || logs.mayGrow(logBytes));
        }

        @Override
        public long logBytesMax(long quotaBytes) {
            long bytes = (logs == null ? data : logs).spareBytes() / SPARE_PARTS;
            return Math.max(
                    LOG_BYTES_MIN, quotaBytes < 0 ? bytes : Math.min(bytes, quotaBytes / 2));
        }

        @Override
        public boolean mayReceive(long snapshotIndex, long bytes) {
            boolean hasRoom = bytes < SLACK_BYTES || data.spareBytes() >= 0;
            if (!hasRoom) {
                refusedIndex = snapshotIndex;
            }
            return hasRoom;
        }

        @Override
        public boolean lacksSnapshot(long appliedIndex) {
            return appliedIndex < refusedIndex;
        }

        @Override
        public boolean mustStop(long putBytes, boolean isDispensable) {
            if (!data.isExhausted()) {
                allowedPutBytes = putBytes;
            }
            boolean mustStop = isDispensable && putBytes - allowedPutBytes > SLACK_BYTES;
            if (mustStop) {
                stopped.add(clusterId);
            }
            return mustStop;
        }

        @Override
        public void measure() {
            measuredNanos = clock.monotonicNanos();
            otherBytes =
                    Math.max(
                            0,
                            FolderSize.of(disk, dir.root()) - FolderSize.of(disk, dir.database()));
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
