//! A replica's leadership: campaigning, handing over, being deposed, and proposing batches while it leads.

use super::Replica;
use crate::clock::{MS, Micros, Mono};
use crate::context::StepContext;
use crate::effect::Effect;
use crate::game::{Game, RuleBook};
use crate::log::log_clock::LogClock;
use crate::log::proposals::Waiter;
use crate::log::{Batch, Item};
use crate::refusals::not_leader;
use paxos::replica::TransferError;
use paxos::{Ballot, Liveness, NodeId, Value};
use primitives::{Bucket, FeatureLevel, Millis};
use wire::Refusal;

/// After a handover has timed out, the leader does not stall for the same successor again for this long.
const HANDOVER_BACKOFF: Micros = Micros::from_secs(10);

/// The time that one [`Item::Tick`] counts.
const TICK: Micros = Micros::from_secs(3_600);
/// The actions that ticks have made due are proposed in rounds of this size, at this interval, so that players' commands do not wait.
const DUE_ACTIONS_PER_ROUND: usize = 64;
const DUE_ACTIONS_INTERVAL: Micros = Micros::from_secs(1);

/// Volatile state that is reset whenever the leader's ballot changes.
#[derive(Debug, Default)]
pub(super) struct Leadership {
    /// The ballot under which this replica leads.
    leads: Option<Ballot>,
    /// Whether it has led until the campaign that is under way.
    stands_again: bool,
    /// The feature level that this leader has proposed.
    proposed_level: FeatureLevel,
    /// The version of the rules that this leader has proposed.
    proposed_rules: u32,
    /// The time up to which this leader has proposed ticks.
    ticked: Option<Mono>,
    /// The hours of [`Replica::skip_hour`] by which the access list has yet to age.
    skipped_hours: u64,
    /// The timestamp that a batch would get. It is a copy, so that a wrong clock leaves no trace in a shard that proposes nothing.
    clock: LogClock,
    /// The earliest time for the next round of due actions.
    next_round: Mono,
    /// The successor of a pending handover, and the handover's deadline.
    handover: Option<(NodeId, Mono)>,
    /// A successor whose handover timed out, and the end of its backoff. Until then, a handover to it succeeds at once or not at all.
    backoff: Option<(NodeId, Mono)>,
    /// See [`Replica::yields`].
    yields: bool,
    /// The promised ballot as of the previous step.
    promised: Option<Ballot>,
    /// The game's epoch and the shard's last bucket when this leader last [asked for a sweep](Replica::poll_sweep).
    pub swept: Option<((u64, u32), Bucket)>,
}

impl Leadership {
    /// Whether this replica leads, as of the last `sync_leadership`.
    pub fn leads(&self) -> bool {
        self.leads.is_some()
    }
}

impl Replica {
    /// Stands for election.
    pub fn campaign(&mut self, liveness: &mut dyn Liveness) {
        self.paxos.campaign(liveness);
    }

    /// Steps down, because the node has lost its quorum or its disk stalls. Returns the ballot, if this replica led.
    pub fn resign(&mut self) -> Option<Ballot> {
        self.paxos.resign().ok()
    }

    /// Hands the leadership to `to` once that node has caught up, or gives up at `until`. Nothing is proposed meanwhile.
    pub fn transfer(&mut self, to: NodeId, until: Mono) -> Result<(), TransferError> {
        if !self.paxos.is_leader() {
            return Err(TransferError::NotLeader);
        }
        if !self.paxos.configuration().quorum.contains(to) {
            return Err(TransferError::NotAVoter);
        }
        // A repeated request must not extend the deadline.
        if self.leadership.handover.is_none_or(|(successor, _)| successor != to) {
            self.leadership.handover = Some((to, until));

            // A voter is in no hurry to acknowledge slots that were chosen without it. It acknowledges an open slot at once.
            let lacks_only_chosen = self.paxos.in_flight() == 0 && self.paxos.lag(to).is_some_and(|slots| slots > 0);
            if lacks_only_chosen && self.paxos.accepts_proposals() {
                self.paxos.propose(Value::Noop).expect("it accepts proposals");
            }
        }
        Ok(())
    }

    /// Whether this leader waits for its successor to catch up.
    pub fn is_handing_over(&self) -> bool {
        self.leadership.handover.is_some()
    }

    /// Whether this replica has handed over or promised another node's ballot, and knows of no leader yet. A campaign now would depose
    /// that node, whose election takes a while on a WAN.
    pub fn yields(&self) -> bool {
        self.leadership.yields
    }

