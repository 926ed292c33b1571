//! What the directory has from feature level 6 on: pins, the pause of balancing, stored settings and rolling restarts.
//!
//! An operator's change that goes directly to a shard's leader bypasses the directory, yet must pin the shard. So that node repeats the
//! change and its time in its reports to the controller, and the directory ignores a change from before the shard's last unpin.

use super::{Directory, Duty, JobId, Move, OrderError, Task};
use crate::homes::{Home, HomeSource};
use crate::map::ShardId;
use crate::splits::{Load, SplitDecision};
use crate::stored_settings::StoredSettings;
use paxos::NodeId;
use primitives::{Edition, Millis};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// An order of feature level 6.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Control {
    /// Replaces the stored settings.
    Settings(StoredSettings),
    /// Pins the shards that an operator has placed through their leaders, each at this log time.
    Placed(BTreeMap<ShardId, Millis>),
    /// Pins or unpins these shards.
    Pin(Vec<ShardId>, bool),
    /// Starts an operator's move, and pins its shard.
    Move(Move),
    /// Sets the home that an operator has chosen for a shard, and pins the shard.
    Home(ShardId, String),
    /// Pauses or resumes automatic balancing.
    PauseBalancing(bool),
    /// Begins an automatic rebalance of this many shards. Unlike an operator's rebalance, it keeps the pins.
    Balance(u32),
    /// Like [`Order::Split`](super::Order::Split), and lets the controller merge the child again.
    Split(SplitDecision),
    /// Takes a step of a rolling restart.
    Restart(RestartStep),
}

/// A step of a rolling restart. The restart's program draws the `id`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RestartStep {
    /// Begins a restart, unless another is under way.
    Begin {
        /// The restart.
        id: u64,
        /// How many nodes it restarts.
        of: u32,
    },
    /// Renews the restart's lease, and replaces its reservation.
    Reserve {
        /// The restart.
        id: u64,
        /// See [`Restart::nodes`].
        nodes: BTreeMap<NodeId, Duty>,
        /// How many nodes it has restarted.
        done: u32,
    },
    /// Ends this restart, or with `None` whichever is under way.
    End(Option<u64>),
}

/// A rolling restart that is under way.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Restart {
    /// Identifies the program that runs it.
    pub id: u64,
    /// The nodes that may stop now. One with [`Duty::Full`] is drained by the restart's program, and the restart's end undrains it. Any
    /// other leads nothing while it is reserved, and keeps its own duty.
    pub nodes: BTreeMap<NodeId, Duty>,
    /// How many nodes it has restarted.
    pub done: u32,
    /// How many nodes it restarts in all.
    pub of: u32,
    /// Counts the renewals. The controller ends a restart whose count stands still.
    pub renewals: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Level6State {
    pinned: BTreeSet<ShardId>,
    /// When each shard was last pinned or unpinned. Nodes repeat their reports, and an old one must not undo an unpin.
    pin_changed: BTreeMap<ShardId, Millis>,
    is_paused: bool,
    /// The children of automatic splits.
    mergeable: BTreeSet<ShardId>,
    restart: Option<Restart>,
}

impl Level6State {
    /// What still holds in a cluster that is restored onto other nodes.
    pub(super) fn restored(&self) -> Self {
        Self { is_paused: self.is_paused, mergeable: self.mergeable.clone(), ..Self::default() }
    }

    pub(super) fn forget_shard(&mut self, shard: ShardId) {
        self.pinned.remove(&shard);
        self.pin_changed.remove(&shard);
        self.mergeable.remove(&shard);
    }
}

impl<R: Edition> Directory<R> {
    pub(super) fn control(&mut self, now: Millis, control: Control) -> Result<Option<JobId>, OrderError<R::Error>> {
        match control {
            Control::Settings(settings) => self.change_record(|third| third.record.settings = settings),
            Control::Placed(placed) => {
                for (shard, at) in placed {
                    if self.is_new_placement(shard, at) {
                        self.pin(at, shard, true);
                    }
                }
            }
            Control::Pin(shards, is_pinned) => shards.into_iter().for_each(|shard| self.pin(now, shard, is_pinned)),
            Control::Move(begun) => {
                self.pin(now, begun.shard, true);
                self.moves.entry(begun.shard).or_insert(begun);
            }
            Control::Home(shard, region) => {
                self.pin(now, shard, true);
                self.homes.insert(shard, Home { region, since: now, chosen: HomeSource::Operator });
            }
            Control::PauseBalancing(is_paused) => {
                if is_paused && !self.sixth().is_paused {
                    self.cancel_jobs(|task| task == Task::Rebalance, "an operator has paused balancing");
                }
                self.sixth_mut().is_paused = is_paused;
                // A placement from before feature level 6 counts as a pause.
                self.by_hand.1 = false;
            }
            Control::Balance(of) => return Ok(Some(self.add_job(now, Task::Rebalance, of))),
            Control::Split(decision) => {
                let child = self.next_child_at(decision.at);
                let job = self.split(now, decision)?;
                if job.is_some() {
                    self.sixth_mut().mergeable.insert(child);
                }
                return Ok(job);
            }
            Control::Restart(step) => self.step_restart(step)?,
        }
        Ok(None)
    }

