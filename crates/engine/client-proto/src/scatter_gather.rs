//! Scatter-gather reads: splits a read into one part for each shard, and merges the answers.
//!
//! The shards of a view answer at different moments, so the SDK repeats a strong view of several shards until no field has changed owner
//! between two rounds. The view then shows every trade atomically, but can fail where owners change constantly (`being_traded`). A player's
//! summary also takes two rounds, so that each acorn counts once.

use crate::api::{Read, Success};
use crate::packed_fields::PackedFields;
use crate::parts::{Body, Target};
use crate::routes::Routes;
use crate::slab::Key;
use intershard::Due;
use paxos::NodeId;
use placement::ShardId;
use std::collections::BTreeMap;
use std::time::Duration;
use wire::{Holdings, Level, Query, Receipt, Reply, Rows};
use world::{Acorns, Block, Bucket, Census, ChunkId, FieldView, PlayerName, PlayerView, Rect, Trade, WorldSeed};

/// After this many rounds of the same read, each further round backs off first.
pub(crate) const REREADS_BEFORE_BACKOFF: u32 = 4;

/// A read whose answer comes in parts, and what has been gathered so far.
#[derive(Debug)]
pub(crate) struct Gather {
    read: Read,
    level: Option<Level>,
    from: Option<NodeId>,
    /// Whether trades must appear atomic, although each shard answers at a different moment.
    atomic: bool,
    /// The previous round's result and the number of rounds, if this is a reread.
    before: Option<(PackedFields, u32)>,
    parts: Vec<Key>,
    /// The number of parts that are not answered yet.
    left: usize,
    fields: Vec<Rows>,
    player: Option<PlayerView>,
    holdings: Holdings,
    /// The payments that were on their way to the player.
    dues: Vec<Due>,
    /// Whether the wallet was asked for, which comes last.
    asked_wallet: bool,
    chunks: Vec<(ChunkId, u16)>,
    cells: BTreeMap<u16, Census>,
    receipts: Vec<Receipt>,
}

/// Whether a read must show trades atomically, as a strong view of several shards does.
pub(crate) fn needs_atomic_view(read: Read, pieces: &[(Target, Body)]) -> bool {
    let is_strong = |(_, body): &(Target, Body)| matches!(body, Body::Read { level: Level::Strong, .. });
    matches!(read, Read::View(_)) && pieces.len() > 1 && pieces.iter().all(is_strong)
}

/// The parts needed to answer a read.
pub(crate) enum Split {
    /// This one part, whose answer is the answer to the read.
    One(Target, Body),
    /// All these parts, whose answers must be merged.
    Many(Vec<(Target, Body)>),
    NoSuchShard(ShardId),
    /// The shard holds no part of the rectangle. It would answer with an empty result, which would be misleading.
    NotThere(ShardId),
}

