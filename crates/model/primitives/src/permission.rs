//! What the token of a studio's server may allow.

use std::fmt;
use std::str::FromStr;

/// One verb that a token may allow. Its number is its bit in a token, and never changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Permission {
    /// Add acorns to a wallet.
    Grant = 0,
    /// Remove acorns from a wallet.
    Charge = 1,
    /// Free a field.
    Take = 2,
    /// Destroy a crop.
    Spoil = 3,
    /// Get the token of a player with an external id.
    Login = 4,
    /// Find an account, and read its status.
    Show = 5,
    /// Read all data of a player.
    Export = 6,
    /// Ban a player.
    Ban = 7,
    /// Lift a ban.
    Unban = 8,
    /// Revoke all tokens of a player.
    Revoke = 9,
    /// Delete an account, or cancel a deletion that waits.
    Delete = 10,
    /// Read the audit log.
    Audit = 11,
    /// Read all events.
    Events = 12,
    /// Remove a player's logins.
    Unlink = 13,
    /// Read every document.
    Read = 14,
    /// Write any document, and send changes.
    Write = 15,
}

impl Permission {
    /// Every permission, with its word.
    pub const WORDS: [(Self, &str); 16] = [
        (Self::Grant, "grant"),
        (Self::Charge, "charge"),
        (Self::Take, "take"),
        (Self::Spoil, "spoil"),
        (Self::Login, "login"),
        (Self::Show, "show"),
        (Self::Export, "export"),
        (Self::Ban, "ban"),
        (Self::Unban, "unban"),
        (Self::Revoke, "revoke"),
        (Self::Delete, "delete"),
        (Self::Audit, "audit"),
        (Self::Events, "events"),
        (Self::Unlink, "unlink"),
        (Self::Read, "read"),
        (Self::Write, "write"),
    ];

    /// Its bit in a token.
    pub fn bit(self) -> u32 {
        1 << self as u32
    }
}

impl fmt::Display for Permission {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(Self::WORDS[*self as usize].1)
    }
}

/// The word names no [`Permission`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("there is no verb {:?}, only {}", .0, Permission::WORDS.map(|(_, word)| word).join(", "))]
pub struct NotAPermission(String);

impl FromStr for Permission {
    type Err = NotAPermission;

    fn from_str(text: &str) -> Result<Self, NotAPermission> {
        let found = Self::WORDS.into_iter().find(|(_, word)| word.eq_ignore_ascii_case(text.trim()));
        found.map(|(permission, _)| permission).ok_or_else(|| NotAPermission(text.to_owned()))
    }
}
