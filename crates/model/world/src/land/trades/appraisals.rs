//! Appraisals: the versions at which the fields of an offer are offered.
//!
//! Before an offer is delivered, each field's shard reports the field's version, and tracks its losses from then on. The versions travel
//! with the offer, and come back with the prepare errands. A field that was harvested or has changed hands since is refused; one that was
//! only planted, tended, built on or priced is not.

use super::transfers;
use crate::errand::{Chore, Transfer, Versions};
use crate::land::{Land, errand_sender::PendingErrand};
use crate::{Asker, ErrandId, FieldId, Offer, Rejection, Report, TradeId, TradeState};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The appraisals of one player's trades.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::land) struct Appraisals {
    /// The player's offers that wait for versions, by the number reserved for the errand that will deliver each. An offer's appraisal
    /// errands have the numbers that follow.
    pending: BTreeMap<u64, Pending>,
    /// The versions of the active offers to the player.
    received: BTreeMap<TradeId, Versions>,
}

/// An offer that is not delivered yet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Pending {
    offer: Offer,
    asker: Asker,
    /// The versions that were reported so far.
    versions: Versions,
}

impl Appraisals {
    pub fn is_empty(&self) -> bool {
        self.pending.is_empty() && self.received.is_empty()
    }

    /// The lowest errand number that is reserved.
    pub fn first_pending(&self) -> Option<u64> {
        self.pending.first_key_value().map(|(number, _)| *number)
    }

    /// Whether this offer waits for versions.
    pub fn is_pending(&self, id: TradeId) -> bool {
        self.pending.values().any(|pending| pending.offer.id == id)
    }

    /// The versions of an offer to the player; `None` if it has no fields, or was made below feature level 3.
    pub fn versions(&self, id: TradeId) -> Option<&Versions> {
        self.received.get(&id)
    }

    pub fn insert(&mut self, id: TradeId, versions: Versions) {
        self.received.insert(id, versions);
    }

    pub fn remove(&mut self, id: TradeId) {
        self.received.remove(&id);
    }

    /// Adds the versions of a report. Returns the offer and its reserved number once every field has a version.
    fn complete(&mut self, report: &Report) -> Option<(u64, Pending)> {
        let (&number, Pending { offer, versions, .. }) = self.pending.range_mut(..report.id.number).next_back()?;
        versions.extend(&report.versions);
        if versions.len() < offer.gives.fields.len() + offer.wants.fields.len() {
            return None;
        }
        self.pending.remove_entry(&number)
    }
}

impl Land {
    /// Requests the versions of an offer's fields. Returns the errand that will deliver the offer, whose report answers `asker`.
    pub(super) fn begin_appraisal(&mut self, offer: Offer, asker: Asker) -> ErrandId {
        let player = offer.id.by;
        let number = self.update_activity(player, |activity| {
            let number = activity.take_number();
            for (chunk, fields) in transfers(&offer) {
                let chore = Chore::Appraise(chunk, fields);
                activity.send(PendingErrand::unfunded(chore, Asker::default(), None));
            }
            activity.book_mut().appraisals.pending.insert(number, Pending { offer, asker, versions: Vec::new() });
            number
        });
        ErrandId { player, number }
    }

    /// Applies an appraisal's report. After an offer's last one, begins and returns the errand that delivers the offer.
    pub(crate) fn appraised(&mut self, report: &Report) -> Option<ErrandId> {
        let player = report.id.player;
        self.update_activity(player, |activity| {
            let (number, Pending { offer, asker, versions }) = activity.book_mut().appraisals.complete(report)?;
            let chore = Chore::TellAppraised(Box::new(offer), versions);
            activity.send_as(number, PendingErrand::unfunded(chore, asker, None));
            Some(ErrandId { player, number })
        })
    }

    /// Returns the version at which a field is offered, and has the field track its losses.
    pub(crate) fn appraise(&mut self, &Transfer { field, from, .. }: &Transfer) -> u32 {
        let chunk = self.chunks.get_mut(&field.chunk());
        let chunk = chunk.filter(|chunk| chunk.owner(field.offset()) == Some(from));
        let Some(plot) = chunk.and_then(|chunk| chunk.plot_mut(field.offset())) else {
            // A player may offer a field before getting it. If the next change gives it to that player, nothing on it was lost.
            return self.field(field).version.saturating_add(1);
        };
        if plot.intact_since().is_none() {
            plot.set_intact_since(plot.version());
            self.changes.chunks.insert(field.chunk());
        }
        plot.version()
    }

    /// Refuses a trade if one of these fields has lost something, or changed hands, since it was offered.
    pub(crate) fn check_intact(&self, trade: TradeId, versions: &Versions) -> Result<(), Rejection> {
        let is_intact = |&(field, version): &(FieldId, u32)| {
            let plot = self.chunks.get(&field.chunk()).and_then(|chunk| chunk.plot(field.offset()));
            plot.is_some_and(|plot| plot.is_intact_since(version))
        };
        // `TradeState` cannot gain a variant, and to every client an offer that ends by itself has expired.
        versions.iter().all(is_intact).then_some(()).ok_or(Rejection::TradeEnded { trade, state: TradeState::Expired })
    }
}
