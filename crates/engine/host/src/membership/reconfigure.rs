//! Passes a change of members or leader to a shard's replica, with what the cluster knows of the nodes concerned.

use super::{Context, Membership};
use crate::clock::{Mono, Now};
use crate::cluster::Cluster;
use paxos::Configuration;
use placement::ShardId;
use shard::{Origin, Replica};
use wire::peer::ShardChange;
use wire::{AnswerBody, Change, Refusal};

impl Membership {
    /// Makes a change that the controller planned for configuration `number`, unless the shard has another by now.
    pub fn follow_plan(&mut self, now: Now, shard: ShardId, number: u64, change: ShardChange, cx: &mut Context<'_>) {
        if cx.replicas.get(shard).is_some_and(|replica| replica.paxos().configuration().number == number) {
            self.change(now, None, shard, change, cx);
        }
    }

    /// Makes a change for the client `origin`, or else for the controller.
    pub fn change(
        &mut self,
        now: Now,
        origin: Option<Origin>,
        shard: ShardId,
        change: ShardChange,
        cx: &mut Context<'_>,
    ) {
        let (cluster, Some(paxos)) = (cx.cluster, cx.replicas.get(shard).map(Replica::paxos)) else { return };
        if let Some(reason) = objection(cluster, now.mono, shard, paxos.configuration(), &change) {
            if let Some(origin) = origin {
                cx.clients.answer(origin, AnswerBody::Refused(Refusal::CannotChange { reason }));
            }
            return;
        }
        let mut incarnations = cluster.incarnations().first_seen().clone();
        if let ShardChange::Members(Change::Add(node)) = change {
            // A joining node counts with its current incarnation, not with the first that was met.
            incarnations.remove(&node);
            incarnations.extend(cluster.detector().incarnation(node).map(|incarnation| (node, incarnation)));
        }
        let stale = cluster.stale_members(paxos.configuration());
        let can_vote = |node| {
            cluster.is_reachable(now.mono, node)
                && cluster.has_sound_disk(node)
                && cluster.rollback().is_boot_stored(node)
                && !stale.contains(&node)
        };
        let is_by_hand = origin.is_some() && is_placement(&change, paxos.configuration());
        let deadline = cx.leadership.handover_deadline(now.mono);
        if let Some(replica) = cx.replicas.touch(shard)
            && replica.handle_change(origin, change, &incarnations, &can_vote, deadline)
            && is_by_hand
        {
            self.manual.note(now.wall, shard, cluster.upgrade().cluster());
        }
    }
}

/// Why `change` must not be made, for reasons that the replica does not know. Only an addition and a split create replicas, so this is
/// where residency is enforced, whoever asks.
fn objection(
    cluster: &Cluster,
    now: Mono,
    shard: ShardId,
    configuration: &Configuration,
    change: &ShardChange,
) -> Option<String> {
    let excluded = |node| {
        let allowed = cluster.roster().record.allowed(shard);
        (!cluster.may_hold(node, shard))
            .then(|| format!("`only_in` keeps shard {shard} in {allowed}, and {node} is not there"))
    };
    match *change {
        // After a handover to a node that loses the election, the shard would have no leader until a time-out.
        ShardChange::Members(Change::Lead(to)) => {
            let would_lose = to != cluster.me()
                && cluster.is_reachable(now, to)
                && !cluster.detector().can_win(now, to, &configuration.quorum);
            would_lose.then(|| format!("{to} does not hear enough of the others to be elected"))
        }
        ShardChange::Members(Change::Add(node)) => excluded(node),
        ShardChange::Split(_) => configuration.members().find_map(excluded),
        ShardChange::Members(Change::Promote(_) | Change::Remove(_) | Change::Replace { .. })
        | ShardChange::Demote { .. }
        | ShardChange::Quorum(_)
        | ShardChange::Freeze => None,
    }
}

/// Whether a change decides where something is. Adding and promoting a member that has lost its disk only restores a placement.
fn is_placement(change: &ShardChange, configuration: &Configuration) -> bool {
    match change {
        ShardChange::Members(Change::Add(node)) => !configuration.contains(*node),
        ShardChange::Members(Change::Promote(_)) => false,
        ShardChange::Members(Change::Remove(_) | Change::Replace { .. } | Change::Lead(_))
        | ShardChange::Demote { .. }
        | ShardChange::Quorum(_)
        | ShardChange::Split(_)
        | ShardChange::Freeze => true,
    }
}
