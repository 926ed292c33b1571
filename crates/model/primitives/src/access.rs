//! The access list: which players are banned or deleted, and which tokens are revoked.
//!
//! One shard decides the list, and every node keeps a copy. Each change has a sequence number and supersedes the earlier change of the same
//! player or token. So a copy catches up by fetching the records after its version, from any other copy.
//!
//! The record of a token goes once the token has expired or lost its key. The [`Horizon`] says which those are. It is a record too, so
//! every copy prunes itself, however far behind it was. The record of a player stays: recovery codes depend on its generation, and never
//! expire.
//!
//! A record expires by ticks, in case the leader's clock is ahead, and by the wall clock, in case the issuer's was. A node whose clock is
//! more than a day behind accepts expired tokens, and then also pruned ones.
//!
//! The horizon also names the keys that the last rotation has dropped, and a node refuses their tokens even if its roster still trusts them.
//! `admin rotate` reports a rotation to the list itself, because after a recovery the keyring does not show when a key began to sign.

use crate::standing::{Deadline, PackedStanding};
use crate::{Millis, PlayerName, Standing};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::Bound;
use std::str::FromStr;

/// The fingerprint of a token. It is no secret. As text, it is 16 hexadecimal digits.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct TokenId(pub u64);

impl fmt::Display for TokenId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

/// The text is not a [`TokenId`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a token's id has 16 hexadecimal digits")]
pub struct NotATokenId;

impl FromStr for TokenId {
    type Err = NotATokenId;

    fn from_str(text: &str) -> Result<Self, NotATokenId> {
        let is_hex = text.len() == 16 && text.bytes().all(|digit| digit.is_ascii_hexdigit());
        u64::from_str_radix(text, 16).ok().filter(|_| is_hex).map(Self).ok_or(NotATokenId)
    }
}

/// When a revoked token is certain to have expired. Either clock alone may be wrong, so both must agree.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "TokenExpiry")]
pub struct Expiry {
    /// The token's own expiry.
    pub at: Millis,
    /// The [hour of the list](Horizon::hours) at which the token's whole lifetime has passed since its revocation.
    pub hour: u64,
}

/// The token keys that a rotation replaces. Only they, or earlier ones, can have signed a token that was revoked before the rotation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct KeyMark {
    /// The version of the list when the rotation began.
    pub version: u64,
    /// The fingerprint of the operator's key.
    pub keys: u64,
}

/// Says which of the earlier records of tokens are no longer needed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "AccessHorizon")]
pub struct Horizon {
    /// The hours that leaders have measured on their monotonic clocks, while [something in the list aged](AccessList::is_ageing).
    pub hours: u64,
    /// The wall clock of the leader that measured the last of them. Unlike log time, it goes back when a clock is corrected.
    pub wall: Millis,
    /// The keys of the last rotation that has begun.
    pub retiring: KeyMark,
    /// The keys of the last rotation that has ended.
    pub dropped: KeyMark,
}

impl Horizon {
    /// A node whose clock is behind by less than this still refuses a token whose record has gone.
    pub const CLOCK_MARGIN_MS: u64 = 24 * 3_600_000;

    /// Whether the token of the record `seq` is refused without that record.
    pub fn has_passed(&self, seq: u64, expiry: Option<Expiry>) -> bool {
        let is_over = |expiry: Expiry| expiry.hour <= self.hours && expiry.at.plus(Self::CLOCK_MARGIN_MS) <= self.wall;
        seq <= self.dropped.version || expiry.is_some_and(is_over)
    }
}

/// What a record is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum AccessKey {
    /// A player.
    Player(PlayerName),
    /// A token.
    Token(TokenId),
    /// The horizon.
    Horizon,
}

/// The content of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AccessEntry {
    /// The player has this standing.
    Player(PlayerName, Standing),
    /// The token is revoked.
    Token(TokenId),
    /// The token is revoked, and expires. This kind and the next need feature level 4.
    ExpiringToken(TokenId, Expiry),
    /// The horizon has moved.
    Horizon(Horizon),
}

impl AccessEntry {
    /// What the entry is about.
    pub fn key(&self) -> AccessKey {
        match *self {
            Self::Player(player, _) => AccessKey::Player(player),
            Self::Token(token) | Self::ExpiringToken(token, _) => AccessKey::Token(token),
            Self::Horizon(_) => AccessKey::Horizon,
        }
    }
}

/// One change of the access list.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccessRecord {
    /// The sequence number. Numbers increase, with gaps.
    pub seq: u64,
    /// The new entry.
    pub entry: AccessEntry,
}

/// The latest record of each player and token, and the horizon.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AccessList {
    // Tokens have maps of their own, because their records are half as large.
    players: BTreeMap<u64, (PlayerName, PackedStanding)>,
    player_seqs: BTreeMap<PlayerName, u64>,
    /// The times of the players' deadlines.
    deadlines: BTreeSet<(Millis, PlayerName)>,
    tokens: BTreeMap<u64, (TokenId, Option<Expiry>)>,
    token_seqs: BTreeMap<TokenId, u64>,
    /// How many of the tokens expire.
    expiring: usize,
    horizon: Option<(u64, Horizon)>,
}

