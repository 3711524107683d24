package dev.plinth.server.diagnostics;

import dev.plinth.server.diagnostics.Diagnosis.Severity;
import dev.plinth.server.diagnostics.MetricsPage.Reading;
import dev.plinth.server.observability.SafeText;
import java.util.List;

/**
 * The checks of {@code plinth ctl doctor} about a member's disk, its database and its backup. Each
 * check adds its findings to a {@link RuleEvaluation}.
 */
final class StorageRules {
    private static final double MIB = 1 << 20;
    private static final double SYNC_SECONDS_MAX = 0.010;

    /** The number of syncs that is needed to judge their p99. */
    private static final int SYNCS_MIN = 200;

    private static final int KEYSPACE_NAMES_MAX = 8;

    /** Room for two segments of the log. */
    private static final double FREE_BYTES_MIN = 128 * MIB;

    private static final double REVISIONS_MAX = 100_000;
    private static final double DAY_SECONDS = 86_400;
    private static final double BACKUP_LAG_SECONDS_MAX = 60;

    /** How long a new leader may take for its first check of the backup. */
    private static final double BACKUP_CHECK_SECONDS = 5;

    private final RuleEvaluation evaluation;
    private final MetricsPage metrics;
    private final double size;
    private final double inUse;
    private final double quota;

    private StorageRules(RuleEvaluation evaluation) {
        this.evaluation = evaluation;
        this.metrics = evaluation.metrics;
        this.size = metrics.value("etcd_mvcc_db_total_size_in_bytes");
        this.inUse = metrics.value("etcd_mvcc_db_total_size_in_use_in_bytes");
        this.quota = metrics.value("etcd_server_quota_backend_bytes");
    }

    static void apply(RuleEvaluation evaluation) {
        StorageRules rules = new StorageRules(evaluation);
        rules.checkFiles();
        rules.checkDisk();
        rules.checkQuota();
        rules.checkCompaction();
        rules.checkBackup();
    }

    private void checkFiles() {
        if (metrics.value("plinth_damaged_pages") > 0
                || metrics.value("plinth_damage_stops_writes") > 0) {
            evaluation.addFinding(
                    Severity.ERROR,
                    "disk",
                    metrics.value("plinth_damage_stops_writes") > 0
                            ? "a damaged page of the database stops all writes"
                            : "a page of the database is damaged",
                    "Replace this member, or restore a snapshot if it is the only one. Its log names the page.");
        } else if (metrics.value("plinth_scrub_damage_total") > 0) {
            evaluation.addFinding(
                    Severity.ERROR,
                    "disk",
                    "scrubbing has found damaged files",
                    "Read the member's log, and replace the disk if it happens again.");
        }
        for (Reading warning : metrics.all("plinth_storage_warning")) {
            if (!warning.label("level").equals("info")) {
                evaluation.addFinding(
                        warning.label("level").equals("error") ? Severity.WARNING : Severity.NOTE,
                        "disk",
                        "the storage check at the start objects to: "
                                + SafeText.of(warning.label("check")),
                        "Run plinth disk check on the member's directory, which explains it.");
            }
        }
        if (metrics.value("plinth_audit_failing") > 0) {
            evaluation.addFinding(
                    Severity.WARNING,
                    "disk",
                    "the audit log cannot be written",
                    "Make room on its disk. The member's log has the error.");
        }
    }

    private void checkDisk() {
        double running = metrics.value("plinth_wal_sync_running_seconds");
        if (running > 1) {
            evaluation.addFinding(
                    Severity.ERROR,
                    "disk",
                    "a sync of the log has been running for " + Amounts.seconds(running),
                    "The disk hangs: look at the kernel's log and at the storage behind it.");
        }
        double free =
                metrics.all("plinth_disk_free_bytes").stream()
                        .mapToDouble(Reading::value)
                        .min()
                        .orElse(Double.NaN);
        if (free < FREE_BYTES_MIN || metrics.value("plinth_wal_out_of_space") > 0) {
            evaluation.addFinding(
                    Severity.ERROR,
                    "disk",
                    "the disk is full",
                    "Free some space, or enlarge the volume.");
        } else if (free < inUse + FREE_BYTES_MIN) {
            evaluation.addFinding(
                    Severity.WARNING,
                    "disk",
                    "only " + Amounts.bytes(free) + " are free, too little to receive a snapshot",
                    "Free some space, or enlarge the volume.");
        }
        double p99 =
                metrics.quantile(
                        "etcd_disk_wal_fsync_duration_seconds",
                        0.99,
                        SYNCS_MIN,
                        /* series= */ _ -> true);
        if (p99 > SYNC_SECONDS_MAX) {
            evaluation.addFinding(
                    Severity.WARNING,
                    "disk",
                    "syncs of the log are slow: p99 " + Amounts.seconds(p99) + " since the start",
                    "Measure it with plinth disk bench. Give the log a faster disk, or one of its own (--wal-dir).");
        }
        String syncs = p99 == 0 ? "too few syncs to judge" : "sync p99 " + Amounts.seconds(p99);
        evaluation.addOkIfNoFinding(
                "disk",
                Double.isNaN(free) ? syncs : syncs + ", " + Amounts.bytes(free) + " free",
                p99);
    }

