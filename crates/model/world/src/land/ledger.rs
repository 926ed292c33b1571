//! Wallets, and the transactional outbox that pays acorns into them exactly once across shards.
//!
//! A harvest is queued on the *channel* from its field's bucket to its player. A channel has at most one payment in flight, numbered from
//! 1; later earnings accrue and become the next payment. A payment is retransmitted until the player's shard acknowledges it
//! ([`Outbox::settle`]), and the wallet deduplicates by the last number from each bucket ([`Wallets::receive`]). Both ends are replicated
//! state, so messages between them may be lost, duplicated or delayed.
//!
//! Channels belong to their bucket and wallets to their player's, so a split moves both whole. Numbers are never forgotten.

use crate::progress::Tally;
use crate::{Acorns, Bucket, PlayerName};
use primitives::Birth;
use serde::{Deserialize, Serialize};
use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// A payment in flight.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Payment {
    /// The bucket of the land that earned it.
    pub from: Bucket,
    /// The player whose wallet it goes to.
    pub player: PlayerName,
    /// Counts the payments from this bucket to this player, from 1.
    pub seq: u64,
    /// How many acorns.
    pub amount: Acorns,
    /// What the payment adds to the player's progress. Only a world with mechanics has any, and all its nodes read feature level 3.
    #[serde(default, skip_serializing_if = "Tally::is_empty")]
    pub tally: Tally,
}

impl Payment {
    /// A payment of acorns alone.
    pub fn new(from: Bucket, player: PlayerName, seq: u64, amount: Acorns) -> Self {
        Self { from, player, seq, amount, tally: Tally::NONE }
    }
}

/// What one bucket owes a player at some moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Due {
    /// The bucket.
    pub from: Bucket,
    /// The number of the payment in flight.
    pub seq: u64,
    /// How many acorns that payment has.
    pub in_flight: Acorns,
    /// How many the next one will have.
    pub accruing: Acorns,
}

/// One bucket's debt to one player.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Channel {
    /// The number of the payment in flight, or of the last one.
    pub(super) seq: u64,
    pub(super) in_flight: Acorns,
    pub(super) accruing: Acorns,
    /// The tallies in flight and accruing, unless both are empty. Boxed, because nearly all channels are idle.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    tallies: Option<Box<(Tally, Tally)>>,
}

impl Channel {
    /// A channel whose payments up to `seq` are acknowledged.
    pub(super) fn idle(seq: u64) -> Self {
        Self { seq, ..Self::default() }
    }

    fn tallies(&self) -> (Tally, Tally) {
        self.tallies.as_deref().copied().unwrap_or_default()
    }

    fn boxed(tallies: (Tally, Tally)) -> Option<Box<(Tally, Tally)>> {
        (tallies != Default::default()).then(|| Box::new(tallies))
    }

    /// Whether a payment is in flight. It may have a tally and no acorns.
    pub(super) fn is_sending(&self) -> bool {
        self.in_flight != Acorns::ZERO || !self.tallies().0.is_empty()
    }

    pub(super) fn is_accruing(&self) -> bool {
        self.accruing != Acorns::ZERO || !self.tallies().1.is_empty()
    }

    /// Whether something accrues although no payment is in flight.
    pub(super) fn is_stuck(&self) -> bool {
        !self.is_sending() && (self.accruing != Acorns::ZERO || self.tallies.is_some())
    }

    /// The lost camps that the channel has yet to report.
    pub(super) fn camps_lost(&self) -> usize {
        let (in_flight, accruing) = self.tallies();
        usize::from(in_flight.camps_lost()) + usize::from(accruing.camps_lost())
    }

    /// Everything the bucket owes the player, in flight or accruing.
    pub(super) fn owed(&self) -> Acorns {
        plus(self.in_flight, self.accruing)
    }

    pub(super) fn payment(&self, from: Bucket, player: PlayerName) -> Payment {
        Payment { from, player, seq: self.seq, amount: self.in_flight, tally: self.tallies().0 }
    }
}

/// The sending side.
#[derive(Clone, Debug, Default)]
pub(super) struct Outbox {
    channels: BTreeMap<(Bucket, PlayerName), Channel>,
    /// The channels with a payment in flight, by player.
    unsettled: BTreeSet<(PlayerName, Bucket)>,
}

