//! `icefarm admin pin`, `unpin` and `balancing`: what automatic balancing must leave alone.

use super::node_health::DIRECTORY_TIMEOUT;
use super::query::query_directory;
use crate::output::{Failure, stdout, text};
use crate::session::Session;
use clap::Subcommand;
use placement::ShardId;
use serde_json::json;
use wire::DirectoryAsk;
use wire::controls::{ControlAsk, Controls};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Subcommand)]
pub enum BalancingVerb {
    /// Stop evening out nodes and merging shards; drains, repairs and splits go on
    Pause,
    /// Let the cluster balance itself again
    Resume,
}

pub async fn pause(session: &Session<'_>, verb: BalancingVerb) -> Result<(), Failure> {
    let is_paused = verb == BalancingVerb::Pause;
    control(session, "admin balancing", ControlAsk::PauseBalancing(is_paused)).await?;
    if session.globals.json {
        return stdout::json(&json!({ "outcome": "changed", "is_balancing_paused": is_paused }));
    }
    stdout::text(if is_paused {
        "balancing is paused until `icefarm admin balancing resume`\n"
    } else {
        "the cluster balances itself\n"
    })
}

pub async fn pin(session: &Session<'_>, shards: Vec<ShardId>, is_pinned: bool) -> Result<(), Failure> {
    let numbers: Vec<u32> = shards.iter().map(|shard| shard.0).collect();
    control(session, if is_pinned { "admin pin" } else { "admin unpin" }, ControlAsk::Pin(shards, is_pinned)).await?;
    if session.globals.json {
        return stdout::json(&json!({ "outcome": "changed", "shards": numbers, "is_pinned": is_pinned }));
    }
    let effect = if is_pinned { "leaves" } else { "may move" };
    let place = if is_pinned { " in place" } else { " again" };
    stdout::text(&format!("balancing {effect} shard {}{place}\n", text::list(&numbers)))
}

pub async fn control(session: &Session<'_>, action: &str, ask: ControlAsk) -> Result<(), Failure> {
    query_directory(session, action, DirectoryAsk::Control(Box::new(ask))).await.map(drop)
}

/// `None` if the directory does not answer soon, or is of an earlier release.
pub async fn controls(session: &Session<'_>) -> Option<Controls> {
    tokio::time::timeout(DIRECTORY_TIMEOUT, session.client.controls()).await.ok()?.ok()
}

/// The lines of `admin status`. A directory of an earlier release only says whether balancing `is_on_hold`.
pub fn status_lines(controls: Option<&Controls>, is_on_hold: bool) -> Vec<String> {
    let mut lines = Vec::new();
    if is_on_hold {
        lines.push(
            "balance it is paused: `icefarm admin balancing resume` ends that (below feature level 6, `icefarm admin rebalance`)"
                .to_owned(),
        );
    }
    let Some(Controls { pinned, restart, .. }) = controls else { return lines };

    if !pinned.is_empty() {
        let shards: Vec<u32> = pinned.iter().map(|shard| shard.0).collect();
        let count = text::count(shards.len() as u64, "shard");
        lines.push(format!("pinned  {count}, until `icefarm admin unpin`: {}", text::abbreviated(&shards)));
    }
    if let Some(restart) = restart {
        let turn = if restart.nodes.is_empty() {
            String::new()
        } else {
            format!(", now {}", text::list(restart.nodes.keys()))
        };
        lines.push(format!("restart a rolling restart has done {} of {} nodes{turn}", restart.done, restart.of));
    }
    lines
}
