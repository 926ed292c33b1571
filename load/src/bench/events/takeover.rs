//! Kills the holder of the lease while claims go on, and times the standby.

use super::store::HOLDING;
use crate::bench::follower::{FOLLOWING, LOADED, TIMEOUT, await_output};
use crate::bench::report::{Figures, figures};
use client::Client;
use generator::wait::wait_until;
use generator::{Failure, WrongAnswer};
use harness::{Postgres, Process};
use std::time::Instant;

/// The seconds from the kill until the standby has the lease, until a client sees its events, and until it has completed a round.
pub async fn measure(
    client: &Client,
    database: &Postgres,
    holder: &mut Process,
    mut standby: Process,
) -> Result<Figures, Failure> {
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
    Ok(figures!(lease_s, publishes_s, first_round_s = killed.elapsed().as_secs_f64()))
}
