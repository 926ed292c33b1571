//! The receiving side of payments.

use crate::page::PageFault;
use crate::parts::table::{Index, Row, Table, keyed_by};
use intershard::{Due, Payment};
use serde::{Deserialize, Serialize};
use std::cmp::Ordering;
use world::{Acorns, Birth, Bucket, PlayerName};
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// One player's wallet.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Wallet {
    /// Whether the player has entered the world; acorns may arrive before it does.
    pub registered: bool,
    pub balance: Acorns,
    /// The number of the last payment from each bucket, sorted by bucket.
    pub received: Vec<(Bucket, u64)>,
    /// Never set, and so omitted, below feature level 3.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub birth: Option<Birth>,
}

impl Wallet {
    pub fn last_received(&self, from: Bucket) -> u64 {
        self.received.binary_search_by_key(&from, |entry| entry.0).map_or(0, |at| self.received[at].1)
    }

    /// How much of `due` has not been received yet.
    pub fn outstanding(&self, due: &Due) -> Acorns {
        match self.last_received(due.from).cmp(&due.seq) {
            Ordering::Less => due.in_flight.plus(due.accruing),
            Ordering::Equal => due.accruing,
            Ordering::Greater => Acorns::ZERO,
        }
    }

    pub fn is_sorted(&self) -> bool {
        self.received.windows(2).all(|pair| pair[0].0 < pair[1].0) && self.received.iter().all(|entry| entry.1 > 0)
    }
}

pub type Wallets = Table<Wallet>;

/// What all wallets add up to.
#[derive(Clone, Debug, Default)]
pub struct Sums {
    balance: Acorns,
    digest: u64,
}

/// One wallet's term of the digest; 0 for a wallet that is equivalent to none.
fn digest_of(player: &PlayerName, wallet: &Wallet) -> u64 {
    let Wallet { registered, balance, .. } = wallet;
    let content = balance.0 << 1 | u64::from(*registered);
    if content == 0 { 0 } else { xxh3_64_with_seed(player.as_bytes(), content) }
}

impl Row for Wallet {
    type Key = PlayerName;
    type Index = Sums;

    keyed_by!(Player(player));

    fn check(&self) -> Result<(), PageFault> {
        if self.is_sorted() { Ok(()) } else { Err(PageFault::Invalid("payments out of order")) }
    }

    fn extra_bytes(&self) -> usize {
        self.received.capacity() * size_of::<(Bucket, u64)>()
    }
}

impl Index<Wallet> for Sums {
    fn add(&mut self, player: &PlayerName, wallet: &Wallet) {
        self.balance = self.balance.plus(wallet.balance);
        self.digest = self.digest.wrapping_add(digest_of(player, wallet));
    }

    fn remove(&mut self, player: &PlayerName, wallet: &Wallet) {
        self.balance = self.balance.minus(wallet.balance);
        self.digest = self.digest.wrapping_sub(digest_of(player, wallet));
    }
}

impl Wallets {
    /// An order-independent checksum of all wallets.
    pub fn digest(&self) -> u64 {
        self.index().digest
    }

    pub(super) fn sum(&self) -> Acorns {
        self.index().balance
    }

    pub fn has_received(&self, payment: &Payment) -> bool {
        self.get(&payment.player).is_some_and(|wallet| payment.seq <= wallet.last_received(payment.from))
    }

    /// Debits a wallet, which must hold at least `amount`.
    pub(super) fn debit(&mut self, player: PlayerName, amount: Acorns) {
        self.update(player, |wallet| wallet.balance = wallet.balance.minus(amount));
    }

    pub(super) fn credit(&mut self, player: PlayerName, amount: Acorns) {
        self.update(player, |wallet| wallet.balance = wallet.balance.plus(amount));
    }

    /// Credits a payment; false if it is a duplicate or was never sent.
    pub(super) fn receive(&mut self, payment: &Payment) -> bool {
        // Numbers begin at 1.
        if payment.seq == 0 || self.has_received(payment) {
            return false;
        }

        self.update(payment.player, |wallet| {
            match wallet.received.binary_search_by_key(&payment.from, |entry| entry.0) {
                Ok(at) => wallet.received[at].1 = payment.seq,
                Err(at) => wallet.received.insert(at, (payment.from, payment.seq)),
            }
            wallet.balance = wallet.balance.plus(payment.amount);
        });
        true
    }
}
