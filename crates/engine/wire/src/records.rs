//! Queries of single records, such as a player's state, a document or the lines of a channel: their declarations and their replies.

use actions::journal::{JournalEntry, JournalFilter};
use actions::{ACCESS_BUCKET, Binding, BindingId, Link};
use primitives::Permission;
use serde::{Deserialize, Serialize};
use world::channel::{ChannelAddress, ChannelId, ChannelState, Lines};
use world::document::{Reader, Selection};
use world::player_list::{PlayerPart, PlayerRange};
use world::shared::{DocumentPage, SharedId, SharedState};
use world::timer::{DueCursor, Timer};
use world::{
    Account, Bucket, Document, FeatureLevel, Millis, PlayerName, PlayerPage, PlayerState, Progress, Rejection,
    Standing, Target, WorldSeed,
};

/// A query of one record. Each variant has a row in [`RecordQuery::declaration`].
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
    /// What a subscriber lacks of a channel after the line with this number, and the channel's readers.
    Channel(ChannelId, u64),
    /// A player's timers.
    Timers(PlayerName),
    /// The timers that are due at this time in the shard of this bucket, from a cursor on.
    DueTimers(Bucket, Millis, Option<DueCursor>),
    /// A part of the list of all players.
    Players(PlayerRange),
}

/// What the cluster must know of a [`RecordQuery`] besides its answer.
#[derive(Clone, Copy, Debug)]
pub struct RecordDeclaration<'a> {
    /// Where the query goes, and what must be in memory there.
    pub target: Target<'a>,
    /// The lowest feature level that has the query.
    pub since: FeatureLevel,
    /// The player who may ask. A gateway may always ask, because it authorizes its callers itself.
    pub owner: Option<PlayerName>,
    /// Anybody else needs all of these permissions, or one of the `alternatives`.
    pub needs: &'static [Permission],
    /// The permissions that suffice on their own.
    pub alternatives: &'static [Permission],
}

impl RecordQuery {
    /// The query's row.
    pub fn declaration(&self) -> RecordDeclaration<'_> {
        use Permission::{Audit, Ban, Delete, Export, Login, Read, Revoke, Show, Unban, Unlink};
        use PlayerPage::{Activity, Documents, Timers};
        type Permissions = &'static [Permission];
        const MODERATION: Permissions = &[Export, Unlink, Ban, Unban, Revoke, Delete];

        // The columns `owner`, `needs` and `alternatives` of a read on behalf of `reader`, which may be a part of an export.
        let on_behalf_of = |reader, is_exported| -> (_, Permissions, Permissions) {
            let alternatives: Permissions = if is_exported { &[Export] } else { &[] };
            match reader {
                Reader::Public => (None, &[], &[]),
                Reader::Player(player) => (Some(player), &[Read], alternatives),
                Reader::Service => (None, &[Read], alternatives),
            }
        };

        let (target, since, (owner, needs, alternatives)): (_, _, (_, Permissions, Permissions)) = match *self {
            Self::Standing(player) => (Target::Bucket(ACCESS_BUCKET), 3, (Some(player), &[Show], MODERATION)),
            Self::Profile(player) | Self::Progress(player) => {
                (Target::Player(player, &[]), 3, (Some(player), &[Show], MODERATION))
            }
            Self::Binding(id @ BindingId::Name(_)) => (Target::Bucket(id.bucket()), 3, (None, &[], &[])),
            Self::Binding(id @ BindingId::Identity(_)) => (Target::Bucket(id.bucket()), 3, (None, &[Login], &[Show])),
            Self::Binding(id @ BindingId::Request(_)) => (Target::Bucket(id.bucket()), 3, (None, &[Login], &[])),
            Self::Journal(bucket, JournalFilter { player: player @ Some(_), redacted: true, .. }) => {
                (Target::Bucket(bucket), 3, (player, &[Audit], &[Export]))
            }
            Self::Journal(bucket, _) => (Target::Bucket(bucket), 3, (None, &[Audit], &[])),
            // The state includes the player's private documents.
            Self::Player(player) => {
                (Target::Player(player, &[Activity, Documents]), 4, (Some(player), &[Show, Read], &[Export]))
            }
            Self::Documents(Selection::One(holder, name), reader) => {
                (Target::document(holder, name), holder.key().map_or(4, |_| 5), on_behalf_of(reader, false))
            }
            Self::Documents(Selection::Player(player), reader) => {
                (Target::Player(player, &[Documents]), 4, on_behalf_of(reader, true))
            }
            Self::Documents(Selection::Estate(_, chunk), reader) => {
                (Target::Chunk(chunk), 4, on_behalf_of(reader, true))
            }
            Self::Shared(id) => (Target::Shared(id), 5, (None, &[Read], &[])),
            Self::List(first, _) => (Target::Bucket(first.hash.bucket()), 5, (None, &[Read], &[])),
            Self::Lines(ref channel, _, reader) => {
                (Target::Channel(channel), 6, on_behalf_of(reader, channel.holder.player().is_some()))
            }
            Self::Channel(id, _) => (Target::Bucket(id.bucket()), 6, (None, &[Read], &[])),
            Self::Timers(player) => (Target::Player(player, &[Timers]), 7, (None, &[Read], &[Export])),
            Self::DueTimers(first, ..) | Self::Players(PlayerRange { first, .. }) => {
                (Target::Bucket(first), 7, (None, &[Read], &[]))
            }
        };
        RecordDeclaration { target, since: FeatureLevel(since), owner, needs, alternatives }
    }

    /// The bucket whose shard answers.
    pub fn bucket(&self, seed: WorldSeed) -> Bucket {
        self.declaration().target.bucket(seed)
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
    /// The reply to [`RecordQuery::Timers`], or to [`RecordQuery::DueTimers`] with the cursor of any further ones.
    Timers(Vec<Timer>, Option<DueCursor>),
    /// The reply to [`RecordQuery::Players`].
    Players(PlayerPart),
}
