//! The versions at which the fields of one player's trades are offered.

use crate::parts::remove_and_shrink;
use intershard::{Asker, Report, Versions};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use world::{Offer, TradeId};

/// The appraisals of one player's trades.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Appraisals {
    /// The player's offers that wait for versions, by the number reserved for the errand that will deliver each. An offer's appraisal
    /// errands have the numbers that follow.
    pending: BTreeMap<u64, Pending>,
    /// The versions of the active offers to the player.
    received: BTreeMap<TradeId, Versions>,
}

/// An offer that is not delivered yet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pending {
    pub offer: Offer,
    pub asker: Asker,
    /// The versions that were reported so far.
    pub versions: Versions,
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
        remove_and_shrink(&mut self.received, &id);
    }

    /// Adds an offer that waits for versions, under the number reserved for its delivery.
    pub fn begin(&mut self, number: u64, offer: Offer, asker: Asker) {
        self.pending.insert(number, Pending { offer, asker, versions: Vec::new() });
    }

    /// Adds the versions of a report. Returns the offer and its reserved number once every field has a version.
    pub fn complete(&mut self, report: &Report) -> Option<(u64, Pending)> {
        let (&number, Pending { offer, versions, .. }) = self.pending.range_mut(..report.id.number).next_back()?;
        versions.extend(&report.versions);
        if versions.len() < offer.gives.fields.len() + offer.wants.fields.len() {
            return None;
        }
        Some((number, remove_and_shrink(&mut self.pending, &number)?))
    }
}
