//! `icefarm admin replica` and `admin transfer-leader`: changes one shard's members or leader, and waits for the result.

use super::node_health::DIRECTORY_TIMEOUT;
use super::query::POLL_INTERVAL;
use crate::args::parse_shard;
use crate::output::{Exit, Failure, stdout};
use crate::session::Session;
use api_json::Refusal;
use clap::Subcommand;
use client::{Error, Reason};
use paxos::NodeId;
use placement::{ShardId, Survive};
use serde_json::json;
use std::io::IsTerminal;
use tokio::time::{Instant, timeout};
use wire::{Change, DirectoryAnswer, DirectoryAsk, PlacementReport};

/// Changes a shard's members. Each command can be interrupted and repeated.
#[derive(Clone, Copy, Debug, Subcommand)]
pub enum ReplicaVerb {
    /// Give a node a replica that does not vote (a standby); if its disk was replaced, this takes the place of its lost replica
    #[command(after_help = "Example:\n  icefarm admin replica add 7 n4")]
    Add {
        /// The shard's number
        #[arg(value_parser = parse_shard)]
        shard: ShardId,
        /// The node that gets it
        node: NodeId,
    },
    /// Let a standby vote, once it has caught up
    #[command(after_help = "Example:\n  icefarm admin replica promote 7 n4")]
    Promote {
        /// The shard's number
        #[arg(value_parser = parse_shard)]
        shard: ShardId,
        /// The standby's node
        node: NodeId,
    },
    /// Take a node's replica away; refused if too few of the remaining voters can be reached
    #[command(after_help = "Example:\n  icefarm admin replica remove 7 n1")]
    Remove {
        /// The shard's number
        #[arg(value_parser = parse_shard)]
        shard: ShardId,
        /// The node that loses it
        node: NodeId,
        /// Also if it is the last copy outside the region of a shard that should survive a zone
        #[arg(long)]
        yes: bool,
    },
    /// Move a voter's replica to another node: add one there, wait until it has caught up, swap
    #[command(after_help = "Example:\n  icefarm admin replica replace 7 n1 n4")]
    Replace {
        /// The shard's number
        #[arg(value_parser = parse_shard)]
        shard: ShardId,
        /// The node that leaves
        old: NodeId,
        /// The node that takes its place
        new: NodeId,
    },
}

pub async fn run(session: &Session<'_>, verb: ReplicaVerb) -> Result<(), Failure> {
    match verb {
        ReplicaVerb::Add { shard, node } => {
            let action = format!("adding {node} to shard {shard}");
            change(session, &action, shard, Change::Add(node)).await?;
            done(
                session,
                shard,
                &format!("{node} is now a standby in shard {shard}: it gets all data and does not vote"),
            )
        }
        ReplicaVerb::Promote { shard, node } => {
            let action = format!("promoting {node} in shard {shard}");
            change(session, &action, shard, Change::Promote(node)).await?;
            done(session, shard, &format!("{node} votes in shard {shard}"))
        }
        ReplicaVerb::Remove { shard, node, yes } => {
            let action = format!("removing {node} from shard {shard}");
            check_remaining_copies(session, shard, node, yes).await?;
            change(session, &action, shard, Change::Remove(node)).await?;
            done(session, shard, &format!("{node} no longer holds shard {shard}"))
        }
        ReplicaVerb::Replace { shard, old, new } => {
            let action = format!("replacing {old} by {new} in shard {shard}");
            let swap = Change::Replace { old, new };
            // If the node is already a standby or a voter, it does not have to be added.
            if !is_member(session, shard, new).await? {
                change(session, &action, shard, Change::Add(new)).await?;
            }
            change(session, &action, shard, swap).await?;
            done(session, shard, &format!("{new} votes in shard {shard} in place of {old}"))
        }
    }
}

