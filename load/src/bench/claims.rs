//! `bench claims` and `bench scale`: durable claims in a closed loop, with more in flight or in a larger system.

use super::args::{BenchArgs, ScaleArgs};
use super::drive::{Claimants, Claims, PLAYERS, Until};
use super::floors;
use super::report::{Figures, figures};
use super::testbed::Testbed;
use bytes::Bytes;
use generator::Failure;
use generator::cluster::{Resources, Shape};
use generator::common::stats::figure;
use harness::procfs;
use placement::ShardId;
use serde::Serialize;
use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;
use wire::{ClientId, Envelope, Request, RequestBody, RequestNo, Ticket};
use world::{CharacterId, Command, FieldId, Millis};

/// The size of one such claim in a request frame.
fn wire_bytes() -> usize {
    let envelope = Envelope::Command(
        Ticket {
            client: ClientId(u128::MAX),
            number: RequestNo(1 << 20),
            floor: RequestNo(1 << 20),
            deadline: Millis(1 << 40),
            player: Claimants::new(1).nth(0),
        },
        Command::Claim {
            field: FieldId::new(999_999, 999_999).expect("the grid's last field"),
            character: CharacterId(0),
        },
    );
    let request = Request::new(1 << 20, RequestBody::Write { shard: ShardId(64), envelope });
    let encoded: Bytes = wire::codec::encode(&request);
    encoded.len()
}

/// One run of the closed loop.
#[derive(Debug, Serialize)]
struct Run {
    #[serde(skip)]
    all_claims: u64,
    in_flight: usize,
    per_chunk: u32,
    claims_per_s: f64,
    p50_ms: f64,
    p99_ms: f64,
    p999_ms: f64,
    cpu_s_per_1000: Cpu,
    syncs_per_claim: f64,
    log_bytes_per_claim: f64,
    resident_mb: Vec<f64>,
}

#[derive(Debug, Serialize)]
struct Cpu {
    servers: f64,
    client: f64,
}

/// If other programs use more of the CPU than this, waiting for the scheduler distorts what is measured.
const QUIET: f64 = 0.1;

async fn measure(claims: &Claims, seconds: u64) -> Result<Run, Failure> {
    let before = Resources::of(&claims.client).await?;
    let outcome = claims.run(Until::Time(Duration::from_secs(seconds))).await?;
    let after = Resources::of(&claims.client).await?;

    // The counters cover the warm-up too, so they are divided by all claims.
    let each = |of: fn(&Resources) -> f64| (of(&after) - of(&before)).max(0.0) / figure(outcome.all_claims.max(1));
    Ok(Run {
        all_claims: outcome.all_claims,
        in_flight: claims.in_flight,
        per_chunk: claims.per_chunk,
        claims_per_s: outcome.per_s(),
        p50_ms: outcome.latency.ms(0.5),
        p99_ms: outcome.latency.ms(0.99),
        p999_ms: outcome.latency.ms(0.999),
        cpu_s_per_1000: Cpu { servers: 1e3 * each(Resources::server_cpu), client: 1e3 * each(|used| used.client_cpu) },
        syncs_per_claim: each(|used| figure(used.syncs)),
        log_bytes_per_claim: each(|used| figure(used.log_bytes)) / after.nodes.len().max(1) as f64,
        resident_mb: after.nodes.iter().map(|(_, bytes, _)| figure(*bytes) / 1e6).collect(),
    })
}

