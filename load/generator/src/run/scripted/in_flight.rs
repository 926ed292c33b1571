//! The actions in flight: each begins when it is due, and its answer is checked against what is known by then.

use crate::Failure;
use crate::gateway_players::GatewayGroup;
use crate::population::arrivals::{Arrivals, Turn};
use crate::population::{Action, Population, Request, Target, Verdict, Violation};
use crate::profile::{ActionKind, Profile};
use crate::run::recorder::Recorder;
use crate::run::results::{GroupResults, Results};
use crate::verify::{Histories, Invocation, Receipts};
use checker::FieldOp;
use client::{Applied, Completion, Error, Job, Read, ReadOptions, Submitter, Success};
use std::time::Duration;
use wire::{Level, Receipt, Sla};
use world::{FieldId, FieldView};

/// An action in flight.
#[derive(Clone, Debug)]
struct Pending {
    turn: Turn,
    action: Action,
    connection: usize,
    sent: Duration,
    invocation: Option<Invocation>,
    /// Whether this is a watch that has received its first view and now waits for a change; the wait is not measured.
    waits: bool,
}

/// All actions in flight, and everything that their answers are checked against.
#[derive(Debug)]
pub struct InFlight {
    population: Population,
    /// One for each group of players.
    arrivals: Vec<Arrivals>,
    /// The group that acted last.
    last: usize,
    receipts: Receipts,
    histories: Histories,
    recorder: Recorder,
    /// One for each connection.
    submitters: Vec<Submitter>,
    /// For each group, its players' connections if they come through a gateway.
    gateway_groups: Vec<Option<GatewayGroup>>,
    /// The jobs to submit next, for each connection.
    batches: Vec<Vec<(Job, u64)>>,
    /// The reads to submit next under an SLA, each with its connection and its tag.
    sla_reads: Vec<(usize, Read, Sla, u64)>,
    /// The actions in flight, indexed by tag.
    under_way: Vec<Option<Pending>>,
    free: Vec<u64>,
    /// When an answer last made room where there had been none.
    room_since: Duration,
    /// The measured time begins and ends here.
    from: Duration,
    to: Duration,
    /// How long players wait for an answer.
    timeout: Duration,
}

impl InFlight {
    /// Creates an empty set, which measures the actions that are due between the profile's warm-up and its end.
    pub fn new(
        profile: &Profile,
        population: Population,
        arrivals: Vec<Arrivals>,
        submitters: Vec<Submitter>,
        gateway_groups: Vec<Option<GatewayGroup>>,
    ) -> Self {
        let room = super::room(profile).min(population.count() as usize);
        let names = profile.groups.iter().filter(|group| !group.name.is_empty()).map(|group| &group.name);
        let sizes = population.groups().iter().map(|group| group.players.end - group.players.start);
        let groups = names.zip(sizes).map(|(name, size)| GroupResults::new(name, size)).collect();

        Self {
            histories: Histories::new(population.contested()),
            population,
            gateway_groups,
            arrivals,
            last: 0,
            // One more for the players who come through gateways.
            receipts: Receipts::new(submitters.len() + 1),
            recorder: Recorder::new(groups),
            batches: submitters.iter().map(|_| Vec::new()).collect(),
            sla_reads: Vec::new(),
            submitters,
            under_way: std::iter::repeat_with(|| None).take(room).collect(),
            free: (0..room as u64).rev().collect(),
            room_since: Duration::ZERO,
            from: profile.run.warm_up.0,
            to: profile.run.warm_up.0 + profile.run.duration.0,
            timeout: profile.run.timeout.0,
        }
    }

    /// Ends the measured time now, if it has not ended yet.
    pub fn ends(&mut self, now: Duration) {
        self.to = self.to.min(now);
    }

    /// The number of actions in flight.
    pub fn in_flight(&self) -> usize {
        self.under_way.len() - self.free.len()
    }

    /// Whether a player has been due for longer than `late` although there is room.
    pub fn is_behind(&self, now: Duration, late: Duration) -> bool {
        !self.free.is_empty()
            && self.room_since + late < now
            && self.arrivals.iter().any(|group| group.is_behind(now, late))
    }

    /// When the next action is due; `None` if an answer has to come first.
    pub fn wake(&self) -> Option<Duration> {
        let action = if self.free.is_empty() { None } else { self.arrivals.iter().filter_map(Arrivals::wake).min() };
        action.into_iter().chain(self.gateway_groups.iter().flatten().filter_map(GatewayGroup::wake)).min()
    }

