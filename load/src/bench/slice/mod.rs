//! `bench slice`: one node, one gateway and the history service, each at its share of a world that this machine could not hold, and the
//! machines that such a world needs. `docs/sizing.md` explains the method.
//!
//! | module | what it holds |
//! |---|---|
//! | `habits` | how often a player of the crowd does what |
//! | `villages`, `viewers` | stand-ins for the rest of the world: its farmers, and its gateways' subscriptions |
//! | `far_peers`, `relays` | stand-ins for its nodes, towards a node and towards a gateway |
//! | `node`, `gateway`, `history` | one run of each kind of server |
//! | `whole` | the real cluster that checks the model |
//! | `sample`, `pinning`, `throttle`, `journal` | what a run measures, on how much of which core, and which runs have finished |
//! | `links`, `fit` | the packets of a world, and the prices that the runs give (pure) |
//! | `model`, `tables` | the projection (pure), and its Markdown |

mod far_peers;
mod fit;
mod gateway;
mod habits;
mod history;
mod journal;
mod links;
mod model;
mod node;
mod pinning;
mod relays;
mod sample;
mod tables;
mod throttle;
mod viewers;
mod villages;
mod whole;

use clap::{Args, ValueEnum, value_parser};
use generator::common::hardware::hardware;
use generator::{Failure, Missed, Usage, say};
use journal::Journal;
use sample::{Bottleneck, MAIN, Measurements, Sample, Series, Size};
use std::path::PathBuf;
use std::time::Duration;

/// A series has at least this many shares.
const FITTED: usize = 3;
/// A machine that is this busy would not hold twice the share.
const MAX_BUSY: f64 = 0.75;
const MAX_SHARE: f64 = 3.0;
const SMALLEST_SHARE: f64 = 1.0 / 4_096.0;
/// The history service has the whole world as its share, so its first run is set by players.
const FIRST_HISTORY_PLAYERS: f64 = 31_250.0;
/// A node batches, so it may hold much more on a busy machine. Small steps of its share find its capacity.
const NODE_STEP: f64 = 0.25;
const FIRST_THROTTLED_SHARE: f64 = 0.375;
const FIRST_GATEWAY_SHARE: f64 = 1.0 / 32.0;
/// Worlds with few links: a quiet one, and a busy one.
const SMALL_WORLDS: [Size; 2] =
    [Size { players: 1_500, nodes: 4, gateways: 3 }, Size { players: 20_000, nodes: 3, gateways: 4 }];

#[derive(Debug, Args)]
pub struct SliceArgs {
    /// Print the measurements as one JSON object
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    size: Size,
    /// The measured time of each run
    #[arg(long, value_name = "S", default_value_t = 20, value_parser = value_parser!(u64).range(1..=300))]
    seconds: u64,
    /// Keep the finished runs in this file, and do not repeat those that it has
    #[arg(long, value_name = "FILE", conflicts_with_all = ["only", "whole", "from"])]
    resume: Option<PathBuf>,
    /// Measure nothing, and compute the tables from the output of --json
    #[arg(long, value_name = "FILE", conflicts_with_all = ["only", "json", "seconds", "players", "nodes", "gateways"])]
    from: Option<PathBuf>,
    /// The numbers of players for which the tables plan [default: 200000,1000000,2000000,10000000]
    #[arg(long, value_name = "N,..", value_delimiter = ',', value_parser = value_parser!(u32).range(1..))]
    plan: Vec<u32>,
    /// Make one run of this server, and print it as JSON
    #[arg(long, value_enum)]
    only: Option<Server>,
    /// Make one run of a real cluster of this size, and print it as JSON
    #[arg(long, requires_all = ["players", "nodes", "gateways"], conflicts_with = "only")]
    whole: bool,
    /// With --only: the server gets its share divided by this
    #[arg(long, value_name = "N", requires = "only", default_value_t = 1, value_parser = value_parser!(u32).range(1..=1_024))]
    divisor: u32,
    /// With --only node: the node gets half of its core
    #[arg(long, requires = "only")]
    throttled: bool,
}

