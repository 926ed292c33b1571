//! One gateway at its share. Its players are pages of the crowd, over TLS. They live in whole areas, among those of all other gateways.

use super::habits::{COMMANDS, count};
use super::model::GATEWAY_THREADS;
use super::pinning::Pinning;
use super::relays::Relays;
use super::sample::{Sample, Size, beside, count_packets};
use super::villages::Villages;
use crate::bench::crowd::measure::all_arrive;
use crate::bench::follower::start_history;
use crate::bench::meter::Meter;
use crate::bench::testbed::Testbed;
use futures_util::future::try_join;
use generator::Failure;
use generator::cluster::{Cluster, LIVE_TOML, Shape, icefarm};
use generator::crowd::{Crowd, Layout, Options, area_of, lay_out};
use generator::population::rng::Rng;
use generator::protocol::dialer::{Dialer, raise_open_file_limit};
use generator::wait::wait_until;
use harness::Process;
use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;
use std::time::Duration;
use world::grid::CHUNK;

/// The files that the driver and the gateway need beside their sockets.
const SPARE_FILES: u64 = 2_000;
/// One address has about 28,000 ephemeral ports, and the kernel is slow to find the last free ones.
const MAX_SOCKETS: u32 = 24_000;
/// By default, the gateway keeps up to half of its files for HTTP connections. Only pages that arrive have one.
const CONNECTIONS: u32 = 512;
/// The latency includes the driver's, which has one core for the pages and all other servers.
const MAX_P99_MS: f64 = 1_000.0;
const AREAS_PER_GATEWAY: u32 = 280;
/// Idle players act at one of these parts of the crowd's pace. The slowest needs the most sockets.
pub const IDLE_PACES: [f64; 3] = [0.125, 0.25, 0.5];

/// With a `pace` below 1, the share has more sockets, whose players act more slowly.
pub async fn run(size: Size, pace: f64, time: Duration) -> Result<Sample, Failure> {
    let players = count(size.gateway_players());
    // A share that needs more sockets than the machine allows is reached with players who act faster.
    let files = u32::try_from(raise_open_file_limit().saturating_sub(SPARE_FILES)).unwrap_or(u32::MAX);
    let sockets = count(f64::from(players) / pace).min(files.clamp(1, MAX_SOCKETS));
    let pace = f64::from(players) / f64::from(sockets);
    let shards = (2 * size.nodes).next_power_of_two();
    let bed = Testbed::start(None, Shape { nodes: 1, voters: 1, shards, ..Shape::fast_crops() }).await?;

    let Homes { own, adjacent, mut distant } =
        Homes::divide(lay_out(bed.client.terrain(), sockets * size.gateways, 1)?, sockets);
    // The districts that pages read must be as full as in the whole world. No plot has these fields.
    let in_area = |nth: u32| ((CHUNK + nth % CHUNK) * 4 * CHUNK + 56, nth / CHUNK * 4 * CHUNK + 56);
    distant.extend((0..size.gateways * AREAS_PER_GATEWAY).map(in_area));
    let mut adjacent = Villages::settle(&bed.client, adjacent).await?;
    let mut distant = Villages::distant(&bed.client, distant).await?;
    adjacent.pace = pace;
    distant.pace = pace;
    let service = start_history(&bed, &[]).await?;

    let mut relays = Relays::start(&bed.cluster, shards, size.nodes)?;
    let (gateway, options) = start(&bed.cluster, &relays).await?;
    relays.settled().await?;

    // With another seed, the pages do not take the other farmers for their own kind.
    let mut options = Options { seed: 1, players: sockets, layout: Layout::Fixed, homes: Some(own), ..options };
    for pause in [&mut options.habits.command_every.0, &mut options.habits.move_every.0] {
        *pause = pause.div_f64(pace);
    }
    let crowd = Crowd::new(options).await?;
    let mut pages = crowd.spawn(false);
    all_arrive(&crowd, sockets).await?;

    let _pinning = Pinning::isolate(gateway.pid())?;
    crowd.begin_play();
    let measuring = async {
        Sample::warm_up(time).await;
        crowd.take_tally();
        relays.take_counts();
        let sample = Sample::take(Meter::of(&[gateway.pid()]), time).await?;

        let commands = COMMANDS * f64::from(players) * time.as_secs_f64();
        let per_command =
            relays.take_counts().into_iter().map(|(kind, count)| (kind.to_owned(), f64::from(count) / commands));
        let sample = Sample {
            players,
            sockets,
            links: size.nodes,
            per_command: per_command.collect(),
            ..judged(sample, &crowd)
        };
        Ok(sample.with_packets(count_packets(&[gateway.pid()], time).await?, size.gateway_packets()))
    };
    let sample = beside(try_join(adjacent.farm(&bed.client), distant.farm(&bed.client)), measuring).await?;

    pages.shutdown().await;
    drop((gateway, service));
    bed.discard().await?;
    Ok(sample)
}

