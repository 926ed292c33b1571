//! `icefarm admin announce-rollback`: tells a cluster that it runs on an older copy of its disks, which to the nodes looks like a power cut.

use super::balancing::control;
use crate::output::{Failure, stdout};
use crate::session::Session;
use actions::Action;
use futures_util::{StreamExt, TryStreamExt, stream};
use serde_json::json;
use std::collections::BTreeSet;
use wire::controls::ControlAsk;
use wire::gateways::HEARTBEAT_TIMEOUT;
use world::Bucket;

const ACTION: &str = "admin announce-rollback";
const CONCURRENCY: usize = 64;

pub async fn announce(session: &Session<'_>) -> Result<(), Failure> {
    let explain = |error| session.explain(ACTION, &error);
    let service = &session.service();
    let skip = |first| async move { service.act(Action::SkipNumbers(Bucket(first))).await.map(drop) };

    // A shard may split meanwhile, so the list is read until it has no new range. A bucket that it lacks has no node, and fails the command.
    let mut skipped = BTreeSet::new();
    loop {
        let shards = session.client.shards().await.map_err(explain)?.shards;
        let bounds = shards.iter().flat_map(|shard| [shard.buckets.0, shard.buckets.1.wrapping_add(1)]).chain([0]);
        let new: Vec<u16> = bounds.filter(|first| skipped.insert(*first)).collect();
        if new.is_empty() {
            break;
        }
        stream::iter(new).map(skip).buffer_unordered(CONCURRENCY).try_collect::<()>().await.map_err(explain)?;
    }

    // Clients start over only now, so that none of them keeps a number from before the skip.
    control(session, ACTION, ControlAsk::AnnounceRollback(session.client.time())).await?;
    // By then each gateway has heard of it, or refuses all tokens. The operator lets players in next.
    tokio::time::sleep(HEARTBEAT_TIMEOUT).await;
    if session.globals.json {
        return stdout::json(&json!({ "outcome": "announced", "shards": skipped.len() }));
    }
    stdout::text("numbers have skipped ahead, and connected players start over\n")
}
