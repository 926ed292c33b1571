//! Messages about accounts: actions, queries of their records, and requests for tokens.

use crate::Receipt;
use actions::journal::{JournalEntry, JournalFilter};
use actions::{ACCESS_BUCKET, Action, ActionRejection, ActionRequest, Binding, BindingId, Link};
use placement::{KeyKind, Keyring};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use world::access::AccessRecord;
use world::channel::{ChannelAddress, ChannelId, ChannelState, Lines};
use world::document::{Reader, Selection};
use world::shared::{DocumentPage, SharedId, SharedState};
use world::{Account, Bucket, Document, PlayerName, PlayerState, PlayerView, Progress, Rejection, Standing, WorldSeed};

/// An action on its way to a shard's leader.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ActionCall {
    /// The action.
    pub request: ActionRequest,
    /// The token of the caller for whom a gateway forwards the action; empty if the connection's own token counts. A gateway has no
    /// right to grant or to ban, so the leader's node verifies this token itself.
    #[serde(with = "serde_bytes")]
    pub token: Vec<u8>,
}

impl ActionCall {
    /// Whether this is an operator's or a service's change of the access list.
    pub fn is_moderation(&self) -> bool {
        matches!(self.request.action, Action::Access(_)) && self.request.action.is_audited()
    }
}

/// A query of what actions have recorded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RecordQuery {
    /// A player's entry in the access list.
    Standing(PlayerName),
    /// A player's account and external identities.
    Profile(PlayerName),
    /// Whom an id belongs to.
    Binding(BindingId),
    /// The journal of the shard that holds this bucket.
    Journal(Bucket, JournalFilter),
    /// A player's level, orders, camps and blocked names.
    Progress(PlayerName),
    /// A player's wallet, progress, trades and estate.
    Player(PlayerName),
    /// Documents, as far as this reader may read them.
    Documents(Selection, Reader),
    /// A shared document with its readers, for a subscriber.
    Shared(SharedId),
    /// At most this many shared documents of one collection and one shard, from this id on.
    List(SharedId, u32),
    /// What this reader lacks of a channel after the line with this number.
    Lines(ChannelAddress, u64, Reader),
    /// The same for a subscriber, with the channel's readers.
    Channel(ChannelId, u64),
}

impl RecordQuery {
    /// The bucket whose shard answers.
    pub fn bucket(&self, seed: WorldSeed) -> Bucket {
        match self {
            Self::Standing(_) => ACCESS_BUCKET,
            Self::Profile(player) | Self::Progress(player) | Self::Player(player) => Bucket::of_player(seed, player),
            Self::Documents(selection, _) => selection.bucket(seed),
            Self::Shared(id) | Self::List(id, _) => id.hash.bucket(),
            Self::Lines(channel, ..) => channel.bucket(seed),
            Self::Channel(id, _) => id.bucket(),
            Self::Binding(id) => id.bucket(),
            Self::Journal(bucket, _) => *bucket,
        }
    }
}

/// The reply to a [`RecordQuery`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RecordReply {
    /// The player's standing.
    Standing(Standing),
    /// The account, if the player ever registered, and its external identities.
    Profile(Option<Account>, Vec<Link>),
    /// The binding, if there is one.
    Binding(Option<Binding>),
    /// The entries, the latest first, and the shard's last bucket.
    Journal(Vec<JournalEntry>, Bucket),
    /// The player's progress.
    Progress(Progress),
    /// The player's state.
    Player(PlayerState),
    /// The documents that exist.
    Documents(Vec<Document>),
    /// The collection or the channel is unknown, or hidden from the reader.
    Rejected(Rejection),
    /// The reply to [`RecordQuery::Shared`].
    Shared(SharedState),
    /// The reply to [`RecordQuery::List`].
    List(DocumentPage),
    /// The reply to [`RecordQuery::Lines`].
    Lines(Lines),
    /// The reply to [`RecordQuery::Channel`].
    Channel(ChannelState),
}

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
