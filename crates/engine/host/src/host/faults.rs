//! The faults of this node's replicas that status and the alerts name: timers that do not fire, and replicas in an excluded region.

use super::Host;
use crate::clock::Now;
use wire::processes::ProcessFault;

/// A timer counts as overdue this long after its time.
const OVERDUE_MS: u64 = 60_000;
/// A fault names at most this many shards.
const MAX_NAMED_SHARDS: usize = 8;

impl Host {
    /// The faults of the timers in the shards that this node leads, each with its cause.
    pub fn timer_faults(&self, now: Now) -> impl Iterator<Item = (ProcessFault, String)> + use<> {
        let games =
            || self.replicas.among(self.leadership.leads()).filter_map(|(shard, it)| Some((shard, it.state().game()?)));
        let is_held = games().any(|(_, game)| game.holds_timers());
        let held = is_held.then(|| (ProcessFault::TimersHeld, "`icefarm timer release` lets them fire".to_owned()));

        let oldest =
            games().filter_map(|(shard, game)| Some((shard, game.oldest_timer()?))).min_by_key(|(_, it)| it.due_since);
        let overdue = oldest.and_then(|(shard, timer)| {
            let late_ms = self.log_time(now).0.checked_sub(timer.due_since.0).filter(|late| *late >= OVERDUE_MS)?;
            let label = timer.label.unwrap_or_else(|| format!("in shard {shard}"));
            Some((ProcessFault::TimersOverdue, format!("the oldest, {label}, has been due for {} s", late_ms / 1_000)))
        });
        held.into_iter().chain(overdue)
    }

    /// The fault of having replicas that residency excludes here. Unlike the controller, this node also knows those of leaderless shards.
    pub fn residency_fault(&self) -> Option<(ProcessFault, String)> {
        let shards = self.replicas.iter().map(|(shard, _)| shard);
        let mut outside = shards.filter(|shard| !self.cluster.may_hold(self.cluster.me(), *shard));
        let named: Vec<String> = outside.by_ref().take(MAX_NAMED_SHARDS).map(|shard| shard.to_string()).collect();
        let others = match outside.count() {
            0 => String::new(),
            count => format!(" and {count} more"),
        };
        let noun = if named.len() == 1 { "shard" } else { "shards" };
        (!named.is_empty()).then(|| (ProcessFault::ReplicasOutside, format!("{noun} {}{others}", named.join(", "))))
    }
}
