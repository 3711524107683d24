package dev.plinth.server.backup;

import dev.plinth.server.config.BackupConfig;
import java.util.concurrent.TimeUnit;

/**
 * The settings of a backup: its intervals, its retention and the size of its objects.
 *
 * @param intervalNanos how long a change waits for others before it is uploaded
 * @param copyIntervalMillis time between two full copies
 * @param retentionMillis how far back a restore must be able to go
 * @param retainedCopies how many full copies stay, however old they are
 * @param objectBytes the size of one object in the target, before its compression
 */
public record BackupSchedule(
        long intervalNanos,
        long copyIntervalMillis,
        long retentionMillis,
        long retainedCopies,
        int objectBytes,
        Pace pace) {
    /**
     * The size of an object: large enough that the delay of a request hardly counts, and small
     * enough for the heap.
     */
    public static final int OBJECT_BYTES = 4 << 20;

    /**
     * The size of an object of a keyspace. It is smaller, because many keyspaces upload at the same
     * time.
     */
    private static final int KEYSPACE_OBJECT_BYTES = 1 << 20;

    static BackupSchedule of(BackupConfig config, Pace pace) {
        return new BackupSchedule(
                config.intervalNanos(),
                TimeUnit.NANOSECONDS.toMillis(config.copyIntervalNanos()),
                TimeUnit.NANOSECONDS.toMillis(config.retentionNanos()),
                config.retentionCount(),
                pace.isForKeyspace() ? KEYSPACE_OBJECT_BYTES : OBJECT_BYTES,
                pace);
    }

    /**
     * The intervals of the leader's work that no flag sets. They depend on the kind of target.
     *
     * @param heartbeatNanos the longest time without an upload. Other waits are multiples of it
     * @param checkIntervalNanos the time between two checks of the target
     * @param checksEachUpload whether the leader checks after each upload that the target still has
     *     the label, the object that describes the current folder. That detects an unmounted volume
     * @param deltasPerMerge how many small objects with changes are merged into one
     * @param idleCheckIntervalNanos the time between two checks while nothing changes; 0 for the
     *     main store, which keeps sending heartbeats and checking while it is idle
     * @param settleNanos how long a new segment must exist before the earlier ones may expire. If
     *     the cluster is a clone, the original notices the segment meanwhile, and shows that it
     *     runs
     */
    public record Pace(
            long heartbeatNanos,
            long checkIntervalNanos,
            boolean checksEachUpload,
            int deltasPerMerge,
            long idleCheckIntervalNanos,
            long settleNanos) {
        private static final long MINUTE = TimeUnit.MINUTES.toNanos(1);

        /**
         * The pace for a directory. It checks often, because requests are free, and an unmounted
         * volume takes uploads without an error.
         */
        public static final Pace DIRECTORY =
                new Pace(
                        MINUTE,
                        MINUTE / 6,
                        /* checksEachUpload= */ true,
                        /* deltasPerMerge= */ 300);

        /** The pace for an S3 bucket, where each request costs money. */
        public static final Pace BUCKET =
                new Pace(MINUTE, MINUTE, /* checksEachUpload= */ false, /* deltasPerMerge= */ 300);

        /** Creates a pace for the main store. */
        public Pace(
                long heartbeatNanos,
                long checkIntervalNanos,
                boolean checksEachUpload,
                int deltasPerMerge) {
            this(
                    heartbeatNanos,
                    checkIntervalNanos,
                    checksEachUpload,
                    deltasPerMerge,
                    /* idleCheckIntervalNanos= */ 0,
                    3 * checkIntervalNanos);
        }

        /**
         * Derives the pace for a keyspace. It sends no heartbeats, and checks once per heartbeat
         * interval, or every 360 intervals while it is idle.
         */
        Pace forKeyspace() {
            return new Pace(
                    heartbeatNanos,
                    heartbeatNanos,
                    checksEachUpload,
                    deltasPerMerge,
                    360 * heartbeatNanos,
                    settleNanos);
        }

        /**
         * Whether this is a keyspace's pace, at which an idle backup sends no heartbeats and seldom
         * checks.
         */
        boolean isForKeyspace() {
            return idleCheckIntervalNanos > 0;
        }

        /** The length of this many heartbeat intervals, in milliseconds. */
        long heartbeatsToMillis(int count) {
            return TimeUnit.NANOSECONDS.toMillis(count * heartbeatNanos);
        }
    }
}
