//! `--cut`: all players go on while a region is cut off, and every acorn is accounted for after the heal.

use super::report::title;
use super::stage::Stage;
use crate::bench::args::RegionsArgs;
use crate::bench::deployment::{Variant, regions};
use crate::bench::program::Program;
use client::ReadOptions;
use futures_util::future::{join_all, try_join_all};
use generator::crowd::StepError;
use generator::crowd::settler::{Round, Settler};
use generator::crowd::tally::{Tally, Wait};
use generator::verify::check_wallets;
use generator::{Failure, Missed, Usage, WrongAnswer, say};
use serde::Serialize;
use std::collections::BTreeMap;
use std::fmt;
use std::time::{Duration, Instant};

/// What the first order of the shipped world asks for.
const ORDERED_HARVESTS: u32 = 4;
/// What the region's players must have done during the cut, if their wallets are local.
const SPENDING: [Wait; 6] = [Wait::Paid, Wait::Delivery, Wait::Call, Wait::KeyedCommand, Wait::Purchase, Wait::Trade];

/// The answered commands of the region's players.
#[derive(Debug, Default, Serialize)]
struct Answered {
    commands: u64,
    p50_ms: f64,
    p99_ms: f64,
}

#[derive(Debug, Default)]
struct Wallets {
    /// The region's players whose wallets are led in another.
    abroad: u32,
    /// The acorns of all players that were harvested, and have not arrived.
    outstanding: u64,
}

/// Cuts `region` off, and heals it.
pub async fn bench(args: &RegionsArgs, region: &str) -> Result<(), Failure> {
    if !regions()?.iter().any(|(name, _)| name.as_str() == region) {
        return Err(Usage(format!("--cut: there is no region {region}: choose IR, TO or VA")).into());
    }
    let variant = match args.players.only[..] {
        [] => Variant::Zone,
        [variant] if variant != Variant::Virginia => variant,
        _ => return Err(Usage("--cut takes one variant: zone, region or baseline".to_owned()).into()),
    };

    let against = args.players.against.as_deref().map(Program::open).transpose()?;
    let stage = Stage::start(args, variant, against.as_ref()).await?;
    let played = play(args, &stage, region).await;
    stage.deployment.bed.discard().await?;
    played
}

async fn play(args: &RegionsArgs, stage: &Stage, region: &str) -> Result<(), Failure> {
    let tell = |line: String| if args.common.json { eprintln!("{line}") } else { say!("{line}") };
    let (cluster, players) = (&stage.deployment.bed.cluster, args.players.players);
    let total = |settlers: &[Settler]| settlers.iter().map(Settler::balance).sum::<u64>();
    let mut settlers = stage.settle().await?;
    let (abroad, before) = (wallets(stage, &settlers, region).await?.abroad, total(&settlers));
    tell(format!(
        "{players} players have settled in each region; {abroad} of those in {region} have their wallet elsewhere"
    ));

    // `wan cut` stops only QUIC, so a page could otherwise fail over to the other side.
    stage.deployment.network.confine_players();
    cluster.run(&["wan", "cut", region])?;
    let (cut, time) = (Instant::now(), Duration::from_secs(args.players.seconds));
    tell(format!("{region} is cut off"));
    stage.crowd.take_tally();
    all_play(&mut settlers, region, async |settler| {
        while cut.elapsed() < time {
            settler.play(Round::Land).await?;
        }
        Ok(())
    })
    .await?;
    let stayed = Answered::new(&stage.crowd.take_tally(), Wait::Farming, region);
    tell(format!("  all its players claim, plant and harvest for {} s: {stayed}", cut.elapsed().as_secs()));

    all_play(&mut settlers, region, async |settler| {
        if settler.region() == region && settler.who().number % 2 == 0 {
            settler.reconnect(&stage.spare).await?;
        }
        settler.play(Round::Land).await
    })
    .await?;
    let reconnected = Answered::new(&stage.spare.take_tally(), Wait::Farming, region);
    tell(format!("  half of them take their token to another gateway, see their land, and go on: {reconnected}"));
    let (outstanding, harvested) = (wallets(stage, &settlers, region).await?.outstanding, total(&settlers) - before);
    tell(format!(
        "  the other regions farm too; {outstanding} of all {harvested} harvested acorns wait to cross the cut"
    ));

    let spent = if stage.has_local_wallets { spend(stage, &mut settlers, region).await? } else { BTreeMap::new() };
    for (what, answered) in &spent {
        tell(format!("  {} in {region}: {answered}", title(*what)));
    }

    cluster.run(&["wan", "heal"])?;
    let (cut_s, healed) = (cut.elapsed().as_secs_f64(), Instant::now());
    tell(format!("{region} is back after {cut_s:.0} s"));
    let shown = try_join_all(settlers.iter_mut().map(Settler::see_balance)).await;
    let arrived_s = healed.elapsed().as_secs_f64();
    for settler in &settlers {
        check_wallets(&stage.deployment.bed.client, &[settler.who().name], settler.balance())
            .await?
            .map_err(|wrong| WrongAnswer(wrong.0))?;
    }
    shown?;
    tell(format!("  {arrived_s:.1} s later, all {} wallets and pages have every acorn, and none twice", stage.players));

    if args.common.json {
        let report = serde_json::json!({
            "cut": region, "cut_s": cut_s, "players": stage.players, "wallets_abroad": abroad, "stayed": stayed,
            "reconnected": reconnected, "harvested": harvested, "outstanding": outstanding, "arrived_s": arrived_s,
            "spent": spent,
        });
        say!("{report}");
    }
    Ok(())
}

