//! Messages about accounts: requests for tokens, the state of keys, and the spread of the access list.

use crate::Receipt;
use actions::ActionRejection;
use placement::{KeyKind, Keyring};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use world::PlayerView;
use world::access::AccessRecord;

/// A request for a player's token. Any node answers it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TokenAsk {
    /// A service enters a player by an external id.
    Login {
        /// The player's id at the studio.
        external_id: String,
        /// What to do if the id is not linked yet.
        first: Option<FirstLogin>,
    },
    /// A player exchanges the connection's token for one that the current key has signed.
    Renew,
    /// A player revokes all tokens and the recovery code, and gets new ones.
    SignOut {
        /// The idempotency key.
        key: String,
        /// The recovery code; needed if the token expires.
        recovery_code: Option<String>,
    },
    /// Like [`TokenAsk::SignOut`], and removes logins.
    Unlink {
        /// The login's id or its provider; `None` for all logins.
        login: Option<String>,
        /// The idempotency key.
        key: String,
        /// The recovery code; needed if the token expires.
        recovery_code: Option<String>,
    },
}

/// What the first login of an external identity does.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum FirstLogin {
    /// Registers a player of this name.
    Register(String),
    /// Links the farm of this token.
    Link {
        /// The player's token, as text.
        token: String,
        /// The recovery code; needed if the token expires.
        recovery_code: Option<String>,
    },
    /// Registers a player whose wallet is in a region.
    RegisterIn {
        /// The name, without its tag.
        name: String,
        /// The region.
        region: String,
    },
}

/// The answer to a [`TokenAsk`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TokenAnswer {
    /// The player's credentials.
    Issued(Issued),
    /// The identity has no player, and the request did not say what a first login does.
    NotLinked,
    /// The identity belongs to another player than the one to link.
    LinkedElsewhere,
    /// The request was rejected.
    Rejected(ActionRejection),
}

/// A player's credentials.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Issued {
    /// The player.
    pub player: PlayerView,
    /// Whether this request registered the player.
    pub new: bool,
    /// The token, as text. It is a secret.
    pub token: String,
    /// The recovery code, another secret. A token that expires does not yield it.
    pub recovery_code: Option<String>,
    /// Where the wallet was read.
    pub receipt: Receipt,
}

impl Issued {
    /// The credentials of `player`.
    #[doc(hidden)]
    pub fn new(
        (player, receipt): (PlayerView, Receipt),
        new: bool,
        token: String,
        recovery_code: Option<String>,
    ) -> Self {
        Self { player, new, token, recovery_code, receipt }
    }
}

/// A node's progress in key rotations.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyReport {
    /// The keyring that the node has stored durably and acts on.
    pub keyring: Keyring,
    /// The public keys whose secrets the node uses, as in a [`Rotation`](placement::Rotation).
    pub in_use: BTreeMap<KeyKind, String>,
    /// Why the latest secrets in the node's folder cannot be used.
    pub trouble: Option<String>,
}

/// A message of the anti-entropy protocol that spreads the access list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AccessMessage {
    /// The sender's copy has this version.
    Version(u64),
    /// Asks for the records after this version.
    Pull(u64),
    /// Answers [`AccessMessage::Pull`].
    Records {
        /// The version that was asked for.
        after: u64,
        /// The next records, in order.
        records: Vec<AccessRecord>,
        /// The version of the sender's copy.
        version: u64,
    },
}
