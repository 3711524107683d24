package dev.plinth.server.backup;

import dev.plinth.server.observability.Log;
import dev.plinth.walio.io.Clock;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The collaborators and settings that all classes of one store's backup share.
 *
 * @param shared what the backups of all keyspaces share; null for the main store
 */
record BackupContext(
        BackupLeadership leadership,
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

    /** For a keyspace, the main store's history ID, or empty if that has none. Otherwise null. */
    @Nullable String mainId() {
        return shared == null ? null : shared.mainId().get();
    }

    /**
     * What remains of {@code durationNanos}, counted from {@code startNanos} on the monotonic
     * clock; negative if overdue.
     */
    long nanosLeft(long durationNanos, long startNanos) {
        return durationNanos - (clock.monotonicNanos() - startNanos);
    }

    /**
     * Whether {@code durationNanos} have passed since {@code startNanos} on the monotonic clock.
     */
    boolean hasPassed(long durationNanos, long startNanos) {
        return clock.monotonicNanos() - startNanos >= durationNanos;
    }
}