    fn pin(&mut self, at: Millis, shard: ShardId, is_pinned: bool) {
        let changed = self.sixth_mut().pin_changed.entry(shard).or_default();
        *changed = at.max(*changed);

        if is_pinned {
            self.sixth_mut().pinned.insert(shard);
            return;
        }
        self.sixth_mut().pinned.remove(&shard);
        if let Some(home) = self.homes.get_mut(&shard).filter(|home| home.chosen == HomeSource::Operator) {
            home.chosen = HomeSource::Players;
        }
    }

    pub(super) fn unpin_all(&mut self, now: Millis) {
        for shard in self.pinned().clone() {
            self.pin(now, shard, false);
        }
    }

    fn step_restart(&mut self, step: RestartStep) -> Result<(), OrderError<R::Error>> {
        let current = &mut self.sixth_mut().restart;
        match step {
            RestartStep::Begin { id, of } => {
                if current.get_or_insert(Restart { id, of, ..Restart::default() }).id != id {
                    return Err(OrderError::OtherRestart);
                }
            }
            RestartStep::Reserve { id, nodes, done } => {
                let restart = current.as_mut().filter(|restart| restart.id == id).ok_or(OrderError::RestartEnded)?;
                *restart = Restart { id, nodes, done, of: restart.of, renewals: restart.renewals + 1 };
            }
            RestartStep::End(id) => {
                let ended = current.take_if(|restart| id.is_none_or(|id| id == restart.id));
                // The restart's program may be gone, and must not leave a drain behind.
                for (node, before) in ended.into_iter().flat_map(|restart| restart.nodes) {
                    if before == Duty::Full && self.nodes.get(&node).is_some_and(|listed| listed.duty == Duty::Follow) {
                        self.undrain(node)?;
                    }
                }
            }
        }
        Ok(())
    }

    fn sixth(&self) -> &Level6State {
        &self.third.fourth.sixth
    }

    pub(super) fn sixth_mut(&mut self) -> &mut Level6State {
        &mut self.third.fourth.sixth
    }

    /// The shards that automatic balancing leaves where they are.
    pub fn pinned(&self) -> &BTreeSet<ShardId> {
        &self.sixth().pinned
    }

    /// When an operator last pinned or placed `shard`, if it is pinned.
    pub fn pinned_at(&self, shard: ShardId) -> Option<Millis> {
        self.sixth().pin_changed.get(&shard).copied().filter(|_| self.pinned().contains(&shard))
    }

    /// Whether an operator's placement of `shard` at this log time has yet to be recorded.
    pub fn is_new_placement(&self, shard: ShardId, at: Millis) -> bool {
        self.sixth().pin_changed.get(&shard).is_none_or(|changed| at > *changed) && !self.has_ended(shard)
    }

    /// Whether an operator has paused automatic balancing. Below feature level 6, any manual placement does that.
    pub fn is_balancing_suspended(&self) -> bool {
        self.sixth().is_paused || self.by_hand.1
    }

    /// The shards that the controller has split off, and may merge again.
    pub fn mergeable(&self) -> &BTreeSet<ShardId> {
        &self.sixth().mergeable
    }

    /// The rolling restart that is under way.
    pub fn restart(&self) -> Option<&Restart> {
        self.sixth().restart.as_ref()
    }

    /// The nodes that lead nothing while a rolling restart reserves them.
    pub(super) fn resting_nodes(&self) -> impl Iterator<Item = NodeId> {
        let reserved = self.restart().into_iter().flat_map(|restart| &restart.nodes);
        reserved.filter(|(_, duty)| **duty != Duty::Full).map(|(node, _)| *node)
    }

    /// The duty of `node`, as operators and a rolling restart restrict it. A node that is not listed has none.
    pub fn effective_duty(&self, node: NodeId) -> Duty {
        let own = self.nodes.get(&node).map_or(Duty::Nothing, |listed| listed.duty);
        if self.resting_nodes().any(|resting| resting == node) { own.max(Duty::Follow) } else { own }
    }

    /// Whether a reader needs feature level 6 for the directory.
    pub fn has_controls(&self) -> bool {
        let has_journal_split = self.third.fourth.splits.iter().any(|past| past.decision.load == Load::Journal);
        has_journal_split || *self.sixth() != Level6State::default() || !self.third.record.settings.is_empty()
    }

    /// Adapts a copy of the directory to a reader who must not see all of the stored settings.
    pub fn restrict_settings(&mut self, restrict: impl FnOnce(&StoredSettings) -> StoredSettings) {
        self.third.record.settings = restrict(&self.third.record.settings);
    }

    /// Adapts a copy of the directory to a reader below feature level 6.
    pub fn remove_controls(&mut self) {
        self.by_hand.1 = self.is_balancing_suspended();
        self.third.record.settings = StoredSettings::default();
        self.third.fourth.splits.retain(|past| past.decision.load != Load::Journal);
        *self.sixth_mut() = Level6State::default();
    }
}
