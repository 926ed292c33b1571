//! `--kill-gateway`, `--stop-gateway` and `--restart-gateways`: how soon the players play again, where, and whether each command took
//! effect once.

use super::report::service;
use crate::bench::report::Figures;
use client::{Client, ReadOptions};
use futures_util::{StreamExt, stream};
use generator::cluster::{Cluster, Gateway};
use generator::common::stats::{Distribution, Summary};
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
    /// Of the commands of players who were back while others still returned.
    restored_answer: Summary,
    /// The players who came back in each second after the signal.
    restored_by_second: Vec<u32>,
    /// Of the whole crowd.
    service: Figures,
    audit: VersionAudit,
}

pub fn names(gateways: &[Gateway]) -> String {
    gateways.iter().map(|gateway| gateway.name.as_str()).collect::<Vec<_>>().join(", ")
}

/// Ends `gateways` with SIGKILL or SIGTERM, waits for their players, ends the play, and audits all commands since the first arrival.
/// The gateways start again if `restart` names their cluster.
pub async fn run(
    crowd: &Crowd,
    client: &Client,
    gateways: &[Gateway],
    signal: Signal,
    restart: Option<&Cluster>,
) -> Result<Outage, Failure> {
    let (kills, begun) = (signal == Signal::KILL, Instant::now());
    crowd.roster().follow(gateways.iter().map(|gateway| gateway.name.clone()).collect(), kills);
    if kills {
        sleep(LOST_ANSWERS).await;
        let has_lost = async || Ok(crowd.roster().lost_answers() > 0);
        wait_until("the gateway answers a command", 3 * CrowdProfile::default().command_every.0, has_lost).await?;
    }

    let (players, signalled) = (crowd.roster().seated(), Instant::now());
    for gateway in gateways {
        harness::signal(gateway.pid, signal)?;
    }
    crowd.roster().note_signal();
    let _restarted = match restart {
        Some(cluster) => cluster.restart_gateways().await?,
        None => Vec::new(),
    };

    let mut stranded = players;
    while stranded > 0 && signalled.elapsed() < TIMEOUT {
        sleep(Duration::from_millis(50)).await;
        let roster = crowd.roster();
        stranded = roster.seated() + roster.stranded();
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
    let mut restored_answer = Distribution::default();
    for (_, took) in roster.restored_answers().iter().filter(|(due, _)| *due <= signalled + last) {
        restored_answer.note(*took);
    }
    Ok(Outage {
        signal: if kills { "SIGKILL" } else { "SIGTERM" },
        gateway: names(gateways),
        players,
        moved: moves.len(),
        stranded,
        all_playing_s: (stranded == 0).then_some(last.as_secs_f64()),
        longest_interruption_s: longest.as_secs_f64(),
        handed_over_by_second: by_second(moves.iter().map(|moved| moved.lost - signalled))?,
        shares: shares(moves),
        resent_commands: tally.resent_commands,
        restored_answer: Summary::new(&restored_answer, last),
        restored_by_second: by_second(moves.iter().map(|moved| moved.restored - signalled))?,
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

fn by_second(times: impl Iterator<Item = Duration>) -> Result<Vec<u32>, Failure> {
    let mut counts = Vec::new();
    for time in times {
        let second = usize::try_from(time.as_secs())?;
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
