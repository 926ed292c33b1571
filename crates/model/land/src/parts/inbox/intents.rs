//! Intents: goods that are prepared for a trade whose outcome this shard does not know yet. Commands and strong reads must wait for them.
//!
//! Intents are stored in the rows of the inbox. The index by field and by trade is derived from those, and rebuilt on recovery.

use intershard::Transfer;
use primitives::part::Cut;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use world::{Acorns, ChunkId, FieldId, PlayerName, Rect, TradeId};

/// The goods that one participant has prepared.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Intent {
    /// Escrowed acorns of the offering player.
    Acorns(TradeId, Acorns),
    /// Locked fields of one chunk.
    Fields(Vec<Transfer>),
}

impl Intent {
    /// The acorns in escrow for this intent.
    pub fn acorns(&self) -> Acorns {
        match self {
            Self::Acorns(_, amount) => *amount,
            Self::Fields(_) => Acorns::ZERO,
        }
    }
}

/// One prepared field, or the prepared acorns of one trade.
#[derive(Clone, Copy, Debug)]
struct Entry {
    /// The owner.
    from: PlayerName,
    /// The recipient.
    to: PlayerName,
    /// The log position of the prepare. It is 0, which makes every read wait, after a recovery, split or merge, and once a part of the
    /// trade may be visible.
    since: u64,
}

impl Entry {
    fn concerns(&self, player: &PlayerName) -> bool {
        [self.from, self.to].contains(player)
    }
}

/// The unresolved intents of a land.
#[derive(Clone, Debug, Default)]
pub struct IntentIndex {
    fields: BTreeMap<(ChunkId, u16), Entry>,
    acorns: BTreeMap<TradeId, Entry>,
}

/// Positions in another shard's log mean nothing here, so the entry counts as older than every read.
fn reset_since<K>((key, entry): (K, Entry)) -> (K, Entry) {
    (key, Entry { since: 0, ..entry })
}

fn key_of(field: FieldId) -> (ChunkId, u16) {
    (field.chunk(), field.offset())
}

impl IntentIndex {
    pub fn is_empty(&self) -> bool {
        self.fields.is_empty() && self.acorns.is_empty()
    }

    /// Indexes an intent of the trade that `acceptor` coordinates, prepared at log position `since`.
    pub fn add(&mut self, intent: &Intent, acceptor: PlayerName, since: u64) {
        match intent {
            Intent::Acorns(trade, _) => _ = self.acorns.insert(*trade, Entry { from: trade.by, to: acceptor, since }),
            Intent::Fields(fields) => {
                let entry = |&Transfer { field, from, to }: &Transfer| (key_of(field), Entry { from, to, since });
                self.fields.extend(fields.iter().map(entry));
            }
        }
    }

    /// Removes an intent that was committed or aborted.
    pub fn remove(&mut self, intent: &Intent) {
        match intent {
            Intent::Acorns(trade, _) => _ = self.acorns.remove(trade),
            Intent::Fields(fields) => {
                for transfer in fields {
                    self.fields.remove(&key_of(transfer.field));
                }
            }
        }
    }

    /// Makes every read wait for the remaining intents between two players, so that none sees a trade half committed.
    pub fn expose(&mut self, one: &PlayerName, other: &PlayerName) {
        let all = self.fields.values_mut().chain(self.acorns.values_mut());
        let between = all.filter(|entry| entry.concerns(one) && entry.concerns(other));
        between.for_each(|entry| entry.since = 0);
    }

    /// Whether this field is locked.
    pub fn contains(&self, field: FieldId) -> bool {
        // Every command asks, and the index is nearly always empty.
        !self.fields.is_empty() && self.fields.contains_key(&key_of(field))
    }

    /// The recipient of this field, if it is locked.
    pub fn recipient(&self, field: FieldId) -> Option<PlayerName> {
        Some(self.fields.get(&key_of(field))?.to)
    }

    /// Whether this field is locked, and has been since `as_of` or earlier.
    pub fn contains_as_of(&self, field: FieldId, as_of: u64) -> bool {
        !self.fields.is_empty() && self.fields.get(&key_of(field)).is_some_and(|entry| entry.since <= as_of)
    }

    /// The same for any field in a rectangle.
    pub fn any_in_rect(&self, rect: Rect, as_of: u64) -> bool {
        if self.fields.is_empty() {
            return false;
        }
        let (Some(first), Some(last)) = (rect.chunks().next(), rect.chunks().last()) else { return false };
        let inside = |(chunk, offset): &(ChunkId, u16)| chunk.field(*offset).is_some_and(|field| rect.contains(field));
        let mut fields = self.fields.range((first, 0)..=(last, u16::MAX));
        fields.any(|(key, entry)| entry.since <= as_of && inside(key))
    }

    /// The same for any goods that this player gives or gets.
    pub fn any_of_player(&self, player: &PlayerName, as_of: u64) -> bool {
        self.fields.values().chain(self.acorns.values()).any(|entry| entry.since <= as_of && entry.concerns(player))
    }

    /// How many locked fields of a chunk have this player as their recipient.
    pub fn incoming(&self, player: &PlayerName, chunk: ChunkId) -> usize {
        if self.fields.is_empty() {
            return 0;
        }
        let fields = self.fields.range((chunk, 0)..=(chunk, u16::MAX));
        fields.filter(|(_, entry)| entry.to == *player).count()
    }

    /// Moves out the entries of the child shard.
    pub fn split_off(&mut self, cut: Cut) -> Self {
        let fields = self.fields.extract_if(.., |(chunk, _), _| cut.moves_chunk(*chunk));
        let acorns = self.acorns.extract_if(.., |trade, _| cut.moves_player(&trade.by));
        Self { fields: fields.map(reset_since).collect(), acorns: acorns.map(reset_since).collect() }
    }

    /// Merges the entries of other buckets.
    pub fn absorb(&mut self, other: Self) {
        self.fields.extend(other.fields.into_iter().map(reset_since));
        self.acorns.extend(other.acorns.into_iter().map(reset_since));
    }
}
