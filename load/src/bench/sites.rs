//! `bench-sites`: newcomers arrive at the commons over HTTP. Each registers, and tries suggested sites until it has a camp.

use super::args::Common;
use super::deployment::{Deployment, Variant};
use super::report::Figures;
use super::testbed::Testbed;
use clap::{Args, value_parser};
use futures_util::future::join_all;
use generator::cluster::{Shape, World};
use generator::common::stats::percentile;
use generator::population::names::Names;
use generator::protocol::dialer::Dialer;
use generator::protocol::http::{Request, Session};
use generator::protocol::player::{Answer, FieldCommand, Player, token_in};
use generator::protocol::sites;
use generator::{Failure, Missed};
use serde::Serialize;
use serde_json::json;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep, sleep_until, timeout};
use world::{ChunkId, FieldId, Verb};

/// A newcomer gives up after this time.
const PATIENCE: Duration = Duration::from_mins(2);
/// The share of newcomers who must settle within three tries, beside a neighbour.
const REQUIRED_SHARE: f64 = 0.99;

#[derive(Debug, Args)]
pub struct SitesArgs {
    #[command(flatten)]
    common: Common,
    /// Newcomers; they take turns at the nodes' gateways
    #[arg(long, value_name = "N", default_value_t = 10_000, value_parser = value_parser!(u32).range(1..=200_000))]
    newcomers: u32,
    /// The time within which they arrive
    #[arg(long, value_name = "S", default_value_t = 60, value_parser = value_parser!(u64).range(..=3_600))]
    within: u64,
    /// The time from a suggestion to the command; others may take the site meanwhile
    #[arg(long, value_name = "MS", default_value_t = 1_000, value_parser = value_parser!(u64).range(..=30_000))]
    decide_ms: u64,
    /// Nine nodes in three regions with survive = "zone", instead of three nodes in one
    #[arg(long)]
    three_regions: bool,
    /// Shards, a power of two
    #[arg(long, value_name = "N", default_value_t = 64)]
    shards: u32,
}

/// Lets the newcomers arrive, and prints where they have settled.
pub async fn bench(args: &SitesArgs) -> Result<(), Failure> {
    let (data, shape) =
        (args.common.data.clone(), Shape { world: World::Commons, shards: args.shards, ..Shape::default() });
    let deployment = if args.three_regions {
        Deployment::start(Variant::Zone, data, shape).await?
    } else {
        let bed = Testbed::start(data, shape).await?;
        bed.cluster.raise_rate_limits()?;
        Deployment { gateways: bed.node_gateways().await?, bed, network: Arc::default() }
    };

    let (begun, network) = (Instant::now(), &deployment.network);
    let arrivals = (0..args.newcomers).zip(deployment.gateways.iter().cycle()).map(async |(number, gateway)| {
        sleep_until(begun + Duration::from_secs(args.within) * number / args.newcomers).await;
        let settling = settle(network.address(number, &gateway.http), number, Duration::from_millis(args.decide_ms));
        (timeout(PATIENCE, Box::pin(settling)).await.unwrap_or_else(|late| Err(late.into())), &gateway.region)
    });
    let (arrivals, time) = (join_all(arrivals).await, begun.elapsed());

    // The leaders say where a town is at home, whatever the suggestion has claimed.
    let (mut camps, mut homes, mut errors) = (Vec::new(), BTreeMap::new(), BTreeMap::new());
    for (arrival, region) in arrivals {
        match arrival {
            Ok(camp) => {
                let home = match homes.entry(camp.field.chunk()) {
                    Entry::Occupied(known) => *known.get(),
                    Entry::Vacant(new) => *new.insert(deployment.leading_region(camp.field).await?),
                };
                camps.push(Camp { is_at_home: home == region, ..camp });
            }
            Err(error) => *errors.entry(error.to_string()).or_default() += 1,
        }
    }
    deployment.bed.discard().await?;

    let report = Report::new(args.newcomers, &camps, errors, time);
    args.common.print(&Figures::of(&report))?;
    if report.within_three_tries_with_neighbour < REQUIRED_SHARE {
        return Err(Missed("less than 99% have settled within three tries, beside a neighbour".to_owned()).into());
    }
    Ok(())
}

