//! The receiving end of [errands](intershard::errand): runs each one exactly once, and keeps its report for retransmissions.

use super::Land;
use super::borrows::FieldsMut;
use crate::parts::inbox::intents::Intent;
use crate::parts::paged_table::Paged;
use intershard::{Chore, Debt, Errand, Report, Run, Transfer};
use world::play::{Context, Played};
use world::{
    Acorns, Bucket, Changed, Command, Deed, ErrandId, FieldId, Millis, Outcome, PlayerName, Rejection, Shift, Standing,
};

/// The result of an errand that has spent nothing and changed no field.
fn unchanged(id: ErrandId, result: Result<(), Rejection>) -> Run {
    let outcome = result.map_or_else(Outcome::Rejected, |()| Outcome::Agreed);
    Run { report: Report::new(id, outcome, Acorns::ZERO), changes: Vec::new(), owes: None, begun: None }
}

/// The result of an errand that delivers an offer, which may have displaced another.
fn delivered(id: ErrandId, result: Result<Option<ErrandId>, Rejection>) -> Run {
    Run { begun: result.ok().flatten(), ..unchanged(id, result.map(drop)) }
}

/// The result of an errand that decides the second part of a change, which spends its `payment` if it succeeds.
fn changed(id: ErrandId, result: Result<Box<Changed>, Rejection>, payment: Acorns) -> Run {
    let spent = if result.is_ok() { payment } else { Acorns::ZERO };
    let outcome = result.map_or_else(Outcome::Rejected, Outcome::Changed);
    Run { report: Report::new(id, outcome, spent), ..unchanged(id, Ok(())) }
}

impl Land {
    /// Runs an errand, or repeats its report if it ran before; `None` if its number is below the sender's low-water mark. The errand's
    /// chunk and its [rows](Land::rows_for_errand) must be in memory.
    pub fn run(&mut self, now: Millis, errand: &Errand) -> Option<Run> {
        let Errand { id, floor, ref chore, ref cause, .. } = *errand;
        if let Some(report) = self.report(errand) {
            return Some(Run { report, changes: Vec::new(), owes: None, begun: None });
        }
        let from = chore.site().bucket(self.env.seed);
        if self.parts.inbox.get(&(from, id.player)).is_some_and(|received| received.has_ended(id.number)) {
            return None;
        }
        let mut run = match chore {
            Chore::Do(command, until) | Chore::Camp(command, until) => {
                self.fields_mut().run_paid(now, errand, command, *until)
            }
            Chore::Tell(offer) => delivered(id, self.activities_mut().receive_offer(now, offer, None)),
            Chore::TellAppraised(offer, versions) => {
                delivered(id, self.activities_mut().receive_offer(now, offer, Some(versions)))
            }
            Chore::End(trade, player, state) => {
                self.activities_mut().receive_end(now, *player, *trade, *state);
                unchanged(id, Ok(()))
            }
            Chore::Appraise(_, fields) => {
                let mut run = unchanged(id, Ok(()));
                run.report.versions =
                    fields.iter().map(|transfer| (transfer.field, self.fields_mut().appraise(transfer))).collect();
                run
            }
            Chore::HoldAcorns(trade) => {
                let intent = self.activities_mut().prepare_acorns(now, id.player, *trade);
                self.vote(from, id, intent)
            }
            Chore::HoldFields(_, fields) => self.vote(from, id, self.fields().prepare_fields(fields)),
            Chore::HoldAppraised(_, fields, trade, versions) => {
                let intent = self.fields().prepare_fields(fields);
                self.vote(
                    from,
                    id,
                    intent.and_then(|intent| self.fields().check_intact(*trade, versions).map(|()| intent)),
                )
            }
            Chore::Settle(_, prepare, commit) => {
                let intent = self.parts.inbox.take_intent(from, ErrandId { number: *prepare, ..id });
                let (changes, owes) = intent.map(|intent| self.resolve(id.player, intent, *commit)).unwrap_or_default();
                Run { changes, owes, ..unchanged(id, Ok(())) }
            }
            Chore::Refuse(_, rejection) => unchanged(id, Err(*rejection)),
            Chore::Change(part, until) if now > *until => unchanged(id, Err(Rejection::TooLate { field: part.field })),
            Chore::Change(part, _) => {
                let result = self.with_cause(id.player, cause.as_deref(), |land| land.change_field(now, part));
                let shift = result.as_ref().ok().and_then(|(_, shift)| *shift);
                let changes = shift.map(|shift| (part.field, Some(shift))).into_iter().collect();
                Run { changes, ..changed(id, result.map(|(changed, _)| changed), Acorns::ZERO) }
            }
            Chore::ChangeOther(_, until) if now > *until => unchanged(id, Err(Rejection::Unreached)),
            Chore::ChangeOther(part, _) => {
                let apply = |land: &mut Self| land.change_other(now, Some(id.player), part);
                changed(id, self.with_cause(id.player, cause.as_deref(), apply), part.pay)
            }
        };

        run.report.outcome = run.report.outcome.for_level(self.env.level);
        self.parts.inbox.record(from, &run.report, floor);
        self.parts.ledger.bring(run.report.spent);
        Some(run)
    }

