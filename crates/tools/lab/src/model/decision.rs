//! The players, what nodes decide, and which decisions contradict each other.

use paxos::NodeId;
use std::{fmt, str::FromStr};

/// A client that wants the one field of the lab's world. A player's request is a proposal, a transaction, an order or a
/// wish to enter the critical section, depending on the protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Player(u8);

const NAMES: [&str; 4] = ["anna", "ben", "cleo", "dan"];

impl Player {
    pub const ALL: [Self; 4] = [Self(0), Self(1), Self(2), Self(3)];

    pub fn name(self) -> &'static str {
        NAMES[usize::from(self.0)]
    }
}

impl fmt::Display for Player {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

impl FromStr for Player {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let found = Self::ALL.into_iter().find(|player| player.name().eq_ignore_ascii_case(text.trim()));
        found.ok_or_else(|| format!("'{text}' is not a player: the players are {}", NAMES.join(", ")))
    }
}

/// Who gets the field. Players sort first, so the minimum of a set is a player if the set has one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Owner {
    Player(Player),
    /// The default value of the synchronous protocols: the generals' "retreat".
    Nobody,
}

impl fmt::Display for Owner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Player(player) => player.fmt(f),
            Self::Nobody => f.pad("nobody"),
        }
    }
}

/// Something that a node has acted on or told a player, and cannot take back.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Decision {
    Owner(Owner),
    /// The transaction that gives the field to this player commits.
    Commit(Player),
    Abort(Player),
    /// This node leads. Leaders succeed each other, so agreement rests on [`super::Protocol::is_exclusive`].
    Leader(NodeId),
    /// This player enters the critical section. As with `Leader`, no two of these contradict each other.
    Enter(Player),
}

impl Decision {
    pub fn owner(player: Player) -> Self {
        Self::Owner(Owner::Player(player))
    }

    pub fn outcome(player: Player, commit: bool) -> Self {
        if commit { Self::Commit(player) } else { Self::Abort(player) }
    }

    pub fn contradicts(self, other: Self) -> bool {
        match (self, other) {
            (Self::Owner(a), Self::Owner(b)) => a != b,
            (Self::Commit(a), Self::Commit(b)) => a != b,
            (Self::Commit(a), Self::Abort(b)) | (Self::Abort(a), Self::Commit(b)) => a == b,
            _ => false,
        }
    }

    /// The name of the player or node that this decision favours, or "nobody".
    pub fn winner(self) -> String {
        match self {
            Self::Owner(owner) => owner.to_string(),
            Self::Commit(player) | Self::Enter(player) => player.to_string(),
            Self::Abort(_) => Owner::Nobody.to_string(),
            Self::Leader(node) => node.to_string(),
        }
    }
}

impl fmt::Display for Decision {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Owner(owner) => write!(f, "decides {owner}"),
            Self::Commit(player) => write!(f, "commits {player}"),
            Self::Abort(player) => write!(f, "aborts {player}"),
            Self::Leader(node) => write!(f, "elects {node}"),
            Self::Enter(player) => write!(f, "lets {player} enter"),
        }
    }
}