/// Splits `read` into parts: what must be asked where, at the given level or else at the shard's default. For a watch,
/// each answer may wait for up to `wait`.
pub(crate) fn split(seed: WorldSeed, routes: &Routes, read: Read, level: Option<Level>, wait: Duration) -> Split {
    let part = |bucket, query| {
        let level = level.or_else(|| routes.row(bucket).read).unwrap_or(read.usual_level());
        (Target::Bucket(bucket), Body::Read { query, level })
    };
    let alone = |bucket, query| {
        let (target, body) = part(bucket, query);
        Split::One(target, body)
    };
    match read {
        Read::Field(field) => alone(Bucket::of_chunk(seed, field.chunk()), Query::Field(field)),
        Read::Wallet(player) => alone(Bucket::of_player(seed, &player), Query::Player(player)),
        Read::Trades(player) => alone(Bucket::of_player(seed, &player), Query::Trades(player)),
        Read::Record(query) => alone(query.bucket(seed), Query::Record(Box::new(query))),
        Read::View(rect) | Read::Cheers(rect) | Read::Watch(rect) => {
            let rows = holders_of(seed, routes, rect);
            let query = match read {
                Read::View(_) => Query::View(rect),
                Read::Cheers(_) => Query::Cheers(rect),
                _ => Query::Changes { rect, seen: None, wait_ms: 0 },
            };
            Split::Many(rows.into_iter().map(|row| part(routes.rows()[row].first, query.clone())).collect())
        }
        Read::Changes { shard, rect, seen, wait: waits } => {
            if !routes.rows().iter().any(|row| row.shard == shard) {
                // The shard was merged. The shards that now hold its land cannot tell what changed since `seen`, so read everything.
                let query =
                    |row: usize| part(routes.rows()[row].first, Query::Changes { rect, seen: None, wait_ms: 0 });
                return match shard.begins() {
                    Some(_) => Split::Many(holders_of(seed, routes, rect).into_iter().map(query).collect()),
                    None => Split::NoSuchShard(shard),
                };
            }
            let query = |wait_ms| Query::Changes { rect, seen: Some(seen), wait_ms };
            let mut rows = holders_of(seed, routes, rect);
            rows.retain(|row| routes.continues(&routes.rows()[*row], shard, seen));
            let wait_ms = match rows[..] {
                [] => return Split::NotThere(shard),
                [_] if waits => u64::try_from(wait.as_millis()).unwrap_or(u64::MAX),
                // Do not wait, so that the caller soon learns of the split.
                _ => 0,
            };
            Split::Many(rows.into_iter().map(|row| part(routes.rows()[row].first, query(wait_ms))).collect())
        }
        // (The wallet is asked for last: see `Gather::wallet`.)
        Read::Player(player) => {
            Split::Many(routes.rows().iter().map(|row| part(row.first, Query::Dues(player))).collect())
        }
        Read::Estate(player) => {
            Split::Many(routes.rows().iter().map(|row| part(row.first, Query::Estate(player))).collect())
        }
        Read::Census(block) => {
            let rows = holders(seed, routes, block);
            Split::Many(rows.into_iter().map(|row| part(routes.rows()[row].first, Query::Census(block))).collect())
        }
    }
}

/// The rows of the shards that hold a part of `rect`.
fn holders_of(seed: WorldSeed, routes: &Routes, rect: Rect) -> Vec<usize> {
    let mut rows: Vec<usize> = rect.chunks().map(|chunk| routes.index(Bucket::of_chunk(seed, chunk))).collect();
    rows.sort_unstable();
    rows.dedup();
    rows
}

/// The rows of the shards that hold a part of `block`. If the block has more than eight times as many chunks as there
/// are shards, every shard is assumed to hold one instead of looking up each chunk.
fn holders(seed: WorldSeed, routes: &Routes, block: Block) -> Vec<usize> {
    let shards = routes.rows().len();
    let (left, top, right, bottom) = block.chunk_bounds();
    let many = u64::from(right - left) * u64::from(bottom - top) > 8 * shards as u64;
    if many {
        return (0..shards).collect();
    }
    let mut rows: Vec<usize> = block.chunks().map(|chunk| routes.index(Bucket::of_chunk(seed, chunk))).collect();
    rows.sort_unstable();
    rows.dedup();
    rows
}

/// The most parts that `read` can have.
pub(crate) fn parts(routes: &Routes, read: Read) -> usize {
    match read {
        Read::Field(_) | Read::Wallet(_) | Read::Trades(_) | Read::Record(_) => 1,
        Read::View(rect) | Read::Cheers(rect) | Read::Watch(rect) | Read::Changes { rect, .. } => {
            rect.chunks().count().min(routes.rows().len())
        }
        Read::Player(_) | Read::Estate(_) | Read::Census(_) => routes.rows().len() + 1,
    }
}

/// The content of a reply, unpacked.
#[derive(Debug)]
pub(crate) enum ShardReply {
    Field(FieldView),
    Fields(Rows),
    Player(Option<PlayerView>),
    Holdings(Holdings),
    Dues(u64, Vec<Due>),
    Purse(Option<PlayerView>, Acorns),
    Estate(Vec<(ChunkId, u16)>),
    Census(Vec<(u16, Census)>),
    Trades(Vec<Trade>),
}

