//! One run of the crowd: a new cluster, its cost while it is empty, the players' arrival, the measurement, and a disturbance.

use super::args::CrowdArgs;
use super::report::{Load, Run};
use super::routing::received_changes;
use super::survey::Survey;
use super::traffic::Ports;
use super::{outage, surge};
use crate::bench::deployment::share_homes;
use crate::bench::meter::Meter;
use crate::bench::testbed::Testbed;
use client::Client;
use generator::cluster::{Gateway, Shape};
use generator::crowd::{Crowd, Layout, Options};
use generator::profile::CrowdProfile;
use generator::protocol::network::Network;
use generator::run::crowd::check_open_files;
use generator::wait::wait_until;
use generator::{Failure, NoAnswer, Usage};
use placement::Regions;
use std::time::{Duration, Instant};
use tokio::time::sleep;

/// The limit for the history service to catch up, and for the next player to arrive.
const TIMEOUT: Duration = Duration::from_mins(1);
/// The most times that the empty cluster is measured.
const EMPTY_WINDOWS: u32 = 5;

/// Starts a cluster, lets the crowd play on it, and stops it.
pub async fn run(args: &CrowdArgs, role: &str, shape: Shape, players: u32, layout: Layout) -> Result<Run, Failure> {
    check_open_files(players.into())?;

    let (nodes, shards, time) = (shape.nodes, shape.shards, Duration::from_secs(args.seconds));
    eprintln!("crowd, {role}: starting {nodes} nodes with {shards} shards");
    let mut bed = Testbed::start(args.common.data_of(role), shape.clone()).await?;
    bed.cluster.raise_rate_limits()?;
    if let Some(survive) = &args.survive {
        share_homes(&bed.cluster, &bed.node_gateways().await?, survive).await?;
    }

    let gateways = gateways(&bed, args.players_in.as_deref()).await?;
    let hosts = gateways.iter().map(|gateway| gateway.http.clone()).collect();
    let network = network(args, &bed, &gateways).await?.into();
    let mut options = Options { gateways: hosts, players, polls: args.poll, layout, network, ..Options::default() };
    options.avoids_backups = args.disturbance.restart_gateways;
    let _balancer = args.routing.apply(&bed.cluster, &mut options).await?;
    let crowd = Crowd::new(options.clone()).await?;
    history_catches_up(&bed.client).await?;
    let meter = Meter { service: Some(bed.cluster.history_pid()?), ..bed.meter()? };
    let ports = Ports::of(&meter)?;
    let measure = async |time| {
        let (used, traffic) = tokio::try_join!(meter.over(time), ports.traffic(&bed.client, time))?;
        Ok::<_, Failure>(Load { traffic, ..Load::new(&meter, used)? })
    };
    let empty = at_rest(async || measure(time / 4).await).await?;
    let survey = if args.footprint { Some(Survey::begin(&bed, &empty, time / 4).await?) } else { None };

    eprintln!("crowd, {role}: {players} players arrive");
    let begun = Instant::now();
    let mut tasks = crowd.spawn(args.idle);
    let reading = meter.read()?;
    all_arrive(&crowd, players).await?;
    let arriving = Load::new(&meter, reading.used_since()?)?;
    let arrival = begun.elapsed();

    // The backlog of the arrivals is not the cost of playing.
    history_catches_up(&bed.client).await?;
    crowd.begin_play();
    sleep(CrowdProfile::default().command_every.0.min(time / 2)).await;

    eprintln!("crowd, {role}: measuring for {} s", args.seconds);
    let received_before = received_changes(&gateways).await;
    let before = crowd.take_tally();
    let loaded = measure(time).await?;
    let received = received_changes(&gateways).await.zip(received_before).map(|(now, then)| now.saturating_sub(then));
    let tally = crowd.finish_with_held_changes().await;
    let survey = match survey {
        Some(survey) => Some(survey.with_players(&bed.client, &loaded, time).await?.with_arrival(&arriving, arrival)),
        None => None,
    };

    let polls = crowd.polls();
    let layout = crowd.layout();
    let mut run = Run { players, shape, polls, layout, arrival, time, empty, loaded, before, tally, ..Run::default() };
    run.received_changes = received;
    let seated = |gateway: &Gateway| crowd.roster().seated_at(&gateway.name);
    let fullest = gateways.iter().max_by_key(|gateway| seated(gateway));
    run.fullest_gateway = (fullest.map_or(0, seated) * gateways.len()) as f64 / f64::from(players);

    if let Some((signal, gateway)) = args.disturbance.signal().zip(fullest) {
        let restart = args.disturbance.restart_gateways.then_some(&bed.cluster);
        let ending = if restart.is_some() { &gateways } else { std::slice::from_ref(gateway) };
        eprintln!("crowd, {role}: ending {}", outage::names(ending));
        run.outage = Some(outage::run(&crowd, &bed.client, ending, signal, restart).await?);
    }
    if let Some(newcomers) = args.disturbance.surge {
        eprintln!("crowd, {role}: before, during and after a surge of {newcomers}");
        run.surge = Some(surge::run(args, &crowd, options, &gateways, newcomers).await?);
    }

    tasks.shutdown().await;
    match survey {
        Some(survey) => {
            bed.client.close().await;
            let viewers = run.viewers_per_change().unwrap_or_default();
            run.footprint = Some(survey.finish(&mut bed.cluster, players, viewers, args.survive.clone())?);
        }
        None => bed.discard().await?,
    }
    Ok(run)
}

