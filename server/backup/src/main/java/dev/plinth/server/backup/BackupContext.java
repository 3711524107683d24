package dev.plinth.server.backup;

import dev.plinth.server.observability.Log;
import dev.plinth.walio.io.Clock;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * What the parts of a backup share.
 *
 * @param shared what the backups of all keyspaces share; null for the main store
 */
record BackupContext(
        BackupLeadership member,
        Journal journal,
        BackupSchedule schedule,
        Clock clock,
        RandomGenerator random,
        BackupProgress progress,
        BackupMetrics metrics,
        Log log,
        Backup.@Nullable Shared shared) {
    BackupSchedule.Pace pace() {
        return schedule.pace();
    }

    /** How much of a time is left since a reading of the monotonic clock. */
    long nanosLeft(long nanos, long sinceNanos) {
        return nanos - (clock.monotonicNanos() - sinceNanos);
    }

    /** Whether a time has passed since a reading of the monotonic clock. */
    boolean hasPassed(long nanos, long sinceNanos) {
        return clock.monotonicNanos() - sinceNanos >= nanos;
    }
}
