//! Queries to a shard, and their replies.

use crate::field_rows::Rows;
use crate::records::{RecordDeclaration, RecordQuery, RecordReply};
use crate::{Holdings, field_rows};
use intershard::Due;
use paxos::Slot;
use serde::{Deserialize, Serialize};
use world::channel::Line;
use world::{
    Account, Acorns, Block, Census, ChunkId, Document, FeatureLevel, FieldId, FieldView, PlayerName, PlayerPage,
    PlayerView, Rect, Target, Trade, Zoom,
};

/// The most fields in a [`Query::Fields`].
pub const MAX_FIELDS: usize = 128;

/// A field takes about this much in an answer. Frames and pushes count their size in fields.
pub(super) const BYTES_PER_FIELD: usize = 32;

/// About the size of `documents`, in fields.
pub(crate) fn weight_of(documents: &[Document]) -> usize {
    documents.iter().map(Document::bytes).sum::<usize>() / BYTES_PER_FIELD
}

/// A query to a shard.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Query {
    /// One field.
    Field(FieldId),
    /// Several fields, at most [`MAX_FIELDS`], in one query.
    Fields(#[serde(with = "field_rows::ids")] Vec<FieldId>),
    /// The fields in this rectangle that have an owner, as far as the shard holds them.
    View(Rect),
    /// A player; asked of the player's own shard.
    Player(PlayerName),
    /// What a player has on this shard's land.
    Holdings(PlayerName),
    /// Like [`Query::Holdings`], but lists each pending payment to the player.
    Dues(PlayerName),
    /// A player's wallet, and how much of these pending payments has not been credited yet; asked of the player's own shard.
    Purse(PlayerName, Vec<Due>),
    /// The chunks of the shard in which a player has fields.
    Estate(PlayerName),
    /// How many fields each owner has in each cell of this block, as far as the shard holds them.
    Census(Block),
    /// The trades that a player is party to; asked of the player's own shard.
    Trades(PlayerName),
    /// What has changed in this rectangle. A watch is a series of such queries.
    Changes {
        /// The rectangle.
        rect: Rect,
        /// Asks for changes after this slot, which is that of the last answer's receipt. `None` asks for everything.
        seen: Option<Slot>,
        /// How long the answer may wait, in milliseconds, while nothing has changed.
        wait_ms: u64,
    },
    /// A player's account; asked of the player's own shard.
    Account(PlayerName),
    /// The cheers in this rectangle, without its fields.
    Cheers(Rect),
    /// A record of an action; asked of the shard of its bucket.
    Record(Box<RecordQuery>),
}

/// What a [`Query`] reads. It determines the shards that answer, and the pages that they need.
#[derive(Clone, Copy, Debug)]
pub enum Scope<'a> {
    /// These fields, all of one shard.
    Fields(&'a [FieldId]),
    /// One record.
    Record(Target<'a>),
    /// The chunks of a rectangle, as far as each shard holds them.
    Rect(Rect),
    /// The chunks of a block, as far as each shard holds them.
    Block(Block),
    /// The indexes of each shard, which are always in memory.
    Indexes,
}

/// A shard's reply to a [`Query`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reply {
    /// The field.
    Field(FieldView),
    /// The fields, in the order of the query.
    Fields(Rows),
    /// The fields that have an owner, by packed id.
    View(Rows),
    /// The player, or `None` if that player never registered.
    Player(Option<PlayerView>),
    /// What the player has here.
    Holdings(Holdings),
    /// The number of fields the player owns here, and what is on its way to the player.
    Dues(u64, Vec<Due>),
    /// The player, or `None` if that player never registered, and the acorns still on their way.
    Purse(Option<PlayerView>, Acorns),
    /// The chunks in which the player has fields, and how many in each.
    Estate(Vec<(ChunkId, u16)>),
    /// The cells that contain owned fields, by their place in the block.
    Census(Vec<(u16, Census)>),
    /// The trades, by id.
    Trades(Vec<Trade>),
    /// The fields that have changed or, if the replica no longer remembers that, all that ever have. By packed id.
    Changes(Rows),
    /// The account, or `None` if that player never registered.
    Account(Option<Account>),
    /// The counts are in [`Answer::cheers`](crate::Answer::cheers).
    Cheers,
    /// The record.
    Record(Box<RecordReply>),
}

