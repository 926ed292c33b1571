//! Changes of a shard's members, quorums and leader. Each is validated against the live nodes, and a new configuration is chosen in the
//! shard's own log.

use super::Replica;
use crate::clock::Mono;
use crate::effect::Origin;
use crate::log::Item;
use crate::log::proposals::Waiter;
use crate::refusals::not_leader;
use paxos::replica::{StopError, TransferError};
use paxos::{Configuration, Incarnation, NodeId, QuorumSystem, Slot};
use std::collections::BTreeMap;
use wire::peer::ShardChange;
use wire::{AnswerBody, Change, Refusal};

/// The incarnations of nodes' disks.
pub type Incarnations = BTreeMap<NodeId, Incarnation>;

/// A standby may vote once it lacks no more than this many slots: it catches up on those before anybody notices.
const CAUGHT_UP: u64 = 512;

/// The stop that this leader has proposed, and the client that asked for it.
#[derive(Debug, Default)]
pub(super) struct Reconfiguration(Option<(Slot, Option<Origin>)>);

impl Reconfiguration {
    /// Proposes the stop that leads to the configuration `next`, for a client or for the steward.
    pub fn begin(
        &mut self,
        paxos: &mut paxos::Replica,
        next: Configuration,
        origin: Option<Origin>,
    ) -> Result<(), Refusal> {
        let slot = paxos.propose_stop(next).map_err(|error| match error {
            StopError::Stopping => Refusal::ChangeUnderWay,
            StopError::NotLeader => not_leader(paxos),
        })?;
        self.0 = Some((slot, origin));
        Ok(())
    }

    /// The stop at `slot` is applied; returns who asked for it, if it is this leader's.
    pub fn finish(&mut self, slot: Slot) -> Option<Origin> {
        self.0.take_if(|(at, _)| *at == slot).and_then(|(_, origin)| origin)
    }

    /// This leader is deposed; returns who waits for its stop.
    pub fn abandon(&mut self) -> Option<Origin> {
        self.0.take().and_then(|(_, origin)| origin)
    }
}

impl Replica {
    /// Makes a change for the client `origin`, or else for the controller. Returns whether the change is possible now.
    ///
    /// `incarnations` has the incarnation of a joining node, if that node is heard, and of all members that the first configuration did
    /// not name. `votes` says whose vote is available. A handover is tried until `until`.
    pub fn handle_change(
        &mut self,
        origin: Option<Origin>,
        change: impl Into<ShardChange>,
        incarnations: &Incarnations,
        votes: &dyn Fn(NodeId) -> bool,
        until: Mono,
    ) -> bool {
        let made = self.change(origin, change.into(), incarnations, votes, until);
        let is_possible = made.is_ok();
        match (origin, made) {
            (Some(origin), Ok(true)) => self.effects.answer(origin, AnswerBody::Changed),
            (Some(origin), Err(refusal)) => self.effects.refuse(origin, refusal),
            // A client is answered when the new configuration is applied. The controller sees it in its next status poll.
            (Some(_), Ok(false)) | (None, _) => {}
        }
        is_possible
    }

    /// Returns whether the client can be answered at once.
    fn change(
        &mut self,
        origin: Option<Origin>,
        change: ShardChange,
        incarnations: &Incarnations,
        votes: &dyn Fn(NodeId) -> bool,
        until: Mono,
    ) -> Result<bool, Refusal> {
        if !self.paxos.is_leader() {
            return Err(not_leader(&self.paxos));
        }
        match change {
            ShardChange::Members(Change::Lead(to)) if to == self.me() => {}
            ShardChange::Members(Change::Lead(to)) => {
                if self.paxos.quorum().contains(to) {
                    if !votes(to) {
                        return Err(not_heard(to));
                    }
                    // Nothing is proposed while a successor catches up.
                    caught_up(&self.paxos, to)?;
                }
                self.transfer(to, until).map_err(|error| not_handed_over(&self.paxos, to, error))?;
            }
            // Both are idempotent, and the controller repeats them until they have taken effect.
            ShardChange::Split(first) => {
                let members = with_incarnations(self.paxos.configuration().clone(), incarnations);
                self.try_queue(Item::Split(first, Box::new(members)), Waiter::Nobody);
            }
            ShardChange::Freeze => _ = self.try_queue(Item::Freeze, Waiter::Nobody),
            // During a merge the voters must remain those of the frozen shard.
            ShardChange::Members(_) | ShardChange::Quorum(_) if self.absorbing.is_some() => {
                return Err(Refusal::ChangeUnderWay);
            }
            ShardChange::Members(_) | ShardChange::Quorum(_) => {
                if let Some(next) = next_configuration(&self.paxos, change, incarnations, votes)? {
                    self.reconfiguration.begin(&mut self.paxos, next, origin)?;
                    return Ok(false);
                }
            }
        }
        Ok(true)
    }
}

/// Why the leadership is not handed over to `to`.
fn not_handed_over(paxos: &paxos::Replica, to: NodeId, error: TransferError) -> Refusal {
    match error {
        TransferError::NotLeader => not_leader(paxos),
        TransferError::NotAVoter => cannot(format!("{to} does not vote in it: add and promote it first")),
        TransferError::Behind { slots } => Refusal::CatchingUp { slots },
        TransferError::Unheard => Refusal::CatchingUp { slots: paxos.chosen().0 },
    }
}

