//! The parts put together: commands become batches, batches become slots, chosen slots become answers.
//!
//! Every piece of state has one owner, which knows nothing of [`Replica`]; only this module and its submodules know all
//! parts.
//!
//! | module | what it holds |
//! |---|---|
//! | `leadership` | standing for election, leading, handing over |
//! | `dealing` | what players pay for and trade |
//! | `checkpoint` | how far the state is durable, and what the log may forget |

mod checkpoint;
mod dealing;
mod leadership;

use crate::batch::{Genesis, Item};
use crate::changing::{self, Changing, Lives};
use crate::delayed::Delayed;
use crate::effect::{Effect, Effects, Origin};
use crate::errands::Errands;
use crate::machine::{Chosen, Next, StateMachine};
use crate::pace::Pace;
use crate::paying::Paying;
use crate::proposals::{Proposals, Waiting};
use crate::reads::{self, Read, Reads};
use crate::refusals::{MOVED, OVERLOADED, not_leader};
use crate::requests::Verdict;
use crate::shares::Shares;
use crate::sight::Sight;
use crate::state::{Born, Effected, Frozen, RestoreError, State, Stored};
use crate::vantage::{Mono, Vantage};
use checkpoint::Checkpoint;
use leadership::Leadership;
use paxos::{Configuration, Liveness, Message, NodeId, QuorumSystem, Recovered, Slot, Token, Value};
use placement::directory::HOME;
use placement::{ShardId, ShardInfo};
use wire::peer::ShardChange;
use wire::{
    AnswerBody, Change, Checksum, DirectoryAnswer, Envelope, Level, News, Order, OrderError, Query, Receipt, Refusal,
    ReplicaReport, Ticket,
};
use world::land::{PageError, Payment};
use world::trade::Odd;
use world::{Acorns, Bargain, Bucket, ChunkId, Land, Millis, Outcome, PlayerName, Purchase};

/// One replica of one shard.
#[derive(Debug)]
pub struct Replica {
    paxos: paxos::Replica,
    machine: StateMachine,
    checkpoint: Checkpoint,
    leadership: Leadership,
    pace: Pace,
    proposals: Proposals,
    delayed: Delayed,
    changing: Changing,
    reads: Reads,
    paying: Paying,
    errands: Errands,
    shares: Shares,
    /// The shard that this leader has proposed to absorb.
    absorbing: Option<ShardId>,
    effects: Effects,
}

impl Replica {
    /// Starts a replica from its stores. `genesis` is what it proposes if it comes to lead a shard with an empty log,
    /// `quorum` the quorum system that the shard began with.
    pub fn new(
        info: &ShardInfo,
        me: NodeId,
        genesis: Genesis,
        quorum: QuorumSystem,
        recovered: Recovered,
        stored: Option<&Stored>,
    ) -> Result<Self, RestoreError> {
        let state = stored.map(State::restore).transpose()?.unwrap_or_default();
        let configuration = state.configuration().cloned().unwrap_or_else(|| Configuration::first(quorum));
        let recovered = Recovered { since: state.since(), ..recovered };
        let applied = recovered.applied;
        debug_assert_eq!(applied, stored.map_or(Slot::ZERO, |stored| stored.slot));
        Ok(Self {
            paxos: paxos::Replica::new(me, configuration, recovered),
            machine: StateMachine::new((info.shard, me), genesis, state, applied),
            checkpoint: Checkpoint::at(applied),
            leadership: Leadership::default(),
            pace: Pace::default(),
            proposals: Proposals::default(),
            delayed: Delayed::default(),
            changing: Changing::default(),
            reads: Reads::new(applied),
            paying: Paying::default(),
            errands: Errands::default(),
            shares: Shares::default(),
            absorbing: None,
            effects: Effects::default(),
        })
    }

    /// Handles a peer replica's message.
    pub fn handle_peer(&mut self, from: NodeId, configuration: u64, message: Message, liveness: &mut dyn Liveness) {
        self.paxos.handle_message(from, configuration, message, liveness);
    }

