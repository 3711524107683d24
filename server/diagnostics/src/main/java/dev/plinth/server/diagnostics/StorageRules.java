package dev.plinth.server.diagnostics;

import dev.plinth.server.clients.call.Obstacle;
import dev.plinth.server.diagnostics.Diagnosis.Severity;
import dev.plinth.server.diagnostics.MetricsPage.Reading;
import dev.plinth.server.observability.SafeText;
import dev.plinth.server.replication.member.DiskStatus;
import dev.plinth.server.timeline.SlowSyncs;
import java.util.List;
import java.util.stream.Stream;

/**
 * The checks of {@code plinth ctl doctor} about a member's disk, its database and its backup. Each
 * check adds its findings to a {@link RuleEvaluation}.
 */
final class StorageRules {
    private static final double MIB = 1 << 20;
    private static final double SYNC_SECONDS_MAX = 0.010;

    /** The number of syncs that is needed to judge their p99. */
    private static final int SYNCS_MIN = 200;

    private static final int LISTED_KEYSPACES_MAX = 8;

    /** Room for two segments of the log. */
    private static final double FREE_BYTES_MIN = 128 * MIB;

    private static final double HISTORY_REVISIONS_MAX = 100_000;
    private static final double DAY_SECONDS = 86_400;
    private static final double BACKUP_LAG_SECONDS_MAX = 60;

    /** How long a new leader may take for its first check of the backup. */
    private static final double BACKUP_CHECK_SECONDS = 5;

    private static final String STALL_REMEDY =
            "Look at the kernel's log and at the storage behind it, and stop no other member. See docs/operate/slow-disk.md.";

    private final RuleEvaluation evaluation;
    private final MetricsPage metrics;
    private final double databaseBytes;
    private final double inUseBytes;
    private final double quotaBytes;

    private StorageRules(RuleEvaluation evaluation) {
        this.evaluation = evaluation;
        this.metrics = evaluation.metrics;
        this.databaseBytes = metrics.sum("etcd_mvcc_db_total_size_in_bytes");
        this.inUseBytes = metrics.sum("etcd_mvcc_db_total_size_in_use_in_bytes");
        this.quotaBytes = metrics.sum("etcd_server_quota_backend_bytes");
    }

    static void apply(RuleEvaluation evaluation) {
        StorageRules rules = new StorageRules(evaluation);
        rules.checkFiles();
        rules.checkStall();
        rules.checkReads();
        rules.checkDisk();
        rules.checkQuota();
        rules.checkCompaction();
        rules.checkBackup();
    }