/// The configuration that the change leads to; `None` if it would change nothing. `incarnations` gives the incarnation of a node
/// that is to join, if it is heard, and of all members that the first configuration did not name. `votes` says whose vote
/// can be had just now.
fn next_configuration(
    paxos: &paxos::Replica,
    change: ShardChange,
    incarnations: &Incarnations,
    votes: &dyn Fn(NodeId) -> bool,
) -> Result<Option<Configuration>, Refusal> {
    let now = paxos.configuration();
    let next = match change {
        ShardChange::Members(change) => with_members(paxos, change, incarnations, votes)?,
        ShardChange::Quorum(quorum) if quorum.voters() == now.quorum.voters() => {
            // Such quorums survive fewer losses, so none of their voters may be a loss already.
            if !quorum.is_majority() {
                now.quorum
                    .voters()
                    .iter()
                    .filter(|voter| **voter != paxos.me())
                    .try_for_each(|voter| caught_up(paxos, *voter))?;
            }
            Configuration { quorum: *quorum, ..now.clone() }
        }
        ShardChange::Quorum(_) => return Err(cannot("others vote in it by now".to_owned())),
        ShardChange::Split(_) | ShardChange::Freeze => return Ok(None),
    };
    if next.quorum != now.quorum {
        able_to_go_on(&next.quorum, votes)?;
    }
    if next == *now {
        return Ok(None);
    }
    Ok(Some(with_incarnations(next, incarnations)))
}

/// Names the incarnations of members that had none. That the first one met counts does not hold forever: disks are
/// replaced, and forget which ones they have met.
fn with_incarnations(mut next: Configuration, incarnations: &Incarnations) -> Configuration {
    let unnamed: Vec<NodeId> = next.members().filter(|node| !next.incarnations.contains_key(node)).collect();
    next.incarnations.extend(unnamed.into_iter().filter_map(|node| Some((node, *incarnations.get(&node)?))));
    next
}

/// The configuration after a change of members. Majorities decide in it if others vote than before.
fn with_members(
    paxos: &paxos::Replica,
    change: Change,
    incarnations: &Incarnations,
    votes: &dyn Fn(NodeId) -> bool,
) -> Result<Configuration, Refusal> {
    let now = paxos.configuration();
    let mut next = now.clone();
    let mut voters = now.quorum.voters().to_vec();
    match change {
        Change::Add(node) if now.contains(node) && (votes(node) || !incarnations.contains_key(&node)) => {}
        Change::Add(node) => {
            let life = incarnations.get(&node).ok_or_else(|| not_heard(node))?;
            // A member that has lost its disk is no longer a member; its new incarnation begins like any new node.
            voters.retain(|&voter| voter != node);
            next.standbys.insert(node);
            next.incarnations.insert(node, *life);
        }
        Change::Promote(node) if voters.contains(&node) => {}
        Change::Promote(node) => {
            ready_to_vote(paxos, node, votes)?;
            next.standbys.remove(&node);
            voters.push(node);
        }
        Change::Remove(node) => {
            next.standbys.remove(&node);
            next.incarnations.remove(&node);
            voters.retain(|&voter| voter != node);
        }
        Change::Replace { old, new } if voters.contains(&new) && !now.contains(old) => {}
        Change::Replace { old, new } => {
            if !voters.contains(&old) {
                return Err(cannot(format!("{old} does not vote in it")));
            }
            ready_to_vote(paxos, new, votes)?;
            next.standbys.remove(&new);
            next.incarnations.remove(&old);
            voters.retain(|&voter| voter != old);
            voters.push(new);
        }
        Change::Lead(_) => {}
    }
    if voters != now.quorum.voters() {
        next.quorum = QuorumSystem::majority(voters).map_err(|error| cannot(error.to_string()))?;
    }
    Ok(next)
}

fn ready_to_vote(paxos: &paxos::Replica, node: NodeId, votes: &dyn Fn(NodeId) -> bool) -> Result<(), Refusal> {
    if !paxos.configuration().standbys.contains(&node) {
        return Err(cannot(format!("{node} is not a standby of it: add it first")));
    }
    // The node may no longer have what it had when it was last heard.
    if !votes(node) {
        return Err(not_heard(node));
    }
    caught_up(paxos, node)
}

/// Refuses a node that lacks too much of the log.
fn caught_up(paxos: &paxos::Replica, node: NodeId) -> Result<(), Refusal> {
    match paxos.lag(node) {
        Some(slots) if slots > CAUGHT_UP => Err(Refusal::CatchingUp { slots }),
        None => Err(Refusal::CatchingUp { slots: paxos.chosen().0 }),
        Some(_) => Ok(()),
    }
}

/// Refuses a configuration in which too few voters answer: it could never be left again.
fn able_to_go_on(quorum: &QuorumSystem, votes: &dyn Fn(NodeId) -> bool) -> Result<(), Refusal> {
    if quorum.accept_quorum_where(votes) && quorum.prepare_quorum_where(votes) {
        return Ok(());
    }
    let names = |voters: &mut dyn Iterator<Item = &NodeId>| {
        let names: Vec<String> = voters.map(NodeId::to_string).collect();
        names.join(", ")
    };
    Err(cannot(format!(
        "of {}, which would be left to vote, too few are heard to decide anything: first start or replace {}",
        names(&mut quorum.voters().iter()),
        names(&mut quorum.voters().iter().filter(|&&voter| !votes(voter)))
    )))
}

/// A node that does not answer gets nothing to do.
fn not_heard(node: NodeId) -> Refusal {
    cannot(format!("{node} is not heard: start it first"))
}

fn cannot(reason: String) -> Refusal {
    Refusal::CannotChange { reason }
}

#[cfg(test)]
mod tests;