impl Outbox {
    pub(super) fn earn(&mut self, from: Bucket, player: PlayerName, amount: Acorns, tally: Tally) {
        let channel = self.channels.entry((from, player)).or_default();
        if channel.is_sending() {
            let (in_flight, mut accruing) = channel.tallies();
            accruing.add(tally);
            channel.tallies = Channel::boxed((in_flight, accruing));
            channel.accruing = plus(channel.accruing, amount);
        } else {
            channel.seq += 1;
            channel.in_flight = amount;
            channel.tallies = Channel::boxed((tally, Tally::NONE));
            self.unsettled.insert((player, from));
        }
    }

    /// Applies the acknowledgement of payment `seq`. Returns its amount, or `None` for a duplicate.
    pub(super) fn settle(&mut self, from: Bucket, player: PlayerName, seq: u64) -> Option<Acorns> {
        let channel = self.channels.get_mut(&(from, player))?;
        if channel.seq != seq || !channel.is_sending() {
            return None;
        }
        let settled = channel.in_flight;
        channel.in_flight = std::mem::take(&mut channel.accruing);
        channel.tallies = Channel::boxed((channel.tallies().1, Tally::NONE));
        if channel.is_sending() {
            channel.seq += 1;
        } else {
            self.unsettled.remove(&(player, from));
        }
        Some(settled)
    }

    /// The payments in flight on the channels that follow `after`, or on all channels.
    pub(super) fn payments(&self, after: Option<(Bucket, PlayerName)>) -> impl Iterator<Item = Payment> {
        let from = after.map_or(Bound::Unbounded, |(from, player)| Bound::Excluded((player, from)));
        let unsettled = self.unsettled.range((from, Bound::Unbounded));
        unsettled.map(|&(player, from)| self.channels[&(from, player)].payment(from, player))
    }

    /// What is owed to a player.
    pub(super) fn dues(&self, player: PlayerName) -> impl Iterator<Item = Due> {
        let unsettled = self.unsettled.range((player, Bucket(0))..=(player, Bucket(u16::MAX)));
        unsettled.map(|&(player, from)| {
            let Channel { seq, in_flight, accruing, .. } = self.channels[&(from, player)];
            Due { from, seq, in_flight, accruing }
        })
    }

    pub(super) fn channel(&self, from: Bucket, player: PlayerName) -> Option<&Channel> {
        self.channels.get(&(from, player))
    }

    /// Restores a channel from a page; false if there was one already.
    pub(super) fn restore(&mut self, from: Bucket, player: PlayerName, channel: Channel) -> bool {
        if channel.is_sending() {
            self.unsettled.insert((player, from));
        }
        self.channels.insert((from, player), channel).is_none()
    }

    /// Moves out the channels of these buckets.
    pub(super) fn split_off(&mut self, moves: impl Fn(Bucket) -> bool) -> Self {
        Self {
            channels: self.channels.extract_if(.., |(from, _), _| moves(*from)).collect(),
            unsettled: self.unsettled.extract_if(.., |(_, from)| moves(*from)).collect(),
        }
    }

    /// Adds the channels of other buckets.
    pub(super) fn absorb(&mut self, other: Self) {
        self.channels.extend(other.channels);
        self.unsettled.extend(other.unsettled);
    }

    /// All channels.
    pub(super) fn channels(&self) -> impl Iterator<Item = (&(Bucket, PlayerName), &Channel)> {
        self.channels.iter()
    }

    pub(super) fn entries(&self) -> usize {
        self.channels.len()
    }
}

/// One player's wallet.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Wallet {
    /// Whether the player has entered the world; acorns may arrive before it does.
    pub(super) registered: bool,
    pub(super) balance: Acorns,
    /// The number of the last payment from each bucket, sorted by bucket.
    pub(super) received: Vec<(Bucket, u64)>,
    /// Never set, and so omitted, below feature level 3.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) birth: Option<Birth>,
}

impl Wallet {
    pub(super) fn last_received(&self, from: Bucket) -> u64 {
        self.received.binary_search_by_key(&from, |entry| entry.0).map_or(0, |at| self.received[at].1)
    }

    /// How much of `due` has not been received yet.
    pub(super) fn outstanding(&self, due: &Due) -> Acorns {
        match self.last_received(due.from).cmp(&due.seq) {
            Ordering::Less => plus(due.in_flight, due.accruing),
            Ordering::Equal => due.accruing,
            Ordering::Greater => Acorns::ZERO,
        }
    }

    pub(super) fn is_sorted(&self) -> bool {
        self.received.windows(2).all(|pair| pair[0].0 < pair[1].0) && self.received.iter().all(|entry| entry.1 > 0)
    }
}

