//! A replica's leadership: campaigning, handing over, being deposed, and proposing batches while it leads.

use super::Replica;
use crate::clock::{Micros, Mono};
use crate::effect::Effect;
use crate::game::RuleBook;
use crate::log::proposals::Waiter;
use crate::log::{Batch, Item};
use crate::refusals::not_leader;
use paxos::replica::TransferError;
use paxos::{Ballot, Liveness, NodeId, Value};
use primitives::{FeatureLevel, Millis};
use wire::Refusal;

/// A successor that has not caught up in time is not waited for again for this long: nothing is proposed meanwhile.
const HANDOVER_BACKOFF: Micros = Micros::from_secs(10);

/// The leadership of this replica, or what it remembers of it.
#[derive(Debug, Default)]
pub(super) struct Leadership {
    /// The ballot under which this replica leads.
    leads: Option<Ballot>,
    /// The feature level that this leader has proposed to raise the log to since it began to lead.
    raising: FeatureLevel,
    /// The version of the rules that it has proposed since then.
    adopting: u32,
    /// The successor that is to get the leadership, and the time at which the attempt is given up.
    handing: Option<(NodeId, Mono)>,
    /// A successor that has not caught up in time, and until when it gets the leadership only if it has everything.
    slow: Option<(NodeId, Mono)>,
    /// Whether this replica has handed the leadership over, or promised a ballot to another node, and has not heard of a leader since.
    yields: bool,
    /// The ballot that was promised at the last look; `None` before the first one.
    promised: Option<Ballot>,
}

impl Leadership {
    /// Whether this replica leads, and has noticed that it does.
    pub fn leads(&self) -> bool {
        self.leads.is_some()
    }
}

impl Replica {
    /// Stands for election.
    pub fn campaign(&mut self, liveness: &mut dyn Liveness) {
        self.paxos.campaign(liveness);
    }

    /// Stops leading, if this replica leads: the node reaches no quorum, or its disk stalls. Returns the ballot that
    /// was given up.
    pub fn resign(&mut self) -> Option<Ballot> {
        self.paxos.resign().ok()
    }

    /// Hands the leadership over to `to` as soon as that node holds everything proposed. Meanwhile the leader proposes
    /// nothing, and it gives the attempt up at `until`.
    pub fn transfer(&mut self, to: NodeId, until: Mono) -> Result<(), TransferError> {
        if !self.paxos.is_leader() {
            return Err(TransferError::NotLeader);
        }
        if !self.paxos.configuration().quorum.contains(to) {
            return Err(TransferError::NotAVoter);
        }
        // (Whoever asks again and again would otherwise keep the leader from ever giving up.)
        if self.leadership.handing.is_none_or(|(successor, _)| successor != to) {
            self.leadership.handing = Some((to, until));
        }
        Ok(())
    }

    /// Whether this leader waits for its successor to catch up.
    pub fn is_handing_over(&self) -> bool {
        self.leadership.handing.is_some()
    }

    /// Whether this replica has handed the leadership over, or another node stands for election, and that node has not yet said that it
    /// leads. If this replica stood for election now, it would take the leadership from it. (Far apart, it takes a while until all have
    /// heard of a leader.)
    pub fn yields(&self) -> bool {
        self.leadership.yields
    }

    pub(super) fn hand_over(&mut self, now: Mono) {
        let promised = self.paxos.promised();
        let before = self.leadership.promised.replace(promised);
        self.leadership.yields |= promised.node != self.paxos.me() && before.is_some_and(|before| before != promised);
        self.leadership.yields &= self.paxos.leader().is_none();
        let Some((to, until)) = self.leadership.handing else { return };
        let is_slow = self.leadership.slow.is_some_and(|(node, until)| node == to && now < until);
        match self.paxos.transfer(to) {
            Err(TransferError::Behind { .. } | TransferError::Unheard) if now < until && !is_slow => {}
            result => {
                self.leadership.handing = None;
                if result.is_err() && !is_slow {
                    self.leadership.slow = Some((to, now.plus(HANDOVER_BACKOFF)));
                }
                if result.is_ok() {
                    self.leadership.yields = true;
                    self.notice_leadership();
                }
            }
        }
    }

