//! `icefarm admin shards` and `admin shard`: each shard's leader, members and progress.

use super::hot;
use super::query::query_shards;
use crate::output::{Failure, stdout, text};
use crate::session::Session;
use api_json::{Heat, HotShard};
use client::{Reason, ShardStatus, Shards};
use paxos::NodeId;
use placement::ShardId;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use wire::ReplicaReport;

pub async fn list(session: &Session<'_>) -> Result<(), Failure> {
    let shards = query_shards(session, "admin shards").await?;
    if session.globals.json {
        let rows: Vec<api_json::Shard> = shards.shards.iter().map(api_json::Shard::from).collect();
        return stdout::json(&json!({ "shards": rows, "missing": missing(&shards) }));
    }
    warn_missing(&shards);
    stdout::text(&shard_table(&shards.shards, hot::read(session).await.as_ref()))
}

pub async fn show(session: &Session<'_>, id: ShardId) -> Result<(), Failure> {
    let shards = query_shards(session, &format!("admin shard {id}")).await?;
    let Some(status) = shards.shards.iter().find(|status| status.shard == id) else {
        if shards.unseen() > 0 {
            let silent: Vec<NodeId> = shards.missing.keys().copied().collect();
            return Err(Failure::unavailable(
                format!("no node that answers has a shard {id}"),
                Reason::NotConnected,
                &silent,
            )
            .hint("`icefarm admin status` says which nodes are down"));
        }
        return Err(Failure::usage(format!("there is no shard {id}")).hint("`icefarm admin shards` lists them"));
    };
    if session.globals.json {
        let replicas: BTreeMap<String, Value> = status.replicas.iter().map(replica_row).collect();
        return stdout::json(&json!({
            "shard": api_json::Shard::from(status),
            "replicas": replicas,
            "missing": missing(&shards),
        }));
    }
    warn_missing(&shards);
    let load = hot::read(session).await.map(|heat| {
        let HotShard { writes_per_s, reads_per_s, viewers, .. } =
            heat.shards.into_iter().find(|hot| hot.shard == id.0).unwrap_or_default();
        let viewers = text::count(viewers, "viewer");
        format!("\n{} writes and {} reads a second, {viewers}\n", hot::rate(writes_per_s), hot::rate(reads_per_s))
    });
    stdout::text(&(shard_page(status) + &load.unwrap_or_default()))
}

/// How many slots the slowest replica that answers is behind.
pub fn lag(status: &ShardStatus) -> u64 {
    let slowest = status.replicas.values().map(|report| report.applied.0).min().unwrap_or(0);
    status.chosen.0.saturating_sub(slowest)
}

/// Whether [`lag`] is only a lower bound, because a member does not answer, or no leader says how far the log goes.
pub fn is_lag_unknown(status: &ShardStatus) -> bool {
    status.leader.is_none()
        || status.voters.iter().chain(&status.standbys).any(|node| !status.replicas.contains_key(node))
}

pub fn leader(status: &ShardStatus) -> String {
    status.leader.map_or_else(|| "none".to_owned(), |node| node.to_string())
}

fn shard_table(shards: &[ShardStatus], heat: Option<&Heat>) -> String {
    let rates: Option<BTreeMap<u32, f64>> =
        heat.map(|heat| heat.shards.iter().map(|hot| (hot.shard, hot.writes_per_s)).collect());
    let rate = |shard: ShardId| rates.as_ref().map(|rates| hot::rate(rates.get(&shard.0).copied().unwrap_or(0.0)));

    let heading = ["shard", "buckets", "leader", "ballot", "voters", "chosen", "lag", "fields", "writes/s"];
    let mut rows = vec![heading.map(str::to_owned).to_vec()];
    rows.extend(shards.iter().map(|status| {
        vec![
            status.shard.to_string(),
            format!("{}-{}", status.buckets.0, status.buckets.1),
            leader(status),
            status.ballot.to_string(),
            text::list(&status.voters),
            status.chosen.to_string(),
            if is_lag_unknown(status) { "?".to_owned() } else { lag(status).to_string() },
            text::thousands(status.fields),
            rate(status.shard).unwrap_or_else(|| "?".to_owned()),
        ]
    }));
    text::table(&rows)
}

fn shard_page(status: &ShardStatus) -> String {
    let (first, last) = status.buckets;
    let mut text = format!(
        "shard {}: buckets {first} to {last}, led by {} under ballot {}, {}\n\n",
        status.shard,
        leader(status),
        status.ballot,
        text::count(status.fields, "field"),
    );
    let heading = ["replica", "role", "promised", "chosen", "applied", "checkpointed"];
    let mut rows = vec![heading.map(str::to_owned).to_vec()];
    let voters = status.voters.iter().map(|node| (node, if status.leader == Some(*node) { "leader" } else { "voter" }));
    for (node, role) in voters.chain(status.standbys.iter().map(|node| (node, "standby"))) {
        let id = node.to_string();
        rows.push(match status.replicas.get(node) {
            Some(report) => vec![
                id,
                role.into(),
                report.ballot.to_string(),
                report.chosen.to_string(),
                report.applied.to_string(),
                report.checkpointed.to_string(),
            ],
            None => vec![id, "does not answer".into()],
        });
    }
    text.push_str(&text::table(&rows));
    text
}

fn replica_row((node, report): (&NodeId, &ReplicaReport)) -> (String, Value) {
    let figures = json!({
        "promised": report.ballot.to_string(),
        "chosen": report.chosen.0,
        "applied": report.applied.0,
        "checkpointed": report.checkpointed.0,
    });
    (node.to_string(), figures)
}

/// The nodes whose replicas are not counted, and why.
fn missing(shards: &Shards) -> BTreeMap<String, &str> {
    shards.missing.iter().map(|(node, why)| (node.to_string(), why.as_str())).collect()
}

fn warn_missing(shards: &Shards) {
    for (node, why) in &shards.missing {
        eprintln!("{node} does not answer: {why}");
    }
}
