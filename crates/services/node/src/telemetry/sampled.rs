//! Node-wide metrics that are sampled at each scrape. The functions write to the current recorder.

use super::float;
use host::{NodeStatus, ReplicaStatus};
use metrics::{counter, gauge};
use placement::KeyKind;
use wire::memory::MemoryReport;
use wire::processes::{ProcessFault, ProcessKind};
use wire::vitals::{Deployment, Service, Vitals};

/// Disk space, in bytes.
#[derive(Clone, Copy, Debug)]
pub struct Disk {
    /// The reserve for when the disk is full.
    pub reserve: u64,
    /// The free space besides the reserve.
    pub free: u64,
}

pub(super) fn set_host(status: &NodeStatus, clients: usize) {
    let set = |name: &'static str, value: usize| gauge!(name).set(float(value as u64));
    let sum = |of: fn(&ReplicaStatus) -> usize| status.shards.iter().map(of).sum::<usize>();
    set("icefarm_replicas", status.replicas);
    set("icefarm_nodes", status.peers.len() + 1);
    set("icefarm_peers_unheard", status.peers.iter().filter(|peer| !peer.heard).count());
    set("icefarm_shards_led", status.leads);
    set("icefarm_shards_leaderless", status.leaderless);
    set("icefarm_shards_without_quorum", status.without_quorum);
    set("icefarm_shards_short", status.degraded);
    set("icefarm_log_writes_under_way", status.writes);
    set("icefarm_checkpoints_under_way", status.checkpoints);
    set("icefarm_queued_commands", sum(|shard| shard.queued));
    set("icefarm_waiting_reads", sum(|shard| shard.waiting_reads));
    counter!("icefarm_forwarded_requests_total").absolute(status.forwarded);
    set("icefarm_client_connections", clients);
    set("icefarm_leases_held", status.leases);
    set("icefarm_held_cheers", status.held_cheers);
    set("icefarm_standbys", status.standbys);
    gauge!("icefarm_standby_lag_seconds").set(status.standby_lag.map_or(f64::INFINITY, |lag| float(lag.0) / 1e6));
    gauge!("icefarm_remote_lag_slots").set(float(status.remote_lag));
    set("icefarm_watchers", sum(|shard| shard.watchers));
    set("icefarm_subscribed_topics", status.streams.topics);
    counter!("icefarm_subscriptions_total").absolute(status.streams.subscribed);
    counter!("icefarm_overview_counts_total").absolute(status.streams.overview_counts);
    set("icefarm_estate_reports_pending", status.estate_reports);
    let (entries, fullest) = status.journal_entries;
    set("icefarm_journal_entries", entries);
    set("icefarm_fullest_journal_entries", fullest);
    set("icefarm_access_records", status.access_records);
    set("icefarm_chunk_memory_bytes", status.chunk_bytes);
    set("icefarm_disk_full", usize::from(status.disk_full));
    set("icefarm_replicas_differing", status.differing);
    gauge!("icefarm_in_flight_slots").set(float(status.shards.iter().map(|shard| shard.in_flight).sum()));
    let unapplied = status.shards.iter().map(|shard| shard.chosen.0 - shard.applied.0).max();
    gauge!("icefarm_unapplied_slots").set(float(unapplied.unwrap_or(0)));
    gauge!("icefarm_evicted_chunks").set(float(status.evicted));
    let controls = &status.controls;
    set("icefarm_nodes_drained", controls.drained);
    set("icefarm_nodes_drained_down", controls.drained_and_down);
    set("icefarm_shards_pinned", controls.pinned);
    set("icefarm_balancing_paused", usize::from(controls.is_balancing_paused));
    set("icefarm_jobs_paused", controls.paused_jobs);
    gauge!("icefarm_job_idle_seconds").set(float(controls.job_idle.0) / 1e6);
    let (cluster, data) = status.levels;
    gauge!("icefarm_feature_level").set(f64::from(cluster.0));
    gauge!("icefarm_data_feature_level").set(f64::from(data.0));
    let backup_age = status.backup_age.map_or(f64::INFINITY, |age| float(age.0) / 1e6);
    gauge!("icefarm_backup_age_seconds").set(backup_age);
    let (surplus, missing) = status.unaccounted;
    gauge!("icefarm_acorns_unaccounted", "kind" => "surplus").set(float(surplus));
    gauge!("icefarm_acorns_unaccounted", "kind" => "missing").set(float(missing));
    gauge!("icefarm_clock_lead_seconds").set(seconds(status.clock_lead_ms));
}

