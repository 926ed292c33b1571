//! Makes both ends of every payable agree on the last payment, so that no number is used twice.
//!
//! Neither end keeps the amounts of past payments, so a lost payment cannot be repeated. It shows in the booked difference.

use super::{Discrepancy, Reconciler};
use intershard::{Payment, Site};
use world::{Acorns, Bucket, Millis, PlayerName};

/// A payable, and the number of a payment on it.
type Numbered = (Bucket, PlayerName, u64);

impl Reconciler<'_, '_> {
    pub(super) fn settle_payments(&mut self) {
        for (from, player, received) in self.forgotten_by_payers() {
            self.note(player, Discrepancy::PaymentWithoutOrigin);
            let at = self.index(from);
            self.lands[at].land.parts.ledger.settle_through((from, player), received);
        }
        for (from, player, seq) in self.forgotten_by_wallets() {
            self.note(player, Discrepancy::LostPayment);
            self.land_mut(Site::Home(player))
                .accounts_mut()
                .receive_at(Millis(0), &Payment::new(from, player, seq, Acorns::ZERO));
        }
    }

    /// The payments that a wallet has, and that a recovered land has not begun.
    fn forgotten_by_payers(&self) -> Vec<Numbered> {
        let wallets = self.lands().flat_map(|land| land.parts.ledger.wallets().iter());
        let received =
            wallets.flat_map(|(player, wallet)| wallet.received.iter().map(|(from, seq)| (*from, *player, *seq)));
        let is_forgotten = |(from, player, seq): &Numbered| {
            let payer = &self.lands[self.index(*from)];
            let ledger = &payer.land.parts.ledger;
            let begun = ledger.outbox().get(&(*from, *player)).map_or(ledger.payment_floor(), |payable| payable.seq);
            payer.is_recovered && begun < *seq
        };
        received.filter(is_forgotten).collect()
    }

    /// The acknowledged payments that a recovered wallet lacks.
    fn forgotten_by_wallets(&self) -> Vec<Numbered> {
        let payables = self.lands().flat_map(|land| land.parts.ledger.outbox().iter());
        let acknowledged = payables.map(|((from, player), payable)| (*from, *player, payable.acknowledged()));
        let is_forgotten = |&(from, player, seq): &Numbered| {
            let (home, payment) = (Site::Home(player), Payment::new(from, player, seq, Acorns::ZERO));
            seq > 0 && self.is_recovered(home) && !self.land(home).parts.ledger.wallets().has_received(&payment)
        };
        acknowledged.filter(is_forgotten).collect()
    }
}
