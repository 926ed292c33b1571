//! The receiving end of [errands](crate::errand): runs each one exactly once, and keeps its report for retransmissions.

use super::{Land, farm::Context, ledger::plus, trades::Intent};
use crate::errand::{Chore, Versions};
use crate::{
    Acorns, Bucket, Command, Deed, Errand, ErrandId, Millis, Outcome, PlayerName, Rejection, Report, Run, Shift,
};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The errands that ran in one bucket for one player: the page of [`PageKey::Ran`](super::PageKey::Ran).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct ErrandHistory {
    /// Errands below this number have ended, and are never run again.
    floor: u64,
    /// The reports of later errands, sorted by number. There is nearly always just one, kept until the player's next errand here, and a map
    /// would take ten times the memory.
    reports: Vec<(u64, Outcome, Acorns)>,
    /// The unresolved intents, by the number of the errand that prepared each.
    intents: BTreeMap<u64, Intent>,
    /// The versions in the reports of appraisals, by number. Empty, and so omitted, below feature level 3.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    versions: BTreeMap<u64, Versions>,
}

impl ErrandHistory {
    /// The typical heap size of a history, in bytes.
    pub const USUAL_BYTES: usize = size_of::<(u64, Outcome, Acorns)>();

    pub fn intents(&self) -> impl Iterator<Item = &Intent> {
        self.intents.values()
    }

    /// The intents, each with the number of the errand that prepared it.
    pub fn numbered_intents(&self) -> impl Iterator<Item = (u64, &Intent)> {
        self.intents.iter().map(|(number, intent)| (*number, intent))
    }

    pub fn has_intent(&self, prepare: u64) -> bool {
        self.intents.contains_key(&prepare)
    }

    pub fn take_intent(&mut self, prepare: u64) -> Option<Intent> {
        self.intents.remove(&prepare)
    }

    /// Whether the sender has seen the end of this errand, and so the errand can never run again.
    pub fn has_ended(&self, number: u64) -> bool {
        number < self.floor
    }

    /// The sender has concluded all errands below this number.
    pub fn floor(&self) -> u64 {
        self.floor
    }

    /// Whether the latest errand was rejected.
    pub fn has_just_refused(&self) -> bool {
        self.reports.last().is_some_and(|(_, outcome, _)| matches!(outcome, Outcome::Rejected(_)))
    }

    /// Whether an errand after the one with this number has committed a change.
    pub fn has_change_after(&self, known: u64) -> bool {
        self.reports.iter().any(|(number, outcome, _)| *number > known && matches!(outcome, Outcome::Changed(_)))
    }

    /// The highest errand number that the sender is known to have used.
    pub fn highest_number(&self) -> u64 {
        self.reports.last().map_or(0, |(number, ..)| *number).max(self.floor.saturating_sub(1))
    }

    pub fn report(&self, id: ErrandId) -> Option<Report> {
        let at = self.reports.binary_search_by_key(&id.number, |(number, ..)| *number).ok()?;
        let (_, outcome, spent) = self.reports[at].clone();
        Some(Report { id, outcome, spent, versions: self.versions.get(&id.number).cloned().unwrap_or_default() })
    }

    /// Records a new report, and drops those below the sender's low-water mark `floor`.
    fn record(&mut self, Report { id, outcome, spent, versions }: &Report, floor: u64) {
        self.floor = self.floor.max(floor);
        self.reports.retain(|(number, ..)| *number >= floor);
        self.versions.retain(|number, _| *number >= floor);
        if !versions.is_empty() {
            self.versions.insert(id.number, versions.clone());
        }
        let at = self.reports.partition_point(|(number, ..)| *number < id.number);
        self.reports.reserve_exact(1);
        self.reports.insert(at, (id.number, outcome.clone(), *spent));
        self.reports.shrink_to(2 * self.reports.len());
    }
}

/// The result of an errand that has spent nothing and changed no field.
fn unchanged(id: ErrandId, result: Result<(), Rejection>) -> Run {
    let outcome = result.map_or_else(Outcome::Rejected, |()| Outcome::Agreed);
    Run { report: Report::new(id, outcome, Acorns::ZERO), changes: Vec::new(), owes: None, begun: None }
}

/// The result of an errand that delivers an offer, which may have displaced another.
fn delivered(id: ErrandId, result: Result<Option<ErrandId>, Rejection>) -> Run {
    Run { begun: result.ok().flatten(), ..unchanged(id, result.map(drop)) }
}