pub(super) fn set_vitals(vitals: &Vitals) {
    let flag = |is_set: bool| f64::from(u8::from(is_set));
    gauge!("icefarm_log_time_offset_seconds").set(seconds(vitals.log_offset_ms));

    for service in Service::ALL {
        let (expected, word) = (vitals.services.get(&service), service.word());
        let is_working = expected.and_then(Option::as_ref).is_some_and(|report| report.stalled.is_none());
        gauge!("icefarm_service_expected", "service" => word).set(flag(expected.is_some()));
        gauge!("icefarm_service_working", "service" => word).set(flag(is_working));
    }
    let failing: usize = vitals.services.values().flatten().map(|report| report.failing_webhooks.len()).sum();
    gauge!("icefarm_webhooks_failing").set(float(failing as u64));

    for kind in KeyKind::ALL {
        gauge!("icefarm_rotation_unfinished", "key" => kind.word()).set(flag(vitals.rotating.contains(&kind)));
        gauge!("icefarm_key_stale", "key" => kind.word()).set(flag(vitals.stale_keys.contains(&kind)));
    }
    if let Some(deployment) = &vitals.deployment {
        set_deployment(deployment);
    }
}

pub(super) fn set_memory(memory: &MemoryReport) {
    gauge!("icefarm_memory_limit_bytes").set(float(memory.limit));
    gauge!("icefarm_memory_used_bytes").set(float(memory.used));
    for (kind, bytes) in &memory.kinds {
        gauge!("icefarm_memory_bytes", "kind" => kind.clone()).set(float(*bytes));
    }
}

fn set_deployment(Deployment { region, processes, risks, memory, .. }: &Deployment) {
    gauge!("icefarm_node_info", "region" => region.clone()).set(1);
    set_memory(memory);
    for kind in ProcessKind::ALL {
        let groups = processes.groups.iter().filter(|(group, _)| group.kind == kind);
        let expected: u32 = groups.clone().map(|(_, size)| size.expected).sum();
        gauge!("icefarm_processes_expected", "kind" => kind.word()).set(expected);
        let missing: u32 = groups.map(|(_, size)| size.expected.saturating_sub(size.running)).sum();
        gauge!("icefarm_processes_missing", "kind" => kind.word()).set(missing);
    }
    for fault in ProcessFault::ALL {
        let is_reported = processes.states.iter().any(|state| state.faults.contains_key(&fault));
        gauge!("icefarm_process_fault", "fault" => fault.word()).set(u8::from(is_reported));
    }

    gauge!("icefarm_shards_without_remote_copy").set(risks.without_remote_copy);
    gauge!("icefarm_shards_at_risk").set(risks.stopped_by.values().max().copied().unwrap_or(0));
}

fn seconds(ms: i64) -> f64 {
    let size = float(ms.unsigned_abs()) / 1e3;
    if ms < 0 { -size } else { size }
}

pub(super) fn set_network(stats: transport::Stats) {
    counter!("icefarm_bad_frames_total").absolute(stats.bad_frames);
    counter!("icefarm_connections_refused_total").absolute(stats.refused);
    counter!("icefarm_handshakes_failed_total").absolute(stats.handshakes_failed);
    counter!("icefarm_slow_clients_total").absolute(stats.clients_too_slow);
    counter!("icefarm_peer_frames_dropped_total", "reason" => "queue_full").absolute(stats.frames_queue_full);
    counter!("icefarm_peer_frames_dropped_total", "reason" => "not_connected").absolute(stats.frames_not_connected);
}

pub(super) fn set_resources(disk: Disk, log_bytes: u64, resident_bytes: u64) {
    gauge!("icefarm_disk_reserve_bytes").set(float(disk.reserve));
    gauge!("icefarm_disk_free_bytes").set(float(disk.free));
    gauge!("icefarm_log_size_bytes").set(float(log_bytes));
    gauge!("process_resident_memory_bytes").set(float(resident_bytes));
}