/// Unpacks `reply`; `None` if it does not answer `query` at all, or cannot be read.
pub(crate) fn unpack_reply(query: &Query, reply: Reply) -> Option<ShardReply> {
    match (query, reply) {
        (Query::Field(asked), Reply::Field(view)) if *asked == view.field => Some(ShardReply::Field(view)),
        (Query::View(_), Reply::View(rows)) | (Query::Changes { .. }, Reply::Changes(rows)) => {
            rows.checked().ok().map(ShardReply::Fields)
        }
        (Query::Cheers(_), Reply::Cheers) => Some(ShardReply::Fields(std::iter::empty::<FieldView>().collect())),
        (Query::Player(_), Reply::Player(player)) => Some(ShardReply::Player(player)),
        // (A node of the first release does not name payments.)
        (Query::Holdings(_) | Query::Dues(_), Reply::Holdings(here)) => Some(ShardReply::Holdings(here)),
        (Query::Dues(_), Reply::Dues(fields, dues)) => Some(ShardReply::Dues(fields, dues)),
        (Query::Purse(..), Reply::Purse(player, pending)) => Some(ShardReply::Purse(player, pending)),
        (Query::Purse(_, dues), Reply::Player(player)) => {
            let all = dues.iter().map(|due| due.in_flight.0.saturating_add(due.accruing.0));
            Some(ShardReply::Purse(player, Acorns(all.fold(0, u64::saturating_add))))
        }
        (Query::Estate(_), Reply::Estate(chunks)) => Some(ShardReply::Estate(chunks)),
        (Query::Census(_), Reply::Census(cells)) => Some(ShardReply::Census(cells)),
        (Query::Trades(_), Reply::Trades(trades)) => Some(ShardReply::Trades(trades)),
        _ => None,
    }
}

/// The answer to a read that has one part.
pub(crate) fn single(unpacked: ShardReply, receipt: Receipt) -> Option<Success> {
    match unpacked {
        ShardReply::Field(field) => Some(Success::Field { field, receipt }),
        ShardReply::Player(player) => Some(Success::Wallet { player, receipt }),
        ShardReply::Fields(rows) => {
            Some(Success::View { fields: PackedFields::of(vec![rows]), receipts: vec![receipt] })
        }
        ShardReply::Trades(trades) => Some(Success::Trades { trades, receipt }),
        ShardReply::Holdings(_)
        | ShardReply::Dues(..)
        | ShardReply::Purse(..)
        | ShardReply::Estate(_)
        | ShardReply::Census(_) => None,
    }
}

impl Gather {
    pub fn new((read, level, from): (Read, Option<Level>, Option<NodeId>), atomic: bool, parts: Vec<Key>) -> Self {
        let left = parts.len();
        Self {
            read,
            level,
            from,
            atomic,
            before: None,
            parts,
            left,
            fields: Vec::new(),
            player: None,
            holdings: Holdings::default(),
            dues: Vec::new(),
            asked_wallet: false,
            chunks: Vec::new(),
            cells: BTreeMap::new(),
            receipts: Vec::new(),
        }
    }

    /// The read, its level, and the only node to ask, if there is one.
    pub fn asked(&self) -> (Read, Option<Level>, Option<NodeId>) {
        (self.read, self.level, self.from)
    }

    /// Sets the previous round's result.
    #[must_use]
    pub fn after(self, before: Option<(PackedFields, u32)>) -> Self {
        Self { before, ..self }
    }

    /// The previous round's result and the number of rounds, if this is a reread.
    pub fn take_before(&mut self) -> Option<(PackedFields, u32)> {
        self.before.take()
    }