    /// The number of players that are engaged in each action.
    pub fn by_kind(&self) -> [usize; ActionKind::ALL.len()] {
        let mut counts = [0; ActionKind::ALL.len()];
        for pending in self.under_way.iter().flatten() {
            counts[pending.action.kind.index()] += 1;
        }
        counts
    }

    /// The players.
    pub fn population(&self) -> &Population {
        &self.population
    }

    /// The results so far.
    pub fn results(&self) -> &Results {
        self.recorder.results()
    }

    /// The players, and the results.
    pub async fn finish(mut self) -> (Population, Results) {
        let mut results = self.recorder.finish();
        for group in self.gateway_groups.iter_mut().flatten() {
            results.storms.extend(group.storms().await);
        }
        (self.population, results)
    }

    /// Ends a second.
    pub fn tick(&mut self, now: Duration) {
        self.receipts.prune(now);
        self.recorder.tick(self.in_flight());
    }

    /// Begins the actions that are due, as long as there is room. Once the measured time has ended, these are the ones that were due in it
    /// and had to wait: leaving them out would hide the worst latencies.
    pub async fn begin_due(&mut self, now: Duration) -> Result<(), Failure> {
        for group in self.gateway_groups.iter_mut().flatten() {
            group.storm(now);
        }
        while !self.free.is_empty() {
            let Some(turn) = self.next_turn(now) else { break };
            let action = self.population.act(turn.player, millis(now));
            let connection = match &self.gateway_groups[self.population.group(turn.player)] {
                // What these players have seen says nothing about the sessions of the SDK.
                Some(_) => self.submitters.len(),
                None => turn.player as usize % self.submitters.len(),
            };
            let invocation = self.note(turn.player, &action, now);
            if self.measures(turn) {
                self.population.measured(turn.player);
                self.attribute_delay(turn, now);
            }
            self.begin(
                Pending { turn, action: action.clone(), connection, sent: now, invocation, waits: false },
                job(self, turn, &action),
            );
        }
        self.submit().await
    }

    /// Leaves out the actions that are due, because the run was interrupted. How long players have waited for them counts all the same.
    pub fn leave_due(&mut self, now: Duration) {
        while let Some(turn) = self.next_turn(now) {
            if self.measures(turn) {
                self.attribute_delay(turn, now);
            }
        }
    }

    /// The next turn of any group. They take turns, so that a busy group leaves room for the others.
    fn next_turn(&mut self, now: Duration) -> Option<Turn> {
        let groups = self.arrivals.len();
        let turn = (1..=groups).find_map(|step| {
            let group = (self.last + step) % groups;
            let arrivals = &mut self.arrivals[group];
            let turn = if now < self.to { arrivals.next(now) } else { arrivals.overdue(self.to) }?;
            self.last = group;
            Some(turn)
        })?;
        if self.measures(turn) {
            self.recorder.due();
        }
        Some(turn)
    }

    /// Splits a turn's delay into the generator's part and the cluster's.
    fn attribute_delay(&mut self, turn: Turn, now: Duration) {
        let ready = turn.ready.max(self.room_since);
        self.recorder.began(now.saturating_sub(ready), ready.saturating_sub(turn.at));
    }

    /// The player's action has ended: its next turn may come.
    fn ended(&mut self, Pending { turn, waits, .. }: &Pending, now: Duration) {
        let (arrivals, steps) =
            (&mut self.arrivals[self.population.group(turn.player)], self.population.steps(turn.player));
        if *waits { arrivals.waited(*turn, steps, now) } else { arrivals.ended(*turn, steps, now) }
    }

    fn begin(&mut self, pending: Pending, job: Job) {
        let tag = self.free.pop().expect("the caller has checked that there is room");
        let player = pending.turn.player;
        if let Some(group) = &self.gateway_groups[self.population.group(player)] {
            group.begin(player, self.population.name(player), job, tag);
        } else if let Job::Ask(read, _) = job
            && let Some(sla) = self.population.sla_of(read)
        {
            self.sla_reads.push((pending.connection, read, sla.clone(), tag));
        } else {
            self.batches[pending.connection].push((job, tag));
        }
        self.under_way[usize::try_from(tag).expect("an index")] = Some(pending);
    }

    async fn submit(&mut self) -> Result<(), Failure> {
        for (submitter, batch) in self.submitters.iter().zip(&mut self.batches) {
            if !batch.is_empty() {
                submitter.submit_all(batch.drain(..)).await?;
            }
        }
        for (connection, read, sla, tag) in self.sla_reads.drain(..) {
            self.submitters[connection].submit_with_sla(read, sla, tag).await?;
        }
        Ok(())
    }