    /// Notes that everything up to `token` is durable.
    pub fn handle_persisted(&mut self, token: Token) {
        self.paxos.handle_persisted(token);
    }

    /// Takes values read from the log for a peer that lags.
    pub fn handle_log_read(&mut self, to: NodeId, after: Slot, through: Slot, values: Vec<Value>) {
        self.paxos.handle_log_read(to, after, through, values);
    }

    /// Takes a chunk's page from the disk; `None` if there is none.
    pub fn handle_chunk(&mut self, chunk: ChunkId, page: Option<&[u8]>) -> Result<(), PageError> {
        if page.is_none() && (self.wants_cut() || self.is_storing()) {
            // It may still be stored with the shard that it came from. Whoever needs it asks again.
            self.machine.forget_load(chunk);
            return Ok(());
        }
        self.machine.load_chunk(chunk, page)
    }

    /// Takes a client's command. It is queued for the next batch, answered, or refused.
    pub fn handle_command(&mut self, origin: Origin, envelope: Envelope) {
        self.take(origin, self.holds(&envelope), envelope.ticket(), Item::Client(envelope));
    }

    /// Takes what a client wants concerning trades, likewise.
    pub fn handle_bargain(&mut self, origin: Origin, ticket: Ticket, bargain: Box<Bargain>) {
        let is_here = self.machine.holds(Bucket::of_player(self.machine.seed(), &ticket.player));
        if bargain.is_too_much() {
            // Nobody has to decide that, and a few thousand such offers would not fit into the log.
            return self.effects.refuse(origin, Refusal::Invalid { reason: Odd::TooMuch.to_string() });
        }
        if bargain.has_too_many_acorns() {
            // The other player's program could not show the amount. This is no rule of `apply`, whose effect is released.
            let reason = format!("each side of a trade may give at most {} acorns", Acorns::MAX_TRADED);
            return self.effects.refuse(origin, Refusal::Invalid { reason });
        }
        self.take(origin, is_here, ticket, Item::Bargain(ticket, bargain));
    }

    /// Takes a client's purchase, likewise.
    pub fn handle_purchase(&mut self, origin: Origin, ticket: Ticket, purchase: Purchase) {
        let is_here = self.machine.holds(Bucket::of_player(self.machine.seed(), &ticket.player));
        self.take(origin, is_here, ticket, Item::Purchase(ticket, purchase));
    }

    fn take(&mut self, origin: Origin, is_here: bool, ticket: Ticket, item: Item) {
        if !self.paxos.is_leader() {
            return self.effects.refuse(origin, not_leader(&self.paxos));
        }
        if !is_here || self.state().frozen().is_some() {
            return self.effects.refuse(origin, MOVED);
        }
        let (needs, level) = (item.since(), self.state().level());
        if needs > level {
            let reason = format!("this takes feature level {needs}, the shard is at {level}: finish the upgrade first");
            return self.effects.refuse(origin, Refusal::Invalid { reason });
        }
        if let Verdict::Repeat(outcome) = self.state().judge(&ticket) {
            let places = self.state().places(&ticket);
            return self.answer(origin, outcome, &places);
        }
        let is_pressed = self.state().is_pressed_by(&ticket);
        if !self.proposals.has_room() || is_pressed && !self.shares.take(self.machine.state().log_time(), ticket.player)
        {
            return self.effects.refuse(origin, OVERLOADED);
        }
        self.queue_or_delay(item, Waiting::Client(origin));
    }

    /// The slot up to which this replica must have applied for a session that has seen it `after` this one, and something of the shards
    /// `past`. If it has yet to hear that one of them has ended, nobody knows how much it lacks.
    pub fn reach(&self, after: Slot, past: &[ShardId]) -> Slot {
        if past.iter().all(|shard| self.state().ended().has(*shard)) { after } else { Slot(u64::MAX) }
    }

