//! Changes of a shard's members, quorums and leader. Each is validated against the live nodes, and a new configuration is chosen in the
//! shard's own log.

use super::Replica;
use crate::clock::Mono;
use crate::effect::Origin;
use crate::log::Item;
use crate::log::proposals::Waiter;
use crate::refusals::not_leader;
use paxos::replica::{ReconfigureError, TransferError};
use paxos::{Configuration, Incarnation, NodeId, QuorumSystem, Slot};
use std::collections::BTreeMap;
use wire::peer::ShardChange;
use wire::{AnswerBody, Change, Refusal};

/// The incarnations of nodes' disks.
pub type Incarnations = BTreeMap<NodeId, Incarnation>;

/// The most slots that a node may lag to be promoted or to take over the leadership.
const MAX_LAG: u64 = 512;

/// The slot of the configuration change that this leader has proposed, and the client that waits for it.
#[derive(Debug, Default)]
pub(super) struct Reconfiguration(Option<(Slot, Option<Origin>)>);

impl Reconfiguration {
    /// The configuration change at `slot` is applied. Returns the client that waits for it.
    pub fn finish(&mut self, slot: Slot) -> Option<Origin> {
        self.0.take_if(|(at, _)| *at == slot).and_then(|(_, origin)| origin)
    }

    /// The leader is deposed. Returns the client that waits for its configuration change.
    pub fn abandon(&mut self) -> Option<Origin> {
        self.0.take().and_then(|(_, origin)| origin)
    }
}

impl Replica {
    /// Makes a change for the client `origin`, or else for the controller. Returns whether the change is possible now.
    ///
    /// `incarnations` covers a joining node, if it is reachable, and the members whose incarnation the first configuration left open.
    /// `can_vote` says which nodes can vote now. A handover is tried until `until`.
    pub fn handle_change(
        &mut self,
        origin: Option<Origin>,
        change: impl Into<ShardChange>,
        incarnations: &Incarnations,
        can_vote: &dyn Fn(NodeId) -> bool,
        until: Mono,
    ) -> bool {
        let result = self.change(origin, change.into(), incarnations, can_vote, until);
        let is_possible = result.is_ok();
        match (origin, result) {
            (Some(origin), Ok(true)) => self.effects.answer(origin, AnswerBody::Changed),
            (Some(origin), Err(refusal)) => self.effects.refuse(origin, refusal),
            // A client is answered when the new configuration is applied. The controller sees it in its next status poll.
            (Some(_), Ok(false)) | (None, _) => {}
        }
        is_possible
    }

    /// Whether this replica leads, and knows `node` to have all but the last few slots.
    pub fn has_caught_up(&self, node: NodeId) -> bool {
        check_caught_up(&self.paxos, node).is_ok()
    }

    /// Returns whether the client can be answered at once.
    fn change(
        &mut self,
        origin: Option<Origin>,
        change: ShardChange,
        incarnations: &Incarnations,
        can_vote: &dyn Fn(NodeId) -> bool,
        until: Mono,
    ) -> Result<bool, Refusal> {
        if !self.paxos.is_leader() {
            return Err(not_leader(&self.paxos));
        }
        match change {
            ShardChange::Members(Change::Lead(to)) if to == self.me() => {}
            ShardChange::Members(Change::Lead(to)) => {
                if self.paxos.quorum().contains(to) {
                    if !can_vote(to) {
                        return Err(unreachable_node(to));
                    }
                    // Nothing is proposed while a successor catches up.
                    check_lag(&self.paxos, to)?;
                }
                self.transfer(to, until).map_err(|error| handover_refusal(&self.paxos, to, error))?;
            }
            // Both are idempotent, and the controller repeats them until they have taken effect.
            ShardChange::Split(first) => {
                let members = with_incarnations(self.paxos.configuration().clone(), incarnations);
                self.try_queue(Item::Split(first, Box::new(members)), Waiter::Nobody);
            }
            ShardChange::Freeze => _ = self.try_queue(Item::Freeze, Waiter::Nobody),
            // During a merge the voters must remain those of the frozen shard.
            ShardChange::Members(_) | ShardChange::Demote { .. } | ShardChange::Quorum(_)
                if self.absorbing.is_some() =>
            {
                return Err(Refusal::ChangeUnderWay);
            }
            ShardChange::Members(_) | ShardChange::Demote { .. } | ShardChange::Quorum(_) => {
                if let Some(next) = next_configuration(&self.paxos, change, incarnations, can_vote)? {
                    let slot = self.paxos.propose_reconfiguration(next).map_err(|error| match error {
                        ReconfigureError::InProgress => Refusal::ChangeUnderWay,
                        ReconfigureError::NotLeader => not_leader(&self.paxos),
                    })?;
                    self.reconfiguration.0 = Some((slot, origin));
                    return Ok(false);
                }
            }
        }
        Ok(true)
    }
}

