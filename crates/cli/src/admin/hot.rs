//! `icefarm admin hot`: the busiest shards, chunks, players and keys.

use crate::output::{Failure, stdout, text};
use crate::session::Session;
use api_json::Heat;
use client::Reason;
use paxos::NodeId;

/// The text shows this many of each kind.
const MAX_ROWS: usize = 10;

/// `None` if no node reports its heat.
pub async fn read(session: &Session<'_>) -> Option<Heat> {
    let reports = session.client.heat(0).await.ok()?;
    reports.values().any(Option::is_some).then(|| Heat::new(&reports, true))
}

pub async fn run(session: &Session<'_>) -> Result<(), Failure> {
    let reports = session.client.heat(0).await.map_err(|error| session.explain("admin hot", &error))?;
    if reports.values().all(Option::is_none) {
        let nodes: Vec<NodeId> = reports.into_keys().collect();
        return Err(Failure::unavailable("admin hot: no node reports".to_owned(), Reason::NotConnected, &nodes)
            .hint("nodes measure their heat from version 0.6.0 on"));
    }

    let heat = Heat::new(&reports, true);
    if session.globals.json {
        return stdout::json(&heat);
    }
    if !heat.missing.is_empty() {
        stdout::note(format_args!("not counted, because they do not report: {}", text::list(&heat.missing)));
    }
    if heat.shards.is_empty() {
        return stdout::text("no shard has had a request in the last ten seconds\n");
    }

    let name = |player: &Option<String>| player.as_deref().map(text::printable).unwrap_or_default();
    let shards = heat.shards.iter().map(|it| {
        [it.shard.to_string(), rate(it.writes_per_s), rate(it.reads_per_s), text::thousands(it.viewers)].to_vec()
    });
    let chunks = heat.chunks.iter().map(|it| {
        [format!("{},{}", it.x, it.y), rate(it.writes_per_s), it.shard.to_string(), name(&it.player)].to_vec()
    });
    let players = heat.players.iter().map(|it| [text::printable(&it.player), rate(it.writes_per_s)].to_vec());
    let keys = heat
        .keys
        .iter()
        .map(|it| [text::printable(&it.key), rate(it.writes_per_s), it.shard.to_string(), name(&it.player)].to_vec());

    let tables = [
        table(&["shard", "writes/s", "reads/s", "viewers"], shards),
        table(&["chunk at", "writes/s", "shard", "mostly by"], chunks),
        table(&["player", "writes/s"], players),
        table(&["key", "writes/s", "shard", "mostly by"], keys),
    ];
    stdout::text(&tables.into_iter().flatten().collect::<Vec<_>>().join("\n"))
}

/// `None` without a row.
fn table(heading: &[&str], rows: impl Iterator<Item = Vec<String>>) -> Option<String> {
    let heading = heading.iter().map(ToString::to_string).collect();
    let rows: Vec<Vec<String>> = std::iter::once(heading).chain(rows.take(MAX_ROWS)).collect();
    (rows.len() > 1).then(|| text::table(&rows))
}

pub fn rate(per_s: f64) -> String {
    if per_s > 0.0 && per_s < 10.0 { format!("{per_s:.1}") } else { format!("{per_s:.0}") }
}
