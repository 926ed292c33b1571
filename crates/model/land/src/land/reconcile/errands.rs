//! Concludes a recovered land's errands that have already run.

use super::{Discrepancy, Reconciler};
use intershard::{Chore, Errand, Mark, Report, Site};
use std::collections::BTreeMap;
use world::{Acorns, Command, Outcome, PlayerName, Rejection, TradeId};

impl Reconciler<'_, '_> {
    /// Concludes each pending errand of a recovered land that has run, and then those that follow from it.
    pub(super) fn conclude_errands(&mut self) {
        let mut floors = BTreeMap::<PlayerName, u64>::new();
        for ((_, player), received) in self.lands().flat_map(|land| land.parts.inbox.resident()) {
            let floor = floors.entry(*player).or_default();
            *floor = received.floor().max(*floor);
        }
        loop {
            let recovered = self.lands.iter().filter(|part| part.is_recovered);
            let pending = recovered.flat_map(|part| part.land.parts.activities.errands_after(None));
            // An offer is delivered under a number below its appraisals', which its addressee may already count as ended.
            let is_outdated = |errand: &Errand| {
                matches!(errand.chore, Chore::Appraise(..)) && floors.get(&errand.id.player) > Some(&errand.id.number)
            };
            let report = |errand| {
                self.report_of(&errand).or_else(|| is_outdated(&errand).then(|| (invented_report(&errand), true)))
            };
            let reports: Vec<(Report, bool)> = pending.filter_map(report).collect();
            if reports.is_empty() {
                return;
            }
            for (report, is_invented) in reports {
                let player = report.id.player;
                if is_invented {
                    self.note(player, Discrepancy::ForgottenErrand);
                }
                let concluded = self.land_mut(Site::Home(player)).conclude(&report, Mark::default());
                self.note_ended(concluded);
            }
        }
    }

    /// The report of an errand that has run, and whether it is invented. The receiver drops a report once the sender has moved on, and
    /// would then never answer.
    fn report_of(&self, errand: &Errand) -> Option<(Report, bool)> {
        let received = self.received(errand.chore.site(), errand.id.player)?;
        let invented = || received.has_ended(errand.id.number).then(|| (invented_report(errand), true));
        received.report(errand.id).map(|report| (report, false)).or_else(invented)
    }
}

/// The report that ends an errand with the least harm: its escrow is refunded, and a trade does not go on.
fn invented_report(errand: &Errand) -> Report {
    let mut report = Report::new(errand.id, Outcome::Agreed, Acorns::ZERO);
    let unanswered = |trade: TradeId| Outcome::Rejected(Rejection::Unanswered { trade });
    match &errand.chore {
        Chore::Do(..) | Chore::Camp(..) => {
            let field = errand.chore.command().and_then(Command::field);
            report.outcome = field.map_or(Outcome::Agreed, |field| Outcome::Rejected(Rejection::TooLate { field }));
        }
        Chore::Change(part, _) => report.outcome = Outcome::Rejected(Rejection::TooLate { field: part.field }),
        Chore::ChangeOther(..) => report.outcome = Outcome::Rejected(Rejection::Unreached),
        // No owned field is intact since version 0, so the offer expires when it is accepted.
        Chore::Appraise(_, fields) => report.versions = fields.iter().map(|transfer| (transfer.field, 0)).collect(),
        Chore::HoldAcorns(trade) | Chore::HoldAppraised(_, _, trade, _) => report.outcome = unanswered(*trade),
        Chore::HoldFields(_, fields) => {
            let refusal = fields.first().map(|transfer| Rejection::TooLate { field: transfer.field });
            report.outcome = refusal.map_or(Outcome::Agreed, Outcome::Rejected);
        }
        Chore::Tell(_) | Chore::TellAppraised(..) | Chore::End(..) | Chore::Settle(..) | Chore::Refuse(..) => {}
    }
    report
}
