//! A report for tests.

use super::Report;
use serde_json::{Value, json};

/// The report of one of two generators that answered `claims` claims in `seconds` seconds.
pub fn part(nth: u32, claims: u64, seconds: usize) -> Report {
    let latency = json!({ "count": claims, "p50": 1.0, "p99": 1.0, "p999": 1.0, "max": 1.0 });
    let second = json!({
        "done": 1, "errors": 0, "p50_ms": 1.0, "p99_ms": 1.0, "p999_ms": 1.0, "stale_share": 0.0, "staleness_p99_ms": 0.0,
        "in_flight": 0
    });
    let none: [Value; 0] = [];
    let report = json!({
        "profile": "test", "about": "", "seed": 7, "part": [nth, 2], "duration_s": 1.0, "players": 10, "throughput_per_s": claims,
        "latency_ms": { "all": latency, "claim": latency }, "errors": {}, "rejected": {}, "retries": 0, "wrong_answers": 0,
        "wrong": none, "staleness_ms": null, "cpu_s_per_1000": { "servers": 1.0, "client": 1.0 }, "syncs_per_claim": 1.0,
        "checked": { "fields": 0, "contested_operations": 0 }, "generator_late_p99_ms": 0.0, "saturated": false,
        "interrupted": false, "bytes_per_player": 0, "faults": none, "seconds": vec![second; seconds], "warm_up_s": 0.0,
        "hardware": { "cpu": "", "cores": 2, "memory_bytes": 0, "kernel": "" }, "versions": {}, "command": nth.to_string(),
        "missed": none, "quantiles": none, "staleness_quantiles": none
    });
    serde_json::from_value(report).expect("it has all that a report must have")
}
