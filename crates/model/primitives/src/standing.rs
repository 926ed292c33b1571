//! A player's entry in the [access list](crate::access): whether the player may play, and what is yet to happen to the account.

use crate::Millis;
use serde::{Deserialize, Serialize};
use std::fmt;

const HOUR_MS: u64 = 3_600_000;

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
    /// Empty, and so omitted, below feature level 4.
    #[serde(default, skip_serializing_if = "Terms::is_empty")]
    pub terms: Terms,
}

impl Standing {
    /// Whether the player is neither banned nor leaving. Otherwise the player's offers and sales are suspended too.
    pub fn may_play(&self) -> bool {
        self.status == AccountStatus::Active && self.terms.deletion.is_none()
    }

    /// The time since the player's credentials were last revoked, at the world's time `now`. `None` if they never were, or if the
    /// generation is of a history whose clock was ahead.
    pub fn revocation_age_ms(&self, now: Millis) -> Option<u64> {
        /// An estimate of the world's time may lag behind a log.
        const MAX_LAG_MS: u64 = 60_000;

        // A generation is the sequence number of its record, which follows log time.
        let revoked_at = self.generation / 1_000;
        (self.generation > 0 && revoked_at <= now.0 + MAX_LAG_MS).then(|| now.0.saturating_sub(revoked_at))
    }

    /// Whether the player is banned, or was when the account was deleted.
    pub fn is_banned(&self) -> bool {
        self.status == AccountStatus::Banned || self.terms.keeps_ban
    }

    /// The removal of logins that the player's shard may still lack.
    pub fn pending_removal(&self) -> Option<LoginRemoval> {
        self.terms.removal.filter(|removal| !removal.is_done)
    }
}

/// The parts of a [`Standing`] that few players have.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "AccountTerms")]
pub struct Terms {
    /// When the ban ends by itself.
    pub ban_ends: Option<Deadline>,
    /// Whether the account was deleted while it was banned. Its external identities then get no new account.
    pub keeps_ban: bool,
    /// When the deletion that the player has asked for begins.
    pub deletion: Option<Deadline>,
    /// The latest removal of logins.
    pub removal: Option<LoginRemoval>,
}

impl Terms {
    /// Whether they are the default.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// The deadlines that are set.
    pub fn deadlines(&self) -> impl Iterator<Item = Deadline> + use<> {
        self.ban_ends.into_iter().chain(self.deletion)
    }
}

/// The end of a ban, or of a deletion's waiting period.
///
/// One start with a wrong clock moves log time ahead for good. So leaders must also have measured half of the period on their monotonic
/// clocks. They are not asked for all of it, because they miss outages and the part of an hour before each election.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "AccountDeadline")]
pub struct Deadline {
    /// The log time of the access list's shard.
    pub at: Millis,
    /// The [hour of the list](crate::Horizon::hours).
    pub hour: u64,
}

impl Deadline {
    /// The deadline `ms` after this one.
    #[must_use]
    pub fn plus(self, ms: u64) -> Self {
        Self { at: self.at.plus(ms), hour: self.hour.saturating_add(ms / (2 * HOUR_MS)) }
    }

    /// Whether both clocks of `now` have reached the deadline.
    pub fn has_passed(self, now: Self) -> bool {
        self.at <= now.at && self.hour <= now.hour
    }
}

/// Names one of an account's external identities: a part of the identity's hash. As text, it is 16 hexadecimal digits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct LoginId(pub u64);

impl fmt::Display for LoginId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

/// A removal of logins. The access list decides it together with a revocation, and the player's shard follows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LoginRemoval {
    /// The generation that began with it. Earlier tokens can link no further login.
    pub generation: u64,
    /// The login to remove; `None` for all.
    pub login: Option<LoginId>,
    /// Whether the player's shard and the identities' shards have followed.
    pub is_done: bool,
}

impl LoginRemoval {
    /// Whether it removes this login.
    pub fn covers(&self, login: LoginId) -> bool {
        self.login.is_none_or(|only| only == login)
    }
}

/// A [`Standing`] in a third of the memory, for tables of millions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PackedStanding {
    status: AccountStatus,
    generation: u64,
    request: u64,
    terms: Option<Box<Terms>>,
}

impl PackedStanding {
    /// The standing.
    pub fn unpack(&self) -> Standing {
        let Self { status, generation, request, ref terms } = *self;
        Standing { status, generation, request, terms: terms.as_deref().copied().unwrap_or_default() }
    }
}

impl From<Standing> for PackedStanding {
    fn from(Standing { status, generation, request, terms }: Standing) -> Self {
        Self { status, generation, request, terms: (!terms.is_empty()).then(|| Box::new(terms)) }
    }
}
