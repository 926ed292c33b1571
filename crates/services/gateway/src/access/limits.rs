//! What a caller may request: rates, reads under way, and reads of all shards.

use super::rate_limits::RateLimits;
use crate::cluster::scans::ScanQueue;
use crate::protocol::problem::Problem;
use crate::server::http::ClientAddr;
use metrics::Counter;
use settings::ReloadableSettings;
use shares::{CallerId, Quota, QuotaPermit, Resource, Scarcity, payload_cost};
use std::sync::Arc;
use world::{PlayerName, Rect};

/// This many fields count as one more request in the rate limit.
const FIELDS_PER_REQUEST: u32 = 1_024;
const READ_RETRY_MS: u64 = 1_000;

#[derive(Debug)]
pub struct Limits {
    pub rates: RateLimits,
    pub scarcity: Arc<Scarcity>,
    /// Pages of earlier releases poll summaries, which must not wait behind lists of land.
    pub summary_scans: ScanQueue,
    pub land_scans: ScanQueue,
    /// The callers' shares of a client's operations in flight. Commands need none, because each player's have a rate limit.
    reads: Arc<Quota>,
    limited: Counter,
}

impl Limits {
    pub fn new(settings: ReloadableSettings, scarcity: Arc<Scarcity>, limited: Counter) -> Self {
        Self {
            rates: RateLimits::new(settings),
            summary_scans: ScanQueue::default(),
            land_scans: ScanQueue::default(),
            reads: Quota::new(Resource::READS, client::RequestOptions::default().max_in_flight, scarcity.clone()),
            scarcity,
            limited,
        }
    }

    /// Charges `from` for a request that costs as much as `cost` ordinary ones.
    pub fn charge(&self, from: ClientAddr, cost: u32) -> Result<(), Problem> {
        self.rates.request(from.0, cost).inspect_err(|_| self.note_limited(CallerId::at(from.0), Resource::REQUESTS))
    }

    /// Charges `from` for the size of a rectangle that it reads.
    pub fn charge_area(&self, from: ClientAddr, rect: Rect) -> Result<(), Problem> {
        self.charge(from, rect.w() * rect.h() / FIELDS_PER_REQUEST)
    }

    pub fn charge_commands(&self, player: PlayerName, count: usize) -> Result<(), Problem> {
        self.rates
            .commands(player, count)
            .inspect_err(|_| self.note_limited(CallerId::Player(player), Resource::COMMANDS))
    }

    /// Charges a player for a write or a call that carries this many bytes.
    pub fn charge_payload(&self, player: PlayerName, bytes: usize) -> Result<(), Problem> {
        self.charge_commands(player, payload_cost(bytes))
    }

    /// Counts a read against its caller's share. Reads of a shard that is down stay under way until their time-out.
    pub fn begin_read(&self, caller: CallerId) -> Result<QuotaPermit, Problem> {
        self.reads.take(caller).ok_or_else(|| Problem::too_many(&caller.to_string(), READ_RETRY_MS))
    }

    /// A rate limit has refused `caller`.
    pub fn note_limited(&self, caller: CallerId, resource: Resource) {
        self.limited.increment(1);
        self.scarcity.heavy_callers.note(caller, resource);
    }

    /// Drops the records of callers who have been quiet.
    pub fn sweep(&self) {
        self.scarcity.heavy_callers.expire();
        self.summary_scans.sweep();
        self.land_scans.sweep();
    }
}
