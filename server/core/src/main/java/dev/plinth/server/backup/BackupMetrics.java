package dev.plinth.server.backup;

import dev.plinth.server.observe.Counter;
import dev.plinth.server.observe.Gauge;
import dev.plinth.server.observe.Metrics;
import dev.plinth.walio.io.Clock;

/** The metrics of a backup, and the facts that they are computed from. Any thread. */
final class BackupMetrics {
    /** In place of a time. */
    static final long NEVER = Long.MAX_VALUE;

    private static final double MILLIS_PER_SECOND = 1000;

    final Gauge revision;
    final Gauge lastCopy;
    final Counter failures;
    final Counter writtenBytes;
    final Counter histories;

    /** The time of the oldest change that is not uploaded. */
    volatile long waitingSinceMillis = NEVER;

    /** Since when this member has led without a history that can be restored. */
    volatile long withoutCopySinceMillis = NEVER;

    BackupMetrics(Metrics metrics, Leadership member, Clock clock) {
        metrics.gauge(
                "plinth_backup_in_charge",
                "1 if this member makes the backup, otherwise 0.",
                () -> member.leads() ? 1 : 0);
        // Computed on each request, so that it also grows while a call to the target hangs.
        metrics.gauge(
                "plinth_backup_lag_seconds",
                "Age of the oldest change that cannot be restored yet; 0 if there is none, or if"
                        + " this member is not in charge.",
                () -> member.leads() ? lagSeconds(clock.wallMillis()) : 0);
        revision =
                metrics.gauge(
                        "plinth_backup_revision",
                        "The newest revision that this member knows can be restored.");
        lastCopy =
                metrics.gauge(
                        "plinth_backup_last_copy_timestamp_seconds",
                        "Time of the newest full copy that this member knows; 0 if there is none.");
        failures =
                metrics.counter("plinth_backup_failures_total", "Steps of the backup that failed.");
        writtenBytes =
                metrics.counter("plinth_backup_written_bytes_total", "Bytes stored in the target.");
        histories =
                metrics.counter(
                        "plinth_backup_histories_total",
                        "Histories that this member began because it could not continue one.");
    }

    double lagSeconds(long nowMillis) {
        long since = Math.min(waitingSinceMillis, withoutCopySinceMillis);
        return since > nowMillis ? 0 : (nowMillis - since) / MILLIS_PER_SECOND;
    }
}
