//! `cargo xtask bench large-gateway`: what one gateway pays for each of very many players, who share no chunk.
//!
//! The gateway runs in this process, and its players connect in memory, so the limit on open files does not apply. The figures leave out
//! TCP and TLS, and the players have a third of the crowd's pace, so that two cores carry them, the gateway and the cluster.
//!
//! This is a program of its own, so that `icefarm-load` need not link the servers.

#![allow(clippy::cast_precision_loss, reason = "counts become rates")]

use auth::secrets::PlayerKeys;
use auth::{Subject, Token};
use clap::{Parser, value_parser};
use futures_util::{SinkExt, StreamExt, TryStreamExt, stream};
use generator::cluster::{Cluster, Shape};
use generator::common::signals::Signals;
use generator::common::stats::Distribution;
use generator::population::rng::Rng;
use generator::protocol::player::{Answer, FieldCommand, Hello, Player};
use generator::protocol::socket::{Control, Message, encoded, is_control};
use generator::wait::wait_until;
use generator::{Failure, say};
use harness::procfs;
use node::StandaloneGateway;
use serde_json::json;
use settings::GatewayConfig;
use std::cell::RefCell;
use std::convert::Infallible;
use std::num::NonZeroUsize;
use std::rc::Rc;
use std::time::Duration;
use tokio::io::{DuplexStream, duplex};
use tokio::sync::mpsc;
use tokio::task::{JoinSet, LocalSet};
use tokio::time::{Instant, sleep, timeout, timeout_at};
use tokio_tungstenite::tungstenite::protocol::WebSocketConfig;
use tokio_tungstenite::{WebSocketStream, client_async_with_config};
use world::{FieldId, Verb};

#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

/// The players arrive as fast as the gateway answers, which it would take for an overload.
const LIVE_TOML: &str = "[http]\nsockets = 200000\noverload_lag_ms = 1000\nrequests_per_s = 1000000\n";
const ARRIVING: usize = 64;
/// The fields between two homes: three chunks and a little, so that screens touch as many chunks as they do anywhere.
const SPACING: u32 = 197;
const TIMEOUT: Duration = Duration::from_secs(20);
const WARM_UP: Duration = Duration::from_secs(20);

/// Of the commands. `None` while players arrive: the others then only ping.
type Latency = Rc<RefCell<Option<Distribution>>>;

/// Measures one gateway's CPU for each of very many scattered players, who connect in memory
#[derive(Parser)]
struct Args {
    /// Print the figures as one JSON object
    #[arg(long)]
    json: bool,
    /// A fifth of them give a command every 15 s; the others ping, and pan or zoom out every three minutes
    #[arg(long, value_name = "N", default_value_t = 100_000, value_parser = value_parser!(u32).range(5..=200_000))]
    players: u32,
    /// The measured time
    #[arg(long, value_name = "S", default_value_t = 30, value_parser = value_parser!(u64).range(1..=3_600))]
    seconds: u64,
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Failure> {
    let args = Args::parse();
    Signals::listen()?.interruptible(LocalSet::new().run_until(Box::pin(run(args)))).await
}

async fn run(args: Args) -> Result<(), Failure> {
    let program = Some(std::env::current_exe()?.with_file_name("../icefarm"));
    let cluster = Cluster::start(None, Shape { nodes: 1, voters: 1, history: true, program, ..Shape::default() })?;
    let client = cluster.connect().await?;

    let mut config = GatewayConfig::load(&cluster.add_gateway(cluster.ports().spare()?, LIVE_TOML)?)?;
    config.threads = NonZeroUsize::MIN;
    let keys = PlayerKeys::load(&config.keys)?;
    let cluster_id = config.tokens.cluster;
    let live = settings::LiveSettings::start(&config.public);
    let (port, listener) = mpsc::channel(ARRIVING);
    tokio::task::spawn_local(StandaloneGateway::start_with(config, live, Some(listener))?.run(std::future::pending()));

    let places =
        (0..4_000_000).flat_map(|nth| FieldId::new(1_000 + nth % 2_000 * SPACING, 1_000 + nth / 2_000 * SPACING));
    let homes = places.filter(|field| client.terrain().at(*field).claimable());
    let open = async |number: u32, home| {
        let token = Token::new(cluster_id, Subject::Player(format!("p{number}").parse()?), client.time());
        Page::open(&port, Player::new(Some(keys.signing.issue(&token).to_hex())), home).await
    };
    let corner = FieldId::new(100, 100)?;
    wait_until("the gateway serves", TIMEOUT, async || Ok(open(u32::MAX, corner).await.is_ok())).await?;

    let begun = Instant::now();
    let latency = Latency::default();
    let pages = RefCell::new(JoinSet::new());
    let arrive = async |(number, home)| {
        let mut page = open(number, home).await?;
        page.command(Verb::Claim).await?;
        pages.borrow_mut().spawn_local(page.play(number, latency.clone()));
        Ok::<_, Failure>(())
    };
    stream::iter((0..args.players).zip(homes)).map(Ok).try_for_each_concurrent(ARRIVING, arrive).await?;
    let arrival_s = begun.elapsed().as_secs_f64();

    let time = Duration::from_secs(args.seconds);
    latency.replace(Some(Distribution::of_times()));
    sleep(WARM_UP.min(time)).await;
    latency.replace(Some(Distribution::of_times()));
    let before = gateway_seconds()?;
    sleep(time).await;
    let cores = (gateway_seconds()? - before) / time.as_secs_f64();

    // A page ends only with a problem, such as a refused view.
    let mut pages = pages.into_inner();
    if let Some(ended) = pages.try_join_next() {
        ended??;
    }
    let latency = latency.take().expect("it was set above");
    let report = json!({
        "players": pages.len(),
        "arrival_s": arrival_s,
        "percent_of_a_core": 100.0 * cores,
        "us_per_player_second": 1e6 * cores / pages.len() as f64,
        "commands_per_s": latency.histogram().len() / args.seconds,
        "p50_ms": latency.ms(0.5),
        "p99_ms": latency.ms(0.99),
        "bytes_with_pages": procfs::memory_bytes(std::process::id(), "RssAnon")?,
    });
    if args.json {
        say!("{report}");
    } else {
        for (name, figure) in report.as_object().into_iter().flatten() {
            say!("{name:<22}{:>14.1}", figure.as_f64().unwrap_or_default());
        }
    }
    cluster.discard()
}

fn gateway_seconds() -> Result<f64, Failure> {
    let threads = procfs::thread_cpu_seconds(std::process::id())?;
    Ok(threads.iter().filter(|(name, _)| name == "gateway").map(|(_, seconds)| seconds).sum())
}

/// A page that reads only control messages.
struct Page {
    socket: WebSocketStream<DuplexStream>,
    player: Player,
    home: FieldId,
}

impl Page {
    async fn open(port: &mpsc::Sender<DuplexStream>, player: Player, home: FieldId) -> Result<Self, Failure> {
        let (ours, theirs) = duplex(64 << 10);
        port.send(theirs).await?;
        let config = WebSocketConfig::default().read_buffer_size(1_024);
        let (socket, _) = client_async_with_config("ws://gateway/v1/ws", ours, Some(config)).await?;

        let hello = player.hello(Hello {
            follows: &["me", "cheers", "news", "documents"],
            resumes: false,
            quiet: true,
            screen: true,
        });
        let mut page = Self { socket, player, home };
        page.socket.send(encoded(&hello)).await?;
        page.look_near(0).await?;
        Ok(page)
    }