/// Says what the removal of the replica on `node` leaves. The last remote copy goes only if the operator `is_sure`.
async fn check_remaining_copies(
    session: &Session<'_>,
    shard: ShardId,
    node: NodeId,
    is_sure: bool,
) -> Result<(), Failure> {
    // A shard must be repairable while the directory has no leader.
    let answer = timeout(DIRECTORY_TIMEOUT, session.client.directory(DirectoryAsk::Why(shard))).await;
    let Ok(Ok(DirectoryAnswer::Why(PlacementReport { layout: Some(layout), .. }))) = answer else {
        stdout::note(format_args!("warning: the directory does not say where the other copies of shard {shard} are"));
        return Ok(());
    };
    let Some(leaving) = layout.replicas.iter().find(|replica| replica.node == node) else { return Ok(()) };
    let rest: Vec<_> = layout.replicas.iter().filter(|replica| replica.node != node).collect();
    let Some(first) = rest.first() else { return Ok(()) };

    let is_last_abroad = leaving.region != first.region && rest.iter().all(|replica| replica.region == first.region);
    if is_last_abroad && layout.survive == Survive::Zone && !is_sure {
        return Err(Failure::usage(format!("{node} has the last copy of shard {shard} outside {}", first.region))
            .hint("add a replica in another region first, or add --yes"));
    }
    if rest.len() == 1 {
        stdout::note(format_args!("warning: this leaves the only copy of shard {shard} on {}", first.node));
    }
    Ok(())
}

/// Lets `node` lead `shard`, and waits until it does.
pub async fn transfer(session: &Session<'_>, shard: ShardId, node: NodeId) -> Result<(), Failure> {
    let action = format!("letting {node} lead shard {shard}");
    change(session, &action, shard, Change::Lead(node)).await?;
    let begin = Instant::now();
    loop {
        let shards = session.client.shards().await.map_err(|error| session.explain(&action, &error))?;
        if shards.shards.iter().any(|status| status.shard == shard && status.leader == Some(node)) {
            return done(session, shard, &format!("{node} leads shard {shard}"));
        }
        if begin.elapsed() >= session.globals.timeout {
            return Err(Failure::new(
                Exit::Unavailable,
                format!("{action}: it does not lead after {:?}", session.globals.timeout),
            )
            .hint(format!("see `icefarm admin shard {shard}`, and try again"))
            .with_refusal(Refusal::unavailable("no", "timeout", &[node], 500)));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

async fn is_member(session: &Session<'_>, shard: ShardId, node: NodeId) -> Result<bool, Failure> {
    let shards = session.client.shards().await.map_err(|error| session.explain("asking for the shards", &error))?;
    let status = shards.shards.iter().find(|status| status.shard == shard);
    Ok(status.is_some_and(|status| status.voters.contains(&node) || status.standbys.contains(&node)))
}

/// Retries `change` until it is made. While a replica catches up, the time-out restarts whenever its lag shrinks.
pub async fn change(session: &Session<'_>, action: &str, shard: ShardId, change: Change) -> Result<(), Failure> {
    let (mut min_lag, mut progressed_at) = (u64::MAX, Instant::now());
    let on_terminal = std::io::stderr().is_terminal() && !session.globals.json;
    let clear = |shown: bool| {
        if shown && on_terminal {
            eprint!("\r\x1b[K");
        }
    };
    loop {
        match session.client.change(shard, change).await {
            Ok(()) => {
                clear(min_lag < u64::MAX);
                return Ok(());
            }
            Err(Error::Unavailable { reason: Reason::CatchingUp(slots), .. })
                if progressed_at.elapsed() < session.globals.timeout || slots < min_lag =>
            {
                if slots < min_lag {
                    (min_lag, progressed_at) = (slots, Instant::now());
                    if on_terminal {
                        eprint!("\r{action}: {slots} slots behind\x1b[K");
                    } else if !session.globals.json {
                        eprintln!("{action}: {slots} slots behind");
                    }
                }
                tokio::time::sleep(POLL_INTERVAL).await;
            }
            Err(error) => {
                clear(min_lag < u64::MAX);
                let mut failure = session.explain(action, &error);
                if matches!(error, Error::Invalid { .. }) && is_unknown(session, change).await {
                    failure.message.push_str(". But `icefarm admin nodes` lists no such node");
                }
                return Err(failure);
            }
        }
    }
}

/// Whether the target of `change` is not a node of the cluster.
async fn is_unknown(session: &Session<'_>, change: Change) -> bool {
    let (Change::Add(node) | Change::Promote(node) | Change::Lead(node) | Change::Replace { new: node, .. }) = change
    else {
        return false;
    };
    session.client.nodes().await.is_ok_and(|nodes| nodes.iter().all(|known| known.entry.id != node))
}

fn done(session: &Session<'_>, shard: ShardId, sentence: &str) -> Result<(), Failure> {
    if session.globals.json {
        return stdout::json(&json!({ "outcome": "changed", "shard": shard.0 }));
    }
    stdout::text(&format!("{sentence}\n"))
}
