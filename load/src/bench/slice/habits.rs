//! How often a player of the crowd does what, and a clock for doing it. The rates follow from `generator::crowd::routine`.

use std::time::{Duration, Instant};

/// One player in this many farms.
pub const PLAYERS_PER_FARMER: usize = 5;
/// The registered players for each one who is online.
pub const ACCOUNTS: usize = 10;

/// Each of these is for one player and second.
pub const COMMANDS: f64 = 0.2 / 5.0;
const MOVES: f64 = 0.8 / 60.0;
const RETURNS: f64 = 0.1 * MOVES;
/// Both players of a purchase read the feed, and a returning page reads it twice.
pub const FEED_READS: f64 = 2.0 * (COMMANDS / 20.0 + RETURNS);

/// What a gateway asks of the nodes, as its slice counts it: reads, and new subscriptions to a node's part of a zoomed-out block.
pub const READS: f64 = 0.2 * COMMANDS;
pub const TILE_SUBSCRIPTIONS: f64 = 0.2 * COMMANDS;

/// The areas from which a chunk is seen, with the spill of full gateways; and the same from afar.
const NEAR_AREAS: f64 = 3.0;
const FAR_AREAS: f64 = 30.0;

/// To how many of the `gateways` a change of a field goes.
pub fn gateways_per_change(gateways: u32) -> f64 {
    distinct(gateways, NEAR_AREAS)
}

/// How many of them watch a block of level 1.
pub fn gateways_per_block(gateways: u32) -> f64 {
    distinct(gateways, FAR_AREAS)
}

fn distinct(gateways: u32, areas: f64) -> f64 {
    f64::from(gateways) * (1.0 - (1.0 - 1.0 / f64::from(gateways)).powf(areas))
}

/// A look lasts two seconds, and the gateway stays subscribed for ten more.
pub const LINGER: Duration = Duration::from_secs(12);

/// Events at an even rate.
pub struct Pace {
    begun: Instant,
    per_s: f64,
    count: usize,
}

impl Pace {
    pub fn new(per_s: f64) -> Self {
        Self { begun: Instant::now(), per_s, count: 0 }
    }

    /// When the event with this number is due.
    pub fn due(&self, number: usize) -> Instant {
        self.begun + Duration::from_secs_f64(number as f64 / self.per_s)
    }

    pub fn is_due(&self) -> bool {
        self.due(self.count) <= Instant::now()
    }

    /// Waits for the next event, and returns its number.
    pub async fn next(&mut self) -> usize {
        if !self.is_due() {
            tokio::time::sleep_until(self.due(self.count).into()).await;
        }
        self.count += 1;
        self.count - 1
    }
}

/// The nearest count of at least one.
#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "the cast saturates")]
pub fn count(amount: f64) -> u32 {
    amount.round().max(1.0) as u32
}