    /// Handles a client's question, which came before the moment `now`. A session's answer must hold everything up to
    /// `after`.
    pub fn handle_read(&mut self, now: Mono, origin: Origin, query: Query, level: Level, after: Slot) {
        // What clients were told, or what other shards have confirmed, may be put off. A strong answer holds it all the same.
        let applied = self.applied();
        let is_strong = level == Level::Strong && query.is_about_a_player();
        let owed = is_strong.then(|| self.proposals.hurry(applied)).flatten();
        let last = self.machine.buckets().1;
        let read = Read { origin, query, level, after, owed, ticket: None, since: now, settled: None, last };
        if let Err(refusal) = self.reads.take(read, &self.paxos, &self.machine) {
            self.effects.refuse(origin, refusal);
        }
    }

    /// Handles a client's question about something of which other shards hold other parts. The client believes that this one
    /// ends with the bucket `last`.
    pub fn handle_gather(
        &mut self,
        now: Mono,
        origin: Origin,
        last: Bucket,
        query: Query,
        (level, after): (Level, Slot),
    ) {
        let was_merged = |last: Bucket| self.state().ended().began_at(Bucket(last.0 + 1));
        match self.machine.buckets().1 {
            here if here < last || here > last && was_merged(last) => self.effects.refuse(origin, MOVED),
            // This replica has yet to apply a split that the client knows of.
            here if here > last => self.effects.refuse(origin, Refusal::Behind { applied: self.applied() }),
            _ => self.handle_read(now, origin, query, level, after),
        }
    }

    /// Makes a change if it is possible now, for the client `origin` or as the steward has planned it. (The steward sees from the shard's
    /// members whether it was made.) `lives` gives the incarnation of a node that is to join, if it is heard, and of all members that the
    /// first configuration did not name. `votes` says whose vote can be had just now. A hand-over is tried until `until`. Returns whether the
    /// change is possible.
    pub fn handle_change(
        &mut self,
        origin: Option<Origin>,
        change: impl Into<ShardChange>,
        lives: &Lives,
        votes: &dyn Fn(NodeId) -> bool,
        until: Mono,
    ) -> bool {
        let made = self.change(origin, change.into(), lives, votes, until);
        let is_possible = made.is_ok();
        match (origin, made) {
            (Some(origin), Ok(true)) => self.effects.answer(origin, AnswerBody::Changed),
            (Some(origin), Err(refusal)) => self.effects.refuse(origin, refusal),
            // (The answer leaves when the stop is applied.)
            _ => {}
        }
        is_possible
    }

    /// Handles an order for the directory. `origin` is the client that gave it, if it is not the node's own.
    pub fn handle_order(&mut self, origin: Option<Origin>, order: Order) {
        if self.paxos.is_leader() && self.proposals.has_room() && self.state().level() >= order.since() {
            let waiting = origin.map_or(Waiting::Steward, Waiting::Client);
            return self.proposals.queue(Item::Order(Box::new(order)), waiting);
        }
        let Some(origin) = origin else { return };
        self.effects.refuse(origin, if self.paxos.is_leader() { OVERLOADED } else { not_leader(&self.paxos) });
    }

    /// Returns whether there is nothing to wait for.
    fn change(
        &mut self,
        origin: Option<Origin>,
        change: ShardChange,
        lives: &Lives,
        votes: &dyn Fn(NodeId) -> bool,
        until: Mono,
    ) -> Result<bool, Refusal> {
        if !self.paxos.is_leader() {
            return Err(not_leader(&self.paxos));
        }
        if let ShardChange::Members(Change::Lead(to)) = change {
            if to != self.me() {
                if self.paxos.quorum().contains(to) {
                    if !votes(to) {
                        return Err(changing::not_heard(to));
                    }
                    // Nothing is proposed while a successor catches up.
                    changing::caught_up(&self.paxos, to)?;
                }
                self.transfer(to, until).map_err(|error| changing::not_handed_over(&self.paxos, to, error))?;
            }
            return Ok(true);
        }
        let item = match change {
            ShardChange::Split(first) => {
                let members = changing::with_lives(self.paxos.configuration().clone(), lives);
                Some(Item::Split(first, Box::new(members)))
            }
            ShardChange::Freeze => Some(Item::Freeze),
            _ => None,
        };
        if let Some(item) = item {
            // (An order may come again: what it asks for is done, or about to be.)
            self.decree(item);
            return Ok(true);
        }
        if self.absorbing.is_some() {
            // Its voters must be those of the shard that it absorbs.
            return Err(Refusal::ChangeUnderWay);
        }
        let Some(next) = changing::next_configuration(&self.paxos, change, lives, votes)? else { return Ok(true) };
        self.changing.begin(&mut self.paxos, next, origin)?;
        Ok(false)
    }

