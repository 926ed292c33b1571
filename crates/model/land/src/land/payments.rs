//! Wallets, and both ends of the payments into them.

use super::borrows::{AccountsMut, AccountsRef};
use crate::parts::ledger::outbox::Payable;
use crate::parts::ledger::wallets::Wallet;
use intershard::{Due, Payment};
use world::{Acorns, Bucket, EventKind, Millis, PlayerName, PlayerView, Rejection};

impl AccountsRef<'_> {
    /// A player whose bucket belongs to this land; `None` until it has registered, and once it is deleted.
    pub fn player(self, name: &PlayerName) -> Option<PlayerView> {
        let wallet =
            self.ledger.wallets().get(name).filter(|wallet| wallet.registered && !self.profiles.is_deleted(name))?;
        Some(PlayerView { name: *name, acorns: wallet.balance })
    }

    /// The acorns that this land owes a player, payment by payment.
    pub fn dues(self, player: &PlayerName) -> Vec<Due> {
        self.ledger.outbox().dues(*player).collect()
    }

    /// How many acorns of `dues`, which other shards owed the player, have not reached the wallet yet.
    pub fn lacks(self, player: &PlayerName, dues: &[Due]) -> Acorns {
        let nothing = Wallet::default();
        let wallet = self.ledger.wallets().get(player).unwrap_or(&nothing);
        dues.iter().map(|due| wallet.outstanding(due)).sum::<Acorns>()
    }

    /// All payments in flight from this land. Each is retransmitted until it is acknowledged with [`AccountsMut::settle`].
    pub fn payments(self) -> impl Iterator<Item = Payment> {
        self.ledger.outbox().payments(None)
    }

    /// The payment in flight from a bucket to a player, if there is one.
    pub fn payment(self, from: Bucket, player: PlayerName) -> Option<Payment> {
        let payable = self.ledger.outbox().get(&(from, player)).filter(|payable| payable.is_sending());
        payable.map(|payable| payable.payment(from, player))
    }

    /// Whether further earnings wait behind that payment.
    pub fn is_accruing(self, from: Bucket, player: PlayerName) -> bool {
        self.ledger.outbox().get(&(from, player)).is_some_and(Payable::is_accruing)
    }

    /// The acorns of a player; none without an open wallet.
    pub(super) fn balance(self, player: &PlayerName) -> Acorns {
        self.player(player).map_or(Acorns::ZERO, |player| player.acorns)
    }
}

impl AccountsMut<'_> {
    /// Credits a payment to a wallet of this land, unless it is a duplicate. Either way, the payment may be acknowledged.
    pub fn receive_at(&mut self, now: Millis, payment: &Payment) {
        if !self.ledger.receive(payment) {
            return;
        }

        self.notices.touched().players.insert(payment.player);
        if self.profiles.is_deleted(&payment.player) {
            self.burn(EventKind::Burnt, payment.player, payment.amount);
        } else if !payment.tally.is_empty() {
            self.update_profile(payment.player, |profile| profile.progress.add(now, payment.tally));
        }
    }

    /// Applies the acknowledgement of a payment, and starts the next one if acorns have accrued. A duplicate changes nothing.
    pub fn settle(&mut self, from: Bucket, player: &PlayerName, seq: u64) {
        self.ledger.settle((from, *player), seq);
    }

    /// Adds acorns to a wallet and to the world.
    pub(super) fn grant(&mut self, player: PlayerName, amount: Acorns) {
        self.ledger.grant(player, amount);
        self.notices.touched().players.insert(player);
    }

    /// Takes acorns out of a wallet and out of the world.
    pub(super) fn burn(&mut self, kind: EventKind, player: PlayerName, amount: Acorns) {
        if amount > Acorns::ZERO {
            self.notices.emit_wallet(kind, player, amount);
        }
        self.ledger.burn(player, amount);
        self.notices.touched().players.insert(player);
    }

    /// Moves acorns from a player's wallet into escrow.
    pub(super) fn escrow(&mut self, player: PlayerName, funds: Acorns) -> Result<(), Rejection> {
        let has = self.view().balance(&player);
        if has < funds {
            return Err(Rejection::TooFewAcorns { player, has, needs: funds });
        }

        self.ledger.escrow(player, funds);
        self.notices.touched().players.insert(player);
        Ok(())
    }

    /// Releases `funds` from escrow, and refunds what was not `spent`.
    pub(super) fn release_escrow(&mut self, player: PlayerName, funds: Acorns, spent: Acorns) {
        self.ledger.release(player, funds, spent);
        self.notices.touched().players.insert(player);
    }
}
