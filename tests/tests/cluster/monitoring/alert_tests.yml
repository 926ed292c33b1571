# Cases for `promtool test rules`. Each alert needs one in which it fires and then clears.
# There is a sample every minute. `0x4` is five samples, so most faults begin at 5m.
rule_files: [../../../../crates/icefarm/package/monitoring/alerts.yml]
evaluation_interval: 1m
tests:
  - name: a second node of three stops
    interval: 1m
    input_series:
      - { series: 'up{job="icefarm",instance="n1"}', values: 1x4 0x2 1 }
      - { series: 'up{job="icefarm",instance="n2"}', values: 1x8 }
      - { series: 'up{job="icefarm",instance="n3"}', values: 0x8 }
    alert_rule_test:
      - { eval_time: 5m, alertname: IcefarmOutage, exp_alerts: [] }
      - eval_time: 6m
        alertname: IcefarmOutage
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: "Only 1 nodes answer: most of the land cannot be claimed"
              runbook: "No quorum"
      - { eval_time: 8m, alertname: IcefarmOutage, exp_alerts: [] }

  - name: all pods are pending
    interval: 1m
    input_series:
      - { series: 'up{job="icefarm",instance="n1"}', values: 1x4 stale _x3 1 }
    alert_rule_test:
      - { eval_time: 6m, alertname: IcefarmNoNodes, exp_alerts: [] }
      - eval_time: 7m
        alertname: IcefarmNoNodes
        exp_alerts:
          - exp_labels: { severity: critical, job: icefarm }
            exp_annotations:
              summary: "Prometheus finds no node to scrape: all pods are pending or gone, or the job has another name"
              runbook: "No quorum"
      - { eval_time: 9m, alertname: IcefarmNoNodes, exp_alerts: [] }

  - name: no node can serve some shards
    interval: 1m
    input_series:
      - { series: 'icefarm_shards_unserved{instance="n1"}', values: 0x4 3x2 0 }
      - { series: 'icefarm_shards_unserved{instance="n2"}', values: 8x8 }
    alert_rule_test:
      - { eval_time: 5m, alertname: IcefarmShardsUnserved, exp_alerts: [] }
      - eval_time: 6m
        alertname: IcefarmShardsUnserved
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: "Claims fail in at least 3 shards, through whichever node"
              runbook: "No quorum"
      - { eval_time: 8m, alertname: IcefarmShardsUnserved, exp_alerts: [] }

  - name: a node hears no quorum
    interval: 1m
    input_series:
      - { series: 'icefarm_shards_without_quorum{instance="n1"}', values: 0x4 3x2 0 }
      - { series: 'icefarm_shards_without_quorum{instance="n2"}', values: 0x8 }
    alert_rule_test:
      - { eval_time: 5m, alertname: IcefarmWithoutQuorum, exp_alerts: [] }
      - eval_time: 6m
        alertname: IcefarmWithoutQuorum
        exp_alerts:
          - exp_labels: { severity: critical, instance: n1 }
            exp_annotations:
              summary: "n1 hears no quorum of 3 shards: nobody can claim there, or this node is cut off"
              runbook: "No quorum"
      - { eval_time: 8m, alertname: IcefarmWithoutQuorum, exp_alerts: [] }

  - name: elections do not end
    interval: 1m
    input_series:
      - { series: 'icefarm_shards_leaderless{instance="n1"}', values: 0x4 3x2 0 }
      - { series: 'icefarm_shards_leaderless{instance="n2"}', values: 0x8 }
    alert_rule_test:
      - { eval_time: 5m, alertname: IcefarmWithoutLeader, exp_alerts: [] }
      - eval_time: 6m
        alertname: IcefarmWithoutLeader
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: "3 shards have had no leader for half a minute"
              runbook: "A node is down"
      - { eval_time: 8m, alertname: IcefarmWithoutLeader, exp_alerts: [] }

  - name: checksums differ
    interval: 1m
    input_series:
      - { series: 'icefarm_replicas_differing{instance="n1"}', values: 0x4 2x1 0 }
      - { series: 'icefarm_replicas_differing{instance="n2"}', values: 0x7 }
    alert_rule_test:
      - { eval_time: 4m, alertname: IcefarmReplicasDiffer, exp_alerts: [] }
      - eval_time: 5m
        alertname: IcefarmReplicasDiffer
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: "2 replicas hold other data than the rest of their shard"
              runbook: "Replicas that differ"
      - { eval_time: 7m, alertname: IcefarmReplicasDiffer, exp_alerts: [] }

  - name: the newest restore point that any node knows is old
    interval: 1m
    input_series:
      - { series: 'icefarm_backup_age_seconds{instance="n1"}', values: 300x4 301x6 300 }
      - { series: 'icefarm_backup_age_seconds{instance="n2"}', values: 9000x12 }
    alert_rule_test:
      - { eval_time: 9m, alertname: IcefarmBackupOld, exp_alerts: [] }
      - eval_time: 10m
        alertname: IcefarmBackupOld
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: "The last restore point is more than five minutes old, or there is none"
              runbook: "No fresh backup"
      - { eval_time: 12m, alertname: IcefarmBackupOld, exp_alerts: [] }

  - name: a node stops
    interval: 1m
    input_series:
      - { series: 'up{job="icefarm",instance="n1"}', values: 1x4 0x2 1 }
      - { series: 'up{job="icefarm",instance="n2"}', values: 1x8 }
    alert_rule_test:
      - { eval_time: 5m, alertname: IcefarmNodeDown, exp_alerts: [] }
      - eval_time: 6m
        alertname: IcefarmNodeDown
        exp_alerts:
          - exp_labels: { severity: warning, instance: n1, job: icefarm }
            exp_annotations:
              summary: "n1 does not answer"
              runbook: "A node is down"
      - { eval_time: 8m, alertname: IcefarmNodeDown, exp_alerts: [] }

  - name: two pods are pending, which is no partition
    interval: 1m
    input_series:
      - { series: 'up{job="icefarm",instance="n1"}', values: 1x9 }
      - { series: 'up{job="icefarm",instance="n2"}', values: 1x4 stale _x3 1 }
      - { series: 'up{job="icefarm",instance="n3"}', values: 1x4 stale _x3 1 }
      - { series: 'icefarm_nodes{instance="n1"}', values: 3x9 }
      - { series: 'icefarm_peers_unheard{instance="n1"}', values: 0x4 2x3 0 }
    alert_rule_test:
      - { eval_time: 6m, alertname: IcefarmNodeMissing, exp_alerts: [] }
      - eval_time: 7m
        alertname: IcefarmNodeMissing
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: "Prometheus has no target for 2 nodes: their pods are pending, or its list is outdated"
              runbook: "A node is down"
      - { eval_time: 7m, alertname: IcefarmPartition, exp_alerts: [] }
      - { eval_time: 9m, alertname: IcefarmNodeMissing, exp_alerts: [] }

  - name: shards lack a member
    interval: 1m
    input_series:
      - { series: 'icefarm_shards_short{instance="n1"}', values: 0x4 3x16 0 }
      - { series: 'icefarm_shards_short{instance="n2"}', values: 0x22 }
    alert_rule_test:
      - { eval_time: 19m, alertname: IcefarmShardsShort, exp_alerts: [] }
      - eval_time: 20m
        alertname: IcefarmShardsShort
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: "3 shards have a member that is silent or must be repaired: they survive fewer failures"
              runbook: "A node is down"
      - { eval_time: 22m, alertname: IcefarmShardsShort, exp_alerts: [] }

  - name: voters are not spread
    interval: 1m
    input_series:
      - { series: 'icefarm_shards_policy_unmet{instance="n1",requirement="spread"}', values: 0x4 3x16 0 }
      - { series: 'icefarm_shards_policy_unmet{instance="n2",requirement="spread"}', values: 0x22 }
    alert_rule_test:
      - { eval_time: 19m, alertname: IcefarmPolicyUnmet, exp_alerts: [] }
      - eval_time: 20m
        alertname: IcefarmPolicyUnmet
        exp_alerts:
          - exp_labels: { severity: warning, requirement: spread }
            exp_annotations:
              summary: "3 shards do not meet the policy: spread"
              runbook: "Another policy"
      - { eval_time: 22m, alertname: IcefarmPolicyUnmet, exp_alerts: [] }

  - name: a standby falls behind
    interval: 1m
    input_series:
      - { series: 'icefarm_standby_lag_seconds{instance="n1"}', values: 30x4 31x6 30 }
      - { series: 'icefarm_standby_lag_seconds{instance="n2"}', values: 30x12 }
    alert_rule_test:
      - { eval_time: 9m, alertname: IcefarmStandbyLags, exp_alerts: [] }
      - eval_time: 10m
        alertname: IcefarmStandbyLags
        exp_alerts:
          - exp_labels: { severity: warning, instance: n1 }
            exp_annotations:
              summary: "A standby on n1 may lack the last 31 s of its shard"
              runbook: "A region is down"
      - { eval_time: 12m, alertname: IcefarmStandbyLags, exp_alerts: [] }

  - name: shards lose their remote copy
    interval: 1m
    input_series:
      - { series: 'icefarm_shards_without_remote_copy{instance="n1"}', values: 0x4 3x6 0 }
      - { series: 'icefarm_shards_without_remote_copy{instance="n2"}', values: 0x12 }
    alert_rule_test:
      - { eval_time: 9m, alertname: IcefarmNoRemoteCopy, exp_alerts: [] }
      - eval_time: 10m
        alertname: IcefarmNoRemoteCopy
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: "3 shards would be lost with their region"
              runbook: "No remote copy"
      - { eval_time: 12m, alertname: IcefarmNoRemoteCopy, exp_alerts: [] }

  - name: voters share a zone
    interval: 1m
    input_series:
      - { series: 'icefarm_shards_at_risk{instance="n1"}', values: 0x4 3x31 0 }
      - { series: 'icefarm_shards_at_risk{instance="n2"}', values: 0x37 }
    alert_rule_test:
      - { eval_time: 34m, alertname: IcefarmZoneRisk, exp_alerts: [] }
      - eval_time: 35m
        alertname: IcefarmZoneRisk
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: "The loss of one zone or one host would stop 3 shards"
              runbook: "Voters share a zone"
      - { eval_time: 37m, alertname: IcefarmZoneRisk, exp_alerts: [] }

  - name: a node does not hear another that runs
    interval: 1m
    input_series:
      - { series: 'icefarm_peers_unheard{instance="n1"}', values: 0x4 1x2 0 }
      - { series: 'icefarm_peers_unheard{instance="n2"}', values: 0x8 }
      - { series: 'up{job="icefarm",instance="n1"}', values: 1x8 }
      - { series: 'up{job="icefarm",instance="n2"}', values: 1x8 }
      - { series: 'icefarm_nodes{instance="n1"}', values: 2x8 }
    alert_rule_test:
      - { eval_time: 5m, alertname: IcefarmPartition, exp_alerts: [] }
      - eval_time: 6m
        alertname: IcefarmPartition
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: "All nodes run, but some do not hear each other"
              runbook: "A partition"
      - { eval_time: 8m, alertname: IcefarmPartition, exp_alerts: [] }

  - name: one node has another policy
    interval: 1m
    input_series:
      - { series: 'icefarm_policy_file_differs{instance="n1",file="live.toml"}', values: 0x4 1x31 0 }
      - { series: 'icefarm_policy_file_differs{instance="n2",file="live.toml"}', values: 0x37 }
    alert_rule_test:
      - { eval_time: 34m, alertname: IcefarmPolicyFilesDiffer, exp_alerts: [] }
      - eval_time: 35m
        alertname: IcefarmPolicyFilesDiffer
        exp_alerts:
          - exp_labels: { severity: warning, instance: n1, file: live.toml }
            exp_annotations:
              summary: "live.toml on n1 has another policy than on most nodes"
              runbook: "Another policy"
      - { eval_time: 37m, alertname: IcefarmPolicyFilesDiffer, exp_alerts: [] }

  - name: a stray node calls
    interval: 1m
    input_series:
      - { series: 'icefarm_peers_refused_total{instance="n1",reason="stray"}', values: 0x4 1x10 }
    alert_rule_test:
      - { eval_time: 4m, alertname: IcefarmNodeRefused, exp_alerts: [] }
      - eval_time: 5m
        alertname: IcefarmNodeRefused
        exp_alerts:
          - exp_labels: { severity: warning, reason: stray }
            exp_annotations:
              summary: "A node that does not belong to the cluster keeps calling: stray"
              runbook: "A node is refused"
      - { eval_time: 11m, alertname: IcefarmNodeRefused, exp_alerts: [] }

  - name: a disk is full
    interval: 1m
    input_series:
      - { series: 'icefarm_disk_full{instance="n1"}', values: 0x4 1x1 0 }
      - { series: 'icefarm_disk_full{instance="n2"}', values: 0x7 }
    alert_rule_test:
      - { eval_time: 4m, alertname: IcefarmDiskFull, exp_alerts: [] }
      - eval_time: 5m
        alertname: IcefarmDiskFull
        exp_alerts:
          - exp_labels: { severity: critical, instance: n1 }
            exp_annotations:
              summary: "The disk of n1 is full: it decides nothing until there is space"
              runbook: "The disk is full"
      - { eval_time: 7m, alertname: IcefarmDiskFull, exp_alerts: [] }

  - name: a disk stalls
    interval: 1m
    input_series:
      - { series: 'icefarm_process_fault{instance="n1",fault="disk_stalled"}', values: 0x4 1x2 0 }
      - { series: 'icefarm_process_fault{instance="n2",fault="disk_stalled"}', values: 0x8 }
    alert_rule_test:
      - { eval_time: 5m, alertname: IcefarmDiskStalled, exp_alerts: [] }
      - eval_time: 6m
        alertname: IcefarmDiskStalled
        exp_alerts:
          - exp_labels: { severity: critical, instance: n1 }
            exp_annotations:
              summary: "The disk of n1 does not finish its writes in time: its votes cannot be relied on"
              runbook: "A slow disk"
      - { eval_time: 8m, alertname: IcefarmDiskStalled, exp_alerts: [] }

  - name: a disk fills steadily, and is then enlarged
    interval: 1m
    input_series:
      - { series: 'icefarm_disk_free_bytes{instance="n1"}', values: 1000-1x89 5000x30 }
    alert_rule_test:
      - { eval_time: 60m, alertname: IcefarmDiskFillsUp, exp_alerts: [] }
      - eval_time: 62m
        alertname: IcefarmDiskFillsUp
        exp_alerts:
          - exp_labels: { severity: warning, instance: n1 }
            exp_annotations:
              summary: "The disk of n1 will be full within a day"
              runbook: "The disk is full"
      - { eval_time: 120m, alertname: IcefarmDiskFillsUp, exp_alerts: [] }

  - name: syncs are slow
    interval: 1m
    input_series:
      - { series: 'icefarm_log_sync_seconds_bucket{instance="n1",le="0.1"}', values: 0+100x4 400x19 500+100x10 }
      - { series: 'icefarm_log_sync_seconds_bucket{instance="n1",le="0.2"}', values: 0+100x35 }
      - { series: 'icefarm_log_sync_seconds_bucket{instance="n1",le="+Inf"}', values: 0+100x35 }
    alert_rule_test:
      - { eval_time: 14m, alertname: IcefarmSlowDisk, exp_alerts: [] }
      - eval_time: 15m
        alertname: IcefarmSlowDisk
        exp_alerts:
          - exp_labels: { severity: warning, instance: n1 }
            exp_annotations:
              summary: "One sync in a hundred takes 199ms on n1"
              runbook: "A slow disk"
      - { eval_time: 31m, alertname: IcefarmSlowDisk, exp_alerts: [] }

  - name: commands are slow
    interval: 1m
    input_series:
      - { series: 'icefarm_command_seconds_bucket{instance="n1",le="1"}', values: 0+100x4 400x19 500+100x10 }
      - { series: 'icefarm_command_seconds_bucket{instance="n1",le="2"}', values: 0+100x35 }
      - { series: 'icefarm_command_seconds_bucket{instance="n1",le="+Inf"}', values: 0+100x35 }
    alert_rule_test:
      - { eval_time: 9m, alertname: IcefarmSlowCommands, exp_alerts: [] }
      - eval_time: 10m
        alertname: IcefarmSlowCommands
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: "One command in a hundred takes 1.99s"
              runbook: "Overload"
      - { eval_time: 31m, alertname: IcefarmSlowCommands, exp_alerts: [] }

  - name: a node refuses for overload, beside ordinary refusals
    interval: 1m
    input_series:
      - { series: 'icefarm_refusals_total{instance="n1",reason="overloaded"}', values: 0x4 1+1x9 10x10 }
      - { series: 'icefarm_refusals_total{instance="n1",reason="not_leader"}', values: 0+1x25 }
    alert_rule_test:
      - { eval_time: 9m, alertname: IcefarmOverloaded, exp_alerts: [] }
      - eval_time: 10m
        alertname: IcefarmOverloaded
        exp_alerts:
          - exp_labels: { severity: warning, instance: n1 }
            exp_annotations:
              summary: "n1 refuses requests because it has too many"
              runbook: "Overload"
      - { eval_time: 20m, alertname: IcefarmOverloaded, exp_alerts: [] }

  - name: a gateway sheds
    interval: 1m
    input_series:
      - { series: 'icefarm_gateway_shed_total{instance="g1"}', values: 0x4 1+1x9 10x10 }
    alert_rule_test:
      - { eval_time: 9m, alertname: IcefarmGatewayOverloaded, exp_alerts: [] }
      - eval_time: 10m
        alertname: IcefarmGatewayOverloaded
        exp_alerts:
          - exp_labels: { severity: warning, instance: g1 }
            exp_annotations:
              summary: "The gateway of g1 turns newcomers away"
              runbook: "Overload"
      - { eval_time: 17m, alertname: IcefarmGatewayOverloaded, exp_alerts: [] }

  - name: memory is high
    interval: 1m
    input_series:
      - { series: 'icefarm_process_fault{instance="n1",fault="memory_high"}', values: 0x4 1x1 0 }
      - { series: 'icefarm_process_fault{instance="n2",fault="memory_high"}', values: 0x7 }
    alert_rule_test:
      - { eval_time: 4m, alertname: IcefarmMemoryHigh, exp_alerts: [] }
      - eval_time: 5m
        alertname: IcefarmMemoryHigh
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: "A node, a gateway or the history service has reached 70 % of its memory limit"
              runbook: "Memory is short"
      - { eval_time: 7m, alertname: IcefarmMemoryHigh, exp_alerts: [] }

  - name: memory is full
    interval: 1m
    input_series:
      - { series: 'icefarm_process_fault{instance="n1",fault="memory_full"}', values: 0x4 1x1 0 }
      - { series: 'icefarm_process_fault{instance="n2",fault="memory_full"}', values: 0x7 }
    alert_rule_test:
      - { eval_time: 4m, alertname: IcefarmMemoryFull, exp_alerts: [] }
      - eval_time: 5m
        alertname: IcefarmMemoryFull
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: "A node or a gateway has reached 80 % of its memory limit: a node's shards refuse new accounts and documents"
              runbook: "Memory is short"
      - { eval_time: 7m, alertname: IcefarmMemoryFull, exp_alerts: [] }

  - name: callers exceed their share
    interval: 1m
    input_series:
      - { series: 'icefarm_process_fault{instance="n1",fault="heavy_callers"}', values: 0x4 1x11 0 }
      - { series: 'icefarm_process_fault{instance="n2",fault="heavy_callers"}', values: 0x17 }
    alert_rule_test:
      - { eval_time: 14m, alertname: IcefarmHeavyCallers, exp_alerts: [] }
      - eval_time: 15m
        alertname: IcefarmHeavyCallers
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: "Some players or addresses keep exceeding their share: `icefarm admin status` names them"
              runbook: "Heavy callers"
      - { eval_time: 17m, alertname: IcefarmHeavyCallers, exp_alerts: [] }

  - name: the audit disproves one receipt
    interval: 1m
    input_series:
      - { series: 'icefarm_audit_false_receipts_total{instance="n1"}', values: 0x4 1x20 }
    alert_rule_test:
      - { eval_time: 4m, alertname: IcefarmFalseReceipt, exp_alerts: [] }
      - eval_time: 5m
        alertname: IcefarmFalseReceipt
        exp_alerts:
          - exp_labels: { severity: critical, instance: n1 }
            exp_annotations:
              summary: "The audit on n1 has found an answer that was older than its receipt allows"
              runbook: "A false receipt"
      - { eval_time: 21m, alertname: IcefarmFalseReceipt, exp_alerts: [] }

  - name: a clock is behind
    interval: 1m
    input_series:
      - { series: 'icefarm_clock_lead_seconds{instance="n1"}', values: 0.5x4 -2x6 0.5 }
      - { series: 'icefarm_clock_lead_seconds{instance="n2"}', values: 0.5x12 }
    alert_rule_test:
      - { eval_time: 9m, alertname: IcefarmClockOff, exp_alerts: [] }
      - eval_time: 10m
        alertname: IcefarmClockOff
        exp_alerts:
          - exp_labels: { severity: warning, instance: n1 }
            exp_annotations:
              summary: "The clock of n1 is 2s off"
              runbook: "A clock is off"
      - { eval_time: 12m, alertname: IcefarmClockOff, exp_alerts: [] }

  - name: a certificate is renewed late
    interval: 1m
    input_series:
      - { series: 'icefarm_certificate_expiry_seconds{instance="n1"}', values: 1209600x4 86400x61 1209600 }
      - { series: 'icefarm_certificate_expiry_seconds{instance="n2"}', values: 1209600x67 }
    alert_rule_test:
      - { eval_time: 64m, alertname: IcefarmCertificateExpires, exp_alerts: [] }
      - eval_time: 65m
        alertname: IcefarmCertificateExpires
        exp_alerts:
          - exp_labels: { severity: warning, instance: n1 }
            exp_annotations:
              summary: "The certificate of n1 expires in 1d 0h 0m 0s"
              runbook: "Certificates"
      - { eval_time: 67m, alertname: IcefarmCertificateExpires, exp_alerts: [] }

  - name: the archiver stops
    interval: 1m
    input_series:
      - { series: 'icefarm_service_working{instance="n1",service="archiver"}', values: 1x4 0x11 1 }
      - { series: 'icefarm_service_working{instance="n2",service="archiver"}', values: 0x17 }
      - { series: 'icefarm_service_expected{instance="n1",service="archiver"}', values: 1x17 }
    alert_rule_test:
      - { eval_time: 14m, alertname: IcefarmArchiverDown, exp_alerts: [] }
      - eval_time: 15m
        alertname: IcefarmArchiverDown
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: "The archiver is down, or stores no restore points"
              runbook: "No fresh backup"
      - { eval_time: 17m, alertname: IcefarmArchiverDown, exp_alerts: [] }

  - name: the history service stops
    interval: 1m
    input_series:
      - { series: 'icefarm_service_working{instance="n1",service="history"}', values: 1x4 0x3 1 }
      - { series: 'icefarm_service_working{instance="n2",service="history"}', values: 0x9 }
      - { series: 'icefarm_service_expected{instance="n1",service="history"}', values: 1x9 }
    alert_rule_test:
      - { eval_time: 6m, alertname: IcefarmHistoryDown, exp_alerts: [] }
      - eval_time: 7m
        alertname: IcefarmHistoryDown
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: "The history service is down, behind or without its database: events, rankings and webhooks wait"
              runbook: "The history service is down"
      - { eval_time: 9m, alertname: IcefarmHistoryDown, exp_alerts: [] }

  - name: no node hears two of the archivers
    interval: 1m
    input_series:
      - { series: 'icefarm_processes_missing{instance="n1",kind="archiver"}', values: 0x4 2x11 0 }
      - { series: 'icefarm_processes_missing{instance="n2",kind="archiver"}', values: 2x17 }
    alert_rule_test:
      - { eval_time: 14m, alertname: IcefarmServiceShort, exp_alerts: [] }
      - eval_time: 15m
        alertname: IcefarmServiceShort
        exp_alerts:
          - exp_labels: { severity: warning, kind: archiver }
            exp_annotations:
              summary: "2 processes are down: archiver"
              runbook: "Retiring a service"
      - { eval_time: 17m, alertname: IcefarmServiceShort, exp_alerts: [] }

  - name: no node hears two of the gateways
    interval: 1m
    input_series:
      - { series: 'icefarm_processes_missing{instance="n1",kind="gateway"}', values: 0x4 2x2 0 }
      - { series: 'icefarm_processes_missing{instance="n2",kind="gateway"}', values: 2x8 }
    alert_rule_test:
      - { eval_time: 5m, alertname: IcefarmGatewayDown, exp_alerts: [] }
      - eval_time: 6m
        alertname: IcefarmGatewayDown
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: "2 standalone gateways are down"
              runbook: "A gateway is down"
      - { eval_time: 8m, alertname: IcefarmGatewayDown, exp_alerts: [] }

  - name: a gateway refuses players
    interval: 1m
    input_series:
      - { series: 'icefarm_process_fault{instance="n1",fault="gateway_not_serving"}', values: 0x4 1x3 0 }
      - { series: 'icefarm_process_fault{instance="n2",fault="gateway_not_serving"}', values: 0x9 }
    alert_rule_test:
      - { eval_time: 6m, alertname: IcefarmGatewayFault, exp_alerts: [] }
      - eval_time: 7m
        alertname: IcefarmGatewayFault
        exp_alerts:
          - exp_labels: { severity: warning, fault: gateway_not_serving }
            exp_annotations:
              summary: "A standalone gateway refuses players, or could not start again: gateway_not_serving"
              runbook: "A gateway is down"
      - { eval_time: 9m, alertname: IcefarmGatewayFault, exp_alerts: [] }

  - name: a gateway does not reach a node that runs
    interval: 1m
    input_series:
      - { series: 'icefarm_process_fault{instance="n1",fault="gateway_cut_off"}', values: 0x9 }
      - { series: 'icefarm_process_fault{instance="n2",fault="gateway_cut_off"}', values: 0x4 1x3 0 }
    alert_rule_test:
      - eval_time: 7m
        alertname: IcefarmGatewayCutOff
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: "A standalone gateway does not reach a node that runs: `icefarm admin status` names both"
              runbook: "A partition"
      - { eval_time: 7m, alertname: IcefarmGatewayFault, exp_alerts: [] }
      - { eval_time: 9m, alertname: IcefarmGatewayCutOff, exp_alerts: [] }

  - name: the game server fails
    interval: 1m
    input_series:
      - { series: 'icefarm_process_fault{instance="n1",fault="game_server_failing"}', values: 0x4 1x4 0 }
      - { series: 'icefarm_process_fault{instance="n2",fault="game_server_failing"}', values: 0x10 }
    alert_rule_test:
      - { eval_time: 7m, alertname: IcefarmGameServerFailing, exp_alerts: [] }
      - eval_time: 8m
        alertname: IcefarmGameServerFailing
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: "Calls or guards get no valid answer from the game's server"
              runbook: "The game server fails"
      - { eval_time: 10m, alertname: IcefarmGameServerFailing, exp_alerts: [] }

  - name: timers are overdue, or held
    interval: 1m
    input_series:
      - { series: 'icefarm_process_fault{instance="n1",fault="timers_overdue"}', values: 0x4 1x4 0x12 }
      - { series: 'icefarm_process_fault{instance="n2",fault="timers_held"}', values: 1x16 0 }
    alert_rule_test:
      - { eval_time: 7m, alertname: IcefarmTimersOverdue, exp_alerts: [] }
      - eval_time: 8m
        alertname: IcefarmTimersOverdue
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: "A timer is minutes late: `icefarm admin status` names the oldest"
              runbook: "Timers do not fire"
      - { eval_time: 10m, alertname: IcefarmTimersOverdue, exp_alerts: [] }
      - { eval_time: 14m, alertname: IcefarmTimersHeld, exp_alerts: [] }
      - eval_time: 15m
        alertname: IcefarmTimersHeld
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: "This cluster was restored, and its timers wait for `icefarm timer release`"
              runbook: "Timers do not fire"
      - { eval_time: 17m, alertname: IcefarmTimersHeld, exp_alerts: [] }

  - name: a replica stays outside its regions, and a file overrides a stored setting
    interval: 1m
    input_series:
      - { series: 'icefarm_process_fault{instance="n1",fault="replicas_outside"}', values: 1x11 0 }
      - { series: 'icefarm_process_fault{instance="n2",fault="replicas_outside"}', values: 1x3 0x8 }
      - { series: 'icefarm_process_fault{instance="n2",fault="settings_overridden"}', values: 1x6 0x5 }
    alert_rule_test:
      - { eval_time: 9m, alertname: IcefarmReplicaOutside, exp_alerts: [] }
      - eval_time: 10m
        alertname: IcefarmReplicaOutside
        exp_alerts:
          - exp_labels: { severity: warning, instance: n1 }
            exp_annotations:
              summary: "n1 has replicas that `only_in` does not allow there: `icefarm admin status` names the shards"
              runbook: "A replica is outside its regions"
      - { eval_time: 12m, alertname: IcefarmReplicaOutside, exp_alerts: [] }
      - { eval_time: 4m, alertname: IcefarmSettingsOverridden, exp_alerts: [] }
      - eval_time: 5m
        alertname: IcefarmSettingsOverridden
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: "A process's own file overrides a stored setting: `icefarm admin status` names both"
              runbook: "Settings are not in force"
      - { eval_time: 7m, alertname: IcefarmSettingsOverridden, exp_alerts: [] }

  - name: queries delay the retention
    interval: 1m
    input_series:
      - { series: 'icefarm_process_fault{instance="n1",fault="retention_delayed"}', values: 0x4 1x61 0 }
      - { series: 'icefarm_process_fault{instance="n2",fault="retention_delayed"}', values: 0x67 }
    alert_rule_test:
      - { eval_time: 64m, alertname: IcefarmRetentionDelayed, exp_alerts: [] }
      - eval_time: 65m
        alertname: IcefarmRetentionDelayed
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: "Queries keep the history's database from dropping expired events"
              runbook: "Retention is delayed"
      - { eval_time: 67m, alertname: IcefarmRetentionDelayed, exp_alerts: [] }

  - name: webhooks fail
    interval: 1m
    input_series:
      - { series: 'icefarm_webhooks_failing{instance="n1"}', values: 0x4 2x11 0 }
      - { series: 'icefarm_webhooks_failing{instance="n2"}', values: 0x17 }
    alert_rule_test:
      - { eval_time: 14m, alertname: IcefarmWebhookFailing, exp_alerts: [] }
      - eval_time: 15m
        alertname: IcefarmWebhookFailing
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: "2 webhooks cannot deliver their events"
              runbook: "A webhook fails"
      - { eval_time: 17m, alertname: IcefarmWebhookFailing, exp_alerts: [] }

  - name: a rotation is finished after a day
    interval: 1m
    input_series:
      - { series: 'icefarm_rotation_unfinished{instance="n1",key="authority"}', values: 0x4 1x1441 0 }
      - { series: 'icefarm_rotation_unfinished{instance="n2",key="authority"}', values: 0x1447 }
    alert_rule_test:
      - { eval_time: 1444m, alertname: IcefarmRotationUnfinished, exp_alerts: [] }
      - eval_time: 1445m
        alertname: IcefarmRotationUnfinished
        exp_alerts:
          - exp_labels: { severity: warning, key: authority }
            exp_annotations:
              summary: "The old authority is still trusted, a day after its rotation began"
              runbook: "A rotation is unfinished"
      - { eval_time: 1447m, alertname: IcefarmRotationUnfinished, exp_alerts: [] }

  - name: a node has an old key
    interval: 1m
    input_series:
      - { series: 'icefarm_key_stale{instance="n1",key="token-key"}', values: 0x4 1x2 0 }
      - { series: 'icefarm_key_stale{instance="n2",key="token-key"}', values: 0x8 }
    alert_rule_test:
      - { eval_time: 5m, alertname: IcefarmKeyStale, exp_alerts: [] }
      - eval_time: 6m
        alertname: IcefarmKeyStale
        exp_alerts:
          - exp_labels: { severity: critical, instance: n1, key: token-key }
            exp_annotations:
              summary: "n1 has an outdated token-key, and cannot serve players"
              runbook: "Wrong or outdated keys"
      - { eval_time: 8m, alertname: IcefarmKeyStale, exp_alerts: [] }

  - name: the world's time jumps, and a day later the offset is shrinking
    interval: 1m
    input_series:
      - { series: 'icefarm_log_time_offset_seconds{instance="n1"}', values: 0x4 7200x9 7199-1x1440 }
    alert_rule_test:
      - { eval_time: 9m, alertname: IcefarmTimeJumped, exp_alerts: [] }
      - eval_time: 10m
        alertname: IcefarmTimeJumped
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: "The world's time is 2h 0m 0s ahead of the clocks"
              runbook: "A clock is off"
      - { eval_time: 1446m, alertname: IcefarmTimeJumped, exp_alerts: [] }

  - name: half of the nodes are drained and stopped, one has no target, and the controller moves
    interval: 1m
    input_series:
      - { series: 'up{job="icefarm",instance="n1"}', values: 1x30 }
      - { series: 'up{job="icefarm",instance="n2"}', values: 1x30 }
      - { series: 'up{job="icefarm",instance="n3"}', values: 1x30 }
      - { series: 'up{job="icefarm",instance="n4"}', values: 1x4 0x25 }
      - { series: 'up{job="icefarm",instance="n5"}', values: 1x4 0x25 }
      - { series: 'up{job="icefarm",instance="n6"}', values: 1x4 0x4 stale }
      - { series: 'icefarm_nodes{instance="n1"}', values: 6x30 }
      - { series: 'icefarm_shards_short{instance="n1"}', values: 0x4 2x25 }
      - { series: 'icefarm_nodes_drained_down{instance="n1"}', values: 0x4 3x14 0x10 }
      - { series: 'icefarm_nodes_drained_down{instance="n2"}', values: 0x20 3x9 }
    alert_rule_test:
      - { eval_time: 8m, alertname: IcefarmOutage, exp_alerts: [] }
      - { eval_time: 8m, alertname: IcefarmNodeDown, exp_alerts: [] }
      - { eval_time: 8m, alertname: IcefarmNodeMissing, exp_alerts: [] }
      - { eval_time: 20m, alertname: IcefarmOutage, exp_alerts: [] }
      - { eval_time: 20m, alertname: IcefarmNodeDown, exp_alerts: [] }
      - { eval_time: 20m, alertname: IcefarmNodeMissing, exp_alerts: [] }
      - { eval_time: 25m, alertname: IcefarmOutage, exp_alerts: [] }
      - { eval_time: 25m, alertname: IcefarmNodeDown, exp_alerts: [] }
      - { eval_time: 25m, alertname: IcefarmNodeMissing, exp_alerts: [] }
      - { eval_time: 25m, alertname: IcefarmShardsShort, exp_alerts: [] }
      - { eval_time: 25m, alertname: IcefarmBareMajority, exp_alerts: [] }

  - name: a node dies while a drained one is stopped, which leaves the controller without a quorum
    interval: 1m
    input_series:
      - { series: 'up{job="icefarm",instance="n1"}', values: 1x14 }
      - { series: 'up{job="icefarm",instance="n2"}', values: 1x4 0x5 1x3 }
      - { series: 'up{job="icefarm",instance="n3"}', values: 0x14 }
      - { series: 'icefarm_nodes{instance="n1"}', values: 3x14 }
      - { series: 'icefarm_nodes_drained_down{instance="n1"}', values: 1x4 0x5 1x3 }
    alert_rule_test:
      - { eval_time: 4m, alertname: IcefarmNodeDown, exp_alerts: [] }
      - eval_time: 6m
        alertname: IcefarmNodeDown
        exp_alerts:
          - exp_labels: { severity: warning, instance: n2, job: icefarm }
            exp_annotations:
              summary: "n2 does not answer"
              runbook: "A node is down"
          - exp_labels: { severity: warning, instance: n3, job: icefarm }
            exp_annotations:
              summary: "n3 does not answer"
              runbook: "A node is down"
      - eval_time: 6m
        alertname: IcefarmOutage
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: "Only 1 nodes answer: most of the land cannot be claimed"
              runbook: "No quorum"
      - { eval_time: 11m, alertname: IcefarmNodeDown, exp_alerts: [] }
      - { eval_time: 11m, alertname: IcefarmOutage, exp_alerts: [] }

  - name: a pod is pending while a drained node is stopped
    interval: 1m
    input_series:
      - { series: 'up{job="icefarm",instance="n1"}', values: 1x9 }
      - { series: 'up{job="icefarm",instance="n2"}', values: 1x4 stale _x3 1 }
      - { series: 'up{job="icefarm",instance="n3"}', values: 0x9 }
      - { series: 'icefarm_nodes{instance="n1"}', values: 3x9 }
      - { series: 'icefarm_nodes_drained_down{instance="n1"}', values: 1x9 }
    alert_rule_test:
      - eval_time: 7m
        alertname: IcefarmNodeMissing
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: "Prometheus has no target for 1 nodes: their pods are pending, or its list is outdated"
              runbook: "A node is down"
      - { eval_time: 9m, alertname: IcefarmNodeMissing, exp_alerts: [] }

  - name: a member needs repair while no node is drained
    interval: 1m
    input_series:
      - { series: 'up{job="icefarm",instance="n1"}', values: 1x16 }
      - { series: 'icefarm_nodes{instance="n1"}', values: 1x16 }
      - { series: 'icefarm_shards_short{instance="n1"}', values: 3x16 }
      - { series: 'icefarm_nodes_drained_down{instance="n1"}', values: 0x16 }
    alert_rule_test:
      - eval_time: 15m
        alertname: IcefarmShardsShort
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: "3 shards have a member that is silent or must be repaired: they survive fewer failures"
              runbook: "A node is down"
      - { eval_time: 15m, alertname: IcefarmBareMajority, exp_alerts: [] }

  - name: one node of three stays down
    interval: 1m
    input_series:
      - { series: 'up{job="icefarm",instance="n1"}', values: 1x22 }
      - { series: 'up{job="icefarm",instance="n2"}', values: 1x22 }
      - { series: 'up{job="icefarm",instance="n3"}', values: 1x4 0x16 1 }
      - { series: 'icefarm_nodes{instance="n1"}', values: 3x22 }
      - { series: 'icefarm_shards_short{instance="n1"}', values: 0x4 8x16 0 }
    alert_rule_test:
      - { eval_time: 19m, alertname: IcefarmBareMajority, exp_alerts: [] }
      - eval_time: 20m
        alertname: IcefarmBareMajority
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: "Only 2 nodes answer, and no other has taken over: the loss of one more would stop play"
              runbook: "A node is down"
      - { eval_time: 22m, alertname: IcefarmBareMajority, exp_alerts: [] }

  - name: one node of four stays down, and the others take its replicas
    interval: 1m
    input_series:
      - { series: 'up{job="icefarm",instance="n1"}', values: 1x22 }
      - { series: 'up{job="icefarm",instance="n2"}', values: 1x22 }
      - { series: 'up{job="icefarm",instance="n3"}', values: 1x22 }
      - { series: 'up{job="icefarm",instance="n4"}', values: 1x4 0x17 }
      - { series: 'icefarm_nodes{instance="n1"}', values: 4x22 }
      - { series: 'icefarm_shards_short{instance="n1"}', values: 0x4 6x10 0x6 }
      - { series: 'icefarm_nodes_drained_down{instance="n1"}', values: 0x22 }
    alert_rule_test:
      - { eval_time: 20m, alertname: IcefarmBareMajority, exp_alerts: [] }
      - eval_time: 20m
        alertname: IcefarmNodeDown
        exp_alerts:
          - exp_labels: { severity: warning, instance: n4, job: icefarm }
            exp_annotations:
              summary: "n4 does not answer"
              runbook: "A node is down"

  - name: most commands are slow
    interval: 1m
    input_series:
      - { series: 'icefarm_command_seconds_bucket{instance="n1",le="1"}', values: 0+100x4 400x19 500+100x10 }
      - { series: 'icefarm_command_seconds_bucket{instance="n1",le="2"}', values: 0+100x35 }
      - { series: 'icefarm_command_seconds_bucket{instance="n1",le="+Inf"}', values: 0+100x35 }
    alert_rule_test:
      - { eval_time: 14m, alertname: IcefarmCommandsStall, exp_alerts: [] }
      - eval_time: 15m
        alertname: IcefarmCommandsStall
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: "One command in ten takes 1.9s"
              runbook: "Overload"
      - { eval_time: 31m, alertname: IcefarmCommandsStall, exp_alerts: [] }

  - name: a fifth of the requests fail for ten minutes, beside a flood that is rate-limited
    interval: 1m
    input_series:
      - { series: 'icefarm_gateway_player_requests_total{kind="command",outcome="ok"}', values: 0+1000x360 360800+800x9 369000+1000x20 }
      - { series: 'icefarm_gateway_player_requests_total{kind="command",outcome="timed_out"}', values: 0x360 200+200x9 2000x20 }
      - { series: 'icefarm_gateway_player_requests_total{kind="read",outcome="limited"}', values: 0+100000x391 }
    alert_rule_test:
      - { eval_time: 364m, alertname: IcefarmPlayersFailing, exp_alerts: [] }
      - eval_time: 368m
        alertname: IcefarmPlayersFailing
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: "20% of players' requests fail"
              runbook: "Players' requests fail"
      - { eval_time: 376m, alertname: IcefarmPlayersFailing, exp_alerts: [] }

  - name: one request in a hundred fails for hours
    interval: 1m
    input_series:
      - { series: 'icefarm_gateway_player_requests_total{kind="read",outcome="ok"}', values: 0+990x200 199000+1000x30 }
      - { series: 'icefarm_gateway_player_requests_total{kind="read",outcome="unavailable"}', values: 0+10x200 2000x30 }
    alert_rule_test:
      - eval_time: 200m
        alertname: IcefarmPlayersFailing
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: "1% of players' requests fail"
              runbook: "Players' requests fail"
      - { eval_time: 220m, alertname: IcefarmPlayersFailing, exp_alerts: [] }

  - name: a quiet world has a few failures, players' own mistakes, and no history service
    interval: 1m
    input_series:
      - { series: 'icefarm_gateway_player_requests_total{kind="command",outcome="unavailable"}', values: 0x4 1+1x9 10x15 }
      - { series: 'icefarm_gateway_player_requests_total{kind="command",outcome="rejected"}', values: 0+5x30 }
      - { series: 'icefarm_gateway_player_requests_total{kind="history",outcome="unavailable"}', values: 0+100x30 }
    alert_rule_test:
      - { eval_time: 15m, alertname: IcefarmPlayersFailing, exp_alerts: [] }

  - name: one gateway of two sheds, and then both do
    interval: 1m
    input_series:
      - { series: 'icefarm_gateway_shed_total{job="icefarm-gateway",instance="g1"}', values: 0+1x27 }
      - { series: 'icefarm_gateway_shed_total{job="icefarm-gateway",instance="g2"}', values: 0x9 1+1x9 10x7 }
      - { series: 'icefarm_gateway_shed_total{job="icefarm",instance="n1"}', values: 0x27 }
      - { series: 'icefarm_gateway_shed_total{job="icefarm",instance="n2"}', values: 0x27 }
    alert_rule_test:
      - { eval_time: 14m, alertname: IcefarmGatewaysFull, exp_alerts: [] }
      - eval_time: 15m
        alertname: IcefarmGatewaysFull
        exp_alerts:
          - exp_labels: { severity: critical, job: icefarm-gateway }
            exp_annotations:
              summary: "Most gateways turn newcomers away"
              runbook: "Overload"
      - { eval_time: 22m, alertname: IcefarmGatewaysFull, exp_alerts: [] }

  - name: a certificate is renewed on its last day
    interval: 1m
    input_series:
      - { series: 'icefarm_certificate_expiry_seconds{instance="n1"}', values: 86400x4 3600x6 1209600 }
    alert_rule_test:
      - { eval_time: 9m, alertname: IcefarmCertificateEnds, exp_alerts: [] }
      - eval_time: 10m
        alertname: IcefarmCertificateEnds
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: "A certificate has less than a day left: browsers will refuse its gateway"
              runbook: "Certificates"
      - { eval_time: 12m, alertname: IcefarmCertificateEnds, exp_alerts: [] }

  - name: one of 74 gateways dies, and then a third of them
    interval: 1m
    input_series:
      - { series: 'icefarm_processes_missing{instance="n1",kind="gateway"}', values: 1x4 25x2 0 }
      - { series: 'icefarm_processes_expected{instance="n1",kind="gateway"}', values: 74x8 }
    alert_rule_test:
      - eval_time: 4m
        alertname: IcefarmGatewayDown
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: "1 standalone gateways are down"
              runbook: "A gateway is down"
      - { eval_time: 5m, alertname: IcefarmGatewaysShort, exp_alerts: [] }
      - eval_time: 6m
        alertname: IcefarmGatewaysShort
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: "25 standalone gateways are down: too few may be left for the players"
              runbook: "A gateway is down"
      - { eval_time: 8m, alertname: IcefarmGatewaysShort, exp_alerts: [] }

  - name: two gateways of three are left, and then one
    interval: 1m
    input_series:
      - { series: 'icefarm_processes_missing{instance="n1",kind="gateway"}', values: 1x4 2x2 0 }
      - { series: 'icefarm_processes_expected{instance="n1",kind="gateway"}', values: 3x8 }
    alert_rule_test:
      - { eval_time: 5m, alertname: IcefarmGatewaysShort, exp_alerts: [] }
      - eval_time: 6m
        alertname: IcefarmGatewaysShort
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: "2 standalone gateways are down: too few may be left for the players"
              runbook: "A gateway is down"
      - { eval_time: 8m, alertname: IcefarmGatewaysShort, exp_alerts: [] }

  - name: the same with nodes before 0.6.0
    interval: 1m
    input_series:
      - { series: 'icefarm_processes_missing{instance="n1",kind="gateway"}', values: 1x4 2x2 0 }
      - { series: 'up{job="icefarm-gateway",instance="g1"}', values: 1x8 }
      - { series: 'up{job="icefarm-gateway",instance="g2"}', values: 1x4 0x2 1 }
      - { series: 'up{job="icefarm-gateway",instance="g3"}', values: 0x7 1 }
    alert_rule_test:
      - { eval_time: 5m, alertname: IcefarmGatewaysShort, exp_alerts: [] }
      - eval_time: 6m
        alertname: IcefarmGatewaysShort
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: "2 standalone gateways are down: too few may be left for the players"
              runbook: "A gateway is down"
      - { eval_time: 8m, alertname: IcefarmGatewaysShort, exp_alerts: [] }

  - name: a gateway dies, and nothing says how many there are
    interval: 1m
    input_series:
      - { series: 'icefarm_processes_missing{instance="n1",kind="gateway"}', values: 0x4 1x2 0 }
    alert_rule_test:
      - { eval_time: 5m, alertname: IcefarmGatewaysShort, exp_alerts: [] }
      - eval_time: 6m
        alertname: IcefarmGatewaysShort
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: "1 standalone gateways are down: too few may be left for the players"
              runbook: "A gateway is down"
      - { eval_time: 8m, alertname: IcefarmGatewaysShort, exp_alerts: [] }

  - name: processes cannot use their settings, and one overrides a key
    interval: 1m
    input_series:
      - { series: 'icefarm_process_fault{instance="n1",fault="settings_refused"}', values: 0x4 1x6 0 }
      - { series: 'icefarm_process_fault{instance="n1",fault="settings_unusable"}', values: 0x4 1x6 0 }
      - { series: 'icefarm_process_fault{instance="n1",fault="settings_overridden"}', values: 1x12 }
    alert_rule_test:
      - { eval_time: 9m, alertname: IcefarmSettingsRefused, exp_alerts: [] }
      - eval_time: 10m
        alertname: IcefarmSettingsRefused
        exp_alerts:
          - exp_labels: { severity: warning, fault: settings_refused }
            exp_annotations:
              summary: "A process cannot use its edited files or a stored setting: settings_refused"
              runbook: "Settings are not in force"
          - exp_labels: { severity: warning, fault: settings_unusable }
            exp_annotations:
              summary: "A process cannot use its edited files or a stored setting: settings_unusable"
              runbook: "Settings are not in force"
      - { eval_time: 12m, alertname: IcefarmSettingsRefused, exp_alerts: [] }

  - name: a job waits, and then goes on
    interval: 1m
    input_series:
      - { series: 'icefarm_job_idle_seconds{instance="n1"}', values: 0+60x35 0x6 }
      - { series: 'icefarm_job_idle_seconds{instance="n2"}', values: 0x42 }
    alert_rule_test:
      - { eval_time: 30m, alertname: IcefarmJobStuck, exp_alerts: [] }
      - eval_time: 31m
        alertname: IcefarmJobStuck
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: "A job has made no progress for 31m 0s"
              runbook: "A job is stuck or forgotten"
      - { eval_time: 41m, alertname: IcefarmJobStuck, exp_alerts: [] }

  - name: a restart, a paused job, a drain and paused balancing are forgotten, and the controller moves meanwhile
    interval: 1m
    input_series:
      - { series: 'icefarm_process_fault{instance="n1",fault="settings_pending"}', values: 0x4 1x361 0x6 }
      - { series: 'icefarm_jobs_paused{instance="n1"}', values: 0x4 1x99 stale }
      - { series: 'icefarm_jobs_paused{instance="n2"}', values: 0x106 1x259 0x6 }
      - { series: 'icefarm_nodes_drained{instance="n1"}', values: 0x4 1x99 stale }
      - { series: 'icefarm_nodes_drained{instance="n2"}', values: 0x106 1x259 0x6 }
      - { series: 'icefarm_balancing_paused{instance="n1"}', values: 0x4 1x99 stale }
      - { series: 'icefarm_balancing_paused{instance="n2"}', values: 0x106 1x259 0x6 }
    alert_rule_test:
      - { eval_time: 364m, alertname: IcefarmSettingsPending, exp_alerts: [] }
      - eval_time: 365m
        alertname: IcefarmSettingsPending
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: "Edited settings have waited six hours for a restart"
              runbook: "Settings are not in force"
      - { eval_time: 372m, alertname: IcefarmSettingsPending, exp_alerts: [] }
      - { eval_time: 364m, alertname: IcefarmJobForgotten, exp_alerts: [] }
      - eval_time: 365m
        alertname: IcefarmJobForgotten
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: "Jobs have been paused for six hours"
              runbook: "A job is stuck or forgotten"
      - { eval_time: 372m, alertname: IcefarmJobForgotten, exp_alerts: [] }
      - { eval_time: 364m, alertname: IcefarmDrainForgotten, exp_alerts: [] }
      - eval_time: 365m
        alertname: IcefarmDrainForgotten
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: "Nodes have been drained for six hours: undrain or remove them"
              runbook: "A job is stuck or forgotten"
      - { eval_time: 372m, alertname: IcefarmDrainForgotten, exp_alerts: [] }
      - { eval_time: 364m, alertname: IcefarmBalancingForgotten, exp_alerts: [] }
      - eval_time: 365m
        alertname: IcefarmBalancingForgotten
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: "Automatic balancing has been paused for six hours"
              runbook: "A job is stuck or forgotten"
      - { eval_time: 372m, alertname: IcefarmBalancingForgotten, exp_alerts: [] }