    /// Proposes an item of the leader's own, if that is possible now.
    fn decree(&mut self, item: Item) -> bool {
        let may = self.paxos.is_leader() && self.proposals.has_room() && self.state().level() >= item.since();
        if may {
            self.proposals.queue(item, Waiting::Nobody);
        }
        may
    }

    /// `shard`, which begins where this one ends, has frozen at this slot, here and so by a majority. Its land becomes a part of
    /// this shard's.
    pub fn handle_frozen(&mut self, shard: ShardId, at: Slot) {
        if self.may_absorb(shard) && self.decree(Item::Absorb(shard, at)) {
            self.absorbing = Some(shard);
        }
    }

    /// Whether this leader has yet to propose that, and its members are not about to change. (What an earlier one has proposed must be
    /// applied first: it may have been the same.)
    pub fn may_absorb(&self, shard: ShardId) -> bool {
        self.leadership.leads()
            && self.paxos.read_index().is_some_and(|index| index <= self.applied())
            && self.paxos.accepts_proposals()
            && self.state().frozen().is_none()
            && self.proposals.has_room()
            && self.absorbing != Some(shard)
    }

    /// The frozen shard without which this one cannot go on.
    pub fn wanted(&self) -> Option<ShardId> {
        self.machine.wanted()
    }

    /// Whether another node's checkpoint is about to take the place of this replica's state.
    pub fn is_installing(&self) -> bool {
        self.checkpoint.is_installing()
    }

    /// Takes the shard that is [wanted](Replica::wanted).
    pub fn bring(&mut self, frozen: Frozen) {
        self.machine.bring(frozen);
    }

    /// Whether this shard has frozen, and everything that it was split into is stored.
    pub fn is_ready_to_end(&self) -> bool {
        self.state().frozen().is_some() && !self.wants_cut() && !self.is_storing()
    }

    /// Ends this replica, which has frozen.
    pub fn into_frozen(self) -> Frozen {
        self.machine.into_frozen()
    }

    /// Handles a payment from shard `shard`, brought by `node`. Only a leader takes it; the paying shard will send it again.
    pub fn handle_payment(&mut self, node: NodeId, shard: ShardId, payment: Payment) {
        if !self.machine.holds(Bucket::of_player(self.machine.seed(), &payment.player)) {
            // The payer does not know yet that the player's bucket went to another shard.
            return;
        }
        if self.state().land().is_some_and(|land| land.has_received(&payment)) {
            self.effects.push(Effect::Paid { node, shard, payment });
        } else if self.paxos.is_leader() && self.proposals.has_room() && self.paying.receive(&payment) {
            self.proposals.put_off(Item::Receive(payment), Waiting::Payer { node, shard, payment });
        }
    }

    /// Notes that a payment of this shard has arrived.
    pub fn handle_paid(&mut self, bucket: Bucket, player: PlayerName, seq: u64) {
        if self.paxos.is_leader() && self.proposals.has_room() && self.paying.settle(bucket, player, seq) {
            self.proposals.put_off(Item::Settle { bucket, player, seq }, Waiting::Nobody);
        }
    }

