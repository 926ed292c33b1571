//! Checks that purchases and trades conserve acorns.

use crate::population::Violation;
use crate::{Failure, closed_loop};
use client::{Client, Job, Read, ReadOptions, Success};
use std::time::{Duration, Instant};
use world::PlayerName;

/// How long payments may still be in flight, and the time between two counts.
const TIMEOUT: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Waits until these players together have `granted` acorns, and none are in flight. The inner error is a wrong sum.
pub async fn check_wallets(
    client: &Client,
    players: &[PlayerName],
    granted: u64,
) -> Result<Result<(), Violation>, Failure> {
    let begin = Instant::now();
    loop {
        // The reads are no snapshot: acorns may pass from players who are still to be read to the others.
        let (is_last, mut acorns, mut pending) = (begin.elapsed() > TIMEOUT, 0, 0);
        let jobs = players.iter().map(|name| (Job::Ask(Read::Player(*name), ReadOptions::strong()), ()));
        closed_loop::run(client, 256, jobs, |(), success, _| {
            if let Success::Player { player, holdings, .. } = success {
                acorns += player.as_ref().map_or(0, |player| player.acorns.0);
                pending += holdings.pending.0;
            }
            Ok(())
        })
        .await?;
        if pending == 0 && acorns == granted {
            return Ok(Ok(()));
        }
        if is_last {
            let count = players.len();
            return Ok(Err(Violation(format!(
                "{count} players entered with {granted} acorns, and have {acorns}, with {pending} on their way"
            ))));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
