//! Wallets, and both ends of the payments into them.

use super::Land;
use crate::parts::ledger::outbox::Channel;
use crate::parts::ledger::wallets::Wallet;
use crate::totals::Totals;
use intershard::{Due, Payment};
use world::{Acorns, Bucket, EventKind, Millis, PlayerName, PlayerView, Rejection};

impl Land {
    /// A player whose bucket belongs to this land; `None` until it has registered, and once it is deleted.
    pub fn player(&self, name: &PlayerName) -> Option<PlayerView> {
        let wallet =
            self.parts.ledger.wallets().get(name).filter(|wallet| wallet.registered && !self.is_deleted(name))?;
        Some(PlayerView { name: *name, acorns: wallet.balance })
    }

    /// The acorns that this land owes a player, payment by payment.
    pub fn dues(&self, player: &PlayerName) -> Vec<Due> {
        self.parts.ledger.outbox().dues(*player).collect()
    }

    /// How many acorns of `dues`, which other shards owed the player, have not reached the wallet yet.
    pub fn lacks(&self, player: &PlayerName, dues: &[Due]) -> Acorns {
        let nothing = Wallet::default();
        let wallet = self.parts.ledger.wallets().get(player).unwrap_or(&nothing);
        dues.iter().map(|due| wallet.outstanding(due)).sum::<Acorns>()
    }

    /// All payments in flight from this land. Each is retransmitted until it is acknowledged with [`Land::settle`].
    pub fn payments(&self) -> impl Iterator<Item = Payment> {
        self.parts.ledger.outbox().payments(None)
    }

    /// The same payments in order, beginning after the one from this bucket to this player.
    pub fn payments_after(&self, after: Option<(Bucket, PlayerName)>) -> impl Iterator<Item = Payment> {
        self.parts.ledger.outbox().payments(after)
    }

    /// The payment in flight from a bucket to a player, if there is one.
    pub fn payment(&self, from: Bucket, player: PlayerName) -> Option<Payment> {
        let channel = self.parts.ledger.outbox().get(&(from, player)).filter(|channel| channel.is_sending());
        channel.map(|channel| channel.payment(from, player))
    }

    /// Whether further earnings wait behind that payment.
    pub fn is_accruing(&self, from: Bucket, player: PlayerName) -> bool {
        self.parts.ledger.outbox().get(&(from, player)).is_some_and(Channel::is_accruing)
    }

    /// Like [`Land::receive_at`], for a payment without harvests for orders.
    pub fn receive(&mut self, payment: &Payment) {
        self.receive_at(Millis(0), payment);
    }

    /// Credits a payment to a wallet of this land, unless it is a duplicate. Either way, the payment may be acknowledged.
    pub fn receive_at(&mut self, now: Millis, payment: &Payment) {
        if !self.parts.ledger.receive(payment) {
            return;
        }

        self.notices.player_changed(payment.player);
        if self.is_deleted(&payment.player) {
            self.burn(EventKind::Burnt, payment.player, payment.amount);
        } else if !payment.tally.is_empty() {
            self.update_profile(payment.player, |profile| profile.progress.add(now, payment.tally));
        }
    }

    /// Whether this payment has been credited here.
    pub fn has_received(&self, payment: &Payment) -> bool {
        self.parts.ledger.wallets().has_received(payment)
    }

    /// Applies the acknowledgement of a payment, and starts the next one if acorns have accrued. A duplicate changes nothing.
    pub fn settle(&mut self, from: Bucket, player: &PlayerName, seq: u64) {
        self.parts.ledger.settle((from, *player), seq);
    }

    /// A checksum of all wallets of this land.
    pub fn wallets_digest(&self) -> u64 {
        self.parts.ledger.wallets().digest()
    }

    /// The acorns of this land. See [`audit`](crate::audit()) for what must add up over a world.
    pub fn totals(&self) -> Totals {
        self.parts.ledger.totals()
    }

    /// The acorns of a player; none without an open wallet.
    pub(super) fn balance(&self, player: &PlayerName) -> Acorns {
        self.player(player).map_or(Acorns::ZERO, |player| player.acorns)
    }

    /// Adds acorns to a wallet and to the world.
    pub(super) fn grant(&mut self, player: PlayerName, amount: Acorns) {
        self.parts.ledger.grant(player, amount);
        self.notices.player_changed(player);
    }

    /// Takes acorns out of a wallet and out of the world.
    pub(super) fn burn(&mut self, kind: EventKind, player: PlayerName, amount: Acorns) {
        if amount > Acorns::ZERO {
            self.emit_wallet(kind, player, amount);
        }
        self.parts.ledger.burn(player, amount);
        self.notices.player_changed(player);
    }

    /// Moves acorns from a player's wallet into escrow.
    pub(super) fn escrow(&mut self, player: PlayerName, funds: Acorns) -> Result<(), Rejection> {
        let has = self.balance(&player);
        if has < funds {
            return Err(Rejection::TooFewAcorns { player, has, needs: funds });
        }

        self.parts.ledger.escrow(player, funds);
        self.notices.player_changed(player);
        Ok(())
    }

    /// Releases `funds` from escrow, and refunds what was not `spent`.
    pub(super) fn release_escrow(&mut self, player: PlayerName, funds: Acorns, spent: Acorns) {
        self.parts.ledger.release(player, funds, spent);
        self.notices.player_changed(player);
    }
}
