//! `bench-calls`: what a call adds to the time of the game server and of its change.
//!
//! One client takes turns at four requests, so that they meet the same noise: the server alone, its change as a service sends it, and the
//! call without and with an `Idempotency-Key`.

use super::args::Common;
use super::game_server::GameServer;
use super::report::figures;
use super::testbed::Testbed;
use clap::{Args, value_parser};
use client::Profile;
use generator::Failure;
use generator::cluster::Shape;
use generator::common::stats::percentile;
use generator::protocol::http::{Connection, Request};
use generator::protocol::player::token_in;
use generator::wait::wait_until;
use std::time::Duration;
use tokio::time::Instant;

const COLLECTION: &str =
    "[[collections]]\nname = 'pack'\non = 'player'\nread = 'owner'\nwrite = 'service'\nmax_bytes = 64\n\n[rules]\n";
const DOCUMENTS: &str = r#""documents":{"pack":{"value":{"fertiliser":3}}}"#;
/// The nodes read their settings within this time.
const RELOAD_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Debug, Args)]
pub struct CallsArgs {
    #[command(flatten)]
    common: Common,
    /// How often each kind of request is sent
    #[arg(long, value_name = "N", default_value_t = 5_000, value_parser = value_parser!(u32).range(1..=1_000_000))]
    rounds: u32,
    /// Shards, a power of two
    #[arg(long, value_name = "N", default_value_t = 64)]
    shards: u32,
}

/// Measures the four requests, and prints their times.
pub async fn bench(args: &CallsArgs) -> Result<(), Failure> {
    let shape =
        Shape { shards: args.shards, world_edit: Some(("[rules]\n", COLLECTION.to_owned())), ..Shape::default() };
    let bed = Testbed::start(args.common.data.clone(), shape).await?;
    let server = GameServer::start(DOCUMENTS).await?;
    bed.cluster.reload(&server.table())?;

    let gateway = bed.node_gateways().await?.swap_remove(0).http;
    let mut connections = [Connection::open(&server.address().to_string()).await?, Connection::open(&gateway).await?];
    let registered = connections[1].send(&Request::register("scrat".parse()?)).await?;
    let player = token_in(&registered.body).ok_or("a registration has no token")?;
    let operator = Profile::load(&bed.cluster.profile_file())?.token.to_hex();

    let call = Request { path: "/v1/calls/buy".into(), token: &player, body: Some("{}".into()), ..Request::default() };
    let is_ready = async || Ok(connections[1].send(&call).await?.status == 200);
    wait_until("the gateway knows the game server", RELOAD_TIMEOUT, is_ready).await?;

    let mut times: [Vec<f64>; 4] = Default::default();
    for round in 0..args.rounds {
        let body = Some(format!(r#"{{"key":"{round}",{DOCUMENTS}}}"#).into());
        let change = Request { path: "/v1/players/scrat/change".into(), token: &operator, body, ..Request::default() };
        let keyed = Request { key: Some(round.to_string().into()), ..call.clone() };

        for (nth, request) in [&call, &change, &call, &keyed].into_iter().enumerate() {
            let began = Instant::now();
            let response = connections[nth.min(1)].send(request).await?;
            times[nth].push(began.elapsed().as_secs_f64() * 1e3);
            if response.status != 200 {
                return Err(format!("{}: {response}", request.path).into());
            }
        }
    }
    bed.discard().await?;

    let [server, change, call, keyed_call] =
        times.map(|times| [50, 99].map(|percent| percentile(times.iter().copied(), percent)));
    let report = figures!(server, change, call, keyed_call);
    let [added, keyed] = [call, keyed_call].map(|[p50, _]| p50 - server[0] - change[0]);
    let summary = format!("p50 / p99 in ms\n{report}a call adds {added:.2} ms to the first two, with a key {keyed:.2}");
    args.common.print_summary(&report, &summary)
}