    async fn play(mut self, number: u32, latency: Latency) -> Result<Infallible, Failure> {
        let mut rng = Rng::new(0, number, 0);
        let is_farmer = number.is_multiple_of(5);
        let pause = Duration::from_secs(if is_farmer { 15 } else { 60 });
        let mut due = Instant::now() + pause.mul_f64(rng.unit());
        loop {
            self.rest(due).await?;
            if latency.borrow().is_none() || !is_farmer && rng.below(3) > 0 {
                self.ask(Message::Ping { id: 1 }).await?;
            } else if is_farmer {
                self.command(Verb::Offer).await?;
                latency.borrow_mut().iter_mut().for_each(|latency| latency.note(due.elapsed()));
            } else {
                if rng.below(5) > 0 {
                    self.look_near(64).await?;
                } else {
                    self.look_afar().await?;
                }
                self.rest(due + Duration::from_secs(2)).await?;
                self.look_near(0).await?;
            }
            due += pause;
        }
    }

    async fn look_near(&mut self, eastwards: u32) -> Result<(), Failure> {
        let x = self.home.x() + eastwards - 23;
        let y = self.home.y() - 12;
        self.ask(Message::Look { id: 1, level: 0, x, y, w: 47, h: 25, read: None, have: Vec::new() }).await.map(drop)
    }

    async fn look_afar(&mut self) -> Result<(), Failure> {
        let x = self.home.x() / 4 - 160;
        let y = self.home.y() / 4 - 84;
        self.ask(Message::Look { id: 1, level: 1, x, y, w: 321, h: 168, read: None, have: Vec::new() }).await.map(drop)
    }

    async fn command(&mut self, verb: Verb) -> Result<(), Failure> {
        let arguments = if verb == Verb::Offer { json!({ "price": 1 }) } else { json!({ "character": "mammoth" }) };
        self.player.advance();
        match self.ask(self.player.message(1, FieldCommand { verb, field: self.home, arguments: &arguments })).await? {
            Some(answer) if answer.outcome == verb.done() => Ok(()),
            answer => Err(format!("{verb}: {answer:?}").into()),
        }
    }

    async fn ask(&mut self, message: Message<'_>) -> Result<Option<Answer>, Failure> {
        self.socket.send(encoded(&message)).await?;
        timeout(TIMEOUT, self.reply()).await?
    }

    async fn rest(&mut self, until: Instant) -> Result<(), Failure> {
        timeout_at(until, self.reply()).await.map_or(Ok(()), |reply| reply.map(drop))
    }

    /// Reads up to the next message with an id.
    async fn reply(&mut self) -> Result<Option<Answer>, Failure> {
        loop {
            let bytes = self.socket.next().await.ok_or("the gateway has closed a socket")??.into_data();
            if !is_control(&bytes) {
                continue;
            }
            match rmp_serde::from_slice(&bytes)? {
                Control { problem: Some(problem), .. } => return Err(problem.to_string().into()),
                Control { id: Some(_), result, .. } => return Ok(result),
                Control { .. } => {}
            }
        }
    }
}
