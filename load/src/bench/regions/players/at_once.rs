//! `--at-once`: measures the empty cluster, the farming, the looks, and then deals between neighbours, on a new cluster for each variant.

use super::report::{Report, Run, Waited};
use super::stage::{REGIONS, Stage};
use super::traffic::{self, Traffic};
use crate::bench::args::RegionsArgs;
use crate::bench::deployment::{Variant, regions};
use crate::bench::meter::Meter;
use crate::bench::program::Program;
use crate::bench::report::Figures;
use clap::ValueEnum;
use futures_util::TryFutureExt;
use futures_util::future::try_join_all;
use generator::Failure;
use generator::crowd::StepError;
use generator::crowd::onlooker::Onlooker;
use generator::crowd::settler::{Round, Settler};
use generator::crowd::tally::{Tally, Wait};
use std::cell::Cell;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::sleep;
use world::FieldId;

/// The looks at each town through the gateway that watches it. Another gateway gets one, because it then watches the town itself.
const REPEATED_LOOKS: u32 = 4;
const DEALINGS: [Wait; 4] = [Wait::Purchase, Wait::KeyedCommand, Wait::Call, Wait::Trade];
const LOOK_PAUSE: Duration = Duration::from_millis(50);

/// Measures the variants, and prints them side by side.
pub async fn bench(args: &RegionsArgs) -> Result<(), Failure> {
    let against = args.players.against.as_deref().map(Program::open).transpose()?;
    let is_wanted = |variant: &Variant| match &args.players.only[..] {
        [] => *variant != Variant::Baseline || against.is_some(),
        only => only.contains(variant),
    };

    let mut runs = Vec::new();
    for variant in Variant::value_variants().iter().copied().filter(is_wanted) {
        let stage = Stage::start(args, variant, against.as_ref()).await?;
        runs.push(measure(&stage, variant, Duration::from_secs(args.players.seconds)).await?);
        stage.deployment.bed.discard().await?;
    }

    let report = Report::new(runs, &regions()?);
    args.common.print_summary(&Figures::of(&report), &report)?;
    report.verdict()
}

async fn measure(stage: &Stage, variant: Variant, time: Duration) -> Result<Run, Failure> {
    let empty = traffic::at_rest(&stage.deployment).await?;

    eprintln!("{variant}: {} players settle and farm", stage.players);
    let mut settlers = stage.settle().await?;
    let homes = settlers.iter().flat_map(|settler| FieldId::new(settler.who().home.0, settler.who().home.1));
    let towns: Vec<_> = homes.map(|home| (home.chunk(), home)).collect::<BTreeMap<_, _>>().into_values().collect();

    let is_farming = Cell::new(true);
    let observe = async {
        sleep(time / 4).await;
        stage.crowd.take_tally();
        let before = Meter::default().read()?;
        let loaded = traffic::over(&stage.deployment, time).await?;
        let machine_busy = before.used_since()?.machine_busy;
        let mut tally = stage.crowd.finish().await;

        eprintln!("{variant}: every region watches {} towns", towns.len());
        look_around(stage, &towns, time, &mut tally).await?;
        is_farming.set(false);
        Ok::<_, Failure>(Run {
            variant,
            players: stage.players,
            local_wallets: stage.has_local_wallets,
            towns: towns.len(),
            layout: stage.crowd.layout(),
            polls: stage.crowd.polls(),
            waits: tally.waits.iter().map(|((what, region), times)| Waited::new(*what, region, times)).collect(),
            traffic: Traffic::new(empty, loaded, stage.players),
            machine_busy,
            errors: tally.errors,
        })
    };
    let farming = try_join_all(settlers.iter_mut().map(|settler| farm(settler, &is_farming)));
    let (mut run, _) = tokio::try_join!(observe, farming.err_into())?;

    // A page is not read while its player waits for the neighbour, so this phase has no valid times of pushes.
    eprintln!("{variant}: neighbours buy and trade");
    stage.deal(&mut settlers).await?;
    let waits = stage.crowd.take_tally().waits;
    let dealings = waits.iter().filter(|((what, _), _)| DEALINGS.contains(what));
    run.waits.extend(dealings.map(|((what, region), times)| Waited::new(*what, region, times)));
    Ok(run)
}

async fn farm(settler: &mut Settler, is_farming: &Cell<bool>) -> Result<(), StepError> {
    while is_farming.get() {
        settler.play(Round::LandAndWallet).await?;
    }
    Ok(())
}

/// Has one gateway of each region watch all towns for this time, and then measures looks at them.
async fn look_around(stage: &Stage, towns: &[FieldId], time: Duration, tally: &mut Tally) -> Result<(), Failure> {
    let pairs = || towns.iter().flat_map(|town| (0..REGIONS).map(move |number| (number, *town)));
    let watchers = try_join_all(pairs().map(|(number, town)| Onlooker::look(&stage.crowd, number, town))).await?;

    let looks = (0..).zip(pairs()).map(async |(nth, (number, town))| {
        sleep(time + LOOK_PAUSE * nth).await;
        let region = stage.deployment.network.region(number);
        let (watching, other) = if stage.deployment.leading_region(town).await? == region {
            (Wait::Look, Wait::LookOtherGateway)
        } else {
            (Wait::LookAbroad, Wait::LookAbroadOtherGateway)
        };

        let mut waits = vec![(other, region, Onlooker::look(&stage.spare, number, town).await?.waited)];
        for _ in 0..REPEATED_LOOKS {
            sleep(LOOK_PAUSE).await;
            waits.push((watching, region, Onlooker::look(&stage.crowd, number, town).await?.waited));
        }
        Ok::<_, Failure>(waits)
    });
    let waits = tokio::select! {
        waits = try_join_all(looks) => waits?,
        Err(error) = try_join_all(watchers.into_iter().map(Onlooker::watch)) => return Err(error.into()),
    };

    for (what, region, waited) in waits.into_iter().flatten() {
        tally.waits.entry((what, region.to_owned())).or_default().note(waited);
    }
    Ok(())
}
