//! Kills the holder of the lease while claims go on, and times the standby.

use super::store::HOLDING;
use crate::bench::follower::{FOLLOWING, LOADED, TIMEOUT, await_output};
use client::Client;
use generator::wait::wait_until;
use generator::{Failure, WrongAnswer};
use harness::{Postgres, Process};
use serde::Serialize;
use std::time::Instant;

/// Seconds since the kill.
#[derive(Debug, Serialize)]
#[allow(clippy::struct_field_names, reason = "JSON keys name their unit")]
pub struct Takeover {
    pub lease_s: f64,
    /// Until a client sees the standby's first events.
    pub publishes_s: f64,
    /// Until the standby has completed a round.
    pub first_round_s: f64,
}

pub async fn measure(
    client: &Client,
    database: &Postgres,
    holder: &mut Process,
    mut standby: Process,
) -> Result<Takeover, Failure> {
    await_output(&mut standby, "standing by").await?;
    let killed = Instant::now();
    holder.kill();

    await_output(&mut standby, HOLDING).await?;
    let lease_s = killed.elapsed().as_secs_f64();

    // Until the lease had moved, a commit of the old holder could still arrive.
    let inherited: u64 = database.sql("SELECT next_position FROM icefarm_store.feed")?.parse()?;
    wait_until("the standby publishes", TIMEOUT, async || {
        standby.check_running()?;
        Ok(client.history().end().await.is_ok_and(|end| end.position > inherited))
    })
    .await?;
    let publishes_s = killed.elapsed().as_secs_f64();

    await_output(&mut standby, FOLLOWING).await?;
    if standby.stderr().contains(LOADED) {
        return Err(WrongAnswer(format!("the takeover has left a gap:\n{}", standby.stderr())).into());
    }
    Ok(Takeover { lease_s, publishes_s, first_round_s: killed.elapsed().as_secs_f64() })
}