impl Reply {
    /// How many fields (or chunks, or cells) the reply shows.
    pub fn fields(&self) -> usize {
        match self {
            Self::Field(_) => 1,
            Self::Fields(rows) | Self::View(rows) | Self::Changes(rows) => rows.len(),
            Self::Estate(chunks) => chunks.len(),
            Self::Census(cells) => cells.len(),
            Self::Trades(trades) => trades.len(),
            Self::Record(record) => match &**record {
                // An entry with the longest texts is as large as this many fields.
                RecordReply::Journal(entries, _) => 16 * entries.len(),
                RecordReply::Player(state) => {
                    16 * state.trades.len()
                        + state.progress.blocked().len()
                        + state.estate.as_ref().map_or(0, |estate| estate.chunks.len())
                        + weight_of(&state.documents)
                }
                RecordReply::Documents(documents) => weight_of(documents),
                RecordReply::Shared(state) => weight_of(&state.documents),
                RecordReply::List(page) => weight_of(&page.documents),
                RecordReply::Lines(read) => read.lines.iter().map(Line::bytes).sum::<usize>() / BYTES_PER_FIELD,
                RecordReply::Channel(state) => state.bytes() / BYTES_PER_FIELD,
                RecordReply::Timers(timers, _) => {
                    timers.iter().map(world::Timer::bytes).sum::<usize>() / BYTES_PER_FIELD
                }
                RecordReply::Players(part) => {
                    part.players.iter().map(|(_, document)| 1 + weight_of(document.as_slice())).sum()
                }
                RecordReply::Standing(_)
                | RecordReply::Profile(..)
                | RecordReply::Binding(_)
                | RecordReply::Rejected(_)
                | RecordReply::Progress(_) => 0,
            },
            Self::Player(_)
            | Self::Purse(..)
            | Self::Holdings(_)
            | Self::Dues(..)
            | Self::Account(_)
            | Self::Cheers => 0,
        }
    }
}

impl Query {
    /// The query's row: what it reads, the feature level that introduced it, and whether it is about a player's acorns or trades.
    #[inline]
    fn declaration(&self) -> (Scope<'_>, u32, bool) {
        let home = |player: &PlayerName, pages| Scope::Record(Target::Player(*player, pages));
        match self {
            Self::Field(field) => (Scope::Fields(std::slice::from_ref(field)), 1, false),
            Self::Fields(fields) => (Scope::Fields(fields), 1, false),
            Self::View(rect) | Self::Changes { rect, .. } => (Scope::Rect(*rect), 1, false),
            Self::Cheers(rect) => (Scope::Rect(*rect), 3, false),
            Self::Census(block) if block.zoom() < Zoom::CHUNKS => (Scope::Block(*block), 1, false),
            Self::Census(_) | Self::Estate(_) => (Scope::Indexes, 1, false),
            Self::Holdings(_) => (Scope::Indexes, 1, true),
            Self::Dues(_) => (Scope::Indexes, 2, true),
            Self::Player(player) => (home(player, &[]), 1, true),
            Self::Purse(player, _) => (home(player, &[]), 2, true),
            Self::Trades(player) => (home(player, &[PlayerPage::Activity]), 2, true),
            Self::Account(player) => (home(player, &[]), 3, true),
            Self::Record(query) => {
                let RecordDeclaration { target, since, .. } = query.declaration();
                (Scope::Record(target), since.0, matches!(**query, RecordQuery::Player(_)))
            }
        }
    }

    /// What the query reads.
    #[inline]
    pub fn scope(&self) -> Scope<'_> {
        self.declaration().0
    }

    /// The feature level that introduced the query.
    pub fn since(&self) -> FeatureLevel {
        FeatureLevel(self.declaration().1)
    }

    /// Whether this is about a player's acorns or trades.
    pub fn is_about_a_player(&self) -> bool {
        self.declaration().2
    }

    /// Whether this is a scatter-gather query, which each shard answers for its own range.
    pub fn is_gathered(&self) -> bool {
        matches!(self.scope(), Scope::Rect(_) | Scope::Block(_) | Scope::Indexes)
    }

    /// The closest query that a program of this feature level understands.
    #[must_use]
    pub fn for_level(self, level: FeatureLevel) -> Self {
        match self {
            Self::Dues(player) if level < FeatureLevel::SECOND => Self::Holdings(player),
            Self::Purse(player, _) if level < FeatureLevel::SECOND => Self::Player(player),
            other => other,
        }
    }
}
