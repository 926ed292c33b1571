//! Lowers each player's count of camps to what can exist. Otherwise a newcomer whose first camp was lost could never afford another.
//!
//! A camp needs land in its chunk, so the ownership index bounds the count without loading chunks. A count that is too low stays: the player
//! gets a camp more cheaply.

use super::{Discrepancy, Reconciler};
use intershard::{Chore, Errand, Site};
use std::collections::BTreeMap;
use world::progress::Tally;
use world::{Acorns, Outcome, PlayerName};

impl Reconciler<'_, '_> {
    pub(super) fn uncount_lost_camps(&mut self) {
        let Some(at) = self.lands.iter().position(|part| part.is_recovered) else { return };
        for (player, excess) in self.excess_camps() {
            self.note(player, Discrepancy::LostCamp);
            // The player's shard may be running, so it gets a payment.
            let part = &mut self.lands[at];
            (0..excess)
                .for_each(|_| part.land.parts.ledger.pay_out((part.first, player), Acorns::ZERO, Tally::CAMP_LOST));
        }
    }

    /// The counted camps beyond the player's chunks, the camps being founded, and the losses being reported.
    fn excess_camps(&self) -> BTreeMap<PlayerName, usize> {
        let profiles = self
            .lands()
            .flat_map(|land| land.parts.profiles.iter())
            .filter(|(_, profile)| profile.progress.camps() > 0);
        let mut excess: BTreeMap<_, _> =
            profiles.map(|(player, profile)| (*player, usize::from(profile.progress.camps()))).collect();
        for land in self.lands() {
            let chunks =
                land.parts.ownership.players().map(|player| (player, land.parts.ownership.chunks_of(&player).len()));
            let founding = land.parts.activities.errands_after(None).filter(|errand| self.is_unbuilt_camp(errand));
            let reported = land.parts.ledger.outbox().iter().map(|(&(from, player), payable)| {
                // The count already reflects a payment that lacks only its acknowledgement.
                let payment = payable.payment(from, player);
                let is_received = self.land(Site::Home(player)).parts.ledger.wallets().has_received(&payment);
                (player, payable.camps_lost() - if is_received { payment.tally.camps_lost().into() } else { 0 })
            });
            for (player, explained) in chunks.chain(founding.map(|errand| (errand.id.player, 1))).chain(reported) {
                excess.entry(player).and_modify(|count| *count = count.saturating_sub(explained));
            }
        }
        excess.retain(|_, count| *count > 0);
        excess
    }

    /// Whether `errand` founds a camp that is not among its player's chunks yet.
    fn is_unbuilt_camp(&self, errand: &Errand) -> bool {
        let report = || self.received(errand.chore.site(), errand.id.player)?.report(errand.id);
        matches!(errand.chore, Chore::Camp(..))
            && report().is_none_or(|report| matches!(report.outcome, Outcome::Rejected(_)))
    }
}
