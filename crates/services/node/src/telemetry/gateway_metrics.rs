//! The metrics of a gateway, inside a node or alone.

use super::{describe_process, float, process, recorder};
use gateway::{AuditMeters, Meters, MetricsSource, PlayerMeters, Rendering, SlaMeters, ViewMeters};
use metrics::{Gauge, counter, gauge, histogram, with_local_recorder};
use metrics_exporter_prometheus::PrometheusHandle;
use metrics_exporter_prometheus::PrometheusRecorder;
use std::sync::Arc;
use wire::memory::MemoryReport;

/// Registers the metrics that every gateway has.
pub(super) fn meters(has_certificate: bool) -> Meters {
    Meters {
        players_online: gauge!("icefarm_players_online"),
        token_checks: counter!("icefarm_gateway_token_checks_total"),
        views: ViewMeters {
            viewers: gauge!("icefarm_gateway_viewers"),
            scenes: gauge!("icefarm_gateway_scenes"),
            changes: counter!("icefarm_gateway_changes_total"),
            messages: counter!("icefarm_gateway_messages_total"),
            bytes: counter!("icefarm_gateway_sent_bytes_total"),
            held_back: counter!("icefarm_gateway_held_back_total"),
            delivery: histogram!("icefarm_gateway_delivery_seconds"),
        },
        game_server: histogram!("icefarm_game_server_seconds"),
        game_server_failures: counter!("icefarm_game_server_failures_total"),
        requests: counter!("icefarm_gateway_requests_total"),
        http: player_meters("http"),
        socket: player_meters("socket"),
        limited: counter!("icefarm_gateway_limited_total"),
        refused: counter!("icefarm_gateway_connections_refused_total"),
        slas: SlaMeters::new(|rank| counter!("icefarm_sla_reads_total", "rank" => rank)),
        audit: Meters::noop().audit,
        shed: counter!("icefarm_gateway_shed_total"),
        lag: gauge!("icefarm_gateway_lag_seconds"),
        certificate: if has_certificate { gauge!("icefarm_certificate_expiry_seconds") } else { Gauge::noop() },
    }
}

fn player_meters(transport: &'static str) -> PlayerMeters {
    let requests = |kind: &'static str, outcome: &'static str| counter!("icefarm_gateway_player_requests_total", "kind" => kind, "transport" => transport, "outcome" => outcome);
    PlayerMeters::new(
        requests,
        |kind| histogram!("icefarm_gateway_player_request_seconds", "kind" => kind, "transport" => transport),
    )
}

/// Only a node's gateway audits reads.
pub(super) fn audit_meters() -> AuditMeters {
    AuditMeters::new(
        |level, result| counter!("icefarm_audit_reads_total", "level" => level, "result" => result),
        (histogram!("icefarm_audit_convergence_seconds"), counter!("icefarm_audit_convergence_timeouts_total")),
        counter!("icefarm_audit_false_receipts_total"),
    )
}

/// All metrics of a standalone gateway.
pub struct GatewayTelemetry {
    pub meters: Meters,
    memory: Gauge,
    handle: PrometheusHandle,
    recorder: Arc<PrometheusRecorder>,
}

impl GatewayTelemetry {
    pub fn new(has_certificate: bool) -> Self {
        let recorder = Arc::new(recorder());
        with_local_recorder(&*recorder, || {
            describe_process();
            Self {
                meters: meters(has_certificate),
                memory: gauge!("process_resident_memory_bytes"),
                handle: recorder.handle(),
                recorder: recorder.clone(),
            }
        })
    }

    /// Drains the histograms' sample buffers, and sets the account of memory; must be called regularly.
    pub fn upkeep(&self, memory: &MemoryReport) {
        with_local_recorder(&*self.recorder, || super::sampled::set_memory(memory));
        self.handle.run_upkeep();
    }
}

impl MetricsSource for GatewayTelemetry {
    fn render(&self, _per_shard: bool) -> Rendering {
        let usage = process::usage();
        self.memory.set(float(usage.resident_bytes));
        with_local_recorder(&*self.recorder, process::set_dropped_log_lines);
        Box::pin(std::future::ready(Some(self.handle.render() + &process::render_cpu(usage))))
    }
}
