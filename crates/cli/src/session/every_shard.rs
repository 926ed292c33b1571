//! Takes an action in every shard.

use super::Session;
use crate::output::Failure;
use actions::Action;
use futures_util::{StreamExt, TryStreamExt, stream};
use std::collections::BTreeSet;
use world::Bucket;

const CONCURRENCY: usize = 64;

/// Takes the `action` for the first bucket of each shard, and returns the number of shards. `command` is for errors.
pub async fn act_in_every_shard(
    session: &Session<'_>,
    command: &str,
    action: fn(Bucket) -> Action,
) -> Result<usize, Failure> {
    let explain = |error| session.explain(command, &error);
    let service = &session.service();
    let act = |first| async move { service.act(action(Bucket(first))).await.map(drop) };

    // A shard may split meanwhile, so the list is read until it has no new range. A bucket that it lacks has no node, and fails the command.
    let mut done = BTreeSet::new();
    loop {
        let shards = session.client.shards().await.map_err(explain)?.shards;
        let bounds = shards.iter().flat_map(|shard| [shard.buckets.0, shard.buckets.1.wrapping_add(1)]).chain([0]);
        let new: Vec<u16> = bounds.filter(|first| done.insert(*first)).collect();
        if new.is_empty() {
            return Ok(done.len());
        }
        stream::iter(new).map(act).buffer_unordered(CONCURRENCY).try_collect::<()>().await.map_err(explain)?;
    }
}
