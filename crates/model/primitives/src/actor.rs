//! Who has asked for an action, as the audit log names them.

use crate::TokenId;
use serde::{Deserialize, Serialize};

/// Who has asked for an action.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Actor {
    /// The kind of token.
    pub role: Role,
    /// The name in the token; empty for an operator's token that has none.
    pub name: String,
    /// The token's id, by which it can be revoked.
    pub token: TokenId,
}

/// The kind of an [`Actor`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Role {
    /// An operator of the cluster.
    #[default]
    Operator,
    /// A studio's server.
    Service,
    /// A player, about the player's own account.
    Player,
    /// A node's gateway.
    Gateway,
}

impl Role {
    /// The label for scripts.
    pub fn word(self) -> &'static str {
        match self {
            Self::Operator => "operator",
            Self::Service => "service",
            Self::Player => "player",
            Self::Gateway => "gateway",
        }
    }
}