    /// Records an operation on a contested field whose history is kept.
    fn note(&mut self, player: u32, action: &Action, now: Duration) -> Option<Invocation> {
        let (Target::Contested { place }, Request::Command(command)) = (action.target, action.request.clone()) else {
            return None;
        };
        let (_, op) = FieldOp::of(self.population.name(player), &command)?;
        self.histories.asked(usize::from(place), player, op, now)
    }

    fn measures(&self, turn: Turn) -> bool {
        (self.from..self.to).contains(&turn.at)
    }

    /// Handles the answers to some of the actions.
    pub async fn on_completions(&mut self, batch: Vec<Completion>, now: Duration) -> Result<(), Failure> {
        for Completion { tag, result } in batch {
            let Some(pending) = usize::try_from(tag).ok().and_then(|tag| self.under_way.get_mut(tag)?.take()) else {
                self.wrong(Violation(format!("an answer to what was not asked, or has been answered: {result:?}")));
                continue;
            };
            if self.free.is_empty() {
                self.room_since = now;
            }
            self.free.push(tag);
            match result {
                Ok(success) => self.answered(pending, &success, now),
                Err(failure) => self.unanswered(&pending, &failure, now),
            }
        }
        self.submit().await
    }

    fn answered(&mut self, pending: Pending, success: &Success, now: Duration) {
        let Pending { turn, action, invocation, .. } = &pending;
        let measured = self.measures(*turn) && !pending.waits;
        if let Err(wrong) = self.check_receipts(&pending, success, now, measured) {
            self.wrong(wrong);
        }
        if let (Some(invocation), Success::Command { outcome, .. }) = (*invocation, success)
            && let Err(description) = self.histories.answered(invocation, outcome, now)
        {
            self.wrong(Violation(description));
        }
        if pending.waits {
            // The change itself has been delivered. Its receipt and the next visit show whether it is true.
            self.ended(&pending, now);
            return;
        }
        match self.population.on_answer(turn.player, action, success, millis(now)) {
            Ok(Verdict::Rejected) if measured => self.recorder.rejected(action.kind),
            Ok(Verdict::Done | Verdict::Rejected) => {}
            Err(wrong) => self.wrong(wrong),
        }
        let group = self.population.group(turn.player);
        self.recorder.answered(group, action.kind, now.saturating_sub(turn.at), measured);
        if (self.from..self.to).contains(&now) {
            self.recorder.counts(group, action.kind.is_write());
        }
        if let Some((read, level)) = rest_of_watch(action, success).filter(|_| now < self.to) {
            let job = Job::Ask(read, ReadOptions::at(level));
            self.begin(Pending { sent: now, invocation: None, waits: true, ..pending }, job);
        } else {
            self.ended(&pending, now);
        }
    }

    /// Checks that every receipt meets the level that was asked for, and is true.
    fn check_receipts(
        &mut self,
        pending: &Pending,
        success: &Success,
        now: Duration,
        measured: bool,
    ) -> Result<(), Violation> {
        let connection = pending.connection;
        let one: &[Receipt] = match success {
            Success::Command { receipt, .. } => {
                self.receipts.command(connection, receipt, now);
                return Ok(());
            }
            Success::Settled { receipts, .. } => {
                for receipt in receipts {
                    self.receipts.command(connection, receipt, now);
                }
                return Ok(());
            }
            Success::Field { receipt, .. } | Success::Wallet { receipt, .. } | Success::Trades { receipt, .. } => {
                std::slice::from_ref(receipt)
            }
            Success::View { receipts, .. }
            | Success::Player { receipts, .. }
            | Success::Estate { receipts, .. }
            | Success::Census { receipts, .. } => receipts,
            _ => &[],
        };
        let Request::Read(read, asked) = pending.action.request else { return Ok(()) };
        for receipt in one {
            // An SLA leaves the level to the client, so the receipt is held to its own.
            let level = if self.population.sla_of(read).is_some() { receipt.level } else { asked };
            let age = self.receipts.read(connection, level, receipt, pending.sent, now)?;
            // The answer to a watch waits for a change, so it is old on purpose.
            if level != Level::Strong && !pending.waits {
                self.recorder.age(age, measured);
            }
        }
        Ok(())
    }