    /// Ends the replica's turn: makes a batch of what has arrived (unless the disk is behind: `may_propose`), applies
    /// what is chosen, answers. `wall` is the wall clock; `room` is how many fields reads may still show in this turn.
    pub fn step(&mut self, wall: Millis, may_propose: bool, vantage: &Vantage<'_>, room: &mut usize) {
        self.notice_leadership();
        self.hand_over(vantage.now);
        let may_propose = may_propose && !self.is_handing_over();
        self.resume(vantage.now);
        if may_propose {
            if self.state().frozen().is_none() {
                self.raise(vantage.cluster);
                self.adopt(vantage.rules);
            }
            self.propose(vantage.now, wall, vantage.cluster);
        }
        self.reads.owe(self.proposals.proposed());
        self.pump();
        self.apply();
        self.resume(vantage.now);
        // What was applied just now has made room for more.
        if may_propose && self.has_queued() {
            self.propose(vantage.now, wall, vantage.cluster);
        }
        self.pace.saw(vantage.now, self.state().log_time());
        self.reads.wake(vantage.now, &self.paxos, &self.machine, &mut self.effects);
        self.serve_reads(vantage, room);
        // Only reads without a lease have to ask; a voter that is alone answers itself.
        if self.paxos.ask_confirmation() {
            self.pump();
            self.serve_reads(vantage, room);
        }
        if self.leadership.leads()
            && let Some(land) = self.machine.state().land()
        {
            self.paying.pay(land, &mut self.effects);
            let now = wall.max(self.machine.state().log_time());
            self.errands.send(land, now, &mut self.effects);
        }
        self.pump();
    }

    /// The next effect to carry out, if any.
    pub fn poll_effect(&mut self) -> Option<Effect> {
        self.effects.pop()
    }

    /// Whether [`Replica::handle_retry`] has anything to repeat.
    pub fn wants_retry(&self, alive: &dyn Fn(NodeId) -> bool) -> bool {
        self.paxos.wants_retry(alive) || self.owes() || self.wanted().is_some()
    }

    /// Repeats what may have been lost.
    pub fn handle_retry(&mut self, alive: &dyn Fn(NodeId) -> bool) {
        self.paxos.handle_retry(alive);
        self.paying.retry();
        self.errands.retry();
        self.give_up_deals();
    }

    /// Whether any payment or errand of this leader waits for an answer.
    fn owes(&self) -> bool {
        let owes = |land: &Land| land.payments().next().is_some() || land.errands_after(None).next().is_some();
        self.leadership.leads() && self.state().land().is_some_and(owes)
    }

    /// Whether commands wait for a batch.
    pub fn has_queued(&self) -> bool {
        self.proposals.queued() > 0
    }

    /// Whether some voter has not been told how far the log is chosen.
    pub fn wants_flush(&self, alive: &dyn Fn(NodeId) -> bool) -> bool {
        self.paxos.wants_flush(alive)
    }

    /// Tells those voters how far the log is chosen.
    pub fn flush_watermark(&mut self, alive: &dyn Fn(NodeId) -> bool) {
        self.paxos.flush_watermark(alive);
    }

    /// How many commands wait for a batch.
    pub fn queued(&self) -> usize {
        self.proposals.queued()
    }

    /// How many client requests wait to be proposed or read. (Watchers do not count: they wait for other clients.)
    pub fn waiting(&self) -> usize {
        self.queued() + self.delayed.len() + self.waiting_reads()
    }

    /// How many batches this replica has proposed, and how many commands in them.
    pub fn batches(&self) -> (u64, u64) {
        self.proposals.batched()
    }

    /// How many watchers wait for a change.
    pub fn watchers(&self) -> usize {
        self.reads.watchers()
    }

    /// When [`Replica::step`] is next wanted although nothing has arrived: for a watcher, or for what was put off or waits for a trade.
    pub fn next_step(&self, now: Mono) -> Option<Mono> {
        let due = [self.reads.next_watch(), self.proposals.next_due(now), self.delayed.next_due()];
        due.into_iter().flatten().min()
    }

    /// How many reads wait for a confirmation, for apply or for a chunk.
    pub fn waiting_reads(&self) -> usize {
        self.reads.waiting()
    }

    /// Whether there is a read that only time or news from another node can answer.
    pub fn awaits_proof(&self) -> bool {
        self.reads.awaits_proof()
    }

    /// Whether the last step left reads waiting only because of the turn's limit on fields.
    pub fn is_cut_short(&self) -> bool {
        self.reads.is_cut_short()
    }

