//! Appraisals: the versions at which the fields of an offer are offered.
//!
//! Before an offer is delivered, each field's shard reports the field's version, and tracks its losses from then on. The versions travel
//! with the offer, and come back with the prepare errands. A field that was harvested or has changed hands since is refused, and so is one
//! with a change of a document that the next owner gets. One that was only planted, tended, built on or priced is not.
//! The refusal is `not_owner`, or `trade_ended` with the state `expired`, and the offer expires for both players.
//! Fields that were never offered track nothing, so claims bear no cost.
//!
//! A player may offer a field before owning it. The offer then holds only if the field's next change gives it to that
//! player. Only an owner's offer makes a field track its losses, so where documents go with fields, such an offer
//! always lapses.
//!
//! An offer that was made while its player's shard was below feature level 3 has no versions, and only the owners are
//! checked.

use super::transfers;
use crate::land::borrows::{ActivitiesMut, FieldsMut, FieldsRef};
use crate::parts::activities::PendingErrand;
use crate::parts::activities::appraisals::Pending;
use intershard::{Asker, Chore, Report, Transfer, Versions};
use world::{ErrandId, FieldId, Offer, Rejection, TradeId, TradeState};

impl ActivitiesMut<'_> {
    /// Requests the versions of an offer's fields. Returns the errand that will deliver the offer, whose report answers `asker`.
    pub(super) fn begin_appraisal(&mut self, offer: Offer, asker: Asker) -> ErrandId {
        let player = offer.id.by;
        let number = self.update_activity(player, |activity| {
            let number = activity.take_number();
            for (chunk, fields) in transfers(&offer) {
                let chore = Chore::Appraise(chunk, fields);
                activity.send(PendingErrand::unfunded(chore, Asker::default(), None));
            }
            activity.book_mut().appraisals_mut().begin(number, offer, asker);
            number
        });
        ErrandId { player, number }
    }

    /// Applies an appraisal's report. After an offer's last one, begins and returns the errand that delivers the offer.
    pub(crate) fn appraised(&mut self, report: &Report) -> Option<ErrandId> {
        let player = report.id.player;
        self.update_activity(player, |activity| {
            let (number, Pending { offer, asker, versions }) = activity.book_mut().appraisals_mut().complete(report)?;
            let chore = Chore::TellAppraised(Box::new(offer), versions);
            activity.send_as(number, PendingErrand::unfunded(chore, asker, None));
            Some(ErrandId { player, number })
        })
    }
}

impl FieldsRef<'_> {
    /// Refuses a trade if one of these fields has lost something, or changed hands, since it was offered.
    pub(crate) fn check_intact(self, trade: TradeId, versions: &Versions) -> Result<(), Rejection> {
        let is_intact = |&(field, version): &(FieldId, u32)| {
            let plot = self.chunks.peek(field.chunk()).and_then(|plots| plots.plot(field.offset()));
            plot.is_some_and(|plot| plot.is_intact_since(version))
        };
        // `TradeState` cannot gain a variant, and to every client an offer that ends by itself has expired.
        versions.iter().all(is_intact).then_some(()).ok_or(Rejection::TradeEnded { trade, state: TradeState::Expired })
    }
}

impl FieldsMut<'_> {
    /// Returns the version at which a field is offered, and has the field track its losses.
    pub(crate) fn appraise(&mut self, &Transfer { field, from, .. }: &Transfer) -> u32 {
        let plots = self.chunks.peek(field.chunk()).filter(|plots| plots.owner(field.offset()) == Some(from));
        let Some(plot) = plots.and_then(|plots| plots.plot(field.offset())) else {
            // Nothing would track the changes of its documents. No owned field is intact since version 0.
            if self.env.has_lasting_documents() {
                return 0;
            }
            // A player may offer a field before getting it. If the next change gives it to that player, nothing on it was lost.
            return self.view().field(field).version.saturating_add(1);
        };

        let version = plot.version();
        if plot.intact_since().is_none() {
            self.chunks.update(field.chunk(), |chunk| {
                chunk.plot_mut(field.offset()).map(|plot| plot.set_intact_since(version))
            });
        }
        version
    }
}