impl SliceArgs {
    fn time(&self) -> Duration {
        Duration::from_secs(self.seconds)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Server {
    Node,
    Gateway,
    History,
}

pub async fn bench(args: &SliceArgs) -> Result<(), Failure> {
    if args.whole {
        say!("{}", serde_json::to_string(&whole::run(args.size, args.time()).await?)?);
        return Ok(());
    }
    if let Some(server) = args.only {
        let (share, is_throttled) = (1.0 / f64::from(args.divisor), args.throttled);
        let run = Run { server, size: args.size, share, pace: 1.0, is_throttled, time: args.time() };
        say!("{}", serde_json::to_string(&run.measure().await?)?);
        return Ok(());
    }

    let measured = match &args.from {
        Some(file) => Measurements::read(file).map_err(|error| Usage(format!("{}: {error}", file.display())))?,
        None => measure(args).await?,
    };
    if args.json {
        say!("{}", serde_json::to_string(&measured)?);
    } else {
        say!("{}", tables::render(&measured, &args.plan).trim_end());
    }
    Ok(())
}

async fn measure(args: &SliceArgs) -> Result<Measurements, Failure> {
    // PostgreSQL may be missing, and the first runs do not need it.
    drop(harness::Postgres::start()?);
    let mut runs = Runs { time: args.time(), size: args.size, journal: Journal::open(args.resume.as_deref())? };

    let mut node = runs.series(Server::Node, 1.0 / 2.0).await?;
    // A driver that fills first hides the node's capacity.
    if node.failed.iter().all(|run| run.bottleneck() != Some(Bottleneck::Server)) {
        let first = Run { is_throttled: true, ..runs.slice(Server::Node, FIRST_THROTTLED_SHARE) };
        node.throttled = runs.ascend(first, &mut node.failed).await?;
    }
    for size in SMALL_WORLDS {
        node.others.push(runs.one(Run { size, ..runs.slice(Server::Node, 1.0) }).await?);
    }
    let history =
        runs.series(Server::History, (FIRST_HISTORY_PLAYERS / f64::from(args.size.players)).min(0.25)).await?;

    let mut gateway = runs.series(Server::Gateway, FIRST_GATEWAY_SHARE).await?;
    gateway.others.push(runs.most_sockets(&mut gateway.failed).await?);
    for size in SMALL_WORLDS {
        gateway.others.push(runs.one(Run { size, ..runs.slice(Server::Gateway, 1.0) }).await?);
    }
    let description = format!("a whole cluster of {:?} for {:?}", whole::SIZE, args.time());
    let whole = runs.journal.get_or_run(description, Box::pin(whole::run(whole::SIZE, args.time()))).await?;

    let [.., packet_s, wake_up_s] = node.prices(MAIN).0;
    Ok(Measurements {
        hardware: hardware(),
        size: args.size,
        exchange_s: 2.0 * packet_s + wake_up_s,
        node,
        gateway,
        history,
        whole: Some(whole),
    })
}

/// One server with a part of its load in a world of this size.
#[derive(Clone, Copy, Debug)]
struct Run {
    server: Server,
    size: Size,
    share: f64,
    /// How fast a gateway's players act, relative to the crowd.
    pace: f64,
    /// Whether a node has only a part of its core.
    is_throttled: bool,
    time: Duration,
}

impl Run {
    async fn measure(self) -> Result<Sample, Failure> {
        let Self { server, size, share, pace, is_throttled, time } = self;
        let Size { players, nodes, gateways } = size;
        let percent = 100.0 * share;
        let core = if is_throttled { " on half a core" } else { "" };
        eprintln!(
            "slice: {server:?}{core} at {percent:.1} % of its share of {players} players, {nodes} nodes, {gateways} gateways"
        );

        let sample = match server {
            Server::Node => node::run(size.scaled(share), is_throttled, time).await?,
            Server::Gateway => gateway::run(size.scaled(share), pace, time).await?,
            Server::History => history::run(size, share, time).await?,
        };

        let Sample { cores, p99_ms, driver_busy, .. } = &sample;
        let verdict = if sample.is_held { String::new() } else { format!("; {}", sample.verdict()) };
        eprintln!("       {cores:.2?}, p99 {p99_ms:.0} ms, driver {driver_busy:.2}{verdict}");
        Ok(Sample { share, ..sample })
    }

    /// Like [`Run::measure`], but a run that breaks off is a failed one: too large a share may end with a time-out.
    async fn attempt(self) -> Result<Sample, Failure> {
        Ok(self.measure().await.unwrap_or_else(|error| {
            eprintln!("       the run broke off: {error}");
            let size = self.size.scaled(self.share);
            let players = match self.server {
                Server::Node => size.node_players(),
                Server::Gateway => size.gateway_players(),
                Server::History => size.players.into(),
            };
            let failures = vec![error.to_string()];
            let Self { share, is_throttled, .. } = self;
            Sample { share, players: habits::count(players), is_throttled, failures, ..Sample::default() }
        }))
    }
}

/// The runs of one measurement.
struct Runs {
    size: Size,
    time: Duration,
    journal: Journal,
}

impl Runs {
    fn slice(&self, server: Server, share: f64) -> Run {
        Run { server, size: self.size, share, pace: 1.0, is_throttled: false, time: self.time }
    }

    async fn one(&mut self, run: Run) -> Result<Sample, Failure> {
        self.journal.get_or_run(format!("{run:?}"), Box::pin(run.measure())).await
    }

    async fn attempt(&mut self, run: Run) -> Result<Sample, Failure> {
        self.journal.get_or_run(format!("{run:?}"), Box::pin(run.attempt())).await
    }

    /// Raises the share for as long as this machine holds it. Returns the runs that held, and adds the others to `failed`.
    async fn ascend(&mut self, mut run: Run, failed: &mut Vec<Sample>) -> Result<Vec<Sample>, Failure> {
        let is_node = run.server == Server::Node;
        let has_room = |last: &Sample| (is_node || last.machine_busy < MAX_BUSY) && last.leaves_memory;
        let mut held = Vec::new();
        let mut misses = 0;
        while run.share <= MAX_SHARE && held.last().is_none_or(has_room) {
            let sample = self.attempt(run).await?;
            run.share += if is_node { NODE_STEP / sample.slowdown() } else { run.share };
            if sample.is_held {
                misses = 0;
                held.push(sample);
                continue;
            }

            // If neither side was full, a stall of the machine may have spoiled the run, so one more share is tried.
            misses += 1;
            let is_conclusive = sample.bottleneck().is_some() || misses > 1 || !is_node;
            failed.push(sample);
            if is_conclusive {
                break;
            }
        }
        Ok(held)
    }

    /// A gateway with idle players, and as many sockets as this machine holds. Adds the runs with more to `failed`.
    async fn most_sockets(&mut self, failed: &mut Vec<Sample>) -> Result<Sample, Failure> {
        for pace in gateway::IDLE_PACES {
            let sample = self.attempt(Run { pace, ..self.slice(Server::Gateway, FIRST_GATEWAY_SHARE) }).await?;
            if sample.is_held {
                return Ok(sample);
            }
            failed.push(sample);
        }
        let why = failed.last().map(Sample::verdict).unwrap_or_default();
        Err(Missed(format!("this machine holds no gateway with idle players: {why}")).into())
    }

    /// The runs from the `first` share upwards. If fewer than three of them hold, it adds smaller ones.
    async fn series(&mut self, server: Server, first: f64) -> Result<Series, Failure> {
        let mut failed = Vec::new();
        let mut fitted = self.ascend(self.slice(server, first), &mut failed).await?;

        let mut share = first;
        while fitted.len() < FITTED {
            share /= 2.0;
            if share < SMALLEST_SHARE {
                let why = failed.last().map(Sample::verdict).unwrap_or_default();
                return Err(Missed(format!("{server:?}: this machine holds no three shares: {why}")).into());
            }
            let sample = self.attempt(self.slice(server, share)).await?;
            if sample.is_held {
                fitted.insert(0, sample);
            } else {
                failed.push(sample);
            }
        }

        // The check lies between the two largest runs, so the journal cannot answer it with a fitted one.
        let [below, above] = [2, 1].map(|nth| fitted[fitted.len() - nth].share);
        let check = self.one(self.slice(server, below.midpoint(above))).await?;
        Ok(Series { fitted, others: Vec::new(), check, throttled: Vec::new(), failed })
    }
}