    /// The number of rounds so far, if the read must be repeated: one shard may have answered after a trade and another just before it. A
    /// read that starts after any part of a trade was seen sees all of it, so two rounds without a change of owner are enough.
    pub fn needs_reread(&self, success: &Success) -> Option<u32> {
        let Success::View { fields, .. } = success else { return None };
        let again = match &self.before {
            None => fields.len() > 1,
            // Stop counting fields that become owned or free after a few rounds, or busy land would be reread forever.
            Some((before, rounds)) => fields.has_changed_hands(before, *rounds < REREADS_BEFORE_BACKOFF),
        };
        (self.atomic && again).then(|| self.before.as_ref().map_or(1, |(_, rounds)| rounds + 1))
    }

    pub fn parts(&self) -> &[Key] {
        &self.parts
    }

    /// Adds the answer to one part. The last one completes the answer to the read.
    pub fn add(&mut self, unpacked: ShardReply, receipt: Receipt) -> Option<Success> {
        self.receipts.push(receipt);
        match unpacked {
            ShardReply::Fields(rows) => self.fields.push(rows),
            ShardReply::Holdings(here) => self.holds(here),
            ShardReply::Dues(fields, dues) => {
                self.holds(Holdings { fields, pending: Acorns::ZERO });
                self.dues.extend(dues);
            }
            ShardReply::Purse(player, pending) => {
                self.holds(Holdings { fields: 0, pending });
                self.player = player;
            }
            ShardReply::Estate(chunks) => self.chunks.extend(chunks),
            ShardReply::Census(cells) => {
                for (offset, census) in cells {
                    *self.cells.entry(offset).or_default() += census;
                }
            }
            // (No read with several parts is answered like this.)
            ShardReply::Field(_) | ShardReply::Player(_) | ShardReply::Trades(_) => {}
        }
        self.left -= 1;
        (self.left == 0 && self.lacks_wallet().is_none()).then(|| self.finish())
    }

    fn holds(&mut self, here: Holdings) {
        let Holdings { fields, pending } = &mut self.holdings;
        *fields = fields.saturating_add(here.fields);
        pending.0 = pending.0.saturating_add(here.pending.0);
    }

    fn lacks_wallet(&self) -> Option<PlayerName> {
        match self.read {
            Read::Player(player) if !self.asked_wallet => Some(player),
            _ => None,
        }
    }

    /// The final query of a player read, once all land has answered: the wallet, and which pending payments it has been credited since. So
    /// each acorn counts exactly once, whenever each shard answers.
    pub fn wallet(&mut self, seed: WorldSeed, routes: &Routes) -> Option<(Target, Body)> {
        let player = self.lacks_wallet().filter(|_| self.left == 0)?;
        let bucket = Bucket::of_player(seed, &player);
        let level = self.level.or(routes.row(bucket).read).unwrap_or(self.read.usual_level());
        let query = Query::Purse(player, std::mem::take(&mut self.dues));
        Some((Target::Bucket(bucket), Body::Read { query, level }))
    }

    /// Adds the wallet query as the last part.
    pub fn wait_for_wallet(&mut self, part: Key) {
        (self.asked_wallet, self.left) = (true, 1);
        self.parts.push(part);
    }

    /// Puts everything in order, whatever order it came in.
    fn finish(&mut self) -> Success {
        let mut receipts = std::mem::take(&mut self.receipts);
        receipts.sort_by_key(|receipt| receipt.shard);
        match self.read {
            Read::Player(_) | Read::Wallet(_) => {
                Success::Player { player: self.player.take(), holdings: self.holdings, receipts }
            }
            Read::Estate(_) => {
                let mut chunks = std::mem::take(&mut self.chunks);
                chunks.sort_unstable();
                Success::Estate { chunks, receipts }
            }
            Read::Census(_) => {
                Success::Census { cells: std::mem::take(&mut self.cells).into_iter().collect(), receipts }
            }
            Read::View(_)
            | Read::Watch(_)
            | Read::Changes { .. }
            | Read::Field(_)
            | Read::Trades(_)
            | Read::Record(_)
            | Read::Cheers(_) => {
                let fields = PackedFields::of(std::mem::take(&mut self.fields));
                Success::View { fields, receipts }
            }
        }
    }
}