    private void checkFiles() {
        if (metrics.sum("plinth_damaged_pages") > 0
                || metrics.sum("plinth_damage_stops_writes") > 0) {
            evaluation.addFinding(
                    Severity.ERROR,
                    "disk",
                    metrics.sum("plinth_damage_stops_writes") > 0
                            ? "a damaged page of the database stops all writes"
                            : "a page of the database is damaged",
                    "Replace this member, or restore a snapshot if it is the only one. Its log names the page.");
        } else if (metrics.sum("plinth_scrub_damage_total") > 0) {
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
        if (metrics.sum("plinth_audit_failing") > 0) {
            evaluation.addFinding(
                    Severity.WARNING,
                    "disk",
                    "the audit log cannot be written",
                    "Make room on its disk. The member's log has the error.");
        }
    }

    private void checkStall() {
        double stallSeconds = metrics.sum("plinth_wal_stall_seconds");
        double runningSyncSeconds = metrics.sum("plinth_wal_sync_running_seconds");
        double slowShare = metrics.sum("plinth_wal_slow_sync_ratio");
        if (stallSeconds > 0) {
            evaluation.addFinding(
                    Severity.ERROR, "disk", describeStall(stallSeconds), STALL_REMEDY);
        } else if (runningSyncSeconds > 1) {
            evaluation.addFinding(
                    Severity.ERROR,
                    "disk",
                    "a sync of the log has been running for " + Amounts.seconds(runningSyncSeconds),
                    "The disk hangs: look at the kernel's log and at the storage behind it.");
        } else if (slowShare >= SlowSyncs.STUTTER_SHARE) {
            evaluation.addFinding(
                    Severity.WARNING,
                    "disk",
                    "slow syncs of the log"
                            + logLocation()
                            + " took "
                            + Amounts.percent(slowShare)
                            + " of the last minute",
                    "Look for a throttled volume, or another program that writes to the disk. See docs/operate/slow-disk.md.");
        }
    }

    private void checkReads() {
        double seconds = metrics.sum("plinth_disk_read_stall_seconds");
        if (seconds > 0) {
            evaluation.addFinding(
                    Severity.ERROR,
                    "disk",
                    "a read from the database file has been hanging for "
                            + Amounts.seconds(seconds)
                            + (evaluation.isRefusing(Obstacle.DISK_STALL)
                                    ? ", and the member sends calls away"
                                    : ""),
                    STALL_REMEDY);
        }
    }

    private String describeStall(double seconds) {
        double unstoredBytes = metrics.sum("plinth_wal_unstored_bytes");
        double limitBytes = metrics.sum("plinth_wal_unstored_limit_bytes");
        String effect = "";
        if (evaluation.isRefusing(Obstacle.DISK_STALL)) {
            effect = ", so the member sends calls away";
        } else if (unstoredBytes > 0 && limitBytes > 0) {
            effect =
                    ", and is %s behind, of at most %s"
                            .formatted(Amounts.bytes(unstoredBytes), Amounts.bytes(limitBytes));
        }
        return RuleEvaluation.DISK_STALL
                + logLocation()
                + " has stalled for "
                + Amounts.seconds(seconds)
                + effect
                + "; "
                + DiskStatus.describeSpareVoters((long) metrics.sum("plinth_server_spare_voters"));
    }

    /** Returns a text such as " in /var/lib/etcd/member/wal on sdb"; empty for a keyspace. */
    private String logLocation() {
        return metrics.all("plinth_wal_location").stream()
                .map(each ->
                        SafeText.of(
                                " in " + each.label("directory") + " on " + each.label("device")))
                .findFirst()
                .orElse("");
    }

    private void checkDisk() {

        double free =
                metrics.all("plinth_disk_free_bytes").stream()
                        .mapToDouble(Reading::value)
                        .min()
                        .orElse(Double.NaN);
        if (free < FREE_BYTES_MIN || metrics.sum("plinth_wal_out_of_space") > 0) {
            evaluation.addFinding(
                    Severity.ERROR,
                    "disk",
                    "the disk is full",
                    "Free some space, or enlarge the volume.");
        } else if (free < inUseBytes + FREE_BYTES_MIN) {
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
        double share = quotaBytes > 0 ? databaseBytes / quotaBytes : 0;
        String text =
                quotaBytes > 0
                        ? "the database has %s, %s of its quota"
                                .formatted(Amounts.bytes(databaseBytes), Amounts.percent(share))
                        : "the database has " + Amounts.bytes(databaseBytes) + " and no quota";
        if (share >= 0.8) {
            evaluation.addFinding(
                    share >= 0.95 ? Severity.ERROR : Severity.WARNING,
                    "quota",
                    text,
                    remedyForFullQuota());
        } else if (databaseBytes > 100 * MIB && inUseBytes < databaseBytes / 2) {
            evaluation.addFinding(
                    Severity.NOTE,
                    "quota",
                    text + ", but only " + Amounts.bytes(inUseBytes) + " are in use",
                    "plinth ctl defrag --cluster returns the rest.");
        }
        evaluation.addOkIfNoFinding("quota", text, share);
    }

    private String remedyForFullQuota() {
        // A voter's database stops growing at its quota, so this quota was probably lowered.
        if (inUseBytes > 1.5 * quotaBytes) {
            return "Its quota is only "
                    + Amounts.bytes(quotaBytes)
                    + ". Check --quota-backend-bytes, which counts bytes, and give all members the same (for a keyspace: ctl keyspace update --quota).";
        }
        return inUseBytes < 0.7 * databaseBytes && inUseBytes < quotaBytes
                ? "Only "
                        + Amounts.bytes(inUseBytes)
                        + " are in use: run plinth ctl defrag --cluster."
                : "See who takes the space with plinth ctl du. Delete or compact, then defragment; or raise --quota-backend-bytes (for a keyspace: ctl keyspace update --quota).";
    }

    private void checkCompaction() {
        double compacted = Math.max(0, metrics.sum("etcd_debugging_mvcc_compact_revision"));
        double revisions = metrics.sum("etcd_debugging_mvcc_current_revision") - compacted;
        double lastCompactionUnixSeconds = metrics.sum("etcd_debugging_mvcc_db_compaction_last");
        double secondsSinceCompaction =
                lastCompactionUnixSeconds > 0
                        ? evaluation.facts.nowSeconds() - lastCompactionUnixSeconds
                        : evaluation.facts.uptimeSeconds();
        // The second case is for large values, which fill the quota with few revisions.
        boolean hasMuchHistory =
                revisions > HISTORY_REVISIONS_MAX
                        || (quotaBytes > 0
                                && inUseBytes > quotaBytes / 2
                                && revisions > 2 * metrics.sum("etcd_debugging_mvcc_keys_total"));
        String history =
                Amounts.count(revisions)
                        + (revisions == 1 ? " revision" : " revisions")
                        + " of history";
        if (hasMuchHistory && (compacted == 0 || secondsSinceCompaction > DAY_SECONDS)) {
            evaluation.addFinding(
                    Severity.WARNING,
                    "compaction",
                    history
                            + ", and no compaction "
                            + (compacted == 0
                                    ? "ever"
                                    : "for " + Amounts.seconds(secondsSinceCompaction)),
                    "Set --auto-compaction-retention=1h. Under Kubernetes, check the API server's --etcd-compaction-interval instead.");
        }
        evaluation.addOkIfNoFinding("compaction", history, revisions);
    }

    private void checkOtherHistories() {
        String remedy =
                "plinth ctl backup status names the history, and says how to restore or remove it.";
        if (hasOtherHistory("competing")) {
            evaluation.addFinding(
                    Severity.WARNING,
                    "backup",
                    "the backup also has the history of another or a lost cluster, so a restore needs --history",
                    remedy);
        }
        if (hasOtherHistory("ahead")) {
            evaluation.addFinding(
                    Severity.WARNING,
                    "backup",
                    "the backup has writes that this cluster lacks since its forced start",
                    remedy);
        }
        if (hasOtherHistory("earlier")) {
            evaluation.addFinding(
                    Severity.NOTE,
                    "backup",
                    "the backup keeps the history of an earlier cluster, which never expires",
                    remedy);
        }
    }

    private boolean hasOtherHistory(String relation) {
        return Stream.of("plinth_backup_other_histories", "plinth_keyspace_backup_other_histories")
                .flatMap(name -> metrics.all(name).stream())
                .anyMatch(
                        series -> series.label("relation").equals(relation) && series.value() > 0);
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
        boolean makesBackup = metrics.sum("plinth_backup_in_charge") > 0;
        double lag = metrics.sum("plinth_backup_lag_seconds");
        double lastCopyUnixSeconds = metrics.sum("plinth_backup_last_copy_timestamp_seconds");
        String remedy =
                "Check that the target of --backup-url is reachable and has room. The member's log has the error.";
        if (lag > BACKUP_LAG_SECONDS_MAX) {
            evaluation.addFinding(
                    Severity.WARNING,
                    "backup",
                    "the changes of the last " + Amounts.seconds(lag) + " are not backed up",
                    remedy);
        } else if (makesBackup
                && metrics.has("plinth_backup_revision")
                && metrics.sum("plinth_backup_revision") == 0) {
            // A new leader needs a moment for its first check.
            evaluation.addFinding(
                    lag > BACKUP_CHECK_SECONDS ? Severity.WARNING : Severity.NOTE,
                    "backup",
                    "the leader has found nothing that it can restore yet",
                    remedy);
        } else if (!makesBackup && metrics.sum("etcd_server_is_leader") > 0) {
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
                                            0, Math.min(keyspaces.size(), LISTED_KEYSPACES_MAX)))
                            + (keyspaces.size() > LISTED_KEYSPACES_MAX ? " and more" : ""),
                    "plinth ctl backup status has the errors. Check that the target of --backup-url is reachable and has room.");
        }
        checkOtherHistories();
        if (metrics.sum("plinth_backup_losses_total")
                        + metrics.sum("plinth_keyspace_backup_losses_total")
                > 0) {
            evaluation.addFinding(
                    Severity.NOTE,
                    "backup",
                    "stored objects have been missing or unreadable since the start",
                    "Check the target and the keys, and run plinth util backup verify.");
        }
        String copy =
                lastCopyUnixSeconds > 0
                        ? ", last full copy "
                                + Amounts.seconds(
                                        Math.max(
                                                0,
                                                evaluation.facts.nowSeconds()
                                                        - lastCopyUnixSeconds))
                                + " ago"
                        : "";
        evaluation.addOkIfNoFinding(
                "backup",
                makesBackup
                        ? Amounts.seconds(lag) + " behind" + copy
                        : RuleEvaluation.BACKUP_BY_LEADER,
                // -1 makes the leader's finding rank before those of its followers.
                makesBackup ? lag : -1);
    }
}
