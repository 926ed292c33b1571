//! `--kill-gateway` and `--stop-gateway`: how soon a gateway's players play again, where, and whether each command took effect once.

use super::report::service;
use crate::bench::report::Figures;
use client::{Client, ReadOptions};
use futures_util::{StreamExt, stream};
use generator::cluster::Gateway;
use generator::crowd::Crowd;
use generator::crowd::ledger::{Ledger, VersionAudit};
use generator::crowd::roster::Move;
use generator::profile::CrowdProfile;
use generator::wait::wait_until;
use generator::{Failure, Missed, WrongAnswer};
use harness::Signal;
use serde::Serialize;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::{Instant, sleep};
use world::Rect;

/// For this long before a kill, the gateway's answers are lost. By chance alone, hardly any command would have to be sent again.
const LOST_ANSWERS: Duration = Duration::from_millis(500);
/// A player who does not play again within this time is reported as stranded.
const TIMEOUT: Duration = Duration::from_secs(90);
const READS_IN_FLIGHT: usize = 64;

#[derive(Debug, Serialize)]
pub struct Outage {
    signal: &'static str,
    gateway: String,
    /// The gateway's players at the signal. Some may leave by themselves before they are handed over.
    players: usize,
    moved: usize,
    stranded: usize,
    /// From the signal until the last player played again; `None` if some never did.
    all_playing_s: Option<f64>,
    /// From the loss of a socket until its player played again.
    longest_interruption_s: f64,
    /// The players who lost their socket in each second after the signal.
    handed_over_by_second: Vec<u32>,
    /// Each new gateway's share of the moved players.
    shares: BTreeMap<String, f64>,
    resent_commands: u64,
    /// Of the whole crowd.
    service: Figures,
    audit: VersionAudit,
}

/// Ends `gateway` with SIGKILL or SIGTERM, waits for its players, ends the play, and audits all commands since the first arrival.
pub async fn run(crowd: &Crowd, client: &Client, gateway: &Gateway, signal: Signal) -> Result<Outage, Failure> {
    let (kills, begun) = (signal == Signal::KILL, Instant::now());
    crowd.roster().follow(&gateway.name, kills);
    if kills {
        sleep(LOST_ANSWERS).await;
        let has_lost = async || Ok(crowd.roster().lost_answers() > 0);
        wait_until("the gateway answers a command", 3 * CrowdProfile::default().command_every.0, has_lost).await?;
    }

    let (players, signalled) = (crowd.roster().seated(), Instant::now());
    harness::signal(gateway.pid, signal)?;
    crowd.roster().deliver_answers();

    let (mut seated, mut stranded) = (players, players);
    while stranded > 0 && signalled.elapsed() < TIMEOUT {
        sleep(Duration::from_millis(50)).await;
        // Whoever comes later has found a restarted node of the same name.
        seated = seated.min(crowd.roster().seated());
        stranded = seated + crowd.roster().stranded();
    }

    // Every farmer gives a command through its new gateway.
    sleep(CrowdProfile::default().command_every.0).await;
    crowd.end_play();
    let (time, tally) = (begun.elapsed(), crowd.finish().await);
    let audit = audit(client, &crowd.ledger()).await?;

    let roster = crowd.roster();
    let moves = roster.moves();
    let last = moves.iter().map(|moved| moved.restored - signalled).max().unwrap_or_default();
    let longest = moves.iter().map(|moved| moved.restored - moved.lost).max().unwrap_or_default();
    Ok(Outage {
        signal: if kills { "SIGKILL" } else { "SIGTERM" },
        gateway: gateway.name.clone(),
        players,
        moved: moves.len(),
        stranded,
        all_playing_s: (stranded == 0).then_some(last.as_secs_f64()),
        longest_interruption_s: longest.as_secs_f64(),
        handed_over_by_second: by_second(moves, signalled)?,
        shares: shares(moves),
        resent_commands: tally.resent_commands,
        service: service(&tally, time),
        audit,
    })
}

async fn audit(client: &Client, ledger: &Ledger) -> Result<VersionAudit, Failure> {
    let reads = stream::iter(ledger.chunks()).map(|chunk| client.touched(Rect::of_chunk(chunk), ReadOptions::strong()));
    let (mut reads, mut versions) = (reads.buffer_unordered(READS_IN_FLIGHT), BTreeMap::new());
    while let Some(read) = reads.next().await {
        versions.extend(read?.fields.iter().map(|view| (view.field, view.version)));
    }
    Ok(ledger.audit(&versions))
}

fn by_second(moves: &[Move], signalled: Instant) -> Result<Vec<u32>, Failure> {
    let mut counts = Vec::new();
    for moved in moves {
        let second = usize::try_from((moved.lost - signalled).as_secs())?;
        counts.resize(counts.len().max(second + 1), 0);
        counts[second] += 1;
    }
    Ok(counts)
}

fn shares(moves: &[Move]) -> BTreeMap<String, f64> {
    let mut counts = BTreeMap::<_, u32>::new();
    for moved in moves {
        *counts.entry(&moved.to).or_default() += 1;
    }
    counts.into_iter().map(|(name, count)| (name.clone(), f64::from(count) / moves.len() as f64)).collect()
}

impl Outage {
    /// Fails unless all players play again, and every command was answered and took effect as its answer says.
    pub fn verdict(&self) -> Result<(), Failure> {
        let (VersionAudit { unanswered, lost, doubled, first_mismatch, .. }, stranded) = (&self.audit, self.stranded);
        if let Some(mismatch) = first_mismatch {
            return Err(WrongAnswer(format!("{lost} commands were lost and {doubled} doubled: {mismatch}")).into());
        }
        if stranded > 0 || *unanswered > 0 {
            return Err(Missed(format!("{stranded} players are stranded, and {unanswered} commands unanswered")).into());
        }
        Ok(())
    }
}
