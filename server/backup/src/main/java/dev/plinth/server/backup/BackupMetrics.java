package dev.plinth.server.backup;

import dev.plinth.server.backup.archive.Copy;
import dev.plinth.server.backup.archive.Moment;
import dev.plinth.server.backup.restore.OtherHistory;
import dev.plinth.server.observability.Counter;
import dev.plinth.server.observability.Metrics;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The metrics of a backup. The <em>target</em> is its directory or bucket. A <em>history</em> is a
 * series of full copies and changes without a gap. Any thread.
 */
final class BackupMetrics {
    final Counter failures;
    final Counter losses;
    final Counter writtenBytes;
    final Counter histories;

    BackupMetrics(Metrics metrics, BackupLeadership leadership, BackupProgress progress) {
        metrics.gauge(
                "plinth_backup_in_charge",
                "1 if this member makes the backup, otherwise 0.",
                () -> leadership.leads() ? 1 : 0);
        metrics.gauge(
                "plinth_backup_lag_seconds",
                "Age of the oldest change that cannot be restored yet; 0 if there is none, or if"
                        + " this member is not in charge.",
                progress::lagSeconds);
        metrics.gauge(
                "plinth_backup_revision",
                "The newest revision that can be restored with this member's key, as checked"
                        + " against the target; 0 if there is none, or if this member is not in charge.",
                () -> revision(progress.newestRestorable()));
        metrics.gauge(
                "plinth_backup_last_copy_timestamp_seconds",
                "Time of the newest full copy that this member knows; 0 if there is none.",
                () -> copyTimestampSeconds(progress.lastCheck()));
        metrics.gauges(
                "plinth_backup_other_histories",
                "Histories of other clusters in the backup, which never expire: earlier ones, ones that are ahead of a forced start, and competing ones, which make a restore ask for --history.",
                "relation",
                () -> byRelation(progress::countOthers));
        failures =
                metrics.counter("plinth_backup_failures_total", "Steps of the backup that failed.");
        losses =
                metrics.counter(
                        "plinth_backup_losses_total",
                        "Times that this member found stored objects missing or unreadable.");
        writtenBytes =
                metrics.counter("plinth_backup_written_bytes_total", "Bytes stored in the target.");
        histories =
                metrics.counter(
                        "plinth_backup_histories_total",
                        "Histories that this member began because it could not continue one.");
    }

    /** The series of a gauge that counts the histories of other clusters. */
    static Map<String, Double> byRelation(ToLongFunction<OtherHistory.Relation> count) {
        return Stream.of(OtherHistory.Relation.values())
                .collect(
                        Collectors.toMap(
                                each -> each.name().toLowerCase(Locale.ROOT),
                                each -> (double) count.applyAsLong(each)));
    }

    private static long revision(@Nullable Moment moment) {
        return moment == null ? 0 : moment.revision();
    }

    private static long copyTimestampSeconds(WriterSession.@Nullable CheckResult check) {
        Copy copy = check == null ? null : check.copy();
        return copy == null ? 0 : TimeUnit.MILLISECONDS.toSeconds(copy.end().millis());
    }
}