    /// The receipt that an eventual read would get at this moment.
    pub fn freshness(&self, vantage: &Vantage<'_>) -> Receipt {
        let (age, _) = reads::proven_age(&self.paxos, self.applied(), vantage);
        self.machine.receipt(Level::Eventual, age.map(|micros| micros.div_ceil(1_000)))
    }

    /// What has been applied after `told` and is in sight; `None` if nothing is.
    pub fn news(&self, sight: &Sight, told: Slot) -> Option<News> {
        if self.applied() <= told {
            return None;
        }
        sight.news(&self.machine, self.reads.changes(told))
    }

    /// The node that this replica is on.
    pub fn me(&self) -> NodeId {
        self.paxos.me()
    }

    /// Checksums of the state after some of the last slots, ascending: the same slots at every replica, and the last
    /// one applied.
    pub fn checksums(&self) -> Vec<Checksum> {
        self.machine.checksums()
    }

    /// Its Paxos replica.
    pub fn paxos(&self) -> &paxos::Replica {
        &self.paxos
    }

    /// All slots up to here are applied.
    pub fn applied(&self) -> Slot {
        self.machine.applied()
    }

    /// The replicated state.
    pub fn state(&self) -> &State {
        self.machine.state()
    }

    /// The shard's first and last bucket.
    pub fn buckets(&self) -> (Bucket, Bucket) {
        self.machine.buckets()
    }

    /// Whether this replica serves claims: it leads, and its state is complete.
    pub fn is_serving(&self) -> bool {
        self.leadership.leads() && self.state().land().is_some()
    }

    /// This replica's report about itself.
    pub fn report(&self) -> ReplicaReport {
        let (first, last) = self.machine.buckets();
        ReplicaReport {
            shard: self.machine.shard(),
            buckets: (first.0, last.0),
            leader: self.paxos.leader().map(|ballot| ballot.node),
            ballot: self.paxos.promised(),
            voters: self.paxos.quorum().voters().to_vec(),
            standbys: self.paxos.configuration().standbys.iter().copied().collect(),
            unheeded: Vec::new(),
            configuration: self.paxos.configuration().number,
            chosen: self.paxos.chosen(),
            applied: self.applied(),
            checkpointed: self.checkpointed(),
            fields: self.state().land().map_or(0, Land::owned_fields),
        }
    }

    /// Whether this shard holds what the command is about.
    fn holds(&self, envelope: &Envelope) -> bool {
        let seed = self.machine.seed();
        self.machine.holds(match envelope.command.chunk() {
            Some(chunk) => Bucket::of_chunk(seed, chunk),
            None => Bucket::of_player(seed, &envelope.player),
        })
    }

    /// Collects the effects that Paxos asks for.
    fn pump(&mut self) {
        while let Some(effect) = self.paxos.poll_effect() {
            let effect = match effect {
                paxos::Effect::Persist { record, token } => Effect::Persist { record, token },
                paxos::Effect::Send { to, configuration, message, after } => {
                    Effect::Send { to, configuration, message, after }
                }
                paxos::Effect::WantSnapshot { from } => Effect::WantSnapshot { from },
                paxos::Effect::ReadLog { to, after, through } => Effect::ReadLog { to, after, through },
                paxos::Effect::ReadsConfirmed { round } => {
                    self.reads.confirm(round);
                    continue;
                }
            };
            self.effects.push(effect);
        }
    }

