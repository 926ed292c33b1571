//! The controller's part in pins, stored settings and rolling restarts, which need feature level 6.

use super::cluster_view::ClusterView;
use super::{Action, Controller, Reply};
use crate::clock::{Micros, Mono};
use placement::ShardId;
use placement::directory::{Control, Duty, RestartStep};
use primitives::Millis;
use std::collections::BTreeMap;
use wire::controls::{ControlAsk, Controls, RESTART_LEASE};
use wire::{Directory, DirectoryAnswer, Order};

/// What operators have changed or begun, and might forget.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ControlStatus {
    /// The nodes that are drained, wholly or of their leaders.
    pub drained: usize,
    /// Those of them that do not answer.
    pub drained_and_down: usize,
    /// The pinned shards.
    pub pinned: usize,
    /// Whether automatic balancing is paused.
    pub is_balancing_paused: bool,
    /// The paused jobs.
    pub paused_jobs: usize,
    /// The longest time for which a job that is not paused has neither ended nor completed a move.
    pub job_idle: Micros,
}

pub(super) fn order(control: Control) -> Order {
    Order::Control(Box::new(control))
}

impl Controller {
    /// The placements by hand that nodes report, and that the directory has yet to record.
    pub(super) fn new_placements(&self, directory: &Directory) -> BTreeMap<ShardId, Millis> {
        let reported = self.reports.values().filter_map(|(_, report)| report.balancing.as_ref());
        let placements = reported.flat_map(|report| &report.placed).map(|(shard, at)| (*shard, *at));
        placements.filter(|(shard, at)| directory.is_new_placement(*shard, *at)).collect()
    }

    /// Records new pins, and ends a rolling restart whose program has fallen silent.
    pub(super) fn maintain_controls(&mut self, now: Mono, directory: &Directory) -> Vec<Action> {
        let mut controls = Vec::new();
        let placed = self.new_placements(directory);
        if !placed.is_empty() {
            controls.push(Control::Placed(placed));
        }

        // The lease runs on this node's monotonic clock, so a new controller grants a whole one.
        if let Some(restart) = directory.restart() {
            if self.restart_renewed.as_ref().is_none_or(|(_, seen)| seen != restart) {
                self.restart_renewed = Some((now, restart.clone()));
            }
            let lease = Micros::from_secs(RESTART_LEASE.as_secs());
            if self.restart_renewed.as_ref().is_some_and(|(at, _)| now.since(*at) > lease) {
                controls.push(Control::Restart(RestartStep::End(Some(restart.id))));
            }
        }
        controls.into_iter().map(|control| Action::Order(order(control))).collect()
    }

    /// `now` is the world's time.
    pub fn control_status(&self, now: Millis, directory: &Directory) -> ControlStatus {
        let drained = || directory.nodes().iter().filter(|(_, listed)| listed.duty != Duty::Full).map(|(node, _)| node);
        let (paused, running): (Vec<_>, Vec<_>) =
            directory.jobs_under_way().map(|(_, job)| job).partition(|job| job.paused);
        let last_progress = running.into_iter().map(|job| directory.last_progress(job)).min();
        ControlStatus {
            drained: drained().count(),
            drained_and_down: drained().filter(|node| !self.up.contains(node)).count(),
            pinned: directory.pinned().len(),
            is_balancing_paused: directory.is_balancing_suspended(),
            paused_jobs: paused.len(),
            job_idle: Micros::from_ms(last_progress.map_or(0, |at| now.0.saturating_sub(at.0))),
        }
    }
}

impl ClusterView<'_> {
    /// Whether the controller must not even out nodes or merge shards by itself.
    pub(super) fn is_balancing_held(&self) -> bool {
        self.directory.is_balancing_suspended() || self.directory.restart().is_some()
    }

    pub(super) fn control(&self, ask: ControlAsk) -> Result<Reply, String> {
        let control = match ask {
            ControlAsk::Settings { base, changes } if base == self.directory.record().settings => {
                Control::Settings(base.with(&changes))
            }
            ControlAsk::Read | ControlAsk::Settings { .. } => {
                return Ok(Reply::Answer(DirectoryAnswer::Controls(Box::new(self.controls()))));
            }
            ControlAsk::Pin(shards, is_pinned) => {
                let is_known = |shard: &ShardId| self.shards.contains_key(shard) || self.homes.pinned.contains(shard);
                if let Some(shard) = shards.iter().find(|shard| !is_known(shard)) {
                    return Err(format!("there is no shard {shard}, or it has no leader just now"));
                }
                Control::Pin(shards, is_pinned)
            }
            ControlAsk::PauseBalancing(is_paused) => Control::PauseBalancing(is_paused),
            ControlAsk::Restart(step) => Control::Restart(step),
            ControlAsk::AnnounceRollback(now) => {
                // The count follows the clock, so it also exceeds that of an earlier return to the same copy.
                let next = (self.directory.record().recoveries | 1) + 1;
                return Ok(Reply::Propose(Order::RolledBack(next.max(2 * now.epoch_seconds()))));
            }
        };
        Ok(Reply::Propose(order(control)))
    }

    fn controls(&self) -> Controls {
        Controls {
            settings: self.directory.record().settings.clone(),
            pinned: self.homes.pinned.clone(),
            is_balancing_paused: self.directory.is_balancing_suspended(),
            restart: self.directory.restart().cloned(),
        }
    }
}
