# Alert rules for Prometheus. They also work for members of etcd, except the rules with metrics that begin with plinth_.
# The job "plinth" is the one in the scrape configuration in docs/operate/monitoring.md.
# Only the rules named PlinthKeyspace... cover keyspaces. The others cover the main store, and the process, its
# disk and its network. Each keyspace has the same metrics at /keyspaces/NAME/metrics on the metrics port.
groups:
  - name: plinth
    rules:
      - alert: EtcdNoLeader
        expr: etcd_server_has_leader{job="plinth"} == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has had no leader for a minute and accepts no writes"
      - alert: EtcdMembersDown
        expr: count by (job) (up{job="plinth"} == 0) >= 1
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} members do not respond"
      - alert: EtcdQuorumAtRisk
        expr: count by (job) (up{job="plinth"} == 1) <= floor(count by (job) (up{job="plinth"}) / 2) + 1
        for: 3m
        labels:
          severity: critical
        annotations:
          summary: "if one more member fails, the cluster accepts no writes (always true for one or two members)"
      - alert: EtcdManyLeaderChanges
        expr: increase(etcd_server_leader_changes_seen_total{job="plinth"}[15m]) >= 4
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has seen {{ $value }} leader changes in 15 minutes"
      - alert: EtcdProposalsFail
        expr: rate(etcd_server_proposals_failed_total{job="plinth"}[5m]) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "some writes through {{ $labels.instance }} fail"
      - alert: EtcdSyncsAreSlow
        expr: >-
          histogram_quantile(0.99, sum by (instance, le) (rate(etcd_disk_wal_fsync_duration_seconds_bucket{job="plinth"}[5m]))) > 0.5
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "1 % of the log syncs on {{ $labels.instance }} take more than 0.5 s"
      - alert: PlinthSyncHangs
        expr: plinth_wal_sync_running_seconds{job="plinth"} > 5
        labels:
          severity: critical
        annotations:
          summary: "the disk of {{ $labels.instance }} hangs: a log sync has been running for {{ $value }} s"
      - alert: PlinthDiskStalls
        expr: >-
          (plinth_wal_stall_seconds{job="plinth"} > 5)
          * on (job, instance) group_left (directory, device) plinth_wal_location{job="plinth"}
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.device }} on {{ $labels.instance }} has been behind the log in {{ $labels.directory }} for {{ $value }} s; stop no other member"
      - alert: PlinthDiskReadHangs
        expr: plinth_disk_read_stall_seconds{job="plinth"} > 5
        labels:
          severity: critical
        annotations:
          summary: "a read from a database file of {{ $labels.instance }} has been hanging for {{ $value }} s; stop no other member"
      # Each member knows only of its own disk, so this subtracts the other voters whose disks stall.
      - alert: PlinthNoSpareMember
        expr: >-
          min by (job) (plinth_server_spare_voters{job="plinth"} and on (job, instance) plinth_wal_stall_seconds{job="plinth"} > 5)
          < count by (job) (plinth_wal_stall_seconds{job="plinth"} > 5 unless on (job, instance) etcd_server_is_learner{job="plinth"} == 1)
        labels:
          severity: critical
        annotations:
          summary: "a disk stalls, and the cluster has no spare member meanwhile; plinth ctl doctor names the disk"
      - alert: PlinthDiskStutters
        expr: >-
          (plinth_wal_slow_sync_ratio{job="plinth"} >= 0.1)
          * on (job, instance) group_left (directory, device) plinth_wal_location{job="plinth"}
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "slow syncs in {{ $labels.directory }} on {{ $labels.device }} of {{ $labels.instance }} take {{ $value | humanizePercentage }} of the time"
      - alert: EtcdDatabaseNearQuota
        expr: >-
          etcd_mvcc_db_total_size_in_bytes{job="plinth"} / etcd_server_quota_backend_bytes{job="plinth"} > 0.9
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has used 90 % of its quota: compact and defragment, or raise the quota"
      - alert: EtcdDatabaseMostlyEmpty
        expr: >-
          etcd_mvcc_db_total_size_in_use_in_bytes{job="plinth"} / etcd_mvcc_db_total_size_in_bytes{job="plinth"} < 0.5
          and etcd_mvcc_db_total_size_in_bytes{job="plinth"} > 1e9
        for: 1h
        labels:
          severity: info
        annotations:
          summary: "more than half of the database file of {{ $labels.instance }} is free: defragment it to shrink it"
      - alert: EtcdAlarm
        expr: etcd_debugging_server_alarms{job="plinth"} > 0
        labels:
          severity: critical
        annotations:
          summary: "alarm {{ $labels.alarm_type }}: `plinth ctl alarm list` shows for which member"
      - alert: EtcdPeersAreFar
        expr: >-
          histogram_quantile(0.99, sum by (instance, le) (rate(etcd_network_peer_round_trip_time_seconds_bucket{job="plinth"}[5m]))) > 0.15
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "1 % of the round trips from {{ $labels.instance }} to other members take more than 150 ms"
      - alert: EtcdManyFailedCalls
        expr: >-
          sum by (instance, grpc_method) (rate(grpc_server_handled_total{job="plinth",grpc_code=~"Unknown|FailedPrecondition|ResourceExhausted|Internal|Unavailable|DataLoss|DeadlineExceeded"}[5m]))
          / sum by (instance, grpc_method) (rate(grpc_server_handled_total{job="plinth"}[5m])) > 0.05
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "more than 5 % of the {{ $labels.grpc_method }} calls to {{ $labels.instance }} fail"
      - alert: EtcdFewFileDescriptors
        expr: process_open_fds{job="plinth"} / process_max_fds{job="plinth"} > 0.8
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors"
      - alert: PlinthRefusesForMemory
        expr: rate(plinth_memory_refusals{job="plinth"}[5m]) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} refuses requests because its memory budget is used up"
      - alert: PlinthRefusesCalls
        expr: plinth_server_refusing{job="plinth", reason!~"learner|no-leader|alarm-.*"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} refuses calls ({{ $labels.reason }}); plinth ctl doctor has the remedy"
      - alert: PlinthNamespaceFull
        expr: increase(plinth_namespace_quota_refusals_total{job="plinth"}[10m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} refuses writes to a prefix because the prefix has used up its quota"
      - alert: PlinthCertificateExpiresSoon
        expr: plinth_certificate_expiry_days{job="plinth"} < 14
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.subject }} in {{ $labels.file }} on {{ $labels.instance }} expires in less than 14 days"
      - alert: PlinthCertificateExpires
        expr: plinth_certificate_expiry_days{job="plinth"} < 2 > -1
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.subject }} in {{ $labels.file }} on {{ $labels.instance }} is about to expire, or just has"
      - alert: PlinthBackupBehind
        expr: plinth_backup_lag_seconds{job="plinth"} > 60
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "the backup of {{ $labels.instance }} lacks the changes of {{ $value | humanizeDuration }}"
      - alert: PlinthBackupFails
        expr: rate(plinth_backup_failures_total{job="plinth"}[5m]) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} keeps failing to write to, check or delete from the target of its backup; see plinth ctl backup status"
      - alert: PlinthBackupLosesObjects
        expr: increase(plinth_backup_losses_total{job="plinth"}[1h]) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has found objects of its backup missing or unreadable; run plinth util backup verify"
      - alert: PlinthBackupHasNoMember
        expr: max by (job) (plinth_backup_in_charge{job="plinth"}) == 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "no member makes the backup: there is no leader, or it runs without --backup-url"
      - alert: PlinthAutopilotWaits
        expr: plinth_autopilot_waiting{job="plinth"} == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "the autopilot of {{ $labels.instance }} waits for a healthy cluster; plinth ctl autopilot status says why"
      - alert: PlinthAutopilotHoldsBack
        expr: >-
          plinth_autopilot_held_back{job="plinth", action!="move-leader"} == 1
          unless on (job, instance) (plinth_autopilot_paused{job="plinth"} + plinth_autopilot_waiting{job="plinth"} > 0)
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "the autopilot of {{ $labels.instance }} holds back {{ $labels.action }}; plinth ctl autopilot status says why"
      - alert: PlinthAutopilotFails
        expr: increase(plinth_autopilot_failures_total{job="plinth"}[1h]) > 2
        labels:
          severity: warning
        annotations:
          summary: "the autopilot of {{ $labels.instance }} keeps failing at {{ $labels.action }}"
      - alert: PlinthAutopilotPaused
        expr: max by (job) (plinth_autopilot_paused{job="plinth"}) == 1
        for: 6h
        labels:
          severity: warning
        annotations:
          summary: "the autopilot has been paused for 6 hours; plinth ctl autopilot resume ends that"
      - alert: PlinthKeyspaceDown
        expr: plinth_keyspace_up{job="plinth"} == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} does not serve the keyspace {{ $labels.keyspace }}; plinth ctl keyspace status says why"
      - alert: PlinthKeyspaceHasNoLeader
        expr: plinth_keyspace_has_leader{job="plinth"} == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} knows no leader of the keyspace {{ $labels.keyspace }}"
      - alert: PlinthKeyspaceAlarm
        expr: max by (job, keyspace) (plinth_keyspace_has_alarm{job="plinth"}) == 1
        labels:
          severity: critical
        annotations:
          summary: "the keyspace {{ $labels.keyspace }} has an alarm, and refuses writes"
      - alert: PlinthKeyspaceRefusesCalls
        expr: plinth_keyspace_refusing{job="plinth", reason!~"learner|no-leader|not-running|port-closed|alarm-.*"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} refuses calls of the keyspace {{ $labels.keyspace }} ({{ $labels.reason }}); plinth ctl keyspace status has the remedy"
      - alert: PlinthKeyspaceAtItsLimits
        expr: rate(plinth_keyspace_refusals{job="plinth"}[5m]) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "the keyspace {{ $labels.keyspace }} keeps reaching its memory budget or the quota of a prefix on {{ $labels.instance }}"
      - alert: PlinthKeyspaceNearQuota
        expr: >-
          max by (job, keyspace) (plinth_keyspace_db_size_bytes{job="plinth"} / plinth_keyspace_quota_bytes{job="plinth"}) > 0.9
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "the keyspace {{ $labels.keyspace }} has used 90 % of its quota: compact and defragment, or raise the quota"
      - alert: PlinthKeyspaceBackupBehind
        expr: plinth_keyspace_backup_lag_seconds{job="plinth"} > 60
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "the backup of a keyspace that {{ $labels.instance }} leads lacks the changes of {{ $value | humanizeDuration }}"
      - alert: PlinthKeyspaceBackupFails
        expr: plinth_keyspace_backup_failing{job="plinth"} > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "the backups of {{ $value }} keyspaces keep failing on {{ $labels.instance }}; its log names them"
      - alert: PlinthKeyspaceBackupLosesObjects
        expr: increase(plinth_keyspace_backup_losses_total{job="plinth"}[1h]) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has found objects of a keyspace's backup missing or unreadable; run plinth util backup verify"
      - alert: PlinthKeyspaceBackupHasNoMember
        expr: >-
          sum by (job) (plinth_keyspace_backup_in_charge{job="plinth"})
          < max by (job) (plinth_keyspace_states{job="plinth", state="active"})
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "no member makes the backup of some keyspaces; plinth ctl backup status names them"
      - alert: PlinthKeyspacePortClosed
        expr: plinth_keyspace_replicas{job="plinth", condition="port-closed"} > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot open the ports of {{ $value }} keyspaces; its log says why"
      - alert: PlinthKeyspaceCreationHangs
        expr: max by (job) (plinth_keyspace_states{job="plinth", state="creating"}) > 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "keyspaces have been in creation for 30 minutes; plinth ctl keyspace list shows which"
      - alert: PlinthKeyspaceOutOfConnections
        expr: increase(plinth_keyspace_refused_connections_total{job="plinth", reason="too-many-connections"}[10m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "a store on {{ $labels.instance }} has used up its share of connections; see plinth_keyspace_connections"