fn handover_refusal(paxos: &paxos::Replica, to: NodeId, error: TransferError) -> Refusal {
    match error {
        TransferError::NotLeader => not_leader(paxos),
        TransferError::NotAVoter => cannot(format!("{to} does not vote in it: add and promote it first")),
        TransferError::Behind { slots } => Refusal::CatchingUp { slots },
        TransferError::Unheard => Refusal::CatchingUp { slots: paxos.chosen().0 },
    }
}

/// The configuration after `change`; `None` if it equals the current one.
fn next_configuration(
    paxos: &paxos::Replica,
    change: ShardChange,
    incarnations: &Incarnations,
    can_vote: &dyn Fn(NodeId) -> bool,
) -> Result<Option<Configuration>, Refusal> {
    let current = paxos.configuration();
    let next = match change {
        ShardChange::Members(change) => with_members(paxos, change, incarnations, can_vote)?,
        ShardChange::Demote { old, new } => {
            let removal = new.map_or(Change::Remove(old), |new| Change::Replace { old, new });
            let mut next = with_members(paxos, removal, incarnations, can_vote)?;
            next.standbys.insert(old);
            next.incarnations.extend(current.incarnations.get_key_value(&old));
            next
        }
        ShardChange::Quorum(quorum) if quorum.voters() == current.quorum.voters() => {
            // Such quorums tolerate fewer failures, so no voter may be lagging.
            if !quorum.is_majority() {
                let mut others = current.quorum.voters().iter().filter(|voter| **voter != paxos.me());
                others.try_for_each(|voter| check_lag(paxos, *voter))?;
            }
            Configuration { quorum: *quorum, ..current.clone() }
        }
        ShardChange::Quorum(_) => return Err(cannot("others vote in it by now".to_owned())),
        ShardChange::Split(_) | ShardChange::Freeze => return Ok(None),
    };
    if next.quorum != current.quorum {
        check_live_quorums(&next.quorum, can_vote)?;
    }
    if next == *current {
        return Ok(None);
    }
    Ok(Some(with_incarnations(next, incarnations)))
}

/// Fills in the members' missing incarnations. Trust on first contact is not enough in the long run, because a replaced disk forgets
/// which incarnations it has met.
fn with_incarnations(mut next: Configuration, incarnations: &Incarnations) -> Configuration {
    let unnamed: Vec<NodeId> = next.members().filter(|node| !next.incarnations.contains_key(node)).collect();
    next.incarnations.extend(unnamed.into_iter().filter_map(|node| Some((node, *incarnations.get(&node)?))));
    next
}

