//! The land that viewers watch: 512 × 512 fields, of which one player owns 64 in every chunk.
//!
//! A change gives a field a new price. The price is the moment at which the change was due, so a viewer knows how late it is.

use crate::bench::drive::claim_all;
use client::Client;
use generator::Failure;
use std::time::{Duration, Instant};
use tokio::task::JoinSet;
use tokio::time::interval;
use world::grid::CHUNK;
use world::{Acorns, ChunkId, Command, FieldId, PlayerName};

/// The number of chunks along each side of the land.
const CHUNKS: u32 = 8;
/// Each chunk is a group. They are numbered row by row.
pub const GROUPS: u32 = CHUNKS * CHUNKS;
/// The chunk in the north-west corner.
const FROM: (u32, u32) = (480, 124);
const OWNER: &str = "painter";
/// The number of fields owned in each chunk: the most that one player may have.
const OWNED: usize = 64;
/// A price counts tenths of milliseconds, and wraps around at this value.
const TIMESTAMP_PERIOD: u64 = 1_000_000;

/// The fields that a viewer sees.
#[derive(Clone, Copy, Debug)]
pub struct View {
    pub x: u32,
    pub y: u32,
    pub w: u32,
    pub h: u32,
}

impl View {
    /// The views are spread evenly over the land and lie entirely within it.
    pub fn of(viewer: u32, (w, h): (u32, u32)) -> Self {
        let offset = |prime, side| viewer.wrapping_mul(prime) % (CHUNKS * CHUNK).saturating_sub(side).max(1);
        Self { x: FROM.0 * CHUNK + offset(7_919, w), y: FROM.1 * CHUNK + offset(104_729, h), w, h }
    }

    pub fn groups(self) -> impl Iterator<Item = u32> {
        let span = |from, side, first| from / CHUNK - first..=(from + side - 1) / CHUNK - first;
        let row = move |row| span(self.x, self.w, FROM.0).map(move |column| row * CHUNKS + column);
        span(self.y, self.h, FROM.1).flat_map(row)
    }
}

/// Converts between moments and prices.
#[derive(Clone, Copy, Debug)]
pub struct Clock(Instant);

impl Clock {
    pub fn start() -> Self {
        Self(Instant::now())
    }

    pub fn age(self, price: u64, now: Instant) -> Duration {
        Duration::from_micros((self.price(now) + TIMESTAMP_PERIOD - price % TIMESTAMP_PERIOD) % TIMESTAMP_PERIOD * 100)
    }

    fn price(self, at: Instant) -> u64 {
        u64::try_from((at - self.0).as_micros() / 100).unwrap_or_default() % TIMESTAMP_PERIOD
    }
}

#[derive(Clone, Copy, Debug)]
pub struct Change {
    pub group: u32,
    /// The number of earlier changes of the schedule in this group.
    nth: usize,
    price: u64,
}

impl Change {
    /// The message in which a gateway would send only this change. It is the peers' payload.
    pub fn message(self) -> Result<Vec<u8>, Failure> {
        let (bx, by) = chunk_of(self.group);
        let receipt = (self.group, "n1", self.nth, "session", 0);
        let row = (self.nth % OWNED * 13, 2, 0, 0, (), [0_u8; 0], self.price);
        Ok(rmp_serde::to_vec(&[(0, bx, by, false, receipt, [OWNER], [row])])?)
    }
}

/// Changes at a fixed rate, in all groups in turn.
#[derive(Clone, Copy, Debug)]
pub struct Schedule {
    pub clock: Clock,
    pub rate: u32,
    pub seconds: u64,
}

impl Schedule {
    pub fn changes(self) -> u64 {
        u64::from(self.rate) * self.seconds
    }

    /// The group of each change.
    pub fn groups(self) -> impl Iterator<Item = u32> {
        // The stride is coprime to the number of groups, and keeps neighbours from changing together.
        (0..GROUPS).cycle().zip(0..self.changes()).map(|(nth, _)| nth * 19 % GROUPS)
    }

    pub async fn run(self, mut publish: impl AsyncFnMut(Change) -> Result<(), Failure>) -> Result<(), Failure> {
        let mut due = interval(Duration::from_secs(1) / self.rate);
        for (nth, group) in self.groups().enumerate() {
            // From when the change was due: this process may be late.
            let price = self.clock.price(due.tick().await.into_std());
            publish(Change { group, nth: nth / GROUPS as usize, price }).await?;
        }
        Ok(())
    }
}

/// The owner of the land in a cluster.
pub struct Painter {
    client: Client,
    /// By group. None is empty.
    fields: Vec<Vec<FieldId>>,
}

impl Painter {
    pub async fn claim(client: &Client) -> Result<Self, Failure> {
        let player: PlayerName = OWNER.parse()?;
        client.player(OWNER)?.submit(Command::Register).await?;

        let mut fields = Vec::new();
        for (cx, cy) in (0..GROUPS).map(chunk_of) {
            let chunk = ChunkId::new(cx, cy)?;
            let all = (0..4_096).filter_map(|offset| chunk.field(offset));
            let dry = all.filter(|field| client.terrain().at(*field).claimable());
            let owned: Vec<_> = dry.step_by(13).take(OWNED).collect();
            if owned.is_empty() {
                return Err(format!("the chunk {cx},{cy} has no field to claim").into());
            }
            fields.push(owned);
        }

        // A larger burst would leave free memory in the nodes, which hides what the viewers take.
        for batch in fields.concat().chunks(256) {
            claim_all(client, &mut batch.iter().map(|field| (player, *field))).await?;
        }
        Ok(Self { client: client.clone(), fields })
    }

    /// Makes the changes, and waits for all answers.
    pub async fn publish(&self, schedule: Schedule) -> Result<(), Failure> {
        let mut in_flight = JoinSet::new();
        let offer = async |Change { group, nth, price }| {
            let (client, fields) = (self.client.clone(), &self.fields[group as usize]);
            let offer = Command::Offer { field: fields[nth % fields.len()], price: Some(Acorns(price)) };
            in_flight.spawn_local(async move { client.player(OWNER)?.submit(offer).await });
            while let Some(answer) = in_flight.try_join_next() {
                answer??;
            }
            Ok(())
        };
        schedule.run(offer).await?;

        while let Some(answer) = in_flight.join_next().await {
            answer??;
        }
        Ok(())
    }
}

fn chunk_of(group: u32) -> (u32, u32) {
    (FROM.0 + group % CHUNKS, FROM.1 + group / CHUNKS)
}