/// Runs closed loops at every depth, and measures the floors.
pub async fn bench(args: &BenchArgs) -> Result<(), Failure> {
    let bed = Testbed::start(args.common.data.clone(), Shape::default()).await?;
    let first = Resources::of(&bed.client).await?;
    let (first_busy, first_total) = procfs::machine_cpu_seconds()?;

    let mut runs = Vec::new();
    let mut alone_ms = None;
    for &players in &args.players {
        let mut claims = bed.claims(Claimants::new(players));
        for &per_chunk in &args.per_chunk {
            for &in_flight in &args.in_flight {
                eprintln!("claims: {players} players, {in_flight} in flight, {per_chunk} a chunk");
                claims = Claims { per_chunk, in_flight: in_flight.max(1), ..claims };
                let run = Run { in_flight, ..measure(&claims, args.seconds).await? };
                if in_flight == 1 {
                    alone_ms.get_or_insert(run.p50_ms);
                }
                runs.push(figures!(players).and(Figures::of(&run)));
            }
        }
    }
    let last = Resources::of(&bed.client).await?;
    bed.finish().await?;

    // The log is measured on the disk that the cluster used.
    let disk = args.common.data.as_deref().and_then(Path::parent).map_or_else(std::env::temp_dir, Path::to_owned);
    eprintln!("floors: echo, append and sync");
    let mut echo = Vec::new();
    let mut append_sync = Vec::new();
    for &depth in &args.in_flight {
        echo.push(floors::echo(depth.max(1)).await?);
        append_sync.push(floors::append_sync(&disk, depth.max(1))?);
    }
    let floor_ms = echo.iter().position(|it| it.depth == 1).map(|nth| echo[nth].p50_ms + append_sync[nth].p50_ms);

    let (busy, total) = procfs::machine_cpu_seconds()?;
    let own_cpu = procfs::cpu_seconds(std::process::id())? - first.client_cpu;
    let others = busy - first_busy - own_cpu - (last.server_cpu() - first.server_cpu());
    let others_cpu = (others / (total - first_total).max(f64::MIN_POSITIVE)).clamp(0.0, 1.0);
    if others_cpu > QUIET {
        eprintln!("other programs used {:.0} % of the CPU: measure again when it is quiet", others_cpu * 1e2);
    }

    args.common.print(&figures!(
        claims = runs,
        echo,
        append_sync,
        request_bytes = wire_bytes(),
        // The median latency of one claim at a time, relative to the medians of one echo and one sync.
        one_at_a_time_over_floor = alone_ms.zip(floor_ms).map(|(claim, floor)| claim / floor),
        others_cpu,
    ))
}

/// Grows the shards, the voters and the owned land. Each size has a new cluster: what one has claimed must not slow down the next.
pub async fn scale(args: &ScaleArgs) -> Result<(), Failure> {
    let mut rows = Vec::new();
    let mut first_cpu = BTreeMap::new();
    let mut add_row = async |grows: &'static str, size: u64, data, shape| {
        eprintln!("{size} {grows}");
        let bed = Testbed::start(data, shape).await?;
        let claims = Claims { per_chunk: args.per_chunk, ..bed.claims(Claimants::new(PLAYERS)) };
        // After the warm-up the logs have their full length, and land is checkpointed as fast as it is claimed.
        let owned_before = if grows == "fields" { size } else { args.warm_up };
        claims.run(Until::Count(owned_before)).await?;
        let run = measure(&Claims { in_flight: args.in_flight as usize, ..claims }, args.seconds).await?;

        let Cpu { servers, client } = run.cpu_s_per_1000;
        rows.push(figures!(
            grows,
            size,
            owned_before,
            owned_after = owned_before + run.all_claims,
            claims_per_s = run.claims_per_s,
            p99_ms = run.p99_ms,
            servers_cpu = servers,
            client_cpu = client,
            // The total CPU per claim, relative to the first row of its kind.
            to_first = (servers + client) / *first_cpu.entry(grows).or_insert(servers + client),
            syncs_per_claim = run.syncs_per_claim,
            resident_mb = run.resident_mb.into_iter().fold(0.0, f64::max),
        ));
        bed.finish().await
    };

    for &shards in &args.shards {
        add_row("shards", shards.into(), None, Shape { shards, ..Shape::default() }).await?;
    }
    for &voters in &args.voters {
        add_row("voters", voters.into(), None, Shape { nodes: voters, voters, ..Shape::default() }).await?;
    }
    let mut sizes = args.fields.clone();
    sizes.sort_unstable();
    for (nth, fields) in (1..).zip(sizes) {
        add_row("fields", fields, args.common.data_of(&format!("{nth}-{fields}-fields")), Shape::default()).await?;
    }
    args.common.print(&figures!(in_flight = args.in_flight, per_chunk = args.per_chunk, rows))
}