fn token_record(seq: u64, (token, expiry): (TokenId, Option<Expiry>)) -> AccessRecord {
    AccessRecord { seq, entry: expiry.map_or(AccessEntry::Token(token), |it| AccessEntry::ExpiringToken(token, it)) }
}

fn player_record(seq: u64, (player, standing): &(PlayerName, PackedStanding)) -> AccessRecord {
    AccessRecord { seq, entry: AccessEntry::Player(*player, standing.unpack()) }
}

impl AccessList {
    /// The highest sequence number; 0 for an empty list. Pruning does not lower it.
    pub fn version(&self) -> u64 {
        let last = self.players.keys().next_back().max(self.tokens.keys().next_back());
        last.copied().max(self.horizon.map(|(seq, _)| seq)).unwrap_or(0)
    }

    /// The number for a change at log time `now`.
    ///
    /// Numbers follow the clock. So they also exceed those of a history that a restore or a recovery has lost, which copies and tokens may
    /// still carry.
    pub fn next_seq(&self, now: Millis) -> u64 {
        self.version().saturating_add(1).max(now.0.saturating_mul(1_000))
    }

    /// Adds a record, unless a later one supersedes it. Returns whether it was added. After a horizon, call [`AccessList::prune`].
    pub fn insert(&mut self, AccessRecord { seq, entry }: AccessRecord) -> bool {
        let is_taken = self.players.contains_key(&seq)
            || self.tokens.contains_key(&seq)
            || self.horizon.is_some_and(|(own, _)| own == seq);
        if is_taken || self.get(&entry.key()).is_some_and(|known| known.seq > seq) {
            return false;
        }

        match entry {
            AccessEntry::Player(player, standing) => self.insert_player(seq, player, standing),
            AccessEntry::Token(token) => self.insert_token(seq, token, None),
            AccessEntry::ExpiringToken(token, expiry) => self.insert_token(seq, token, Some(expiry)),
            AccessEntry::Horizon(horizon) => {
                // A recovery may lose the end of a rotation, by which this copy has already pruned.
                let dropped = horizon.dropped.max(self.horizon().dropped);
                self.horizon = Some((seq, Horizon { dropped, ..horizon }));
            }
        }
        true
    }

    fn insert_player(&mut self, seq: u64, player: PlayerName, standing: Standing) {
        let superseded = self.player_seqs.insert(player, seq).and_then(|superseded| self.players.remove(&superseded));
        for deadline in superseded.into_iter().flat_map(|(_, standing)| standing.unpack().terms.deadlines()) {
            self.deadlines.remove(&(deadline.at, player));
        }

        self.deadlines.extend(standing.terms.deadlines().map(|deadline| (deadline.at, player)));
        self.players.insert(seq, (player, standing.into()));
    }

    fn insert_token(&mut self, seq: u64, token: TokenId, expiry: Option<Expiry>) {
        let superseded = self.token_seqs.insert(token, seq).and_then(|superseded| self.tokens.remove(&superseded));
        self.expiring += usize::from(expiry.is_some());
        self.expiring -= usize::from(superseded.is_some_and(|(_, expiry)| expiry.is_some()));
        self.tokens.insert(seq, (token, expiry));
    }

    /// Removes the records that the horizon [has passed](Horizon::has_passed), and returns their tokens.
    pub fn prune(&mut self) -> Vec<TokenId> {
        let Some((own, horizon)) = self.horizon else { return Vec::new() };
        let passed = self.tokens.extract_if(..own, |seq, (_, expiry)| horizon.has_passed(*seq, *expiry));

        let forget = |(_, (token, expiry)): (u64, (TokenId, Option<Expiry>))| {
            self.token_seqs.remove(&token);
            self.expiring -= usize::from(expiry.is_some());
            token
        };
        passed.map(forget).collect()
    }

    /// The horizon.
    pub fn horizon(&self) -> Horizon {
        self.horizon.map(|(_, horizon)| horizon).unwrap_or_default()
    }

    /// Whether a token's expiry or a player's deadline waits for hours to be counted.
    pub fn is_ageing(&self) -> bool {
        self.expiring > 0 || !self.deadlines.is_empty()
    }

    /// Both of the list's clocks at log time `now`.
    pub fn clocks(&self, now: Millis) -> Deadline {
        Deadline { at: now, hour: self.horizon().hours }
    }

    /// The log time of the earliest deadline.
    pub fn next_deadline(&self) -> Option<Millis> {
        self.deadlines.first().map(|(at, _)| *at)
    }

    /// The players with a deadline that has passed at log time `now`.
    pub fn overdue(&self, now: Millis) -> impl Iterator<Item = PlayerName> {
        let (clocks, reached) = (self.clocks(now), self.deadlines.iter().take_while(move |(at, _)| *at <= now));
        let is_overdue =
            move |player: &PlayerName| self.standing(*player).terms.deadlines().any(|it| it.has_passed(clocks));
        reached.map(|(_, player)| *player).filter(is_overdue)
    }

