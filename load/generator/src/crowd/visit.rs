//! `visit`: one player of the crowd takes each step once. Tests compare its requests with the page's, and count what they cost the shards.

use super::page::Page;
use super::tally::Counts;
use super::visitor::Visitor;
use super::{Crowd, Options, StepError};
use crate::{Failure, NoAnswer};
use clap::{Args, value_parser};
use serde::Serialize;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;
use tokio::time::Instant;

#[derive(Debug, Args)]
pub struct VisitArgs {
    /// The gateway; its cluster needs a history service, and the characters and crops of a shipped world
    #[arg(value_name = "HOST:PORT")]
    gateway: String,
    /// The player's number, which no earlier visit may have had. Each player buys a field that an earlier one has offered
    #[arg(long, value_name = "N", default_value_t = 0, value_parser = value_parser!(u32).range(..200_000))]
    player: u32,
    /// How long the page is idle, by its own clock: the visit does not wait
    #[arg(long, value_name = "S", default_value_t = 60, value_parser = value_parser!(u32).range(..=3_600))]
    idle: u32,
    /// Poll like the page of version 0.3, even if the cluster can push
    #[arg(long)]
    poll: bool,
}

/// What a visit has sent, and what became of its commands.
#[derive(Debug, Default, Serialize)]
struct Record {
    /// The middle of the player's plot.
    home: (u32, u32),
    steps: BTreeMap<&'static str, Counts>,
    outcomes: BTreeMap<String, u64>,
}

/// Plays the visit, and prints its record.
pub async fn run(args: &VisitArgs) -> Result<(), Failure> {
    let options = Options {
        gateways: [args.gateway.clone()].into(),
        players: args.player + 1,
        polls: args.poll,
        ..Options::default()
    };
    let crowd = Crowd::new(options).await?;
    let record = play(&crowd, args).await.map_err(|error| NoAnswer(format!("the visit has failed: {error}")))?;
    say!("{}", serde_json::to_string(&record)?);
    Ok(())
}

async fn play(crowd: &Rc<Crowd>, args: &VisitArgs) -> Result<Record, StepError> {
    let mut record = Record::default();
    let mut end_step = async |step, player: &mut Visitor| {
        // What the page sends a moment later still belongs to the step. A page that polls has no channels to wait for.
        player.page().skip(if crowd.polls() { 1 } else { 2 }).await?;
        let tally = crowd.take_tally();
        record.steps.insert(step, tally.requests);
        for (outcome, count) in tally.outcomes {
            *record.outcomes.entry(outcome).or_default() += count;
        }
        tally.errors.into_keys().next().map_or(Ok(()), |error| Err(StepError(error)))
    };

    let mut who = crowd.identity(args.player);
    let mut player = Visitor::enter(crowd, &mut who).await?;
    end_step("arrive", &mut player).await?;

    player.settle(&mut who).await?;
    let (harvest, wait) = player.farm().harvest().ok_or_else(|| StepError("the plot is taken".to_owned()))?;
    player.page().rest(Instant::now() + wait).await?;
    player.give(Some(harvest), Instant::now()).await?;
    player.page().expect("the harvest's acorns", Page::has_earnings).await?;
    end_step("farm", &mut player).await?;

    player.sell().await?;
    end_step("sell", &mut player).await?;
    player.give(player.purchase(), Instant::now()).await?;
    end_step("buy", &mut player).await?;

    drop(player);
    let mut player = Visitor::enter(crowd, &mut who).await?;
    end_step("return", &mut player).await?;
    player.page().skip(args.idle).await?;
    end_step("idle", &mut player).await?;

    player.pan(Duration::ZERO).await?;
    end_step("pan", &mut player).await?;
    player.zoom_out(Duration::ZERO).await?;
    end_step("zoom out", &mut player).await?;
    Ok(Record { home: who.home, ..record })
}
