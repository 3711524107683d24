package dev.plinth.server.diagnostics;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.diagnostics.Diagnosis.Severity;
import dev.plinth.server.diagnostics.latency.SlowCallReport;
import dev.plinth.server.diagnostics.latency.SlowCallReport.Row;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RuleEvaluationTest {
    private static final long NOW = 1_000_000;

    private static final String HEALTHY =
            """
            # HELP etcd_server_has_leader Whether or not a leader exists.
            etcd_server_has_leader 1
            etcd_server_is_leader 1
            etcd_server_leader_changes_seen_total 9
            process_start_time_seconds 1000
            process_open_fds 10
            process_max_fds 1024
            etcd_server_version{server_version="3.7.1"} 1
            etcd_cluster_version{cluster_version="3.6"} 0
            etcd_cluster_version{cluster_version="3.7"} 1
            etcd_mvcc_db_total_size_in_bytes 1e+08
            etcd_mvcc_db_total_size_in_use_in_bytes 9e+07
            etcd_server_quota_backend_bytes 1e+09
            etcd_debugging_mvcc_keys_total 10
            etcd_debugging_mvcc_current_revision 900000
            etcd_debugging_mvcc_compact_revision 500000
            etcd_debugging_mvcc_db_compaction_last 999900
            plinth_disk_free_bytes{folder="data"} 1e+10
            etcd_disk_wal_fsync_duration_seconds_bucket{le="0.002"} 995
            etcd_disk_wal_fsync_duration_seconds_bucket{le="0.064"} 1000
            etcd_disk_wal_fsync_duration_seconds_bucket{le="+Inf"} 1000
            etcd_network_active_peers{Local="a",Remote="b"} 1
            etcd_network_active_peers{Local="a",Remote="removed"} 0
            etcd_network_peer_round_trip_time_seconds_bucket{To="b",le="0.001"} 50
            etcd_network_peer_round_trip_time_seconds_bucket{To="b",le="0.4"} 50
            etcd_network_peer_round_trip_time_seconds_bucket{To="b",le="+Inf"} 50
            plinth_peer_clock_offset_seconds{To="b"} 0.002
            plinth_certificate_expiry_days{file="s.crt",subject="CN=\\"s\\"",serial="1"} 300
            plinth_backup_in_charge 1
            plinth_backup_lag_seconds 0.5
            plinth_backup_revision 7
            """;

    /** Examines the healthy member, with some lines replaced or added. */
    private static List<Diagnosis> examine(Set<String> alarms, String... changes) {
        Map<String, String> lines = new LinkedHashMap<>();
        Stream.concat(HEALTHY.lines(), Stream.of(changes))
                .forEach(line -> lines.put(line.substring(0, line.lastIndexOf(' ')), line));
        MetricsPage page = new MetricsPage(String.join("\n", lines.values()));
        return RuleEvaluation.evaluate(
                        new MemberFacts("a", "v", page, Map.of("b", "m2\033"), alarms, 1, NOW))
                .findings();
    }

    @Test
    void causesOfSlowCallsAreNotedOnlyIfTheyMatter() {
        assertThat(slowCalls(99, 80)).isEmpty();
        assertThat(slowCalls(5000, 4))
                .containsExactly(Diagnosis.ok("slow calls", "p99 4.0 ms in the last 5 min", 4));
        assertThat(slowCalls(5000, 80))
                .containsExactly(
                        Diagnosis.of(
                                Severity.NOTE,
                                "slow calls",
                                "p99 80.0 ms in the last 5 min; the slowest: disk (70 %), pause (30 %)",
                                "Buy one. plinth ctl doctor --slow-calls has the details."));
    }

    private static List<Diagnosis> slowCalls(int calls, double p99Millis) {
        List<Row> causes =
                List.of(
                        new Row("disk", 0.7, 90, 85, List.of(), "Buy one."),
                        new Row("pause", 0.3, 90, 85, List.of(), ""));
        return RuleEvaluation.evaluate(
                        new MemberFacts(
                                "a", "v", new MetricsPage(HEALTHY), Map.of(), Set.of(), 1, NOW),
                        new SlowCallReport(300, calls, 1, p99Millis, 900, 50, causes, List.of()))
                .findings()
                .stream()
                .filter(finding -> finding.topic().equals("slow calls"))
                .toList();
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
                    0 | 0 | , and is 1.0 MiB behind, of at most 8.0 MiB; the cluster has no spare member meanwhile
                    1 | 1 | , so the member sends calls away; at most 1 more voter can fail meanwhile
                    """)
    void stallNamesTheDiskAndWhatIsLeft(int spareVoters, int sendsAway, String ending) {
        List<Diagnosis> findings =
                examine(
                        Set.of(),
                        "plinth_wal_location{directory=\"/wal\",device=\"sdb\"} 1",
                        "plinth_wal_stall_seconds 7",
                        "plinth_wal_sync_running_seconds 7",
                        "plinth_wal_unstored_bytes 1048576",
                        "plinth_wal_unstored_limit_bytes 8388608",
                        "plinth_server_refusing{reason=\"disk-stall\"} " + sendsAway,
                        "plinth_server_spare_voters " + spareVoters);
        assertThat(findings)
                .filteredOn(finding -> finding.level() != Severity.OK)
                .extracting(Diagnosis::text)
                .containsExactly("writing the log in /wal on sdb has stalled for 7.0 s" + ending);
        assertThat(new MemberFindings("a", "v", findings, false, null).hasStalledDisk()).isTrue();
    }

    @ParameterizedTest
    @CsvSource({"0, ''", "1, ', and the member sends calls away'"})
    void hangingReadIsAnError(int sendsAway, String ending) {
        assertThat(
                        examine(
                                Set.of(),
                                "plinth_disk_read_stall_seconds 7",
                                "plinth_server_refusing{reason=\"disk-stall\"} " + sendsAway))
                .filteredOn(finding -> finding.level() == Severity.ERROR)
                .extracting(Diagnosis::text)
                .containsExactly(
                        "a read from the database file has been hanging for 7.0 s" + ending);
    }

    @Test
    void aHealthyMemberHasOneGoodFindingPerTopic() {
        List<Diagnosis> findings = examine(Set.of());
        assertThat(findings).allMatch(finding -> finding.level() == Severity.OK);
        assertThat(findings)
                .extracting(Diagnosis::topic)
                .containsExactly(
                        "leader",
                        "alarms",
                        "disk",
                        "quota",
                        "compaction",
                        "peers",
                        "clocks",
                        "certificates",
                        "versions",
                        "backup");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
                    etcd_server_has_leader 0 | ERROR | there is no leader
                    process_start_time_seconds 999400 | WARNING | the leader has changed 9 times in 10 min
                    plinth_wal_sync_running_seconds 7 | ERROR | a sync of the log has been running for 7.0 s
                    plinth_disk_free_bytes{folder="wal"} 1000 | ERROR | the disk is full
                    plinth_disk_free_bytes{folder="data"} 2e+08 | WARNING | only 190.7 MiB are free
                    etcd_disk_wal_fsync_duration_seconds_bucket{le="0.002"} 900 | WARNING | syncs of the log are slow: p99 57.8 ms
                    plinth_storage_warning{folder="data",check="fs",level="error"} 1 | WARNING | the storage check at the start objects to: fs
                    plinth_wal_slow_sync_ratio 0.3 | WARNING | slow syncs of the log took 30 % of the last minute
                    plinth_scrub_damage_total 1 | ERROR | scrubbing has found damaged files
                    plinth_audit_failing 1 | WARNING | the audit log cannot be written
                    etcd_mvcc_db_total_size_in_bytes 8.5e+08 | WARNING | the database has 810.6 MiB, 85 % of its quota
                    etcd_mvcc_db_total_size_in_bytes 9.9e+08 | ERROR | the database has 944.1 MiB, 99 % of its quota
                    etcd_mvcc_db_total_size_in_bytes 3e+08 | NOTE | the database has 286.1 MiB, 30 % of its quota, but only 85.8 MiB
                    etcd_debugging_mvcc_compact_revision 0 | WARNING | 900,000 revisions of history, and no compaction ever
                    etcd_debugging_mvcc_db_compaction_last 740800 | WARNING | 400,000 revisions of history, and no compaction for 3 days
                    etcd_network_active_peers{Local="a",Remote="b"} 0 | WARNING | there is no connection to m2\\x1b
                    etcd_network_peer_round_trip_time_seconds_bucket{To="b",le="0.001"} 0 | WARNING | the round trip to m2\\x1b is long: p99 396.0 ms
                    plinth_raft_one_round_trip{state="not_offered"} 1 | NOTE | calls at a follower take two, because the leader does not
                    plinth_raft_one_round_trip{state="off"} 1 | NOTE | calls at a follower take two, because --one-round-trip is off
                    plinth_raft_one_round_trip{state="too_few_voters"} 1 | NOTE | calls at a follower take two, because too few voters
                    plinth_peer_clock_offset_seconds{To="b"} -30 | WARNING | the clock of m2\\x1b is 30.0 s behind
                    plinth_certificate_expiry_days{file="ca",subject="CN=ca",serial="2"} 10 | WARNING | CN=ca in ca expires in 10 days
                    plinth_certificate_expiry_days{file="ca",subject="CN=ca",serial="2"} -1 | ERROR | CN=ca in ca has expired
                    plinth_certificate_expiry_days{file="s.crt",subject="CN=\\"s\\"",serial="0"} -1 | NOTE | CN="s" in s.crt has expired
                    etcd_cluster_version{cluster_version="3.6"} 1 | NOTE | it runs 3.7.1, but the cluster works at version 3.6
                    plinth_backup_lag_seconds 600 | WARNING | the changes of the last 10 min are not backed up
                    plinth_backup_in_charge 0 | WARNING | the leader is not making the backup
                    plinth_backup_revision 0 | NOTE | the leader has found nothing that it can restore yet
                    plinth_backup_in_charge absent | NOTE | no continuous backup
                    etcd_server_proposals_committed_total 5000 | WARNING | 5,000 committed writes wait to be applied
                    process_open_fds 1000 | WARNING | more than 80 % of the file descriptors
                    plinth_memory_refusals 3 | NOTE | 3 requests were refused
                    """)
    void eachFaultIsFoundAloneAndHasARemedy(String metric, Severity level, String text) {
        List<Diagnosis> findings = examine(Set.of(), metric);
        assertThat(findings.getFirst().level()).isEqualTo(level);
        assertThat(findings.getFirst().text()).startsWith(text);
        assertThat(findings.getFirst().remedy()).isNotEmpty();
        assertThat(findings.get(1).level()).isEqualTo(Severity.OK);
    }

    @Test
    void theRemedyForAFullQuotaDependsOnWhatIsInUse() {
        String full = "etcd_mvcc_db_total_size_in_bytes 9e+08";
        assertThat(examine(Set.of(), full).getFirst().remedy()).contains("defrag --cluster");
        assertThat(
                        examine(Set.of(), full, "etcd_mvcc_db_total_size_in_use_in_bytes 8.9e+08")
                                .getFirst()
                                .remedy())
                .contains("ctl du");
    }

    @Test
    void defragmentationIsNoRemedyForAQuotaBelowWhatIsInUse() {
        List<Diagnosis> findings =
                examine(
                        Set.of(),
                        "etcd_server_quota_backend_bytes 8192",
                        "etcd_mvcc_db_total_size_in_bytes 106496",
                        "etcd_mvcc_db_total_size_in_use_in_bytes 73728");
        assertThat(findings.getFirst().remedy())
                .contains("quota is only 8", "--quota-backend-bytes")
                .doesNotContain("defrag");
    }

    @Test
    void keysThatFillTheMemoryAreFound() {
        String limit = "plinth_memory_stored_limit_bytes 1000";
        assertThat(
                        examine(Set.of(), limit, "plinth_memory_stored_bytes{use=\"index\"} 700")
                                .getFirst()
                                .level())
                .isEqualTo(Severity.OK);
        assertThat(
                        examine(Set.of(), limit, "plinth_memory_stored_bytes{use=\"index\"} 900")
                                .getFirst()
                                .text())
                .isEqualTo("keys and leases take 90 % of the memory that they may");
    }

    @Test
    void anAlarmIsAnError() {
        assertThat(examine(Set.of("NOSPACE")).getFirst())
                .extracting(Diagnosis::level, Diagnosis::text)
                .containsExactly(Severity.ERROR, "NOSPACE is raised, so writes are refused");
    }

    @ParameterizedTest
    @CsvSource({"49, OK", "48, OK", "47, WARNING"})
    void roundTripsAreLongOnlyIfThreeProbesWereSlow(int fastOfFifty, Severity level) {
        String fast = "etcd_network_peer_round_trip_time_seconds_bucket{To=\"b\",le=\"0.001\"} ";
        assertThat(examine(Set.of(), fast + fastOfFifty).getFirst().level()).isEqualTo(level);
    }

    @Test
    void memberThatIsDownCausesNoAdviceAboutTheShortcut() {
        assertThat(
                        examine(
                                Set.of(),
                                "etcd_network_active_peers{Local=\"a\",Remote=\"b\"} 0",
                                "plinth_raft_one_round_trip{state=\"too_few_voters\"} 1"))
                .filteredOn(finding -> finding.level() != Severity.OK)
                .extracting(Diagnosis::topic)
                .containsExactly("peers");
    }
}
