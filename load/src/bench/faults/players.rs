//! Commands at a steady rate through every gateway, whatever becomes of the earlier ones.
//!
//! Each command puts a price on a field that no other command touches. The field's version then says how often the command was applied.

use super::stage::Stage;
use crate::bench::drive::{Claimants, IN_FLIGHT, claim_all};
use crate::bench::fanout::land::View;
use client::{Client, Completion, Job, Read, ReadOptions, Success};
use generator::gateway_players::{GatewayGroup, Gateways};
use generator::profile::Through;
use generator::{Failure, NoAnswer, WrongAnswer, closed_loop};
use placement::ShardMap;
use serde::Serialize;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::time::{Instant, interval};
use world::grid::{CHUNK, CHUNKS};
use world::{Acorns, Bucket, ChunkId, Command, Deed, FieldId, Outcome};

/// Commands a second at each gateway.
const RATE: u32 = 20;
/// A command that has not succeeded after so many seconds has failed.
const TIMEOUT_S: u32 = 10;
/// The players at each gateway. A player has one command at a time, and its last one has timed out before its next is due.
const SEATS: u32 = RATE * (TIMEOUT_S + 1);
const WAYS: [Through; 2] = [Through::Http, Through::Websocket];
/// The largest view that a gateway grants. The land begins here, and goes on to the east if it lacks a shard.
pub const VIEW: View = View { x: 480 * CHUNK, y: 124 * CHUNK, w: 16 * CHUNK, h: 8 * CHUNK };
/// The versions of a field that was claimed, and then got its price.
const CLAIMED: u32 = 1;
const PRICED: u32 = 2;

/// A command that has ended.
#[derive(Clone, Debug)]
pub struct Sent {
    /// The position of its gateway.
    pub gateway: usize,
    pub field: FieldId,
    pub due: Instant,
    /// From when it was due until it succeeded or was given up, with all retries.
    pub wait: Duration,
    pub is_acknowledged: bool,
}

impl Sent {
    /// Whether every viewer must get its change.
    pub fn must_be_seen(&self) -> bool {
        let is_in_view = (VIEW.x..VIEW.x + VIEW.w).contains(&self.field.x());
        self.is_acknowledged && is_in_view
    }
}

pub struct Players {
    /// For each gateway, a group for each way. Player `n` is in group `n % groups.len()`.
    groups: Vec<GatewayGroup>,
    completions: mpsc::Receiver<Vec<Completion>>,
    names: Claimants,
    gateways: usize,
    /// The field of each command.
    fields: Vec<FieldId>,
    /// The number of commands so far.
    sent: usize,
}

impl Players {
    /// Claims the land for so many seconds of play, and connects all players.
    pub async fn enter(stage: &Stage, client: &Client, seconds: u32) -> Result<Self, Failure> {
        let (hosts, operator) = (stage.gateways(), stage.profile()?.token.to_hex());
        let count = SEATS * u32::try_from(hosts.len())?;
        let (done, completions) = mpsc::channel(count as usize);
        let mut groups = Vec::new();
        for through in WAYS {
            for host in &hosts {
                // A player knows only one gateway, so it cannot hide that gateway's failures by using another.
                let gateways = Gateways {
                    nodes: vec![host.http.clone()],
                    dialer: Arc::default(),
                    operator: operator.clone(),
                    rules: client.rules(),
                    terrain: *client.terrain(),
                    timeout: Duration::from_secs(TIMEOUT_S.into()),
                };
                groups.push(GatewayGroup::without_storms(through, 0..count, Arc::new(gateways), done.clone()));
            }
        }

        let fields = choose_fields(client, hosts.len(), (RATE * seconds) as usize).await?;
        let names = Claimants::new(count);
        claim_all(client, &mut fields.iter().enumerate().map(|(nth, field)| (names.nth(nth), *field))).await?;
        let mut players = Self { groups, completions, names, gateways: hosts.len(), fields, sent: 0 };

        // A player's first request fetches its token and opens its connection.
        let read = Job::Ask(Read::Field(players.fields[0]), ReadOptions::strong());
        for batch in (0..count as usize).collect::<Vec<_>>().chunks(RATE as usize) {
            batch.iter().try_for_each(|nth| players.begin(*nth, read.clone()))?;
            for _ in batch {
                players
                    .next_completion()
                    .await?
                    .result
                    .map_err(|error| NoAnswer(format!("a player cannot enter: {error}")))?;
            }
        }
        Ok(players)
    }