/// The configuration after a membership change. A change of the voters resets the quorums to majorities.
fn with_members(
    paxos: &paxos::Replica,
    change: Change,
    incarnations: &Incarnations,
    can_vote: &dyn Fn(NodeId) -> bool,
) -> Result<Configuration, Refusal> {
    let current = paxos.configuration();
    let mut next = current.clone();
    let mut voters = current.quorum.voters().to_vec();
    match change {
        Change::Add(node) if current.contains(node) && (can_vote(node) || !incarnations.contains_key(&node)) => {}
        Change::Add(node) => {
            let incarnation = incarnations.get(&node).ok_or_else(|| unreachable_node(node))?;
            // A member with a new disk rejoins as a standby, like any new node.
            voters.retain(|&voter| voter != node);
            next.standbys.insert(node);
            next.incarnations.insert(node, *incarnation);
        }
        Change::Promote(node) if voters.contains(&node) => {}
        Change::Promote(node) => {
            check_promotable(paxos, node, can_vote)?;
            next.standbys.remove(&node);
            voters.push(node);
        }
        Change::Remove(node) => {
            next.standbys.remove(&node);
            next.incarnations.remove(&node);
            voters.retain(|&voter| voter != node);
        }
        Change::Replace { old, new } if voters.contains(&new) && !current.contains(old) => {}
        Change::Replace { old, new } => {
            if !voters.contains(&old) {
                return Err(cannot(format!("{old} does not vote in it")));
            }
            check_promotable(paxos, new, can_vote)?;
            next.standbys.remove(&new);
            next.incarnations.remove(&old);
            voters.retain(|&voter| voter != old);
            voters.push(new);
        }
        Change::Lead(_) => {}
    }
    if voters != current.quorum.voters() {
        next.quorum = QuorumSystem::majority(voters).map_err(|error| cannot(error.to_string()))?;
    }
    Ok(next)
}

fn check_promotable(paxos: &paxos::Replica, node: NodeId, can_vote: &dyn Fn(NodeId) -> bool) -> Result<(), Refusal> {
    if !paxos.configuration().standbys.contains(&node) {
        return Err(cannot(format!("{node} is not a standby of it: add it first")));
    }
    // An unreachable node may have lost its log since its last acknowledgement.
    if !can_vote(node) {
        return Err(unreachable_node(node));
    }
    check_caught_up(paxos, node)
}

/// A small lag is not enough: in a short log, a standby without any data has one too.
fn check_caught_up(paxos: &paxos::Replica, node: NodeId) -> Result<(), Refusal> {
    check_lag(paxos, node)?;
    let last = paxos.chosen().0 + paxos.in_flight();
    match paxos.lag(node).zip(paxos.inherited()) {
        Some((slots, inherited)) if last.saturating_sub(slots) < inherited.prev().0 => {
            Err(Refusal::CatchingUp { slots })
        }
        _ => Ok(()),
    }
}

fn check_lag(paxos: &paxos::Replica, node: NodeId) -> Result<(), Refusal> {
    match paxos.lag(node) {
        Some(slots) if slots > MAX_LAG => Err(Refusal::CatchingUp { slots }),
        None => Err(Refusal::CatchingUp { slots: paxos.chosen().0 }),
        Some(_) => Ok(()),
    }
}

/// Refuses a configuration without live quorums, because no later change could be chosen in it.
fn check_live_quorums(quorum: &QuorumSystem, can_vote: &dyn Fn(NodeId) -> bool) -> Result<(), Refusal> {
    if quorum.accept_quorum_where(can_vote) && quorum.prepare_quorum_where(can_vote) {
        return Ok(());
    }
    let names = |voters: &mut dyn Iterator<Item = &NodeId>| {
        let names: Vec<String> = voters.map(NodeId::to_string).collect();
        names.join(", ")
    };
    Err(cannot(format!(
        "of {}, which would be left to vote, too few are heard to decide anything: first start or replace {}",
        names(&mut quorum.voters().iter()),
        names(&mut quorum.voters().iter().filter(|&&voter| !can_vote(voter)))
    )))
}

fn unreachable_node(node: NodeId) -> Refusal {
    cannot(format!("{node} is not heard: start it first"))
}

fn cannot(reason: String) -> Refusal {
    Refusal::CannotChange { reason }
}

#[cfg(test)]
mod tests;