/// The receiving side.
#[derive(Clone, Debug, Default)]
pub(super) struct Wallets {
    players: BTreeMap<PlayerName, Wallet>,
    /// See [`Wallets::digest`].
    digest: u64,
}

/// One wallet's term of the digest; 0 for a wallet that is equivalent to none.
fn digest_of(player: &PlayerName, wallet: &Wallet) -> u64 {
    let Wallet { registered, balance, .. } = wallet;
    let content = balance.0 << 1 | u64::from(*registered);
    if content == 0 { 0 } else { xxh3_64_with_seed(player.as_bytes(), content) }
}

impl Wallets {
    /// An order-independent checksum of all wallets.
    pub(super) fn digest(&self) -> u64 {
        self.digest
    }

    /// Changes a player's wallet, creating it if necessary.
    fn change<T>(&mut self, player: &PlayerName, change: impl FnOnce(&mut Wallet) -> T) -> T {
        let wallet = self.players.entry(*player).or_default();
        let before = digest_of(player, wallet);
        let changed = change(wallet);
        self.digest = self.digest.wrapping_sub(before).wrapping_add(digest_of(player, wallet));
        changed
    }

    pub(super) fn get(&self, player: &PlayerName) -> Option<&Wallet> {
        self.players.get(player)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&PlayerName, &Wallet)> {
        self.players.iter()
    }

    /// Registers the player and gives it `grant`; false if it was registered already.
    pub(super) fn register(&mut self, player: &PlayerName, grant: Acorns, birth: Option<Birth>) -> bool {
        self.change(player, |wallet| {
            let new = !std::mem::replace(&mut wallet.registered, true);
            if new {
                (wallet.balance, wallet.birth) = (plus(wallet.balance, grant), birth);
            }
            new
        })
    }

    /// Debits a wallet, which must hold at least `amount`.
    pub(super) fn debit(&mut self, player: &PlayerName, amount: Acorns) {
        self.change(player, |wallet| wallet.balance = minus(wallet.balance, amount));
    }

    pub(super) fn credit(&mut self, player: &PlayerName, amount: Acorns) {
        self.change(player, |wallet| wallet.balance = plus(wallet.balance, amount));
    }

    /// Credits a payment; false if it is a duplicate or was never sent.
    pub(super) fn receive(&mut self, payment: &Payment) -> bool {
        if payment.seq == 0 {
            // Numbers begin at 1, so no shard ever sent this.
            return false;
        }
        self.change(&payment.player, |wallet| {
            match wallet.received.binary_search_by_key(&payment.from, |entry| entry.0) {
                Ok(at) if payment.seq <= wallet.received[at].1 => return false,
                Ok(at) => wallet.received[at].1 = payment.seq,
                Err(at) => wallet.received.insert(at, (payment.from, payment.seq)),
            }
            wallet.balance = plus(wallet.balance, payment.amount);
            true
        })
    }

    /// Moves out the wallets of these players.
    pub(super) fn split_off(&mut self, moves: impl Fn(&PlayerName) -> bool) -> Self {
        let players: BTreeMap<PlayerName, Wallet> = self.players.extract_if(.., |player, _| moves(player)).collect();
        let gone = players.iter().map(|(player, wallet)| digest_of(player, wallet));
        let digest = gone.fold(0, u64::wrapping_add);
        self.digest = self.digest.wrapping_sub(digest);
        Self { players, digest }
    }

    /// Adds the wallets of other players.
    pub(super) fn absorb(&mut self, other: Self) {
        self.players.extend(other.players);
        self.digest = self.digest.wrapping_add(other.digest);
    }

    /// What is in all wallets together.
    pub(super) fn sum(&self) -> Acorns {
        self.players.values().map(|wallet| wallet.balance).fold(Acorns::ZERO, plus)
    }

    /// Restores a wallet from a page; false if there was one already.
    pub(super) fn restore(&mut self, player: PlayerName, wallet: Wallet) -> bool {
        self.digest = self.digest.wrapping_add(digest_of(&player, &wallet));
        self.players.insert(player, wallet).is_none()
    }

    pub(super) fn entries(&self) -> usize {
        self.players.len()
    }
}

/// The sum, saturating. (The numbers in a world file are capped so low that no game comes near 2^64.)
pub(super) fn plus(a: Acorns, b: Acorns) -> Acorns {
    Acorns(a.0.saturating_add(b.0))
}

/// The difference, or zero if `b` is larger.
pub(super) fn minus(a: Acorns, b: Acorns) -> Acorns {
    Acorns(a.0.saturating_sub(b.0))
}