    fn unanswered(&mut self, pending: &Pending, failure: &Error, now: Duration) {
        let (reason, maybe_applied) = match failure {
            Error::Unavailable { reason, applied, .. } => (reason.word(), *applied == Applied::Unknown),
            Error::NotAllowed { .. } => ("not_allowed", false),
            _ => ("invalid", false),
        };
        let Pending { turn, action, invocation, waits, .. } = pending;
        if let (Error::Invalid { reason }, Some(_)) =
            (failure, &self.gateway_groups[self.population.group(turn.player)])
        {
            // The generator asks for nothing that a gateway does not know.
            self.wrong(Violation(format!(
                "{} did {action:?}, and a gateway said: {reason}",
                self.population.name(turn.player)
            )));
        }
        if !waits {
            self.give_up(*turn, Some(action.kind), reason, now);
            self.population.unanswered(turn.player, action, maybe_applied);
        }
        if let (Some(invocation), false) = (*invocation, maybe_applied) {
            self.histories.withdrawn(invocation);
        }
        self.ended(pending, now);
    }

    /// Records an action without an answer. Its latency is at least the timeout, so that a fast failure does not look like a fast answer.
    fn give_up(&mut self, turn: Turn, kind: Option<ActionKind>, reason: &'static str, now: Duration) {
        let waited = now.saturating_sub(turn.at).max(self.timeout);
        self.recorder.error(self.population.group(turn.player), kind, reason, waited, self.measures(turn));
    }

    /// Records an incorrect answer.
    pub fn wrong(&mut self, wrong: Violation) {
        self.recorder.wrong(wrong.0);
    }

    /// Records all actions in flight as unanswered, and with them every turn that was due and never began.
    pub fn write_off(&mut self, now: Duration) {
        while let Some(turn) = self.next_turn(now) {
            // Only missing answers can have left no room for it until now.
            self.never_began(turn.delayed_until(now), now);
            self.later_never_began(turn, self.population.steps(turn.player).wrapping_add(1), now);
        }
        let under_way: Vec<Pending> = self.under_way.iter_mut().filter_map(Option::take).collect();
        for pending in under_way {
            if !pending.waits {
                self.give_up(pending.turn, Some(pending.action.kind), "unanswered", now);
                self.later_never_began(pending.turn, self.population.steps(pending.turn.player), now);
            }
            self.population.unanswered(pending.turn.player, &pending.action, true);
        }
    }

    /// Writes off the turns that were due after this one, which was the player's `steps`th.
    fn later_never_began(&mut self, turn: Turn, steps: u32, now: Duration) {
        let arrivals = &mut self.arrivals[self.population.group(turn.player)];
        for turn in arrivals.missed_turns(turn, steps, self.to, now) {
            if self.measures(turn) {
                self.recorder.due();
            }
            self.never_began(turn, now);
        }
    }

    fn never_began(&mut self, turn: Turn, now: Duration) {
        if self.measures(turn) {
            self.attribute_delay(turn, now);
            self.give_up(turn, None, "not_begun", now);
        }
    }

    /// Records a contested field as a strong read showed it at the end.
    pub fn seen(&mut self, field: &FieldView, sent: Duration, now: Duration) {
        if let Err(description) = self.histories.seen(field.field, field.owner, field.version, sent, now) {
            self.wrong(Violation(description));
        }
    }

    /// Checks whether the operations on each contested field have a consistent order, and returns their number; a field without one counts
    /// as a wrong answer.
    pub fn check_order(&mut self) -> usize {
        let (operations, wrong) = self.histories.check();
        if let Some(description) = wrong {
            self.wrong(Violation(description));
        }
        operations
    }

    /// The contested fields whose histories are kept.
    pub fn remembered(&self) -> &[FieldId] {
        self.histories.fields()
    }
}

fn job(actions: &InFlight, turn: Turn, action: &Action) -> Job {
    match action.request.clone() {
        Request::Command(command) => Job::Do(actions.population.name(turn.player), command),
        Request::Read(read, level) => Job::Ask(read, ReadOptions::at(level)),
    }
}

/// The read with which a watch continues after its first view.
fn rest_of_watch(action: &Action, success: &Success) -> Option<(Read, Level)> {
    let (ActionKind::Watch, Request::Read(Read::Watch(rect), level)) = (action.kind, action.request.clone()) else {
        return None;
    };
    let Success::View { receipts, .. } = success else { return None };
    let [receipt] = receipts[..] else { return None };
    Some((Read::Changes { shard: receipt.shard, rect, seen: receipt.slot, wait: true }, level))
}

fn millis(time: Duration) -> u32 {
    u32::try_from(time.as_millis()).unwrap_or(u32::MAX)
}
