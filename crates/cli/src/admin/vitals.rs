//! The part of `admin status` about clocks, keys and services, and `icefarm admin retire`.

use crate::output::{Failure, stdout, text};
use crate::session::Session;
use serde_json::json;
use wire::processes::ProcessKind;
use wire::vitals::{Service, VitalsAsk};

/// These kinds of memory are the limits of a buffer and of a cache, of which little may be resident.
const RESERVED_KINDS: [&str; 2] = ["quic_buffers", "store"];

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub enum ServiceArg {
    /// `icefarm admin backup create --follow`
    Archiver,
    /// `icefarm history`
    History,
    /// `icefarm gateway`
    #[value(alias = "gateways")]
    Gateway,
}

/// Nodes before version 0.4.0 report nothing, and neither does any node to a service's token.
pub async fn read(session: &Session<'_>) -> api_json::Vitals {
    api_json::Vitals::new(&session.client.vitals(VitalsAsk::Read).await.unwrap_or_default())
}

/// A replica that moves leaves its log behind, so moves may take the events that a history service has yet to read.
pub async fn warn_of_lagging_feed(session: &Session<'_>) {
    let nodes = session.client.vitals(VitalsAsk::Read).await.unwrap_or_default();
    let views: Vec<_> = nodes.values().filter_map(|node| node.services.get(&Service::History)).collect();
    if !views.is_empty() && views.into_iter().flatten().all(|report| report.stalled.is_some()) {
        stdout::note(
            "warning: the history service is down or behind; its feed gets a gap if all replicas of a shard move before it has caught up",
        );
    }
}

pub fn status_lines(vitals: &api_json::Vitals) -> impl Iterator<Item = String> {
    let backup =
        vitals.backup_age_ms.map(|age| format!("backup  the last restore point is {} old", text::duration(age)));
    let time = time_offset(vitals).map(|offset| {
        format!("time    the world's time is {offset} the nodes' clocks, which have been wrong; it closes the gap by 90 min a day")
    });
    let warnings = vitals.warnings.iter().map(|warning| format!("warning {}", text::printable(&warning.to_string())));
    memory_line(vitals).into_iter().chain(backup).chain(time).chain(warnings)
}

/// The fullest node, with its largest kinds.
fn memory_line(vitals: &api_json::Vitals) -> Option<String> {
    let fullest = vitals.memory.iter().max_by_key(|it| it.used_bytes.saturating_mul(10_000) / it.limit_bytes.max(1))?;
    let mut kinds: Vec<_> = fullest.kinds.iter().filter(|(kind, _)| !RESERVED_KINDS.contains(&kind.as_str())).collect();
    kinds.sort_by_key(|(_, bytes)| std::cmp::Reverse(**bytes));

    let kinds: Vec<_> = kinds.iter().take(3).map(|(kind, bytes)| format!("{kind} {}", text::bytes(**bytes))).collect();
    let [used, limit] = [fullest.used_bytes, fullest.limit_bytes].map(text::bytes);
    Some(format!("memory  at most {used} of {limit}, on {}: {}", fullest.node, kinds.join(", ")))
}

/// Such as `2 h ahead of`; `None` if the world's time is that of the clocks.
pub fn time_offset(vitals: &api_json::Vitals) -> Option<String> {
    let (offset, direction) = (vitals.time_offset_ms, if vitals.time_offset_ms > 0 { "ahead of" } else { "behind" });
    (offset != 0).then(|| format!("{} {direction}", text::duration(offset.unsigned_abs())))
}

pub async fn retire(session: &Session<'_>, service: ServiceArg) -> Result<(), Failure> {
    let (kind, ask) = match service {
        ServiceArg::Archiver => (ProcessKind::Archiver, VitalsAsk::Retire(Service::Archiver)),
        ServiceArg::History => (ProcessKind::History, VitalsAsk::Retire(Service::History)),
        ServiceArg::Gateway => (ProcessKind::Gateway, VitalsAsk::RetireGateways),
    };
    let version = ask.since().first_version();
    let told = session.client.vitals(ask).await.map_err(|error| session.explain("admin retire", &error))?;

    let missing: Vec<_> =
        session.client.known_nodes().iter().map(|node| node.id).filter(|id| !told.contains_key(id)).collect();
    if !missing.is_empty() {
        let message = format!("admin retire: no answer from {}", text::list(&missing));
        return Err(Failure::unavailable(message, client::Reason::Timeout, &missing)
            .hint(format!("run this again when every node is up, with version {version} or later")));
    }

    if session.globals.json {
        return stdout::json(&json!({ "outcome": "retired", "service": kind.word() }));
    }
    stdout::text("the nodes no longer expect what is down, until it runs again\n")
}
