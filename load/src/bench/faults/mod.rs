//! `bench failover --fault`: what players notice at each gateway during one fault.
//!
//! The faults come from outside the program, so any release can be measured. Each gets a new cluster.
//!
//! | module | what it holds |
//! |---|---|
//! | `kinds` | the list of faults |
//! | `stage` | the cluster on a private network; causes and heals a fault |
//! | `players` | commands at a steady rate through every gateway, and their audit |
//! | `viewer` | a WebSocket that notes when each change arrives |
//! | `monitor` | what an operator sees: `admin status`, `/readyz` and `/metrics` |
//! | `report` | the figures, their limits and their tables |
//!
//! A disk that is to be full is filled again whenever its node does not report that, and a burst of claims uses up what the node has
//! allocated. With `--data DIR`, `DIR/KIND/scrapes` keeps `/metrics` of every fifth second; the fault begins at second 5.

mod kinds;
mod monitor;
mod players;
mod report;
mod stage;
mod viewer;

pub use kinds::Fault;

use super::args::FailoverArgs;
use super::program::Program;
use super::report::figures;
use client::Client;
use generator::Failure;
use generator::wait::wait_until;
use monitor::Monitor;
use players::{Players, VIEW};
use report::{Observations, Report};
use stage::Stage;
use std::cell::Cell;
use std::time::Duration;
use tokio::time::Instant;
use viewer::Viewer;

/// So few that each gateway sends a command to each shard about once a second.
const SHARDS: u32 = 16;
/// The seconds of play before the fault, and the most after it.
const BEFORE_S: u32 = 5;
const HEALED_S: u32 = 10;
/// How long the viewers may take to catch up at the end.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(30);

/// Measures the faults in turn, and prints the result.
pub async fn bench(args: &FailoverArgs) -> Result<(), Failure> {
    let program = Program::tested(args.program.as_deref())?;
    let (shards, seconds) = (args.shards.unwrap_or(SHARDS), args.seconds);
    let mut faults = Vec::new();
    for fault in args.fault.iter().copied().flatten() {
        eprintln!("{}: {}", fault.name, fault.about);
        let mut stage = Stage::start(fault, program.path(), shards, args.common.data_of(fault.name)).await?;
        let client = stage.connect().await?;
        let observed = Box::pin(observe(args, &mut stage, &client)).await;
        client.close().await;

        let report = Report::new(fault, &observed?);
        // A later run may fail, so each is printed as soon as it is complete.
        eprintln!("{}", report.details());
        faults.push(report);
    }

    let table = report::table(&faults);
    if args.common.json {
        eprintln!("{table}");
    }
    args.common.print_summary(&figures!(shards, seconds, faults), &table)?;
    report::verdict(&faults)
}

async fn observe(args: &FailoverArgs, stage: &mut Stage, client: &Client) -> Result<Observations, Failure> {
    let healed_s = args.seconds.min(HEALED_S);
    stage.place_leaders(client).await?;
    let mut players = Players::enter(stage, client, BEFORE_S + args.seconds + healed_s).await?;
    let mut viewers = Vec::new();
    for gateway in stage.gateways() {
        viewers.push(Viewer::open(gateway.http, VIEW).await?);
    }
    let monitor = Monitor::new(stage).await?;

    let play = async {
        let before = players.play(BEFORE_S).await?;
        stage.cause()?;
        let began = Cell::new(Instant::now());
        eprintln!("the fault has begun");
        // The fault lasts until its last command has ended, so that the healing rescues none.
        let during = tokio::select! {
            played = players.play(args.seconds) => played?,
            Err(failure) = stage.sustain(client, &began) => return Err(failure),
            Err(failure) = monitor.watch(&began) => return Err(failure),
        };
        stage.heal()?;
        Ok((before, began.get(), during, players.play(healed_s).await?))
    };
    let (before, began, during, healed) = tokio::select! {
        played = play => played?,
        Err(failure) = monitor.keep_scrapes(), if args.common.data.is_some() => return Err(failure),
    };

    let all = || before.iter().chain(&during).chain(&healed);
    let audit = players::audit(client, all()).await?;
    let has_all = |viewer: &Viewer| all().all(|sent| !sent.must_be_seen() || viewer.saw(sent.field).is_some());
    // What is still missing after the timeout goes into the report.
    let _ =
        wait_until("the viewers have every change", CATCH_UP_TIMEOUT, async || Ok(viewers.iter().all(has_all))).await;
    Ok(Observations {
        began,
        before,
        during,
        healed,
        audit,
        viewers,
        gateways: stage.gateways(),
        signs: monitor.finish(),
    })
}
