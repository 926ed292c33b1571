//! Queries to a shard, and their replies.

use crate::field_rows::Rows;
use crate::records::{RecordQuery, RecordReply};
use crate::{Holdings, field_rows};
use intershard::Due;
use paxos::Slot;
use serde::{Deserialize, Serialize};
use world::channel::Line;
use world::{
    Account, Acorns, Block, Census, ChunkId, Document, FeatureLevel, FieldId, FieldView, PlayerName, PlayerView, Rect,
    Trade,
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
    /// Whether this is a scatter-gather query, which each shard answers for its own range.
    pub fn is_gathered(&self) -> bool {
        match self {
            Self::View(_)
            | Self::Changes { .. }
            | Self::Holdings(_)
            | Self::Dues(_)
            | Self::Estate(_)
            | Self::Cheers(_)
            | Self::Census(_) => true,
            Self::Field(_)
            | Self::Fields(_)
            | Self::Player(_)
            | Self::Purse(..)
            | Self::Trades(_)
            | Self::Record(_)
            | Self::Account(_) => false,
        }
    }

    /// Whether this is about a player's acorns or trades.
    pub fn is_about_a_player(&self) -> bool {
        match self {
            Self::Player(_)
            | Self::Purse(..)
            | Self::Holdings(_)
            | Self::Dues(_)
            | Self::Trades(_)
            | Self::Account(_) => true,
            Self::Field(_)
            | Self::Fields(_)
            | Self::View(_)
            | Self::Estate(_)
            | Self::Census(_)
            | Self::Cheers(_)
            | Self::Changes { .. } => false,
            Self::Record(query) => matches!(**query, RecordQuery::Player(_)),
        }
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