    pub(super) fn hand_over(&mut self, now: Mono) {
        let promised = self.paxos.promised();
        let before = self.leadership.promised.replace(promised);
        self.leadership.yields |= promised.node != self.paxos.me() && before.is_some_and(|before| before != promised);
        self.leadership.yields &= self.paxos.leader().is_none();
        let Some((to, until)) = self.leadership.handover else { return };
        let is_backing_off = self.leadership.backoff.is_some_and(|(node, until)| node == to && now < until);
        match self.paxos.transfer(to) {
            Err(TransferError::Behind { .. } | TransferError::Unheard) if now < until && !is_backing_off => {}
            result => {
                self.leadership.handover = None;
                if result.is_err() && !is_backing_off {
                    self.leadership.backoff = Some((to, now.plus(HANDOVER_BACKOFF)));
                }
                if result.is_ok() {
                    self.leadership.yields = true;
                    self.sync_leadership();
                }
            }
        }
    }

    /// Notes that the node that led under `ballot` will never do so again.
    pub fn handle_release(&mut self, ballot: Ballot) {
        self.paxos.handle_release(ballot);
    }

    /// Notes that `from` leads this shard in the configuration of this number.
    pub fn handle_later_configuration(&mut self, from: NodeId, number: u64) {
        self.paxos.hear_of_configuration(from, number);
    }

    /// Announces this leader's ballot to `node` again, so that `node` acknowledges it.
    pub fn remind(&mut self, node: NodeId) {
        self.paxos.remind(node);
    }

    /// Asks `member` for the slots that the leader cannot send here.
    pub fn poll_member(&mut self, member: NodeId) {
        self.paxos.poll_member(member);
    }

    /// Notes that `node` has restarted and leads nothing; returns whether this replica followed it.
    pub fn forget_leader(&mut self, node: NodeId) -> bool {
        self.paxos.forget_leader(node)
    }

    /// Whether writes may be queued. A leader that campaigns again will most likely lead in one round trip, and no other node will.
    pub fn takes_writes(&self) -> bool {
        self.paxos.is_leader() || self.leadership.stands_again && self.paxos.is_campaigning()
    }

    fn led_ballot(&self) -> Option<Ballot> {
        self.paxos.is_leader().then(|| self.paxos.promised())
    }

    /// Whether the ballot has changed since the last `sync_leadership`.
    pub(super) fn has_new_ballot(&self) -> bool {
        self.led_ballot() != self.leadership.leads
    }

    /// Resets the leader's state if the ballot has changed, and refuses the requests that can no longer be decided here.
    pub(super) fn sync_leadership(&mut self) {
        let leads = self.led_ballot();
        // A leader that campaigns again, after a configuration change or a higher ballot, keeps its queue.
        let is_campaigning = self.paxos.is_campaigning();
        if leads == self.leadership.leads {
            if leads.is_none() && !is_campaigning {
                self.leadership.stands_again = false;
                self.refuse_queue();
            }
            return;
        }
        // Clients get answers about chosen batches, whichever node leads now.
        self.apply();
        let Leadership { yields, promised, .. } = self.leadership;
        self.leadership = Leadership { leads, stands_again: is_campaigning, yields, promised, ..Leadership::default() };
        self.absorbing = None;
        self.meter.take_if(|_| leads.is_none() && !is_campaigning);
        self.cross_shard.reset(leads.is_some(), &mut self.effects);
        Waiter::refuse_all(self.proposals.abandon(), &Refusal::Deposed, &mut self.effects);
        if let Some(origin) = self.reconfiguration.abandon() {
            self.effects.refuse(origin, Refusal::Deposed);
        }
        if leads.is_none() && !is_campaigning {
            self.refuse_queue();
        }
        self.reads.handle_new_ballot(&self.paxos, &mut self.effects);
        if leads.is_some() && self.state().genesis().is_none() {
            self.proposals.queue_first(Item::Genesis(Box::new(self.machine.genesis().clone())));
        }
    }

    fn refuse_queue(&mut self) {
        let refusal = not_leader(&self.paxos);
        Waiter::refuse_all(self.proposals.clear_queue(), &refusal, &mut self.effects);
        self.cross_shard.refuse_blocked(&refusal, &mut self.effects);
    }

    /// Proposes to raise the log's feature level to the cluster's.
    pub(super) fn raise(&mut self, cluster: FeatureLevel) {
        if self.is_serving() && cluster > self.state().level().max(self.leadership.proposed_level) {
            self.leadership.proposed_level = cluster;
            self.proposals.queue_first(Item::Raise(cluster));
        }
    }