    /// Notes that the node that led under `ballot` will never do so again.
    pub fn handle_release(&mut self, ballot: Ballot) {
        self.paxos.handle_release(ballot);
    }

    /// Notes that `from` leads this shard in the configuration of this number.
    pub fn fall_behind(&mut self, from: NodeId, number: u64) {
        self.paxos.hear_of_configuration(from, number);
    }

    /// Tells `node` who leads, so that `node` acknowledges the ballot.
    pub fn remind(&mut self, node: NodeId) {
        self.paxos.remind(node);
    }

    /// Notes that `node` has restarted and leads nothing; returns whether this replica followed it.
    pub fn forget_leader(&mut self, node: NodeId) -> bool {
        self.paxos.forget_leader(node)
    }

    /// Notices that this replica no longer leads, or leads under a new ballot, and answers the clients that this concerns.
    pub(super) fn notice_leadership(&mut self) {
        let leads = self.paxos.is_leader().then(|| self.paxos.promised());
        // A leader that stands for election again, in the next configuration or because it was outbid, keeps its queue meanwhile.
        let stands_anew = self.paxos.is_campaigning();
        if leads == self.leadership.leads {
            if leads.is_none() && !stands_anew {
                self.refuse_queue();
            }
            return;
        }
        // Clients get answers about chosen batches, whichever node leads now.
        self.apply();
        let Leadership { yields, promised, .. } = self.leadership;
        self.leadership = Leadership { leads, yields, promised, ..Leadership::default() };
        self.absorbing = None;
        self.cross_shard.reset(leads.is_some(), &mut self.effects);
        Waiter::refuse_all(self.proposals.abandon().flatten(), &Refusal::Deposed, &mut self.effects);
        if let Some(origin) = self.reconfiguration.abandon() {
            self.effects.refuse(origin, Refusal::Deposed);
        }
        if leads.is_none() && !stands_anew {
            self.refuse_queue();
        }
        self.reads.start_over(&self.paxos, &mut self.effects);
        if leads.is_some() && self.state().genesis().is_none() {
            self.proposals.queue_first(Item::Genesis(Box::new(self.machine.genesis().clone())));
        }
    }

    fn refuse_queue(&mut self) {
        let refusal = not_leader(&self.paxos);
        Waiter::refuse_all(self.proposals.clear_queue(), &refusal, &mut self.effects);
        self.cross_shard.refuse_blocked(&refusal, &mut self.effects);
    }

    /// Queues the item that raises the log's feature level, ahead of all others, when the cluster has gone on to a higher one.
    pub(super) fn raise(&mut self, cluster: FeatureLevel) {
        if self.is_serving() && cluster > self.state().level().max(self.leadership.raising) {
            self.leadership.raising = cluster;
            self.proposals.queue_first(Item::Raise(cluster));
        }
    }

    /// Queues the item that puts the world's rules into force here, when an operator has changed them.
    pub(super) fn adopt(&mut self, rules: Option<&RuleBook>) {
        let Some(game) = self.machine.game().filter(|_| self.is_serving()) else { return };
        let known = game.rules().version.max(self.leadership.adopting);
        if let Some(rules) =
            rules.filter(|rules| rules.version > known && self.state().level() >= FeatureLevel::LEVELLED)
        {
            self.leadership.adopting = rules.version;
            self.proposals.queue_first(Item::Rules(Box::new(rules.clone())));
        }
    }

    pub(super) fn propose(&mut self, now: Mono, wall: Millis, cluster: FeatureLevel) {
        let readable = cluster.max(self.state().level());
        while let Some((items, waiting)) = self.proposals.next_batch(now, &self.paxos) {
            let newest = items.iter().map(Item::since).max().unwrap_or_default();
            assert!(newest <= readable, "an item of level {newest} while some program reads only level {readable}");
            let (time, count) = (self.log_clock.timestamp(now, wall.max(self.machine.state().log_time())), items.len());
            let bytes = Batch { time, items }.encode();
            let slot = self.paxos.propose(Value::Command(bytes.clone())).expect("leads, as it accepts proposals");
            self.proposals.note(slot, bytes, waiting);
            self.effects.push(Effect::Proposed { items: count });
        }
    }
}

#[cfg(test)]
mod tests;
