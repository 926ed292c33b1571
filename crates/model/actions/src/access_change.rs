//! The actions that change the [access list](primitives::access).

use serde::{Deserialize, Serialize};
use std::time::Duration;
use world::rules::duration;
use world::{LoginId, Millis, PlayerName, TokenId};

/// The longest ban, and the longest waiting period, in days. A longer one is cut to it.
pub const MAX_TERM_DAYS: u64 = 100_000;

/// A change of the access list.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AccessChange {
    /// Bans a player.
    Ban(PlayerName),
    /// Lifts a ban.
    Unban(PlayerName),
    /// Revokes all of a player's tokens, and the recovery code.
    Revoke(PlayerName),
    /// The same at the player's own request. Players could flood the journal, so the standing remembers the request instead.
    SignOut {
        /// The player.
        player: PlayerName,
        /// The generation of the token that asks.
        generation: u64,
        /// Identifies the request; not 0.
        request: u64,
    },
    /// Begins a deletion.
    Delete(PlayerName),
    /// Ends a deletion.
    Deleted(PlayerName),
    /// Revokes one token.
    RevokeToken(TokenId),
    /// Revokes one token that expires, so that its record can go afterwards.
    RevokeExpiring {
        /// The token.
        token: TokenId,
        /// When it was issued, by its own claims.
        issued: Millis,
        /// When it expires.
        expires: Millis,
    },
    /// Moves the list's [horizon](primitives::Horizon).
    Prune(PruneStep),
    /// Bans a player for this many milliseconds. This change and the following ones need feature level 4.
    BanFor(PlayerName, u64),
    /// Refuses the player from now on, and begins a deletion after this many milliseconds.
    DeleteAfter(PlayerName, u64),
    /// Cancels a deletion that has not begun.
    CancelDeletion(PlayerName),
    /// Ends the ban or begins the deletion whose deadline has passed. The shard's leader proposes it.
    Expire(PlayerName),
    /// Removes one login or all, and revokes like [`AccessChange::Revoke`].
    Unlink(PlayerName, Option<LoginId>),
    /// The same at the player's own request, like [`AccessChange::SignOut`].
    SignOutAndUnlink {
        /// The player.
        player: PlayerName,
        /// The generation of the token that asks.
        generation: u64,
        /// Identifies the request; not 0.
        request: u64,
        /// The login to remove; `None` for all.
        login: Option<LoginId>,
    },
    /// Ends the removal of logins that began this generation.
    Unlinked(PlayerName, u64),
}

/// A reason to remove records of tokens from the access list. A repeat changes nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PruneStep {
    /// The list has reached this hour. Its shard's leader proposes that.
    Age {
        /// The new [count of hours](primitives::Horizon::hours).
        hours: u64,
        /// The leader's wall clock.
        wall: Millis,
    },
    /// The token keys with this fingerprint are about to be replaced, and no newer ones have signed anything.
    Retire(u64),
    /// No node trusts those keys any more.
    Drop(u64),
}

impl AccessChange {
    /// A ban, for good unless it has a `term`.
    pub fn ban(player: PlayerName, term: Option<Duration>) -> Self {
        term.map_or(Self::Ban(player), |term| Self::BanFor(player, millis(term)))
    }

    /// A deletion, at once unless it must `wait`.
    pub fn delete(player: PlayerName, wait: Option<Duration>) -> Self {
        wait.map_or(Self::Delete(player), |wait| Self::DeleteAfter(player, millis(wait)))
    }

    /// The player concerned.
    pub fn player(self) -> Option<PlayerName> {
        self.columns().0
    }

    /// The label in the audit log.
    pub fn verb(self) -> &'static str {
        match self {
            Self::Ban(_) | Self::BanFor(..) => "ban",
            Self::Unban(_) => "unban",
            Self::Revoke(_) => "revoke",
            Self::SignOut { .. } => "sign-out",
            Self::Unlink(..) | Self::SignOutAndUnlink { .. } | Self::Unlinked(..) => "unlink",
            Self::Delete(_) | Self::DeleteAfter(..) | Self::Deleted(_) => "delete",
            Self::CancelDeletion(_) => "cancel-deletion",
            Self::Expire(_) => "expire",
            Self::RevokeToken(_) | Self::RevokeExpiring { .. } => "revoke-token",
            Self::Prune(_) => "prune",
        }
    }

    /// The arguments in the audit log.
    pub(super) fn detail(self) -> String {
        match self {
            Self::RevokeToken(token) => token.to_string(),
            Self::BanFor(_, ms) => format!("for {}", duration::render(ms)),
            Self::DeleteAfter(_, ms) => format!("after {}", duration::render(ms)),
            Self::Unlink(_, Some(login)) => format!("login {login}"),
            Self::Unlink(_, None) => "all logins".to_owned(),
            _ => String::new(),
        }
    }
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}