    /// The latest record about `key`.
    pub fn get(&self, key: &AccessKey) -> Option<AccessRecord> {
        match key {
            AccessKey::Player(player) => {
                self.player_seqs.get(player).map(|seq| player_record(*seq, &self.players[seq]))
            }
            AccessKey::Token(token) => self.token_seqs.get(token).map(|seq| token_record(*seq, self.tokens[seq])),
            AccessKey::Horizon => self.horizon.map(|(seq, it)| AccessRecord { seq, entry: AccessEntry::Horizon(it) }),
        }
    }

    /// The standing of `player`.
    pub fn standing(&self, player: PlayerName) -> Standing {
        self.player_seqs.get(&player).map(|seq| self.players[seq].1.unpack()).unwrap_or_default()
    }

    /// The records after `version`, in order.
    pub fn after(&self, version: u64) -> impl Iterator<Item = AccessRecord> {
        let later = (Bound::Excluded(version), Bound::Unbounded);
        let players = self.players.range(later).map(|(seq, entry)| player_record(*seq, entry));
        let tokens = self.tokens.range(later).map(|(seq, entry)| token_record(*seq, *entry));
        let horizon = self.get(&AccessKey::Horizon).filter(|record| record.seq > version);
        merged(merged(players, tokens), horizon.into_iter())
    }

    /// The number of records.
    pub fn len(&self) -> usize {
        self.players.len() + self.tokens.len() + usize::from(self.horizon.is_some())
    }

    /// Whether the list has never had a record.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

/// Merges two ascending sequences.
fn merged(
    one: impl Iterator<Item = AccessRecord>,
    other: impl Iterator<Item = AccessRecord>,
) -> impl Iterator<Item = AccessRecord> {
    let (mut one, mut other) = (one.peekable(), other.peekable());
    std::iter::from_fn(move || {
        one.next_if(|record| other.peek().is_none_or(|next| record.seq < next.seq)).or_else(|| other.next())
    })
}

impl FromIterator<AccessRecord> for AccessList {
    fn from_iter<I: IntoIterator<Item = AccessRecord>>(records: I) -> Self {
        let mut list = Self::default();
        for record in records {
            list.insert(record);
        }
        list
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::AccountStatus;

    fn record(seq: u64, player: &str, status: AccountStatus) -> AccessRecord {
        let standing = Standing { status, ..Standing::default() };
        AccessRecord { seq, entry: AccessEntry::Player(player.parse().expect("a name"), standing) }
    }

    #[test]
    fn a_copy_that_catches_up_in_parts_while_the_list_changes_ends_equal() {
        let bans = [(1, "a"), (2, "b"), (3, "c")].map(|(seq, player)| record(seq, player, AccountStatus::Banned));
        let mut list: AccessList = bans.into_iter().collect();
        let mut copy: AccessList = list.after(0).take(2).collect();
        list.insert(record(7, "a", AccountStatus::Active));
        list.insert(record(9, "c", AccountStatus::Deleted));
        for record in list.after(copy.version()) {
            assert!(copy.insert(record));
        }
        assert_eq!(copy, list);
        assert!(!copy.insert(bans[0]), "a late duplicate does not renew the ban");
        assert_eq!((copy.len(), copy.version()), (3, 9));
    }

    #[test]
    fn a_token_goes_only_when_both_clocks_have_passed_its_expiry_or_its_key_is_dropped() {
        let (expiry, late) = (Expiry { at: Millis(5), hour: 3 }, Millis(5 + Horizon::CLOCK_MARGIN_MS));
        let entries = [
            AccessEntry::Token(TokenId(1)),
            record(0, "a", AccountStatus::Active).entry,
            AccessEntry::ExpiringToken(TokenId(3), expiry),
            AccessEntry::Token(TokenId(4)),
        ];
        let mut list: AccessList =
            entries.into_iter().zip(1..).map(|(entry, seq)| AccessRecord { seq, entry }).collect();
        let mut behind = list.clone();
        let mut advance = |horizon| {
            list.insert(AccessRecord { seq: list.version() + 1, entry: AccessEntry::Horizon(horizon) });
            list.prune()
        };

        assert_eq!(advance(Horizon { hours: 2, wall: Millis(u64::MAX), ..Horizon::default() }), [], "a clock is ahead");
        assert_eq!(
            advance(Horizon { hours: 99, wall: Millis(late.0 - 1), ..Horizon::default() }),
            [],
            "its issuer's was"
        );
        let passed = Horizon { hours: 3, wall: late, retiring: KeyMark { version: 3, keys: 7 }, ..Horizon::default() };
        assert_eq!(advance(passed), [TokenId(3)]);
        assert_eq!(advance(Horizon { dropped: passed.retiring, ..passed }), [TokenId(1)]);
        assert_eq!(advance(passed), [], "a recovery has lost the last step");
        assert_eq!((list.horizon().dropped, list.is_ageing()), (passed.retiring, false));
        assert_eq!(list.after(0).map(|record| record.seq).collect::<Vec<_>>(), [2, 4, 9]);

        for record in list.after(behind.version()) {
            behind.insert(record);
        }
        behind.prune();
        assert_eq!(behind, list);
    }
}