/// Adds how the `crowd` was served since its last tally.
pub fn judged(sample: Sample, crowd: &Crowd) -> Sample {
    let tally = crowd.take_tally();
    let sample = sample.require(tally.errors.is_empty(), || format!("errors: {:?}", tally.errors));
    sample.with_p99(tally.answer.ms(0.99), MAX_P99_MS)
}

/// Writes a certificate. Returns the `live.toml` that serves it, and a dialer that trusts it.
pub fn with_tls(cluster: &Cluster) -> Result<(String, Dialer), Failure> {
    let identity = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()])?;
    let [certificate, key] = ["http.crt", "http.key"].map(|name| cluster.data().join(name));
    fs::write(&certificate, identity.cert.pem())?;
    fs::write(&key, identity.signing_key.serialize_pem())?;
    fs::set_permissions(&key, fs::Permissions::from_mode(0o600))?;

    // The players arrive as fast as they are served, which a gateway would take for an overload.
    let live = format!(
        "{LIVE_TOML}overload_lag_ms = 1000\ntls_certificate = '{}'\ntls_key = '{}'\n",
        certificate.display(),
        key.display()
    );
    Ok((live, Dialer::new(&[], Some(&certificate))?))
}

/// Starts a gateway that takes the `relays` for its cluster. The options lead a crowd to it.
async fn start(cluster: &Cluster, relays: &Relays) -> Result<(Process, Options), Failure> {
    let (live, dialer) = with_tls(cluster)?;
    let live = format!("{live}sockets = {}\nconnections = {CONNECTIONS}\n", MAX_SOCKETS + CONNECTIONS);
    let address = cluster.ports().spare()?;
    let file = cluster.add_gateway(address, &live)?;
    let mut config: toml::Table = fs::read_to_string(&file)?.parse()?;
    config.insert("nodes".to_owned(), relays.nodes().to_vec().into());
    fs::write(&file, config.to_string())?;

    let mut command = Command::new(icefarm()?);
    command.args(["gateway", "--gateway-threads", &GATEWAY_THREADS.to_string(), "--config"]).arg(file);
    let mut gateway = Process::spawn("the gateway", &mut command)?;

    let gateways = [format!("https://{address}")].into();
    let options = Options { gateways, is_pinned: true, dialer: dialer.into(), ..Options::default() };
    wait_until("the gateway serves", Duration::from_mins(1), async || {
        gateway.check_running()?;
        Ok(Crowd::new(options.clone()).await.is_ok())
    })
    .await?;
    Ok((gateway, options))
}

/// The homes of a world, as one gateway's players see them.
struct Homes {
    own: Vec<(u32, u32)>,
    /// In the chunks beside those.
    adjacent: Vec<(u32, u32)>,
    /// On their screens from afar.
    distant: Vec<(u32, u32)>,
}

impl Homes {
    fn divide(mut all: Vec<(u32, u32)>, own: u32) -> Self {
        all.sort_by_key(|home| Rng::new(0, area_of(*home).0, area_of(*home).1).next_u64());
        let others = all.split_off(own as usize);

        let around = |&(x, y): &(u32, u32)| (0..9).map(move |nth| (x / CHUNK + nth % 3 - 1, y / CHUNK + nth / 3 - 1));
        let seen: BTreeSet<_> = all.iter().flat_map(around).collect();
        let (adjacent, mut distant): (_, Vec<_>) =
            others.into_iter().partition(|(x, y)| seen.contains(&(x / CHUNK, y / CHUNK)));

        let areas: BTreeSet<_> = all.iter().copied().map(area_of).collect();
        let is_in_sight =
            |(bx, by): (u32, u32)| areas.iter().any(|own| own.0.abs_diff(bx) <= 3 && own.1.abs_diff(by) <= 2);
        distant.retain(|home| is_in_sight(area_of(*home)));
        Self { own: all, adjacent, distant }
    }
}
