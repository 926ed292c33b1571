//! The access list: which players are banned or deleted, and which tokens are revoked.
//!
//! One shard decides the list, and every node keeps a copy. Each change has a sequence number and supersedes the earlier change of the same
//! player or token. So a copy catches up by fetching the records after its version, from any other copy.

use crate::{Millis, PlayerName};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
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

/// Whether a player may play.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum AccountStatus {
    /// The player may play.
    #[default]
    Active,
    /// The player keeps everything, and may do nothing until the ban is lifted.
    Banned,
    /// The account's land and wallet are being removed.
    Deleting,
    /// Only the name is left, and it stays reserved.
    Deleted,
}

impl AccountStatus {
    /// The label for scripts.
    pub fn word(self) -> &'static str {
        match self {
            Self::Active => "active",
            Self::Banned => "banned",
            Self::Deleting => "deleting",
            Self::Deleted => "deleted",
        }
    }

    /// Whether a deletion has begun. It cannot be undone.
    pub fn is_deleted(self) -> bool {
        matches!(self, Self::Deleting | Self::Deleted)
    }
}

/// A player's entry in the access list. A player without an entry has the default.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "AccountStanding")]
pub struct Standing {
    /// Whether the player may play.
    pub status: AccountStatus,
    /// Tokens of a lower generation are revoked, and so are the recovery codes of other generations.
    pub generation: u64,
    /// Identifies the player's own request that began this generation, so that a retry is recognised; 0 if there was none.
    pub request: u64,
}

/// What a record is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum AccessKey {
    /// A player.
    Player(PlayerName),
    /// A token.
    Token(TokenId),
}

/// The content of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AccessEntry {
    /// The player has this standing.
    Player(PlayerName, Standing),
    /// The token is revoked.
    Token(TokenId),
}

impl AccessEntry {
    /// What the entry is about.
    pub fn key(&self) -> AccessKey {
        match *self {
            Self::Player(player, _) => AccessKey::Player(player),
            Self::Token(token) => AccessKey::Token(token),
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

/// The latest record of each player and token.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AccessList {
    entries: BTreeMap<u64, AccessEntry>,
    seqs: BTreeMap<AccessKey, u64>,
}

impl AccessList {
    /// The highest sequence number; 0 for an empty list.
    pub fn version(&self) -> u64 {
        self.entries.last_key_value().map_or(0, |(seq, _)| *seq)
    }

    /// The number for a change at log time `now`.
    ///
    /// Numbers follow the clock. So they also exceed those of a history that a restore or a recovery has lost, which copies and tokens may
    /// still carry.
    pub fn next_seq(&self, now: Millis) -> u64 {
        self.version().saturating_add(1).max(now.0.saturating_mul(1_000))
    }

    /// Adds a record, unless a later one supersedes it. Returns whether it was added.
    pub fn insert(&mut self, AccessRecord { seq, entry }: AccessRecord) -> bool {
        if self.entries.contains_key(&seq) || self.seqs.get(&entry.key()).is_some_and(|known| *known > seq) {
            return false;
        }
        if let Some(superseded) = self.seqs.insert(entry.key(), seq) {
            self.entries.remove(&superseded);
        }
        self.entries.insert(seq, entry);
        true
    }

    /// The latest record about `key`.
    pub fn get(&self, key: &AccessKey) -> Option<AccessRecord> {
        let seq = *self.seqs.get(key)?;
        Some(AccessRecord { seq, entry: self.entries[&seq] })
    }

    /// The standing of `player`.
    pub fn standing(&self, player: PlayerName) -> Standing {
        match self.get(&AccessKey::Player(player)) {
            Some(AccessRecord { entry: AccessEntry::Player(_, standing), .. }) => standing,
            Some(AccessRecord { entry: AccessEntry::Token(_), .. }) | None => Standing::default(),
        }
    }

    /// The records after `version`, in order.
    pub fn after(&self, version: u64) -> impl Iterator<Item = AccessRecord> {
        let later = self.entries.range((Bound::Excluded(version), Bound::Unbounded));
        later.map(|(seq, entry)| AccessRecord { seq: *seq, entry: *entry })
    }

    /// The number of records.
    pub fn len(&self) -> usize {
        self.entries.len()
    }

    /// Whether nothing was ever banned or revoked.
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }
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
}