/// All players build, deliver an order, and deal with a neighbour. Their pages must show the right balance before the heal.
async fn spend(stage: &Stage, settlers: &mut [Settler], region: &str) -> Result<BTreeMap<Wait, Answered>, Missed> {
    all_play(settlers, region, async |settler| {
        settler.play(Round::LandAndWallet).await?;
        while settler.harvests() < ORDERED_HARVESTS {
            settler.play(Round::LandAndWallet).await?;
        }
        settler.deliver().await
    })
    .await?;
    stage.deal(settlers).await.map_err(|error| Missed(format!("neighbours cannot deal: {error}")))?;
    all_play(settlers, region, Settler::see_balance).await?;

    let mut tally = stage.crowd.take_tally();
    for (key, times) in stage.spare.take_tally().waits {
        tally.waits.entry(key).or_default().add(times.histogram());
    }
    let answered = |what| match Answered::new(&tally, what, region) {
        Answered { commands: 0, .. } => Err(Missed(format!("{}: none in {region}; try more --players", title(what)))),
        answered => Ok((what, answered)),
    };
    SPENDING.into_iter().map(answered).collect()
}

/// Fails unless every player gets through its `work`.
async fn all_play(
    settlers: &mut [Settler],
    region: &str,
    work: impl AsyncFn(&mut Settler) -> Result<(), StepError>,
) -> Result<(), Missed> {
    let results = join_all(settlers.iter_mut().map(|settler| work(settler))).await;
    let failed =
        || settlers.iter().zip(&results).filter_map(|(settler, result)| Some((settler, result.as_ref().err()?)));
    let Some((_, error)) = failed().next() else { return Ok(()) };

    let inside = failed().filter(|(settler, _)| settler.region() == region).count();
    Err(Missed(format!(
        "{inside} players in {region} and {} elsewhere cannot play: {error}",
        failed().count() - inside
    )))
}

async fn wallets(stage: &Stage, settlers: &[Settler], region: &str) -> Result<Wallets, Failure> {
    let mut wallets = Wallets::default();
    for settler in settlers {
        let player = stage.deployment.bed.client.player(settler.who().name.as_str())?;
        let (wallet, receipt) = player.wallet(ReadOptions::strong()).await?;
        wallets.abroad += u32::from(settler.region() == region && stage.deployment.region_of(receipt.node)? != region);
        wallets.outstanding += settler.balance().saturating_sub(wallet.map_or(0, |wallet| wallet.acorns.0));
    }
    Ok(wallets)
}

impl Answered {
    fn new(tally: &Tally, what: Wait, region: &str) -> Self {
        let Some(times) = tally.waits.get(&(what, region.to_owned())) else { return Self::default() };
        Self { commands: times.histogram().len(), p50_ms: times.ms(0.5), p99_ms: times.ms(0.99) }
    }
}

impl fmt::Display for Answered {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} commands, p50 {:.1} ms, p99 {:.1} ms", self.commands, self.p50_ms, self.p99_ms)
    }
}
