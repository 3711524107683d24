package dev.plinth.server.config;

import dev.plinth.text.GoDuration;
import java.util.concurrent.TimeUnit;

/**
 * The settings of a member's periodic tasks: automatic compaction, corruption checks and the
 * downgrade check.
 *
 * @param compactionMode {@code --auto-compaction-mode}, as it was given
 * @param compactionRetention {@code --auto-compaction-retention}, as it was given
 * @param keptNanos how long automatic compaction keeps history; 0 or less for no compaction by time
 * @param keptRevisions how many revisions automatic compaction keeps; 0 or less for no compaction
 *     by revision
 * @param corruptCheckNanos time between comparisons of the members' keys; 0 for none
 * @param compactHashCheckNanos time between comparisons of the hashes from compactions
 * @param downgradeCheckNanos time between checks whether a downgrade is complete
 */
public record MaintenanceConfig(
        String compactionMode,
        String compactionRetention,
        long keptNanos,
        long keptRevisions,
        long corruptCheckNanos,
        long compactHashCheckNanos,
        long downgradeCheckNanos) {
    static MaintenanceConfig of(FlagValues flags) {
        String mode = flags.text("auto-compaction-mode");
        String retention = flags.text("auto-compaction-retention");
        return new MaintenanceConfig(
                mode,
                retention,
                mode.equals("periodic") ? parseRetention(retention, TimeUnit.HOURS) : 0,
                // The retention is normally a bare number of revisions. If it is a duration, its
                // nanoseconds are taken as that number, as in etcd.
                mode.equals("revision") ? parseRetention(retention, TimeUnit.NANOSECONDS) : 0,
                flags.nanos("corrupt-check-time"),
                flags.nanos("compact-hash-check-time"),
                flags.nanos("downgrade-check-time"));
    }

    /**
     * Converts the retention to nanoseconds. A bare number has the unit {@code unitOfNumber}, so
     * {@code NANOSECONDS} returns it unchanged.
     */
    private static long parseRetention(String retention, TimeUnit unitOfNumber) {
        if (retention.isEmpty()) {
            return 0;
        }
        return ConfigRules.isRetentionNumber(retention)
                ? unitOfNumber.toNanos(Long.parseLong(retention))
                : GoDuration.parseNanos(retention);
    }
}
