//! What nodes decide, and which decisions contradict each other.

use super::{Field, Player};
use paxos::NodeId;
use std::fmt;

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

    /// The field that is decided, in a story with several.
    pub fn field(self) -> Field {
        match self {
            Self::Owner(Owner::Player(player)) => player.field(),
            _ => None,
        }
    }

    pub fn contradicts(self, other: Self) -> bool {
        match (self, other) {
            (Self::Owner(a), Self::Owner(b)) => a != b && self.field() == other.field(),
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
            Self::Owner(owner) => match self.field() {
                Some(field) => write!(f, "decides {owner} for field {field}"),
                None => write!(f, "decides {owner}"),
            },
            Self::Commit(player) => write!(f, "commits {player}"),
            Self::Abort(player) => write!(f, "aborts {player}"),
            Self::Leader(node) => write!(f, "elects {node}"),
            Self::Enter(player) => write!(f, "lets {player} enter"),
        }
    }
}