    private void checkQuota() {
        double share = quota > 0 ? size / quota : 0;
        String text =
                quota > 0
                        ? "the database has %s, %s of its quota"
                                .formatted(Amounts.bytes(size), Amounts.percent(share))
                        : "the database has " + Amounts.bytes(size) + " and no quota";
        if (share >= 0.8) {
            evaluation.addFinding(
                    share >= 0.95 ? Severity.ERROR : Severity.WARNING,
                    "quota",
                    text,
                    inUse < 0.7 * size
                            ? "Only "
                                    + Amounts.bytes(inUse)
                                    + " are in use: run plinth ctl defrag --cluster."
                            : "See who takes the space with plinth ctl du. Delete or compact, then defragment; or raise --quota-backend-bytes (for a keyspace: ctl keyspace update --quota).");
        } else if (size > 100 * MIB && inUse < size / 2) {
            evaluation.addFinding(
                    Severity.NOTE,
                    "quota",
                    text + ", but only " + Amounts.bytes(inUse) + " are in use",
                    "plinth ctl defrag --cluster returns the rest.");
        }
        evaluation.addOkIfNoFinding("quota", text, share);
    }

    private void checkCompaction() {
        double compacted = Math.max(0, metrics.value("etcd_debugging_mvcc_compact_revision"));
        double revisions = metrics.value("etcd_debugging_mvcc_current_revision") - compacted;
        double last = metrics.value("etcd_debugging_mvcc_db_compaction_last");
        double since =
                last > 0 ? evaluation.facts.nowSeconds() - last : evaluation.facts.upSeconds();
        // The second case is for large values, which fill the quota with few revisions.
        boolean hasMuchHistory =
                revisions > REVISIONS_MAX
                        || (quota > 0
                                && inUse > quota / 2
                                && revisions > 2 * metrics.value("etcd_debugging_mvcc_keys_total"));
        String history =
                Amounts.count(revisions)
                        + (revisions == 1 ? " revision" : " revisions")
                        + " of history";
        if (hasMuchHistory && (compacted == 0 || since > DAY_SECONDS)) {
            evaluation.addFinding(
                    Severity.WARNING,
                    "compaction",
                    history
                            + ", and no compaction "
                            + (compacted == 0 ? "ever" : "for " + Amounts.seconds(since)),
                    "Set --auto-compaction-retention=1h. Under Kubernetes, check the API server's --etcd-compaction-interval instead.");
        }
        evaluation.addOkIfNoFinding("compaction", history, revisions);
    }

    private void checkBackup() {
        if (!metrics.has("plinth_backup_in_charge")) {
            evaluation.addFinding(
                    Severity.NOTE,
                    "backup",
                    RuleEvaluation.NO_BACKUP,
                    "Set Plinth's --backup-url, unless you save snapshots in another way.");
            return;
        }
        // Whether this member is the one that makes the backup.
        boolean isInCharge = metrics.value("plinth_backup_in_charge") > 0;
        double lag = metrics.value("plinth_backup_lag_seconds");
        double lastCopySeconds = metrics.value("plinth_backup_last_copy_timestamp_seconds");
        String remedy =
                "Check that the target of --backup-url is reachable and has room. The member's log has the error.";
        if (lag > BACKUP_LAG_SECONDS_MAX) {
            evaluation.addFinding(
                    Severity.WARNING,
                    "backup",
                    "the changes of the last " + Amounts.seconds(lag) + " are not backed up",
                    remedy);
        } else if (isInCharge
                && metrics.has("plinth_backup_revision")
                && metrics.value("plinth_backup_revision") == 0) {
            // A new leader needs a moment for its first check.
            evaluation.addFinding(
                    lag > BACKUP_CHECK_SECONDS ? Severity.WARNING : Severity.NOTE,
                    "backup",
                    "the leader has found nothing that it can restore yet",
                    remedy);
        } else if (!isInCharge && metrics.value("etcd_server_is_leader") > 0) {
            evaluation.addFinding(
                    Severity.WARNING, "backup", "the leader is not making the backup", remedy);
        }
        List<String> keyspaces =
                metrics.all("plinth_keyspace_backup_in_trouble").stream()
                        .map(series -> SafeText.of(series.label("keyspace")))
                        .sorted()
                        .toList();
        if (!keyspaces.isEmpty()) {
            evaluation.addFinding(
                    Severity.WARNING,
                    "backup",
                    "the backup of these keyspaces fails or is behind: "
                            + String.join(
                                    ", ",
                                    keyspaces.subList(
                                            0, Math.min(keyspaces.size(), KEYSPACE_NAMES_MAX)))
                            + (keyspaces.size() > KEYSPACE_NAMES_MAX ? " and more" : ""),
                    "plinth ctl backup status has the errors. Check that the target of --backup-url is reachable and has room.");
        }
        if (metrics.value("plinth_backup_losses_total")
                        + metrics.value("plinth_keyspace_backup_losses_total")
                > 0) {
            evaluation.addFinding(
                    Severity.NOTE,
                    "backup",
                    "stored objects have been missing or unreadable since the start",
                    "Check the target and the keys, and run plinth util backup verify.");
        }
        String copy =
                lastCopySeconds > 0
                        ? ", last full copy "
                                + Amounts.seconds(
                                        Math.max(
                                                0, evaluation.facts.nowSeconds() - lastCopySeconds))
                                + " ago"
                        : "";
        evaluation.addOkIfNoFinding(
                "backup",
                isInCharge
                        ? Amounts.seconds(lag) + " behind" + copy
                        : RuleEvaluation.BACKUP_BY_LEADER,
                // -1 makes the leader's finding rank before those of its followers.
                isInCharge ? lag : -1);
    }
}
