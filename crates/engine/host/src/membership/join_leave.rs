//! Creates a replica when a leader shows that this node is a member, and removes it when the shard has gone on without this node.

use super::{Context, Membership, remove_replica};
use crate::clock::Mono;
use crate::leadership::Sender;
use crate::replicas::Replicas;
use paxos::{Configuration, Message, NodeId, Recovered};
use placement::{ShardId, ShardMap};
use shard::{Replica, Restored};
use std::collections::BTreeMap;
use wire::peer::PeerMessage;

impl Membership {
    /// A Paxos message has arrived for a shard that has no replica here.
    ///
    /// Only a leader's proposal shows that this node is a member, since a reply may be meant for a replica that is gone. A child shard
    /// may also need this node for its first election, if the node installed a snapshot from after the split and so never created it.
    pub fn consider_joining(
        &mut self,
        sender: Sender,
        shard: ShardId,
        (number, message): (u64, Message),
        cx: &mut Context<'_>,
    ) {
        let campaigns = matches!(message, Message::PreVote { .. }) && shard.begins().is_some();
        let proposes = campaigns || matches!(message, Message::Accept { .. } | Message::Watermark { .. });
        if !proposes || !cx.cluster.rollback().may_vote() || !cx.cluster.agrees(sender.node) {
            return;
        }

        if !self.will_split_off(shard, cx.replicas) {
            self.join(shard, number, cx);
        } else if campaigns {
            self.early_pre_votes.insert(shard, (sender, number, message));
        }
    }

    /// Takes the early pre-votes for the children that are no longer awaited.
    pub fn take_pre_votes(&mut self, replicas: &Replicas) -> BTreeMap<ShardId, (Sender, u64, Message)> {
        let all = std::mem::take(&mut self.early_pre_votes);
        let (awaited, due) = all.into_iter().partition(|(shard, _)| self.will_split_off(*shard, replicas));
        self.early_pre_votes = awaited;
        due
    }

    /// Begins to join `shard` in configuration `number`.
    pub fn join(&mut self, shard: ShardId, number: u64, cx: &mut Context<'_>) {
        self.is_map_changed |= cx.routing.add_child(shard);
        if cx.routing.map().get(shard).is_some() {
            self.transitions.join(shard, number);
        }
    }

    /// These joins and departures are durable.
    pub fn handle_stored(&mut self, memberships: &[(ShardId, placement::Membership)], cx: &mut Context<'_>) {
        self.transitions.handle_stored();
        for &(shard, membership) in memberships {
            match membership {
                placement::Membership::Joined(number) => self.finish_join(shard, number, None, cx),
                placement::Membership::Left(_) => {
                    self.transitions.handle_deleted(shard);
                    cx.disk.handle_deleted(shard);
                }
            }
        }
    }

    /// This node has durably joined `shard` in configuration `number`. A child shard that was split off here brings its `state`.
    pub fn finish_join(&mut self, shard: ShardId, number: u64, state: Option<Restored>, cx: &mut Context<'_>) {
        if let Err(left) = self.transitions.finish_join(shard, number) {
            return self.leave(shard, left, cx);
        }
        let Some(info) = self.first_map.get(shard).or_else(|| cx.routing.map().get(shard)) else {
            // The shard has been merged away meanwhile.
            return self.leave(shard, u64::MAX, cx);
        };
        let (me, recovered) = (cx.cluster.me(), Recovered { floor: number, ..Recovered::fresh() });
        if let Ok(mut replica) = self.start_replica((me, cx.cluster.founding().seed), info, recovered, None) {
            if let Some(state) = state {
                replica.install(me, state);
            }
            cx.replicas.insert(shard, replica);
            cx.leadership.note_new_replica();
        }
    }

    /// This node is no member of `shard` from configuration `number` on.
    pub fn leave(&mut self, shard: ShardId, number: u64, cx: &mut Context<'_>) {
        if self.has_unstored_child(shard) {
            // The child still needs the parent's pages.
            self.departures.insert(shard, number);
            return;
        }
        let replica = remove_replica(shard, cx);
        self.transitions.leave(shard, number);
        if let Some(frozen) = replica.as_ref().and_then(Replica::awaited_merge) {
            // The frozen shard was kept only for this replica.
            self.end_shard(frozen, cx);
        }
        self.removed.extend(replica);
    }

    /// This node is no founder after all, so it drops the empty replicas that its file had given it.
    pub fn adopt_first_map(&mut self, first_map: ShardMap, cx: &mut Context<'_>) {
        for shard in cx.replicas.ids() {
            remove_replica(shard, cx);
        }
        cx.routing.correct_founding(&first_map);
        self.first_map = first_map;
    }

    /// Acts on a change of members or leader that stepping `shard` has applied.
    pub fn check_members(&mut self, now: Mono, shard: ShardId, cx: &mut Context<'_>) {
        let Some(paxos) = cx.replicas.get(shard).map(Replica::paxos) else { return };
        if paxos.is_dispensable() {
            return self.leave(shard, paxos.configuration().number, cx);
        }
        if cx.routing.note_step(shard, paxos, cx.cluster.peers().iter().copied()) {
            cx.leadership.note_reconfigured(shard);
            cx.routing.announce(shard, paxos.configuration(), &|node| cx.cluster.is_reachable(now, node), cx.outbox);
        }
    }

    /// The leader `from` announces the members of `shard`.
    pub fn handle_members(
        &mut self,
        from: NodeId,
        shard: ShardId,
        configuration: &Configuration,
        cx: &mut Context<'_>,
    ) {
        let (number, is_member) = (configuration.number, configuration.contains(cx.cluster.me()));
        self.is_map_changed |= cx.routing.add_child(shard);
        cx.routing.set_members(shard, configuration);
        let has_voted = |replica: &Replica| cx.cluster.takes_part(replica) && replica.paxos().has_joined();
        match cx.replicas.get(shard) {
            None if is_member => {}
            None => self.transitions.exclude(shard, number),
            // The node was about to join, or its disk was emptied after it had left.
            Some(replica) if !is_member && !has_voted(replica) && number >= replica.paxos().floor() => {
                self.leave(shard, number, cx);
            }
            Some(_) => _ = cx.replicas.touch(shard).map(|replica| replica.handle_later_configuration(from, number)),
        }
        cx.outbox.send(from, PeerMessage::MembersHeard { shard, number, boot: cx.cluster.boot() });
    }
}