struct Camp {
    field: FieldId,
    tries: u32,
    took: Duration,
    is_at_home: bool,
}

/// Each request for sites is a try, even if it gets none.
async fn settle(host: &str, number: u32, decide: Duration) -> Result<Camp, Failure> {
    let begun = Instant::now();
    let dialer = Dialer::default();
    let mut http = Session::new(&dialer, host);
    let key = Some(format!("newcomer-{number:020}").into());
    let register = Request { key, ..Request::register(Names::new(0, 0).of(number)) };
    let registered = http.send_patiently(&register).await?.body;
    let mut player = Player::new(Some(token_in(&registered).ok_or("a registration has no token")?));

    for tries in 1..=sites::MAX_TRIES {
        let suggested = http.send_patiently(&Request { path: sites::PATH.into(), ..Request::default() }).await?.body;
        sleep(decide).await;
        let Some(field) = sites::best(&suggested) else { continue };

        player.advance();
        let build =
            player.request(FieldCommand { verb: Verb::Build, field, arguments: &json!({ "building": "camp" }) });
        let Answer { outcome, reason, .. } = serde_json::from_slice(&http.send_patiently(&build).await?.body)?;
        if outcome == "built" {
            return Ok(Camp { field, tries, took: begun.elapsed(), is_at_home: false });
        }
        let reason = reason.unwrap_or_default();
        if !sites::is_taken(&reason) {
            return Err(format!("build: {outcome} {reason}").into());
        }
    }
    Err("every site was taken".into())
}

/// Shares are of all newcomers, settled or not.
#[derive(Debug, Serialize)]
struct Report {
    newcomers: u32,
    settled: usize,
    seconds: f64,
    /// Within one, two and three tries.
    within_tries: [f64; 3],
    /// Once all have arrived.
    with_neighbour: f64,
    within_three_tries_with_neighbour: f64,
    at_home: f64,
    towns: usize,
    /// From arriving to having a camp.
    p50_ms: f64,
    p99_ms: f64,
    errors: BTreeMap<String, u32>,
}

impl Report {
    fn new(newcomers: u32, camps: &[Camp], errors: BTreeMap<String, u32>, time: Duration) -> Self {
        let mut towns = BTreeMap::<ChunkId, u32>::new();
        for camp in camps {
            *towns.entry(camp.field.chunk()).or_default() += 1;
        }

        let has_neighbour = |camp: &Camp| towns[&camp.field.chunk()] > 1;
        let share = |counts: &dyn Fn(&Camp) -> bool| {
            camps.iter().filter(|camp| counts(camp)).count() as f64 / f64::from(newcomers)
        };
        let took = |percent| percentile(camps.iter().map(|camp| camp.took.as_secs_f64() * 1e3), percent);
        Self {
            newcomers,
            settled: camps.len(),
            seconds: time.as_secs_f64(),
            within_tries: [1, 2, 3].map(|most| share(&|camp| camp.tries <= most)),
            with_neighbour: share(&has_neighbour),
            within_three_tries_with_neighbour: share(&|camp| camp.tries <= 3 && has_neighbour(camp)),
            at_home: share(&|camp| camp.is_at_home),
            towns: towns.len(),
            p50_ms: took(50),
            p99_ms: took(99),
            errors,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn late_lonely_and_unsettled_newcomers_lower_the_shares() {
        let camp =
            |x, tries| Camp { field: FieldId::new(x, 0).unwrap(), tries, took: Duration::ZERO, is_at_home: true };
        let report = Report::new(4, &[camp(0, 1), camp(8, 4), camp(64, 3)], BTreeMap::new(), Duration::ZERO);

        let shares =
            (report.within_tries, report.with_neighbour, report.within_three_tries_with_neighbour, report.at_home);
        assert_eq!((shares, report.towns), (([0.25, 0.25, 0.5], 0.5, 0.25, 0.75), 2));
    }
}