impl Land {
    /// Runs an errand, or repeats its report if it ran before; `None` if its number is below the sender's low-water mark. The errand's
    /// chunk must be [`Readiness::Ready`](super::Readiness::Ready).
    pub fn run(&mut self, now: Millis, errand: &Errand) -> Option<Run> {
        let Errand { id, floor, ref chore, .. } = *errand;
        if let Some(report) = self.report(errand) {
            return Some(Run { report, changes: Vec::new(), owes: None, begun: None });
        }
        let from = chore.site().bucket(self.seed);
        if self.histories.get(&(from, id.player)).is_some_and(|history| history.has_ended(id.number)) {
            return None;
        }
        let mut run = match chore {
            Chore::Do(command, until) | Chore::Camp(command, until) => self.run_paid(now, errand, command, *until),
            Chore::Tell(offer) => delivered(id, self.receive_offer(now, offer, None)),
            Chore::TellAppraised(offer, versions) => delivered(id, self.receive_offer(now, offer, Some(versions))),
            Chore::End(trade, player, state) => {
                self.receive_end(now, *player, *trade, *state);
                unchanged(id, Ok(()))
            }
            Chore::Appraise(_, fields) => {
                let mut run = unchanged(id, Ok(()));
                run.report.versions = fields.iter().map(|transfer| (transfer.field, self.appraise(transfer))).collect();
                run
            }
            Chore::HoldAcorns(trade) => {
                let intent = self.prepare_acorns(now, id.player, *trade);
                self.vote(from, id, intent)
            }
            Chore::HoldFields(_, fields) => self.vote(from, id, self.prepare_fields(fields)),
            Chore::HoldAppraised(_, fields, trade, versions) => {
                let intent = self.prepare_fields(fields);
                self.vote(from, id, intent.and_then(|intent| self.check_intact(*trade, versions).map(|()| intent)))
            }
            Chore::Settle(_, prepare, commit) => {
                let history = self.histories.get_mut(&(from, id.player));
                let intent = history.and_then(|history| history.take_intent(*prepare));
                let (changes, owes) = intent.map(|intent| self.resolve(id.player, intent, *commit)).unwrap_or_default();
                Run { changes, owes, ..unchanged(id, Ok(())) }
            }
            Chore::Refuse(_, rejection) => unchanged(id, Err(*rejection)),
            Chore::Change(part, until) if now > *until => unchanged(id, Err(Rejection::TooLate { field: part.field })),
            Chore::Change(part, _) => {
                let mut run = unchanged(id, Ok(()));
                run.report.outcome = self.change_only_field(now, part).map_or_else(Outcome::Rejected, Outcome::Changed);
                run
            }
        };

        run.report.outcome = run.report.outcome.for_level(self.level);
        self.histories.entry((from, id.player)).or_default().record(&run.report, floor);
        self.totals.brought = plus(self.totals.brought, run.report.spent);
        self.changes.head |= run.report.spent > Acorns::ZERO;
        self.changes.histories.insert((from, id.player));
        Some(run)
    }

    /// Refuses a [deal](Chore::is_deal) with a player who `may_play` no longer. The chore's chunk must be in memory.
    ///
    /// Nodes learn of a ban at different times, so only the leader asks this, and logs the result. A trade whose sender's shard has voted
    /// finishes.
    pub fn screen(&self, chore: &mut Chore, may_play: impl Fn(PlayerName) -> bool) {
        let rejection = match *chore {
            Chore::HoldAcorns(trade) => (!may_play(trade.by)).then_some(Rejection::OfferSuspended { trade }),
            Chore::Do(Command::Buy { field, .. }, _) => {
                let view = self.field(field);
                let seller = view.owner.filter(|owner| view.price.is_some() && !may_play(*owner));
                seller.map(|owner| Rejection::SaleSuspended { field, owner })
            }
            _ => None,
        };

        if let Some(rejection) = rejection {
            *chore = Chore::Refuse(chore.site(), rejection);
        }
    }

    /// Records the intent and votes yes, or votes no.
    fn vote(&mut self, bucket: Bucket, id: ErrandId, intent: Result<Intent, Rejection>) -> Run {
        let vote = intent.map(|intent| {
            self.intents.add(&intent, id.player, self.entry);
            self.histories.entry((bucket, id.player)).or_default().intents.insert(id.number, intent);
        });
        unchanged(id, vote)
    }

    fn run_paid(&mut self, now: Millis, errand: &Errand, command: &Command, until: Millis) -> Run {
        let Errand { id, funds, .. } = *errand;
        let field = command.field().expect("what costs acorns is about a field");
        let owner = self.field(field).owner;
        let context = Context { field, player: id.player, now };
        let applied = match (&errand.chore, command) {
            _ if now > until => Err(Rejection::TooLate { field }),
            (Chore::Camp(..), &Command::Build { building, .. }) => {
                self.change_field(context, |land| land.found_camp(context, building, funds))
            }
            _ => self.farm(context, command, funds),
        };
        match applied {
            Ok((deed, spent)) => {
                let seller = owner.filter(|_| matches!(deed, Deed::Bought(_)));
                let shift = Shift::between(owner.as_ref(), Some(&id.player));
                let owes = seller.map(|seller| (Bucket::of_chunk(self.seed, field.chunk()), seller));
                let outcome = Outcome::Done { deed, field: self.field(field) };
                Run { report: Report::new(id, outcome, spent), changes: vec![(field, shift)], owes, begun: None }
            }
            Err(rejection) => unchanged(id, Err(rejection)),
        }
    }

    /// The report of an errand that ran here, if it is still retained.
    pub fn report(&self, errand: &Errand) -> Option<Report> {
        let from = errand.chore.site().bucket(self.seed);
        self.histories.get(&(from, errand.id.player))?.report(errand.id)
    }
}
