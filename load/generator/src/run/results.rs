//! The results of a run, as plain data.

use super::server_usage::ServerUsage;
use super::sla_ranks::SlaRanks;
use crate::Interrupted;
use crate::common::stats::Distribution;
use crate::crowd::tally::Tally;
use crate::packed::Packed;
use crate::profile::ActionKind;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::Duration;

/// Counts by word: a reason, or an action.
pub type Counts = BTreeMap<String, u64>;

/// The results of a run, and what it took.
#[derive(Debug, Default)]
pub struct RunOutcome {
    /// The counts and latencies of the players' actions.
    pub results: Results,
    /// The measured time, without the warm-up.
    pub time: Duration,
    /// The resources that all servers used during the measured time, divided by the number of generators; `None` if a server did not
    /// report.
    pub servers: Option<ServerUsage>,
    /// The CPU seconds that the generator used during the measured time.
    pub client_cpu_s: f64,
    /// Attempts that were repeated in the measured time because the cluster was overloaded.
    pub retries: u64,
    /// Which ranks the reads have met; `None` if the profile has no SLA.
    pub sla: Option<SlaRanks>,
    /// The faults that were injected, and when, from the end of the warm-up.
    pub faults: Vec<FaultMark>,
    pub checked: Checked,
    /// Why nothing could be checked, if the cluster did not answer any more.
    pub unchecked: Option<String>,
    /// When the players began, in Unix milliseconds by this machine's clock.
    pub began_ms: Option<u64>,
    /// The signal that ended the run early, if any.
    pub interrupted: Option<Interrupted>,
    /// Whether the generator could not keep up.
    pub saturated: bool,
    /// How many actions the players have taken in the measured time, player by player.
    pub steps: Distribution,
    /// The generator's memory per player, in bytes.
    pub bytes_per_player: u64,
    /// What a crowd has sent and seen in the measured time.
    pub crowd: Option<Tally>,
}

/// What was checked again at the end.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct Checked {
    /// The number of claimed fields that were read once more.
    pub fields: usize,
    /// The number of operations on contested fields that were checked for a consistent order.
    pub contested_operations: usize,
    /// The number of players who had together the acorns that they should have.
    #[serde(default)]
    pub wallets: usize,
}

/// An injected fault.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct FaultMark {
    /// When it happened, in seconds from the end of the warm-up.
    pub at_s: f64,
    /// The fault and the node, such as `kill n2`.
    pub what: String,
}

/// The counts and latencies of the players' actions.
#[derive(Debug, Default)]
pub struct Results {
    /// The latencies of all actions. One that was never answered counts as at least as late as the time-out.
    pub all: Distribution,
    /// The latencies of each kind of action, by its index in [`ActionKind::ALL`].
    pub kinds: [Distribution; ActionKind::ALL.len()],
    /// How long players have waited for turns that never began. They are among all actions, and of no kind.
    pub not_begun: Distribution,
    /// The delay from when a player could act to when its action was sent: the generator's own part of the latency.
    pub late: Distribution,
    /// The delay from when an action was due to when the player could act, because earlier answers were still missing: the cluster's part.
    pub held_up: Distribution,
    /// How long the answers to weaker reads had been stale, in microseconds; fresh answers are recorded as 1.
    pub staleness: Distribution,
    /// The bounds in the receipts that had one.
    pub bounds: Distribution,
    /// Reads that need not be fresh.
    pub weak_reads: u64,
    /// Those of them that were stale.
    pub stale_reads: u64,
    /// Commands that were due in the measured time and that the rules rejected, by action.
    pub rejected: Counts,
    /// Actions that were never answered, by reason.
    pub errors: Counts,
    /// Incorrect answers, including those during the warm-up.
    pub wrong: u64,
    /// Descriptions of the first of them.
    pub violations: Vec<String>,
    /// Turns that were due in the measured time, whether or not an answer ever came.
    pub due: u64,
    /// Actions answered in the measured time, which count for the throughput.
    pub done: u64,
    /// Commands among them, rejected ones included: each is in the nodes' logs.
    pub writes: u64,
    /// The results second by second.
    pub seconds: Vec<Second>,
    /// The results of each group; none if the profile has no groups.
    pub groups: Vec<GroupResults>,
    /// The storms of reconnects.
    pub storms: Vec<Storm>,
}

/// All players of a group lost their connections at once.
#[derive(Debug)]
pub struct Storm {
    /// When, from the beginning of the warm-up.
    pub at: Duration,
    /// The number of players who had been connected.
    pub players: u32,
    /// How long it took until each was connected again. Those who gave up are not in it.
    pub back: Distribution,
}

/// The counts and latencies of one group.
#[derive(Debug)]
pub struct GroupResults {
    /// The group's name.
    pub name: String,
    /// The number of players.
    pub players: u32,
    /// The latencies of their actions.
    pub latency: Distribution,
    /// Their actions that were answered in the measured time.
    pub done: u64,
    /// Their actions that were never answered.
    pub errors: u64,
}

/// The results of one second; also a row of `report.json`.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Second {
    /// The number of the second, from the beginning of the warm-up.
    #[serde(skip)]
    pub nth: u32,
    /// Actions answered.
    pub done: u64,
    /// Actions that were never answered.
    pub errors: u64,
    /// The median latency in milliseconds.
    pub p50_ms: f64,
    /// The 99th percentile of the latency in milliseconds.
    pub p99_ms: f64,
    /// The 99.9th percentile of the latency in milliseconds.
    pub p999_ms: f64,
    /// Reads that need not be fresh.
    #[serde(skip)]
    pub weak_reads: u64,
    /// The fraction of them that were stale.
    pub stale_share: f64,
    /// The 99th percentile of their staleness, in milliseconds.
    pub staleness_p99_ms: f64,
    /// Actions in flight at the end of the second.
    pub in_flight: usize,
    /// Actions answered, by group.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub groups: Vec<u64>,
    /// The players of a crowd who have a WebSocket at the end of the second.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub online: Option<u32>,
    /// The latencies, for `merge`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub histogram: Option<Packed>,
}

impl GroupResults {
    /// Empty results of a group.
    pub fn new(name: &str, players: u32) -> Self {
        Self { name: name.to_owned(), players, latency: Distribution::of_times(), done: 0, errors: 0 }
    }
}
