//! Intents: goods that are prepared for a trade whose outcome this shard does not know yet. Commands and strong reads must wait for them.
//!
//! Intents are stored in the errand histories. The index by field and by trade is derived from those, and rebuilt on recovery.

use crate::errand::Transfer;
use crate::{Acorns, Bucket, ChunkId, FieldId, PlayerName, Rect, TradeId, WorldSeed};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// What is set aside for a trade in one place.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::land) enum Intent {
    /// Acorns of the player who made the offer.
    Acorns(TradeId, Acorns),
    /// Fields.
    Fields(Vec<Transfer>),
}

impl Intent {
    /// The acorns among it.
    pub fn acorns(&self) -> Acorns {
        match self {
            Self::Acorns(_, amount) => *amount,
            Self::Fields(_) => Acorns::ZERO,
        }
    }
}

/// What is known of something that is set aside.
#[derive(Clone, Copy, Debug)]
struct Entry {
    /// The owner.
    from: PlayerName,
    /// The player who is to get it.
    to: PlayerName,
    /// The entry of the log that set it aside; 0 if that was before the last start, or if another part of the trade may have been handed
    /// over.
    since: u64,
}

impl Entry {
    fn concerns(&self, player: &PlayerName) -> bool {
        [self.from, self.to].contains(player)
    }
}

/// See the module's description.
#[derive(Clone, Debug, Default)]
pub(in crate::land) struct IntentIndex {
    fields: BTreeMap<(ChunkId, u16), Entry>,
    acorns: BTreeMap<TradeId, Entry>,
}

/// What was set aside before the first entry of this log.
fn reset_since<K>((key, entry): (K, Entry)) -> (K, Entry) {
    (key, Entry { since: 0, ..entry })
}

fn key_of(field: FieldId) -> (ChunkId, u16) {
    (field.chunk(), field.offset())
}

impl IntentIndex {
    /// Whether nothing is set aside.
    pub fn is_empty(&self) -> bool {
        self.fields.is_empty() && self.acorns.is_empty()
    }

    /// Something is set aside for the trade that `acceptor` has accepted.
    pub fn add(&mut self, intent: &Intent, acceptor: PlayerName, since: u64) {
        match intent {
            Intent::Acorns(trade, _) => _ = self.acorns.insert(*trade, Entry { from: trade.by, to: acceptor, since }),
            Intent::Fields(fields) => {
                let entry = |&Transfer { field, from, to }: &Transfer| (key_of(field), Entry { from, to, since });
                self.fields.extend(fields.iter().map(entry));
            }
        }
    }

    /// It is handed over, or given back.
    pub fn remove(&mut self, intent: &Intent) {
        match intent {
            Intent::Acorns(trade, _) => _ = self.acorns.remove(trade),
            Intent::Fields(fields) => {
                fields.iter().for_each(|transfer| _ = self.fields.remove(&key_of(transfer.field)))
            }
        }
    }

    /// Whoever is shown from now on what has changed hands between two players must not be shown the rest as it was.
    pub fn expose(&mut self, one: &PlayerName, other: &PlayerName) {
        let all = self.fields.values_mut().chain(self.acorns.values_mut());
        let between = all.filter(|entry| entry.concerns(one) && entry.concerns(other));
        between.for_each(|entry| entry.since = 0);
    }

    /// Whether this field is set aside.
    pub fn contains(&self, field: FieldId) -> bool {
        // (Hardly ever is anything set aside, and every command asks.)
        !self.fields.is_empty() && self.fields.contains_key(&key_of(field))
    }

    /// Who is to get this field, if it is set aside.
    pub fn recipient(&self, field: FieldId) -> Option<PlayerName> {
        Some(self.fields.get(&key_of(field))?.to)
    }

    /// Whether this field was set aside by this entry of the log or an earlier one.
    pub fn contains_as_of(&self, field: FieldId, as_of: u64) -> bool {
        !self.fields.is_empty() && self.fields.get(&key_of(field)).is_some_and(|entry| entry.since <= as_of)
    }

    /// Whether any field in a rectangle was.
    pub fn any_in_rect(&self, rect: Rect, as_of: u64) -> bool {
        if self.fields.is_empty() {
            return false;
        }
        let (Some(first), Some(last)) = (rect.chunks().next(), rect.chunks().last()) else { return false };
        let inside = |(chunk, offset): &(ChunkId, u16)| chunk.field(*offset).is_some_and(|field| rect.contains(field));
        let mut fields = self.fields.range((first, 0)..=(last, u16::MAX));
        fields.any(|(key, entry)| entry.since <= as_of && inside(key))
    }

    /// Whether anything was that this player gives or gets.
    pub fn any_of_player(&self, player: &PlayerName, as_of: u64) -> bool {
        self.fields.values().chain(self.acorns.values()).any(|entry| entry.since <= as_of && entry.concerns(player))
    }

    /// How many fields of a chunk a player is to get.
    pub fn incoming(&self, player: &PlayerName, chunk: ChunkId) -> usize {
        let fields = self.fields.range((chunk, 0)..=(chunk, u16::MAX));
        fields.filter(|(_, entry)| entry.to == *player).count()
    }

    /// Takes out what belongs to these buckets. From now on, another log tells of it.
    pub fn split_off(&mut self, seed: WorldSeed, moves: impl Fn(Bucket) -> bool) -> Self {
        let fields = self.fields.extract_if(.., |(chunk, _), _| moves(Bucket::of_chunk(seed, *chunk)));
        let acorns = self.acorns.extract_if(.., |trade, _| moves(Bucket::of_player(seed, &trade.by)));
        Self { fields: fields.map(reset_since).collect(), acorns: acorns.map(reset_since).collect() }
    }

    /// Adds what belongs to other buckets, of which another log has told so far.
    pub fn absorb(&mut self, other: Self) {
        self.fields.extend(other.fields.into_iter().map(reset_since));
        self.acorns.extend(other.acorns.into_iter().map(reset_since));
    }
}
