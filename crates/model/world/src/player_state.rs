//! The state of one player.

use crate::{ChunkId, Document, Millis, PlayerView, Progress, Trade};
use serde::{Deserialize, Serialize};

/// A player's wallet, progress, trades and estate, at one moment.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlayerState {
    /// The log time, which orders a player's states.
    pub time: Millis,
    /// The wallet; `None` until the player has registered, and once the account is deleted.
    pub wallet: Option<PlayerView>,
    /// Points, orders, camps and blocked names.
    pub progress: Progress,
    /// The trades that the player is party to, by id.
    pub trades: Vec<Trade>,
    /// `None` below feature level 4, which has no estate index.
    pub estate: Option<Estate>,
    /// The player's documents, of the collections that the player may read.
    pub documents: Vec<Document>,
}

impl PlayerState {
    /// Whether the states differ in more than their time.
    pub fn differs_from(&self, other: &Self) -> bool {
        let Self { time: _, wallet, progress, trades, estate, documents } = self;
        (wallet, progress, trades, estate, documents)
            != (&other.wallet, &other.progress, &other.trades, &other.estate, &other.documents)
    }
}

/// A player's land according to the estate index, which lags behind the fields themselves.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Estate {
    /// The number of the player's fields.
    pub fields: u64,
    /// The first [`Estate::MAX_CHUNKS`] chunks, row by row, each with the player's number of fields there.
    pub chunks: Vec<(ChunkId, u16)>,
}

impl Estate {
    /// The most chunks that are listed.
    pub const MAX_CHUNKS: usize = 4_096;
}

impl FromIterator<(ChunkId, u16)> for Estate {
    fn from_iter<I: IntoIterator<Item = (ChunkId, u16)>>(chunks: I) -> Self {
        let mut estate = Self::default();
        for (chunk, fields) in chunks {
            estate.fields += u64::from(fields);
            if estate.chunks.len() < Self::MAX_CHUNKS {
                estate.chunks.push((chunk, fields));
            }
        }
        estate
    }
}
