//! `bench-claims`: durable claims per second in a closed loop. The other benchmarks use the same loop to fill a world.

use crate::bench::args::BenchArgs;
use crate::bench::claims_report::{ClaimsReport, Run};
use crate::bench::floors;
use bytes::Bytes;
use client::{Client, Job, Success};
use generator::cluster::{Cluster, Resources, Shape};
use generator::common::fresh_land::FreshLand;
use generator::common::stats::Distribution;
use generator::population::names::Names;
use generator::{Failure, WrongAnswer, closed_loop, say};
use harness::procfs;
use placement::ShardId;
use std::path::Path;
use std::time::{Duration, Instant};
use wire::{ClientId, Envelope, Request, RequestBody, RequestNo, Ticket};
use world::{CharacterId, Command, Deed, FieldId, Millis, Outcome, PlayerName};

/// As many players as the game expects claim land, unless the command line says otherwise.
pub const PLAYERS: u32 = 1_000_000;

/// The players that claim, each in turn. Their names have the maximum length, so that a claim has its full size.
#[derive(Debug)]
pub struct Claimants {
    names: Vec<PlayerName>,
    /// How many claims in a row a player makes.
    each: usize,
    /// How many claims were made before.
    made: usize,
}

impl Claimants {
    /// At least one player; they claim a field each in turn.
    pub fn new(players: u32) -> Self {
        Self::with_farms(players, 1)
    }

    /// At least one player; they claim this many fields each in turn: the fields lie side by side.
    pub fn with_farms(players: u32, each: usize) -> Self {
        let names = Names::new(0, world::name::MAX_NAME);
        Self { names: (0..players.max(1)).map(|nth| names.of(nth)).collect(), each: each.max(1), made: 0 }
    }

    /// Advances past this many claims.
    pub fn skip(&mut self, claims: usize) {
        self.made += claims;
    }

    /// The player who makes this claim.
    pub fn nth(&self, nth: usize) -> PlayerName {
        self.names[(self.made + nth) / self.each % self.names.len()]
    }
}

/// How long measuring waits while connections and batches reach their final size.
const WARM_UP: Duration = Duration::from_secs(1);

/// When a loop ends.
#[derive(Clone, Copy, Debug)]
pub enum Until {
    /// After the warm-up and this much measured time.
    Time(Duration),
    /// After this many claims, with no warm-up.
    Count(u64),
}

/// The results of a loop, without the warm-up.
#[derive(Debug)]
pub struct Outcomes {
    /// Claims that were acknowledged, including the warm-up.
    pub all_claims: u64,
    /// The time that was measured.
    pub time: Duration,
    /// From submission to answer, for each claim that was acknowledged in that time.
    pub latency: Distribution,
}

impl Outcomes {
    /// Claims per second.
    pub fn per_s(&self) -> f64 {
        self.latency.histogram().len() as f64 / self.time.as_secs_f64()
    }
}

/// The job that claims `field` for `player`.
pub fn claim(player: PlayerName, field: FieldId) -> Job {
    Job::Do(player, Command::Claim { field, character: CharacterId(0) })
}

/// Checks the answer to a claim of a field that was free.
pub fn check_claimed(player: PlayerName, field: FieldId, success: &Success) -> Result<(), Failure> {
    match success {
        Success::Command { outcome: Outcome::Done { deed: Deed::Claimed, field: view }, .. }
            if view.field == field && view.owner == Some(player) =>
        {
            Ok(())
        }
        other => Err(WrongAnswer(format!("{player} claimed the free {field}: {other:?}")).into()),
    }
}

/// Claims fresh fields for all players in turn, with `depth` in flight. Any answer but a successful claim ends the run.
pub async fn claim_fresh_land(
    client: &Client,
    land: &mut FreshLand,
    claimants: &Claimants,
    per_chunk: u32,
    depth: usize,
    until: Until,
) -> Result<Outcomes, Failure> {
    // A new round starts in chunks of its own.
    land.leave_chunk();
    let begun = Instant::now();
    let (warm, end, count) = match until {
        Until::Time(time) => (begun + WARM_UP, Some(begun + WARM_UP + time), usize::MAX),
        Until::Count(count) => (begun, None, usize::try_from(count)?),
    };
    let claims = (0..).map(|nth| {
        let (field, player) = (land.next(per_chunk), claimants.nth(nth));
        (claim(player, field), (field, player))
    });
    let open = |_: &_| end.is_none_or(|end| Instant::now() < end);
    let (mut latency, mut all) = (Distribution::of_times(), 0_u64);
    closed_loop::run(client, depth, claims.take(count).take_while(open), |(field, player), success, took| {
        check_claimed(player, field, success)?;
        all += 1;
        if took.ended >= warm && end.is_none_or(|end| took.ended < end) {
            latency.note(took.time());
        }
        Ok(())
    })
    .await?;
    let time = end.map_or(begun.elapsed(), |end| end - warm);
    Ok(Outcomes { all_claims: all, time, latency })
}

/// The size of one such claim in a request frame.
pub fn wire_bytes() -> usize {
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
    let request = Request { id: 1 << 20, body: RequestBody::Write { shard: ShardId(64), envelope } };
    let encoded: Bytes = wire::codec::encode(&request);
    encoded.len()
}

/// Runs closed loops at every depth, and measures the floors.
pub async fn bench(args: &BenchArgs) -> Result<(), Failure> {
    let (cluster, client, mut land) = Cluster::launch(args.common.data.clone(), Shape::default()).await?;
    let first = Resources::of(&client).await?;
    let (first_busy, first_total) = procfs::machine_cpu_seconds()?;
    let mut runs = Vec::new();
    for &players in &args.players {
        let claimants = Claimants::new(players);
        for (&per_chunk, &depth) in
            args.per_chunk.iter().flat_map(|per_chunk| args.in_flight.iter().map(move |depth| (per_chunk, depth)))
        {
            eprintln!("claims: {players} players, {depth} in flight, {per_chunk} a chunk");
            let before = Resources::of(&client).await?;
            let time = Until::Time(Duration::from_secs(args.seconds));
            let outcome = claim_fresh_land(&client, &mut land, &claimants, per_chunk, depth.max(1), time).await?;
            let after = Resources::of(&client).await?;
            runs.push(Run::new(players, depth, per_chunk, &outcome, &before, &after));
        }
    }

    let last = Resources::of(&client).await?;
    cluster.finish(client).await?;
    // The log is measured on the disk that the cluster used.
    let disk = args.common.data.as_deref().and_then(Path::parent).map_or_else(std::env::temp_dir, Path::to_owned);
    eprintln!("floors: echo, append and sync");
    let mut echoes = Vec::new();
    let mut syncs = Vec::new();
    for &depth in &args.in_flight {
        echoes.push(floors::echo(depth.max(1)).await?);
        syncs.push(floors::append_sync(&disk, depth.max(1))?);
    }
    let (busy, total) = procfs::machine_cpu_seconds()?;
    let own_cpu = procfs::cpu_seconds(std::process::id())? - first.client_cpu;
    let others = busy - first_busy - own_cpu - (last.server_cpu() - first.server_cpu());
    let others = (others / (total - first_total).max(f64::MIN_POSITIVE)).clamp(0.0, 1.0);
    let report = ClaimsReport::new(runs, echoes, syncs, others);
    if args.common.json {
        say!("{}", serde_json::to_string(&report)?);
    } else {
        say!("{}", report.to_string().trim_end());
    }
    Ok(())
}
