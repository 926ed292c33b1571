//! What a caller may request: rates, reads under way, bytes of answers, and reads of all shards.

use super::answer_bytes::{AnswerBytes, Unsent};
use super::rate_limits::RateLimits;
use crate::cluster::scans::ScanQueue;
use crate::protocol::problem::Problem;
use crate::server::http::ClientAddr;
use metrics::Counter;
use settings::ReloadableSettings;
use shares::{CallerId, Quota, QuotaPermit, Resource, Scarcity, payload_cost};
use std::sync::Arc;
use std::time::{Duration, Instant};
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
    answers: Arc<AnswerBytes>,
    limited: Counter,
}

impl Limits {
    pub fn new(settings: ReloadableSettings, scarcity: Arc<Scarcity>, limited: Counter) -> Self {
        Self {
            answers: AnswerBytes::new(settings.memory_limit),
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

    /// Fails while the large answers that `caller` has had allow it no further read.
    pub fn check_answers(&self, caller: CallerId) -> Result<(), Problem> {
        self.answers
            .check(Instant::now(), caller)
            .map_err(|(resource, pause)| self.refuse_read(caller, resource, pause))
    }

    pub fn charge_answer(&self, caller: CallerId, bytes: usize) -> Unsent {
        self.answers.charge(Instant::now(), caller, bytes, self.rates.requests_per_s())
    }

    pub fn refuse_read(&self, caller: CallerId, resource: Resource, pause: Duration) -> Problem {
        self.note_limited(caller, resource);
        Problem::too_many_bytes(caller, u64::try_from(pause.as_millis() + 1).unwrap_or(u64::MAX))
    }

    /// A rate limit has refused `caller`.
    pub fn note_limited(&self, caller: CallerId, resource: Resource) {
        self.limited.increment(1);
        self.scarcity.heavy_callers.note(caller, resource);
    }

    /// Drops the records of callers who have been quiet.
    pub fn sweep(&self) {
        self.scarcity.heavy_callers.expire();
        self.answers.sweep(Instant::now());
        self.summary_scans.sweep();
        self.land_scans.sweep();
    }
}