    /// Proposes the operator's rules, if they are newer than the shard's.
    pub(super) fn adopt(&mut self, rules: Option<&RuleBook>) {
        let Some(game) = self.machine.game().filter(|_| self.is_serving()) else { return };
        let known = game.rules().version.max(self.leadership.proposed_rules);
        if let Some(rules) = rules
            .filter(|rules| rules.version > known && self.state().level() >= rules.since().max(FeatureLevel::SECOND))
        {
            self.leadership.proposed_rules = rules.version;
            self.proposals.queue_first(Item::Rules(Box::new(rules.clone())));
        }
    }

    /// The game, if this replica leads and something in the game ages by ticks.
    fn ageing_game(&self) -> Option<&Game> {
        let may_tick = self.leadership.leads() && self.state().level() >= FeatureLevel::THIRD;
        self.machine.game().filter(|game| may_tick && self.state().frozen().is_none() && game.needs_ticks())
    }

    /// Proposes the hours that have passed under this leadership, and the actions that are due.
    pub(super) fn tick(&mut self, now: Mono, wall: Millis) {
        if !self.leadership.leads() {
            return;
        }
        let ticked = self.leadership.ticked.get_or_insert(now);
        let hours = now.since(*ticked).0 / TICK.0;
        *ticked = ticked.plus(Micros(hours * TICK.0));
        let access_hours = hours + std::mem::take(&mut self.leadership.skipped_hours);
        self.leadership.clock = self.log_clock;
        self.leadership.clock.observe(now, wall);
        let Some(game) = self.ageing_game() else { return };

        let access_ageing = if access_hours > 0 { game.access_ageing(access_hours, wall) } else { None };
        let room = if now < self.leadership.next_round { 0 } else { self.proposals.room().min(DUE_ACTIONS_PER_ROUND) };
        let time = self.leadership.clock.extrapolate(now);
        if room > 0 && game.next_due().is_some_and(|due| due <= time) {
            for request in game.due_actions(time).take(room).collect::<Vec<_>>() {
                self.proposals.queue(Item::Write(request.into()), Waiter::Nobody);
            }
            self.leadership.next_round = now.plus(DUE_ACTIONS_INTERVAL);
        }

        // Both go first, so that hours which have passed do not count for what is queued.
        if let Some(request) = access_ageing {
            self.proposals.queue_first(Item::Write(request.into()));
        }
        if hours > 0 {
            self.proposals.queue_first(Item::Tick(hours));
        }
    }

    /// Proposes a tick as if an hour had passed.
    pub fn skip_hour(&mut self) {
        if self.ageing_game().is_some() {
            self.proposals.queue_first(Item::Tick(1));
            self.leadership.skipped_hours += 1;
        }
    }

    /// When [`Replica::tick`] is due even if nothing arrives: land must lapse, a line expire and a ban end in an idle shard too.
    pub(super) fn next_tick(&self, now: Mono) -> Option<Mono> {
        let game = self.ageing_game().filter(|game| game.has_timers())?;
        let wait_for = |due: Millis| due.0.saturating_sub(self.leadership.clock.extrapolate(now).0).min(TICK / MS);
        let round = game.next_due().map(|due| now.plus(Micros::from_ms(wait_for(due))).max(self.leadership.next_round));
        let next = round.into_iter().chain(self.leadership.ticked.map(|ticked| ticked.plus(TICK))).min()?;

        // A step that may not propose leaves the work undone, and must not be repeated at once.
        Some(next.max(now.plus(DUE_ACTIONS_INTERVAL)))
    }

    /// Makes batches of the queue and proposes each as one slot, until the queue is empty or deferred, or the window is full.
    pub(super) fn propose(&mut self, wall: Millis, context: &StepContext<'_>) {
        let now = context.now;
        let readable = context.cluster.max(self.state().level());
        while let Some((mut items, waiters)) = self.proposals.next_batch(context, &self.paxos) {
            let newest = items.iter().map(Item::since).max().unwrap_or_default();
            assert!(newest <= readable, "an item of level {newest} while some program reads only level {readable}");
            let time = self.log_clock.timestamp(now, wall.max(self.machine.state().log_time()));
            self.meter_batch(now, &items);

            // Waiters are matched with items by position, so the causes, which have no waiter, come last.
            items.extend(self.cross_shard.causes_item(self.machine.state()));
            let batch = Batch { time, items };
            let bytes = batch.encode_for(self.state().level());
            let slot = self.paxos.propose(Value::Command(bytes.clone())).expect("leads, as it accepts proposals");
            self.effects.push(Effect::Proposed { items: waiters.len() });
            self.proposals.note_proposed(slot, (batch, bytes), waiters);
        }
    }
}

#[cfg(test)]
mod tests;
