# Alert rules for Prometheus. The job that scrapes the nodes is called `icefarm`; docs/runbook.md says what to do in each case.
#
# `critical` should page somebody: players suffer, or they would with the loss of one more node or gateway. All else is a `warning`.
# What an operator does on purpose raises nothing until it seems forgotten.
#
# Only the controller counts drains, pauses and idle jobs; `max_over_time` bridges its move to another node. Nodes before 0.6.0 count none
# of these, so there a drained node that is stopped is like any other.
groups:
  - name: icefarm
    rules:
      - alert: IcefarmOutage
        expr: sum(up{job="icefarm"}) <= (count(up{job="icefarm"}) - (max(max_over_time(icefarm_nodes_drained_down[2m])) or vector(0))) / 2
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "Only {{ $value }} nodes answer: most of the land cannot be claimed"
          runbook: "No quorum"
      - alert: IcefarmNoNodes
        # A pod that is pending has no address, and so no `up` that could be 0.
        expr: absent(up{job="icefarm"})
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Prometheus finds no node to scrape: all pods are pending or gone, or the job has another name"
          runbook: "No quorum"
      - alert: IcefarmShardsUnserved
        expr: min(icefarm_shards_unserved) > 0
        for: 15s
        labels: { severity: critical }
        annotations:
          summary: "Claims fail in at least {{ $value }} shards, through whichever node"
          runbook: "No quorum"
      - alert: IcefarmWithoutQuorum
        expr: icefarm_shards_without_quorum > 0
        for: 15s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} hears no quorum of {{ $value }} shards: nobody can claim there, or this node is cut off"
          runbook: "No quorum"
      - alert: IcefarmWithoutLeader
        expr: max(icefarm_shards_leaderless) > 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} shards have had no leader for half a minute"
          runbook: "A node is down"
      - alert: IcefarmReplicasDiffer
        expr: max(icefarm_replicas_differing) > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} replicas hold other data than the rest of their shard"
          runbook: "Replicas that differ"
      - alert: IcefarmBackupOld
        # For an archiver that follows. With an --interval of minutes, add that. With a daily backup, compare with 90000 instead.
        expr: min(icefarm_backup_age_seconds) > 300
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The last restore point is more than five minutes old, or there is none"
          runbook: "No fresh backup"
      - alert: IcefarmNodeDown
        # Drained nodes are known only by their number. So if others are down too, this names them all.
        expr: >-
          up{job="icefarm"} == 0 unless on () (
          count(up{job="icefarm"} == 0) <= max(max_over_time(icefarm_nodes_drained_down[2m]))
          and min(icefarm_nodes) - sum(up{job="icefarm"}) <= max(max_over_time(icefarm_nodes_drained_down[2m])))
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          runbook: "A node is down"
      - alert: IcefarmNodeMissing
        expr: >-
          min(icefarm_nodes) - count(up{job="icefarm"}) > 0
          unless min(icefarm_nodes) - sum(up{job="icefarm"}) <= max(max_over_time(icefarm_nodes_drained_down[2m]))
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "Prometheus has no target for {{ $value }} nodes: their pods are pending, or its list is outdated"
          runbook: "A node is down"
      - alert: IcefarmShardsShort
        expr: >-
          max(icefarm_shards_short) > 0
          unless (min(icefarm_nodes) - sum(up{job="icefarm"}) > 0) <= max(max_over_time(icefarm_nodes_drained_down[2m]))
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} shards have a member that is silent or must be repaired: they survive fewer failures"
          runbook: "A node is down"
      - alert: IcefarmBareMajority
        # It waits for a reboot, and for `replace_after_s`, after which a larger cluster mends itself.
        expr: >-
          sum(up{job="icefarm"}) <= min(icefarm_nodes) / 2 + 1
          and max(icefarm_shards_short) > 0
          and min(icefarm_nodes) - sum(up{job="icefarm"}) > (max(max_over_time(icefarm_nodes_drained_down[2m])) or vector(0))
        for: 15m
        labels: { severity: critical }
        annotations:
          summary: "Only {{ $value }} nodes answer, and no other has taken over: the loss of one more would stop play"
          runbook: "A node is down"
      - alert: IcefarmPolicyUnmet
        expr: max by (requirement) (icefarm_shards_policy_unmet) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} shards do not meet the policy: {{ $labels.requirement }}"
          runbook: "Another policy"
      - alert: IcefarmReplicaOutside
        # A node that is down reports nothing. IcefarmPolicyUnmet counts its replicas.
        expr: max by (instance) (icefarm_process_fault{fault="replicas_outside"}) == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has replicas that `only_in` does not allow there: `icefarm admin status` names the shards"
          runbook: "A replica is outside its regions"
      - alert: IcefarmStandbyLags
        expr: icefarm_standby_lag_seconds > 30
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "A standby on {{ $labels.instance }} may lack the last {{ $value }} s of its shard"
          runbook: "A region is down"
      - alert: IcefarmNoRemoteCopy
        expr: max(icefarm_shards_without_remote_copy) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} shards would be lost with their region"
          runbook: "No remote copy"
      - alert: IcefarmZoneRisk
        expr: max(icefarm_shards_at_risk) > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "The loss of one zone or one host would stop {{ $value }} shards"
          runbook: "Voters share a zone"
      - alert: IcefarmPartition
        expr: max(icefarm_peers_unheard) > 0 and min(up{job="icefarm"}) == 1 unless min(icefarm_nodes) > count(up{job="icefarm"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "All nodes run, but some do not hear each other"
          runbook: "A partition"
      - alert: IcefarmPolicyFilesDiffer
        expr: icefarm_policy_file_differs == 1
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.file }} on {{ $labels.instance }} has another policy than on most nodes"
          runbook: "Another policy"
      - alert: IcefarmNodeRefused
        expr: sum by (reason) (increase(icefarm_peers_refused_total[5m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "A node that does not belong to the cluster keeps calling: {{ $labels.reason }}"
          runbook: "A node is refused"
      - alert: IcefarmDiskFull
        expr: icefarm_disk_full == 1
        labels: { severity: critical }
        annotations:
          summary: "The disk of {{ $labels.instance }} is full: it decides nothing until there is space"
          runbook: "The disk is full"
      - alert: IcefarmDiskStalled
        expr: max by (instance) (icefarm_process_fault{fault="disk_stalled"}) == 1
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "The disk of {{ $labels.instance }} does not finish its writes in time: its votes cannot be relied on"
          runbook: "A slow disk"
      - alert: IcefarmDiskFillsUp
        expr: predict_linear(icefarm_disk_free_bytes[6h], 24 * 3600) < 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} will be full within a day"
          runbook: "The disk is full"
      - alert: IcefarmSlowDisk
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(icefarm_log_sync_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "One sync in a hundred takes {{ $value | humanizeDuration }} on {{ $labels.instance }}"
          runbook: "A slow disk"
      - alert: IcefarmSlowCommands
        expr: histogram_quantile(0.99, sum by (le) (rate(icefarm_command_seconds_bucket[5m]))) > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "One command in a hundred takes {{ $value | humanizeDuration }}"
          runbook: "Overload"
      - alert: IcefarmCommandsStall
        expr: histogram_quantile(0.9, sum by (le) (rate(icefarm_command_seconds_bucket[5m]))) > 1
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "One command in ten takes {{ $value | humanizeDuration }}"
          runbook: "Overload"
      - alert: IcefarmOverloaded
        expr: sum by (instance) (rate(icefarm_refusals_total{reason="overloaded"}[5m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} refuses requests because it has too many"
          runbook: "Overload"
      - alert: IcefarmPlayersFailing
        # The burn rate of an objective of 99.9 %: 2 % of a month's budget within an hour, or 5 % within six. The short windows end the
        # alert soon after the failures. A few failures in a quiet world page nobody, and the history service has an alert of its own.
        expr: >-
          (sum(rate(icefarm_gateway_player_requests_total{kind!="history",outcome=~"unavailable|overloaded|timed_out|internal"}[5m]))
          / sum(rate(icefarm_gateway_player_requests_total{kind!="history",outcome!~"limited|unauthorized"}[5m])) > 14.4 * 0.001
          and sum(rate(icefarm_gateway_player_requests_total{kind!="history",outcome=~"unavailable|overloaded|timed_out|internal"}[1h]))
          / sum(rate(icefarm_gateway_player_requests_total{kind!="history",outcome!~"limited|unauthorized"}[1h])) > 14.4 * 0.001
          or sum(rate(icefarm_gateway_player_requests_total{kind!="history",outcome=~"unavailable|overloaded|timed_out|internal"}[30m]))
          / sum(rate(icefarm_gateway_player_requests_total{kind!="history",outcome!~"limited|unauthorized"}[30m])) > 6 * 0.001
          and sum(rate(icefarm_gateway_player_requests_total{kind!="history",outcome=~"unavailable|overloaded|timed_out|internal"}[6h]))
          / sum(rate(icefarm_gateway_player_requests_total{kind!="history",outcome!~"limited|unauthorized"}[6h])) > 6 * 0.001)
          and sum(increase(icefarm_gateway_player_requests_total{kind!="history",outcome=~"unavailable|overloaded|timed_out|internal"}[1h])) >= 20
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value | humanizePercentage }} of players' requests fail"
          runbook: "Players' requests fail"
      - alert: IcefarmGatewayOverloaded
        expr: rate(icefarm_gateway_shed_total[2m]) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The gateway of {{ $labels.instance }} turns newcomers away"
          runbook: "Overload"
      - alert: IcefarmGatewaysFull
        # By job, because the gateways inside the nodes are idle where there are standalone ones.
        expr: count by (job) (rate(icefarm_gateway_shed_total[2m]) > 0) > count by (job) (icefarm_gateway_shed_total) / 2
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "Most gateways turn newcomers away"
          runbook: "Overload"
      - alert: IcefarmMemoryHigh
        # No `for`: the warning must come before the refusals, and the fault has hysteresis of its own.
        expr: max(icefarm_process_fault{fault="memory_high"}) == 1
        labels: { severity: warning }
        annotations:
          summary: "A node, a gateway or the history service has reached 70 % of its memory limit"
          runbook: "Memory is short"
      - alert: IcefarmMemoryFull
        expr: max(icefarm_process_fault{fault="memory_full"}) == 1
        labels: { severity: critical }
        annotations:
          summary: "A node or a gateway has reached 80 % of its memory limit: a node's shards refuse new accounts and documents"
          runbook: "Memory is short"
      - alert: IcefarmHeavyCallers
        expr: max(icefarm_process_fault{fault="heavy_callers"}) == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Some players or addresses keep exceeding their share: `icefarm admin status` names them"
          runbook: "Heavy callers"
      - alert: IcefarmFalseReceipt
        expr: increase(icefarm_audit_false_receipts_total[15m]) > 0
        labels: { severity: critical }
        annotations:
          summary: "The audit on {{ $labels.instance }} has found an answer that was older than its receipt allows"
          runbook: "A false receipt"
      - alert: IcefarmClockOff
        expr: abs(icefarm_clock_lead_seconds) > 0.5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The clock of {{ $labels.instance }} is {{ $value | humanizeDuration }} off"
          runbook: "A clock is off"
      - alert: IcefarmCertificateExpires
        expr: icefarm_certificate_expiry_seconds < 14 * 86400
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          runbook: "Certificates"
      - alert: IcefarmCertificateEnds
        expr: min(icefarm_certificate_expiry_seconds) < 86400
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "A certificate has less than a day left: browsers will refuse its gateway"
          runbook: "Certificates"
      - alert: IcefarmArchiverDown
        expr: max(icefarm_service_expected{service="archiver"}) > max(icefarm_service_working{service="archiver"})
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The archiver is down, or stores no restore points"
          runbook: "No fresh backup"
      - alert: IcefarmHistoryDown
        expr: max(icefarm_service_expected{service="history"}) > max(icefarm_service_working{service="history"})
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The history service is down, behind or without its database: events, rankings and webhooks wait"
          runbook: "The history service is down"
      - alert: IcefarmServiceShort
        expr: min by (kind) (icefarm_processes_missing{kind!="gateway"}) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} processes are down: {{ $labels.kind }}"
          runbook: "Retiring a service"
      - alert: IcefarmGatewayDown
        expr: min(icefarm_processes_missing{kind="gateway"}) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} standalone gateways are down"
          runbook: "A gateway is down"
      - alert: IcefarmGatewaysShort
        # More than a third, which includes all but one. Nodes before 0.6.0 do not say how many they expect.
        # The scraped gateways count then, and if there are none, every loss pages.
        expr: >-
          min(icefarm_processes_missing{kind="gateway"}) > (
          max(icefarm_processes_expected{kind="gateway"})
          or min(icefarm_processes_missing{kind="gateway"}) + sum(up{job="icefarm-gateway"})
          or vector(0)) / 3
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} standalone gateways are down: too few may be left for the players"
          runbook: "A gateway is down"
      - alert: IcefarmGatewayFault
        expr: max by (fault) (icefarm_process_fault{fault=~"gateway_not_serving|gateway_seeds_stale"}) == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "A standalone gateway refuses players, or could not start again: {{ $labels.fault }}"
          runbook: "A gateway is down"
      - alert: IcefarmGatewayCutOff
        expr: max(icefarm_process_fault{fault="gateway_cut_off"}) == 1
        for: 30s
        labels: { severity: warning }
        annotations:
          summary: "A standalone gateway does not reach a node that runs: `icefarm admin status` names both"
          runbook: "A partition"
      - alert: IcefarmGameServerFailing
        expr: max(icefarm_process_fault{fault="game_server_failing"}) == 1
        for: 3m
        labels: { severity: critical }
        annotations:
          summary: "Calls or guards get no valid answer from the game's server"
          runbook: "The game server fails"
      - alert: IcefarmTimersOverdue
        expr: max(icefarm_process_fault{fault="timers_overdue"}) == 1
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: "A timer is minutes late: `icefarm admin status` names the oldest"
          runbook: "Timers do not fire"
      - alert: IcefarmTimersHeld
        expr: max(icefarm_process_fault{fault="timers_held"}) == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "This cluster was restored, and its timers wait for `icefarm timer release`"
          runbook: "Timers do not fire"
      - alert: IcefarmRetentionDelayed
        expr: max(icefarm_process_fault{fault="retention_delayed"}) == 1
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "Queries keep the history's database from dropping expired events"
          runbook: "Retention is delayed"
      - alert: IcefarmWebhookFailing
        expr: max(icefarm_webhooks_failing) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} webhooks cannot deliver their events"
          runbook: "A webhook fails"
      - alert: IcefarmRotationUnfinished
        expr: max by (key) (icefarm_rotation_unfinished) == 1
        for: 1d
        labels: { severity: warning }
        annotations:
          summary: "The old {{ $labels.key }} is still trusted, a day after its rotation began"
          runbook: "A rotation is unfinished"
      - alert: IcefarmKeyStale
        expr: icefarm_key_stale == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has an outdated {{ $labels.key }}, and cannot serve players"
          runbook: "Wrong or outdated keys"
      - alert: IcefarmTimeJumped
        expr: max(icefarm_log_time_offset_seconds) > 60 unless max(icefarm_log_time_offset_seconds offset 1d) > max(icefarm_log_time_offset_seconds)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The world's time is {{ $value | humanizeDuration }} ahead of the clocks"
          runbook: "A clock is off"
      - alert: IcefarmSettingsRefused
        expr: max by (fault) (icefarm_process_fault{fault=~"settings_refused|settings_unusable"}) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "A process cannot use its edited files or a stored setting: {{ $labels.fault }}"
          runbook: "Settings are not in force"
      - alert: IcefarmSettingsOverridden
        expr: max(icefarm_process_fault{fault="settings_overridden"}) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "A process's own file overrides a stored setting: `icefarm admin status` names both"
          runbook: "Settings are not in force"
      - alert: IcefarmSettingsPending
        expr: max(max_over_time(icefarm_process_fault{fault="settings_pending"}[5m])) == 1
        for: 6h
        labels: { severity: warning }
        annotations:
          summary: "Edited settings have waited six hours for a restart"
          runbook: "Settings are not in force"
      - alert: IcefarmJobStuck
        expr: max(max_over_time(icefarm_job_idle_seconds[5m])) > 1800
        labels: { severity: warning }
        annotations:
          summary: "A job has made no progress for {{ $value | humanizeDuration }}"
          runbook: "A job is stuck or forgotten"
      - alert: IcefarmJobForgotten
        expr: max(max_over_time(icefarm_jobs_paused[5m])) > 0
        for: 6h
        labels: { severity: warning }
        annotations:
          summary: "Jobs have been paused for six hours"
          runbook: "A job is stuck or forgotten"
      - alert: IcefarmDrainForgotten
        expr: max(max_over_time(icefarm_nodes_drained[5m])) > 0
        for: 6h
        labels: { severity: warning }
        annotations:
          summary: "Nodes have been drained for six hours: undrain or remove them"
          runbook: "A job is stuck or forgotten"
      - alert: IcefarmBalancingForgotten
        expr: max(max_over_time(icefarm_balancing_paused[5m])) == 1
        for: 6h
        labels: { severity: warning }
        annotations:
          summary: "Automatic balancing has been paused for six hours"
          runbook: "A job is stuck or forgotten"