/// The gateways in this region, or else all: the standalone ones if the cluster has any.
async fn gateways(bed: &Testbed, region: Option<&str>) -> Result<Vec<Gateway>, Failure> {
    let mut gateways = bed.cluster.public_gateways(&bed.client).await?;
    gateways.retain(|gateway| region.is_none_or(|region| gateway.region == region));
    if gateways.is_empty() {
        return Err(Usage(format!("--players-in: no gateway is in {}", region.unwrap_or_default())).into());
    }
    Ok(gateways)
}

/// Each player is in the region of its first gateway, which is one of `used`, and may fail over to any other.
async fn network(args: &CrowdArgs, bed: &Testbed, used: &[Gateway]) -> Result<Network, Failure> {
    let Some(file) = &args.regions else { return Ok(Network::default()) };
    let regions = Regions::parse(&file.display().to_string(), &std::fs::read_to_string(file)?)?;
    let places = used.iter().map(|gateway| gateway.region.parse()).collect::<Result<_, _>>()?;
    Network::new(&regions, places, &[bed.cluster.gateways(), &bed.node_gateways().await?].concat()).await
}

pub async fn all_arrive(crowd: &Crowd, players: u32) -> Result<(), Failure> {
    while crowd.arrived() < players {
        let before = crowd.arrived();
        let waited = wait_until("a player arrives", TIMEOUT, async || Ok(crowd.arrived() > before)).await;
        waited.map_err(|late| NoAnswer(format!("{late}; errors: {:?}", crowd.take_tally().errors)))?;
    }
    Ok(())
}

async fn history_catches_up(client: &Client) -> Result<(), Failure> {
    wait_until("the feed has caught up", TIMEOUT, async || Ok(client.history().synced().end().await.is_ok())).await
}

/// Measures the empty cluster until its cost stops falling. Subtracting the work of its start would make the players look cheap.
async fn at_rest(measure: impl AsyncFn() -> Result<Load, Failure>) -> Result<Load, Failure> {
    let mut lowest = measure().await?;
    for _ in 1..EMPTY_WINDOWS {
        let next = measure().await?;
        let has_settled =
            next.server_cores >= 0.9 * lowest.server_cores && 50 * next.server_bytes >= 49 * lowest.server_bytes;
        // The allocator returns the memory of the start only after a while, so the latest figure counts.
        lowest.server_bytes = next.server_bytes;
        if next.server_cores < lowest.server_cores {
            lowest = next;
        }
        if has_settled {
            break;
        }
    }
    Ok(lowest)
}