    /// Sends commands for so many seconds, and waits until each has ended.
    pub async fn play(&mut self, seconds: u32) -> Result<Vec<Sent>, Failure> {
        let (first, count) = (self.sent, (RATE * seconds) as usize * self.gateways);
        let mut ticks = interval(Duration::from_secs(1) / RATE / u32::try_from(self.gateways)?);
        let (mut commands, mut ended) = (Vec::with_capacity(count), 0);
        while ended < count {
            tokio::select! {
                due = ticks.tick(), if commands.len() < count => {
                    let (nth, field) = (self.sent, self.fields[self.sent]);
                    self.sent += 1;
                    self.begin(nth, Job::Do(self.names.nth(nth), Command::Offer { field, price: Some(Acorns(1)) }))?;
                    let gateway = nth % self.gateways;
                    commands.push(Sent { gateway, field, due, wait: Duration::ZERO, is_acknowledged: false });
                }
                completion = self.next_completion() => {
                    let Completion { tag, result } = completion?;
                    let sent = &mut commands[usize::try_from(tag)? - first];
                    sent.wait = sent.due.elapsed();
                    sent.is_acknowledged = match result {
                        Ok(Success::Command { outcome: Outcome::Done { deed: Deed::Offered, .. }, .. }) => true,
                        Ok(other) => return Err(WrongAnswer(format!("an offer of {}: {other:?}", sent.field)).into()),
                        Err(_) => false,
                    };
                    ended += 1;
                }
            }
        }
        Ok(commands)
    }

    /// Gives a job to the player of the `nth` command.
    fn begin(&self, nth: usize, job: Job) -> Result<(), Failure> {
        let player = u32::try_from(nth % (SEATS as usize * self.gateways))?;
        self.groups[nth % self.groups.len()].begin(player, self.names.nth(nth), job, nth as u64);
        Ok(())
    }

    /// Cancel safe. A group sends its completions one by one.
    async fn next_completion(&mut self) -> Result<Completion, Failure> {
        Ok(self.completions.recv().await.and_then(|mut batch| batch.pop()).ok_or("the players have stopped")?)
    }
}

/// Free fields for `rounds` commands at each gateway, in the order of the commands. Each gateway goes through all shards in turn.
async fn choose_fields(client: &Client, gateways: usize, rounds: usize) -> Result<Vec<FieldId>, Failure> {
    let shards = client.shards().await?.shards.len();
    // Only the buckets matter here.
    let map = ShardMap::initial(shards.try_into()?, &[paxos::NodeId(1)], 1)?;
    let each = gateways * rounds.div_ceil(shards);
    let mut land = vec![Vec::new(); shards];
    for cx in VIEW.x / CHUNK..CHUNKS {
        for cy in VIEW.y / CHUNK..(VIEW.y + VIEW.h) / CHUNK {
            let chunk = ChunkId::new(cx, cy)?;
            let fields = &mut land[map.shard_of(Bucket::of_chunk(client.seed(), chunk)).shard.0 as usize - 1];
            let free = (0..4_096).filter_map(|offset| chunk.field(offset));
            fields.extend(free.filter(|field| client.terrain().at(*field).claimable()).take(each - fields.len()));
        }
    }

    // The ways alternate too. Each pass over the shards begins one further on, so that a shard is not always reached by the same way.
    let shard_of = |round: usize| (round + round / shards) % shards;
    let fields = (0..rounds * gateways).map(|nth| land[shard_of(nth / gateways)].pop());
    Ok(fields.collect::<Option<_>>().ok_or("a shard has too little free land")?)
}

/// What strong reads have found of the commands.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Audit {
    pub acknowledged: u32,
    pub lost: u32,
    pub doubled: u32,
}

impl Audit {
    /// With one more command, whose field has this version. A command that was not acknowledged may have been applied, but only once.
    fn with(self, is_acknowledged: bool, version: u32) -> Self {
        let least = if is_acknowledged { PRICED } else { CLAIMED };
        Self {
            acknowledged: self.acknowledged + u32::from(is_acknowledged),
            lost: self.lost + u32::from(version < least),
            doubled: self.doubled + u32::from(version > PRICED),
        }
    }
}

/// Reads the field of every command.
pub async fn audit(client: &Client, commands: impl Iterator<Item = &Sent>) -> Result<Audit, Failure> {
    let mut audit = Audit::default();
    let reads = commands.map(|sent| (Job::Ask(Read::Field(sent.field), ReadOptions::strong()), sent));
    closed_loop::run(client, IN_FLIGHT, reads, |sent, success, _| {
        let Success::Field { field, .. } = success else {
            return Err(WrongAnswer(format!("a read of {}: {success:?}", sent.field)).into());
        };
        audit = audit.with(sent.is_acknowledged, field.version);
        Ok(())
    })
    .await?;
    Ok(audit)
}

#[test]
fn audit_allows_an_unacknowledged_command_at_most_once_and_an_acknowledged_one_exactly_once() {
    let faults = |is_acknowledged, version| {
        let audit = Audit::default().with(is_acknowledged, version);
        (audit.lost, audit.doubled)
    };
    assert_eq!([0, 1, 2, 3].map(|version| faults(true, version)), [(1, 0), (1, 0), (0, 0), (0, 1)]);
    assert_eq!([0, 1, 2, 3].map(|version| faults(false, version)), [(1, 0), (0, 0), (0, 0), (0, 1)]);
}
