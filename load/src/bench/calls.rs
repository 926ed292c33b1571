//! `bench-calls`: what a call adds to the time of the game server and of its change.
//!
//! One client takes turns at four requests, so that they meet the same noise: the server alone, its change as a service sends it, and the
//! call without and with an `Idempotency-Key`.

use crate::bench::args::Common;
use crate::bench::game_server::GameServer;
use clap::{Args, value_parser};
use client::Profile;
use generator::cluster::{Cluster, Shape};
use generator::common::stats::percentile;
use generator::protocol::http::{Connection, Request};
use generator::protocol::player::token_in;
use generator::wait::wait_until;
use generator::{Failure, say};
use serde::Serialize;
use std::fmt;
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
    let (cluster, client, _) = Cluster::launch(args.common.data.clone(), shape).await?;
    let server = GameServer::start(DOCUMENTS).await?;
    cluster.reload(&server.table())?;

    let gateway = cluster.node_gateways(&client).await?.swap_remove(0).http;
    let mut connections = [Connection::open(&server.address().to_string()).await?, Connection::open(&gateway).await?];
    let registered = connections[1].send(&Request::register("scrat".parse()?)).await?;
    let player = token_in(&registered.body).ok_or("a registration has no token")?;
    let operator = Profile::load(&cluster.profile_file())?.token.to_hex();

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
    cluster.discard(client).await?;

    let report = Report::new(&times);
    say!("{}", if args.common.json { serde_json::to_string(&report)? } else { report.to_string() });
    Ok(())
}

/// Each pair is the median and the 99th percentile, in milliseconds.
#[derive(Debug, Serialize)]
struct Report {
    server: [f64; 2],
    change: [f64; 2],
    call: [f64; 2],
    keyed_call: [f64; 2],
}

impl Report {
    fn new(times: &[Vec<f64>; 4]) -> Self {
        let [server, change, call, keyed_call] =
            times.each_ref().map(|times| [50, 99].map(|percent| percentile(times.iter().copied(), percent)));
        Self { server, change, call, keyed_call }
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "| request | p50, ms | p99, ms | added to the first two, p50 |\n|---|---|---|---|")?;
        for (name, [p50, p99]) in [("the server alone", self.server), ("the change alone", self.change)] {
            writeln!(f, "| {name} | {p50:.2} | {p99:.2} | |")?;
        }
        for (name, [p50, p99]) in [("a call", self.call), ("a call with an Idempotency-Key", self.keyed_call)] {
            writeln!(f, "| {name} | {p50:.2} | {p99:.2} | {:.2} |", p50 - self.server[0] - self.change[0])?;
        }
        Ok(())
    }
}