    /// Applies what is chosen, until a chunk is missing, and tells those who wait for it.
    fn apply(&mut self) {
        while !self.checkpoint.is_installing()
            && let Some(next) = self.machine.next(&mut self.paxos, &mut self.effects)
        {
            let Chosen { slot, batch, bytes } = match next {
                Next::Batch(chosen) => chosen,
                Next::Stop(slot) => {
                    if let Some(origin) = self.changing.finish(slot) {
                        self.effects.answer(origin, AnswerBody::Changed);
                    }
                    continue;
                }
            };
            if self.leadership.leads() {
                self.paying.note(self.machine.seed(), batch.items.iter());
                self.errands.note(batch.items.iter());
            }
            let last = self.machine.buckets().1;
            let orders = if self.leadership.leads() && self.machine.holds(HOME) { batch.orders() } else { Vec::new() };
            let effected = self.machine.apply(slot, batch, &bytes);
            for (at, order) in orders {
                if let Effected::Ordered(Ok(job)) = effected[at] {
                    self.effects.push(Effect::Applied { order, job });
                }
            }
            if self.leadership.leads() {
                for effected in &effected {
                    self.follow_up(effected);
                }
            }
            self.reads.note(slot, &effected);
            match self.proposals.settle(slot) {
                Some((ours, waiting)) if ours == bytes => self.tell(waiting, effected),
                // Another leader's batch was chosen in this slot.
                Some((_, waiting)) => Waiting::refuse_all(waiting, &Refusal::Deposed, &mut self.effects),
                None => {}
            }
            if self.machine.buckets().1 != last || self.state().frozen() == Some(slot) {
                self.begin_anew(slot);
            }
        }
    }

    /// The shard was split or merged at `slot`, or froze: what waits or is on its way may belong elsewhere by now.
    fn begin_anew(&mut self, slot: Slot) {
        self.absorbing = None;
        self.reads.restart(slot);
        Waiting::refuse_all(self.delayed.drop_all(), &MOVED, &mut self.effects);
        if self.state().frozen().is_some() {
            // Nothing more takes effect here.
            let waiting = self.proposals.drop_queue().chain(self.proposals.give_up().flatten());
            Waiting::refuse_all(waiting, &MOVED, &mut self.effects);
        }
        self.restart_dealings(self.leadership.leads());
    }

    /// Begins anew with what is under way between shards, as their leader or not.
    fn restart_dealings(&mut self, leads: bool) {
        self.paying.start_over(leads);
        for origin in self.errands.start_over(leads) {
            // Whoever asks again, here or there, hears the outcome.
            self.effects.refuse(origin, Refusal::Deposed);
        }
    }

    /// Takes the shards that were split off from this one since the last call.
    pub fn take_born(&mut self) -> Vec<Born> {
        self.machine.take_born()
    }

    fn tell(&mut self, waiting: Vec<Waiting>, effected: Vec<Effected>) {
        for (waiting, effected) in waiting.into_iter().zip(effected) {
            match (waiting, effected) {
                (Waiting::Client(origin), Effected::Outcome(outcome, _)) => {
                    if let Outcome::UnderWay(id) = outcome {
                        self.begins(id);
                    }
                    self.answer(origin, outcome, &[]);
                }
                (Waiting::Client(origin), Effected::Repeated(outcome, places)) => self.answer(origin, outcome, &places),
                (Waiting::Client(origin), Effected::Refused(refusal)) => self.effects.refuse(origin, refusal),
                (Waiting::Client(origin), Effected::Ordered(result)) => match result {
                    Ok(job) => self.effects.answer(origin, AnswerBody::Directory(Box::new(DirectoryAnswer::Done(job)))),
                    Err(OrderError::Conflict) => self.effects.refuse(origin, OVERLOADED),
                    Err(error) => {
                        self.effects.refuse(origin, Refusal::CannotChange { reason: error.to_string() });
                    }
                },
                (Waiting::Payer { node, shard, payment }, Effected::Internal) => {
                    self.effects.push(Effect::Paid { node, shard, payment });
                }
                (Waiting::Home(node, shard), Effected::Ran(Some(run))) => {
                    let receipt = self.machine.strong_receipt();
                    self.effects.push(Effect::Report { home: (node, shard), report: Box::new(run.report), receipt });
                }
                (Waiting::Steward, _) => self.effects.push(Effect::Ordered),
                (Waiting::Client(_) | Waiting::Payer { .. } | Waiting::Home(..) | Waiting::Nobody, _) => {}
            }
        }
    }

    fn serve_reads(&mut self, vantage: &Vantage<'_>, room: &mut usize) {
        self.reads.serve(&mut self.paxos, &mut self.machine, vantage, room, &mut self.effects);
    }
}

#[cfg(test)]
mod tests;