    /// Refuses a [deal](Chore::is_deal) with a player who may play no longer, or from a player who is deleted. The chunk of a purchase
    /// must be in memory.
    ///
    /// Nodes learn of a ban at different times, so only the leader asks this, and logs the result. A trade whose sender's shard has voted
    /// finishes.
    pub fn screen(&self, Errand { id, chore, .. }: &mut Errand, standing: impl Fn(PlayerName) -> Standing) {
        let may_play = |player| standing(player).may_play();
        let is_deleted = |player: &PlayerName| standing(*player).status.is_deleted();
        let rejection = match *chore {
            // The deletion drops the records that would stop a late duplicate.
            _ if is_deleted(&id.player) => Some(Rejection::NoSuchPlayer { player: id.player }),
            // The deletion may have released the recipient's land already. A ban only keeps a player from acting.
            Chore::Change(ref part, _) => {
                part.recipient().filter(is_deleted).map(|player| Rejection::NoSuchPlayer { player })
            }
            Chore::HoldAcorns(trade) => (!may_play(trade.by)).then_some(Rejection::OfferSuspended { trade }),
            Chore::Do(Command::Buy { field, .. }, _) => {
                let view = self.field(field);
                let seller = view.owner.filter(|owner| view.price.is_some() && !may_play(*owner));
                seller.map(|owner| Rejection::SaleSuspended { field, owner })
            }
            Chore::ChangeOther(ref part, _) => part
                .holder
                .player()
                .filter(|player| !may_play(*player))
                .map(|player| Rejection::PlayerSuspended { player }),
            _ => None,
        };

        if let Some(rejection) = rejection {
            *chore = Chore::Refuse(chore.site(), rejection);
        }
    }

    /// Records the intent and votes yes, or votes no.
    fn vote(&mut self, bucket: Bucket, id: ErrandId, intent: Result<Intent, Rejection>) -> Run {
        unchanged(id, intent.map(|intent| self.parts.inbox.add_intent(bucket, id, intent, self.env.entry)))
    }

    /// The report of an errand that ran here, if it is still retained and its page is in memory.
    pub fn report(&self, errand: &Errand) -> Option<Report> {
        let from = errand.chore.site().bucket(self.env.seed);
        self.parts.inbox.rows().peek(&(from, errand.id.player))?.report(errand.id)
    }

    /// Commits or aborts an intent of the trade that `acceptor` coordinates. Returns the fields that changed hands, and the payment now due.
    pub(super) fn resolve(
        &mut self,
        acceptor: PlayerName,
        intent: Intent,
        commit: bool,
    ) -> (Vec<(FieldId, Option<Shift>)>, Option<Debt>) {
        match intent {
            Intent::Acorns(trade, amount) => {
                (Vec::new(), self.activities_mut().resolve_acorns(acceptor, trade, amount, commit))
            }
            Intent::Fields(fields) if commit => {
                if let Some(Transfer { from, to, .. }) = fields.first() {
                    self.parts.inbox.expose(from, to);
                }
                (fields.iter().map(|transfer| self.fields_mut().hand_over(transfer)).collect(), None)
            }
            Intent::Fields(_) => (Vec::new(), None),
        }
    }
}

impl FieldsMut<'_> {
    fn run_paid(&mut self, now: Millis, errand: &Errand, command: &Command, until: Millis) -> Run {
        let Errand { id, funds, .. } = *errand;
        let field = command.field().expect("what costs acorns is about a field");
        let owner = self.view().field(field).owner;
        let context = Context { field, player: &id.player, now };
        let applied = match (&errand.chore, command) {
            _ if now > until => Err(Rejection::TooLate { field }),
            (Chore::Camp(..), &Command::Build { building, .. }) => {
                self.farm(context, |play| play.found_camp(context, building, funds))
            }
            _ => self.farm(context, |play| play.apply(context, command, funds)),
        };
        match applied {
            Ok(Played { deed, cost: spent }) => {
                let seller = owner.filter(|_| matches!(deed, Deed::Bought(_)));
                let shift = Shift::between(owner.as_ref(), Some(&id.player));
                let owes = seller.map(|seller| (Bucket::of_chunk(self.env.seed, field.chunk()), seller));
                let outcome = Outcome::Done { deed, field: self.view().field(field) };
                Run { report: Report::new(id, outcome, spent), changes: vec![(field, shift)], owes, begun: None }
            }
            Err(rejection) => unchanged(id, Err(rejection)),
        }
    }
}
