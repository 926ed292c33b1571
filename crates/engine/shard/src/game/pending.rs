//! The game's view of work that spans shards: payments, estate reports, open errands, transactions and the fields that they lock.

use super::apply::{mark, shard_slots};
use super::{Game, Input, ShardSlot};
use intershard::{Debt, Errand, EstateReport, Payment, Report};
use land::LazyPage;
use primitives::{AccessList, ChunkId};
use std::collections::BTreeSet;
use world::{ErrandId, Outcome};

/// A transaction for which every participant has voted yes.
pub(crate) struct Commit {
    pub outcome: Outcome,
    /// The slots that hold the votes.
    pub votes: Vec<ShardSlot>,
    /// The errands that tell the participants to commit.
    pub errands: Vec<Errand>,
}

impl Game {
    /// The payments in flight, by debt, beginning after `after`.
    pub(crate) fn payments(&self, after: Option<Debt>) -> impl Iterator<Item = Payment> {
        self.0.parts().ledger.outbox().payments(after)
    }

    pub(crate) fn payment(&self, (from, player): Debt) -> Option<Payment> {
        self.0.accounts().payment(from, player)
    }

    /// Whether further earnings wait for the acknowledgement of the debt's payment.
    pub(crate) fn is_accruing(&self, (from, player): Debt) -> bool {
        self.0.accounts().is_accruing(from, player)
    }

    pub(crate) fn has_received(&self, payment: &Payment) -> bool {
        self.0.parts().ledger.wallets().has_received(payment)
    }

    /// The chunks with unacknowledged reports to the estate index, in order, beginning after `after`.
    pub(crate) fn reporting_chunks(&self, after: Option<ChunkId>) -> impl Iterator<Item = ChunkId> {
        self.0.parts().estate_reports.chunks_after(after)
    }

    /// Those of one chunk whose versions are `wanted`.
    pub(crate) fn estate_reports(
        &self,
        chunk: ChunkId,
        wanted: impl Fn(u64) -> bool,
    ) -> impl Iterator<Item = EstateReport> {
        self.0.estates().estate_reports(chunk, wanted)
    }

    pub(crate) fn chunks_to_backfill(&self) -> impl Iterator<Item = ChunkId> {
        self.0.estates().chunks_to_backfill()
    }

    pub(crate) fn owes_estate_reports(&self) -> bool {
        self.0.estates().owes_estate_reports()
    }

    /// The number of unacknowledged reports, and of chunks to backfill.
    pub fn pending_estate_reports(&self) -> usize {
        self.0.estates().pending_estate_reports()
    }

    pub(crate) fn has_indexed(&self, report: &EstateReport) -> bool {
        self.0.estates().has_indexed(report)
    }

    /// The errands without a report, in order, beginning after `after`.
    pub(crate) fn errands(&self, after: Option<ErrandId>) -> impl Iterator<Item = Errand> {
        self.0.parts().activities.errands_after(after)
    }

    pub(crate) fn awaits_report(&self, id: ErrandId) -> bool {
        self.0.activities().errand(id).is_some()
    }

    /// The report of another shard's errand, if it has already run here.
    pub(crate) fn report_of(&self, errand: &Errand) -> Option<Report> {
        self.0.report(errand)
    }

    /// The outcome that a client may learn from `report` before the report is in the log.
    pub(crate) fn early_outcome(&self, report: &Report) -> Option<Outcome> {
        self.0.activities().heard(report)
    }

    /// The transaction to which an open errand belongs.
    pub(crate) fn transaction_of(&self, errand: ErrandId) -> Option<ErrandId> {
        self.0.activities().transaction_of(errand)
    }

    /// Whether a participant has yet to vote. `is_reported` names the reports that have arrived but are not applied.
    pub(crate) fn lacks_votes(&self, transaction: ErrandId, is_reported: impl Fn(ErrandId) -> bool) -> bool {
        self.0.activities().lacks_votes(transaction, is_reported)
    }

    /// The commit of the transaction of `errand`, if all votes are yes. `yes_at` locates the yes votes that are not applied.
    pub(crate) fn commit(&self, errand: ErrandId, yes_at: impl Fn(ErrandId) -> Option<ShardSlot>) -> Option<Commit> {
        let decided = self.0.activities().decided(errand, |vote| yes_at(vote).map(mark))?;
        Some(Commit { outcome: decided.outcome, votes: shard_slots(&decided.marks), errands: decided.hand_overs })
    }

    /// Turns `errand` into a refusal if it is a deal with a player who may not play; or returns the pages that
    /// this needs.
    pub(crate) fn screen(&self, errand: &mut Errand, access: &AccessList) -> BTreeSet<LazyPage> {
        let is_purchase = matches!(errand.chore.command(), Some(world::Command::Buy { .. }));
        let missing = self.missing(errand.chore.chunk().filter(|_| is_purchase).into_iter());
        if missing.is_empty() {
            self.0.screen(errand, |player| access.standing(player));
        }
        missing
    }

    /// Whether `input` should wait for a prepared transaction or change to be resolved. `is_complete` is false while a former leader's entries
    /// may still prepare one.
    pub(crate) fn is_blocked(&self, input: Input<'_>, is_complete: impl FnOnce() -> bool) -> bool {
        if let Input::Errand(Errand { chore, .. }) = input
            && !chore.transfers().is_empty()
        {
            return !is_complete() || self.0.fields().is_ahead(chore);
        }
        if let Input::Write(envelope) = input
            && let Some((player, change)) = envelope.change()
        {
            return self.0.must_wait(player, change);
        }
        input.field().is_some_and(|field| self.0.fields().is_being_traded(field))
    }
}
