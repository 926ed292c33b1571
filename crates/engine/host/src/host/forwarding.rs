//! Forwards a request to its shard's leader and the answer back, for a client that cannot reach that leader.
//!
//! The relay has authorized the request and applied its client's limits. The leader treats it like a client's own, and never passes it on.

use super::Host;
use crate::clients::forwarding::origin_at;
use crate::clock::{Mono, Now};
use paxos::NodeId;
use primitives::AccountStatus;
use shard::Origin;
use wire::forwarding::{ForwardMessage, ScopedClient};
use wire::peer::PeerMessage;
use wire::{AnswerBody, Refusal, Request, RequestBody};

impl Host {
    pub(super) fn forward(
        &mut self,
        now: Mono,
        origin: Origin,
        to: NodeId,
        body: RequestBody,
        scope: Option<ScopedClient>,
    ) {
        match self.forwarding.begin(now, origin, to, &body) {
            Ok(id) => self.outbox.send(to, PeerMessage::Forward(Box::new(ForwardMessage::Request { id, body, scope }))),
            Err(refusal) => self.clients.answer(origin, AnswerBody::Refused(refusal)),
        }
    }

    pub(super) fn handle_forward_message(&mut self, now: Now, from: NodeId, message: ForwardMessage) {
        match message {
            ForwardMessage::Request { id, body, scope } => {
                let origin = origin_at(from, id);
                match self.access_refusal(&body) {
                    Some(refusal) => self.clients.answer(origin, AnswerBody::Refused(refusal)),
                    None => self.handle_scoped_request(now, origin.conn, Request::new(id, body), scope),
                }
            }
            ForwardMessage::Answer(answer) => {
                if let Some((conn, answer)) = self.forwarding.finish(from, answer) {
                    self.clients.push_answer(conn, answer, None);
                }
            }
        }
    }

    /// The relay may not have heard of a ban or a deletion yet. A deleted player's line must not follow this leader's sweep.
    fn access_refusal(&self, body: &RequestBody) -> Option<Refusal> {
        let RequestBody::Write { envelope, .. } = body else { return None };
        let player = envelope.ticket()?.player;
        let is_active = self.access().standing(player).status == AccountStatus::Active;
        (!is_active).then(|| Refusal::NotAllowed { reason: format!("{player} is banned or deleted") })
    }

    /// Queues this turn's answers for the relays. A lease that holds at `now` suffices, since every request arrived before then.
    pub(super) fn answer_relays(&mut self, now: Mono) {
        for (relay, answers) in self.clients.take_relayed_answers(now) {
            for answer in answers {
                let answer = self.forwarding.charge(relay, answer.for_level(self.peer_level(relay)));
                self.outbox.send(relay, PeerMessage::Forward(Box::new(ForwardMessage::Answer(answer))));
            }
        }
    }

    /// Tells the clients whose requests will get no answer that the outcome is unknown, so that they retry at once.
    pub(super) fn abandon_forwarded(&mut self, now: Mono, restarted: &[NodeId]) {
        let is_lost = |leader| restarted.contains(&leader) || !self.cluster.is_reachable(now, leader);
        for origin in self.forwarding.abandon(now, is_lost) {
            self.clients.answer(origin, AnswerBody::Refused(Refusal::Deposed));
        }
    }

    /// Keeps the replicas current whose leaders are beyond a bad link. They would otherwise show the same land while the link is down.
    pub(super) fn poll_relays(&mut self, now: Mono) {
        for shard in self.cluster.shards_beyond_bad_links(now) {
            let Some(replica) = self.replicas.touch(shard) else { continue };
            let is_detour = |member: &NodeId| self.cluster.is_detour(now, *member, shard, replica.leader());
            let relay = replica.paxos().configuration().members().find(is_detour);
            if let Some(relay) = relay {
                replica.poll_member(relay);
            }
        }
    }
}
