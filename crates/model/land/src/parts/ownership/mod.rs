//! The ownership index, which answers queries about holdings and zoomed-out maps without loading any chunk.
//!
//! Per player, it holds the chunks with the player's fields. Per chunk, it holds the number of
//! fields of each banner. The index stays in memory when chunks are evicted.
//!
//! Invariant: the lists are sorted, and have no entries with a count of zero.

mod builder;

use crate::page;
use crate::page::{Checkpoint, PageError, PageKey};
use primitives::SeededMap;
use primitives::part::{Cut, PageWriter, Part, Size, btree_bytes};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use world::{Banner, Block, Census, ChunkId, FeatureLevel, PlayerName, Zoom};

/// A player's number of fields in each chunk. Most of the millions of players have only one chunk per shard, which needs no allocation.
#[derive(Clone, Debug, PartialEq, Eq)]
enum ChunkCounts {
    One((ChunkId, u16)),
    Many(Box<Many>),
}

/// Two chunks or more.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Many {
    fields: u64,
    chunks: Vec<(ChunkId, u16)>,
}

const _: () = assert!(size_of::<ChunkCounts>() == 16, "millions of these are in memory");

impl ChunkCounts {
    /// `None` if there is no chunk. They must be sorted.
    fn new(chunks: Vec<(ChunkId, u16)>) -> Option<Self> {
        match chunks[..] {
            [] => None,
            [one] => Some(Self::One(one)),
            _ => {
                let fields = chunks.iter().map(|(_, fields)| u64::from(*fields)).sum();
                Some(Self::Many(Box::new(Many { fields, chunks })))
            }
        }
    }

    fn fields(&self) -> u64 {
        match self {
            Self::One((_, fields)) => u64::from(*fields),
            Self::Many(many) => many.fields,
        }
    }

    fn chunks(&self) -> &[(ChunkId, u16)] {
        match self {
            Self::One(one) => std::slice::from_ref(one),
            Self::Many(many) => &many.chunks,
        }
    }

    fn add(&mut self, chunk: ChunkId, fields: u16) {
        match self {
            Self::One((here, known)) if *here == chunk => *known += fields,
            Self::One(one) => {
                let mut chunks = vec![*one, (chunk, fields)];
                chunks.sort_unstable();
                let fields = u64::from(one.1) + u64::from(fields);
                *self = Self::Many(Box::new(Many { fields, chunks }));
            }
            Self::Many(many) => {
                many.fields += u64::from(fields);
                match many.chunks.binary_search_by_key(&chunk, |entry| entry.0) {
                    Ok(at) => many.chunks[at].1 += fields,
                    Err(at) => {
                        if many.chunks.len() == many.chunks.capacity() {
                            many.chunks.reserve_exact(many.chunks.len() / 4 + 1);
                        }
                        many.chunks.insert(at, (chunk, fields));
                    }
                }
            }
        }
    }

    /// Takes one field in `chunk` away. Returns whether any is left.
    fn take(&mut self, chunk: ChunkId) -> bool {
        match self {
            Self::One((here, fields)) => {
                assert_eq!(*here, chunk, "the player had a field there");
                *fields -= 1;
                *fields > 0
            }
            Self::Many(many) => {
                let at = many.chunks.binary_search_by_key(&chunk, |entry| entry.0).expect("it had a field there");
                many.fields -= 1;
                many.chunks[at].1 -= 1;
                if many.chunks[at].1 == 0 {
                    many.chunks.remove(at);
                }
                if let [one] = many.chunks[..] {
                    *self = Self::One(one);
                }
                true
            }
        }
    }
}

/// The ownership index of one land.
#[derive(Clone, Debug, Default)]
pub struct Ownership {
    players: SeededMap<PlayerName, ChunkCounts>,
    chunks: BTreeMap<ChunkId, [u16; Banner::COUNT]>,
    owned: u64,
    /// Whether the chunks' pages list their owners, as from feature level 2 on. Before that, each player has a page.
    is_in_chunks: bool,
    /// Whether the store may still have pages of players.
    has_player_pages: bool,
    dirty: BTreeSet<PlayerName>,
}

impl Ownership {
    pub fn prefetch<'a>(&self, players: impl Iterator<Item = &'a PlayerName>) {
        self.players.prefetch(players);
    }

    /// Counts one field more for `player` in `chunk`.
    pub fn enter(&mut self, player: &PlayerName, chunk: ChunkId) {
        self.add(player, chunk, 1);
        self.note_change(player);
    }

    fn note_change(&mut self, player: &PlayerName) {
        if !self.is_in_chunks {
            self.dirty.insert(*player);
        }
    }

    fn add(&mut self, player: &PlayerName, chunk: ChunkId, fields: u16) {
        self.owned += u64::from(fields);
        self.players.get_or_insert_with(*player, || ChunkCounts::One((chunk, 0))).add(chunk, fields);
        self.chunks.entry(chunk).or_default()[Banner::of(player).index()] += fields;
    }

    /// Counts one field less for `player` in `chunk`.
    pub fn leave(&mut self, player: &PlayerName, chunk: ChunkId) {
        self.note_change(player);
        self.owned -= 1;
        let estate = self.players.get_mut(player).expect("every owner is indexed");
        if !estate.take(chunk) {
            self.players.remove(player);
        }
        let counts = self.chunks.get_mut(&chunk).expect("somebody had a field there");
        counts[Banner::of(player).index()] -= 1;
        if *counts == [0; Banner::COUNT] {
            self.chunks.remove(&chunk);
        }
    }

    /// The players who have fields here.
    pub fn players(&self) -> impl Iterator<Item = PlayerName> + '_ {
        self.players.sorted().map(|(player, _)| *player)
    }

    /// How many fields a player has here.
    pub fn fields_of(&self, player: &PlayerName) -> u64 {
        self.players.get(player).map_or(0, ChunkCounts::fields)
    }

    /// The chunks in which a player has fields, and how many in each.
    pub fn chunks_of(&self, player: &PlayerName) -> &[(ChunkId, u16)] {
        self.players.get(player).map_or(&[], ChunkCounts::chunks)
    }

    /// How many fields a player has in a chunk.
    pub fn fields_in(&self, player: &PlayerName, chunk: ChunkId) -> u16 {
        let chunks = self.chunks_of(player);
        chunks.binary_search_by_key(&chunk, |entry| entry.0).map_or(0, |at| chunks[at].1)
    }

    /// The chunks with owned fields, in order, beginning after `after`.
    pub fn chunks_after(&self, after: Option<ChunkId>) -> impl Iterator<Item = ChunkId> {
        let from = after.map_or(Bound::Unbounded, Bound::Excluded);
        self.chunks.range((from, Bound::Unbounded)).map(|(chunk, _)| *chunk)
    }

    /// The chunks with owned fields, and how many each has.
    pub fn by_chunk(&self) -> impl Iterator<Item = (ChunkId, u16)> {
        self.chunks.iter().map(|(chunk, counts)| (*chunk, counts.iter().sum()))
    }

    /// How many fields have an owner.
    pub fn owned(&self) -> u64 {
        self.owned
    }

    /// For each cell of `block` that has owned fields, in order: how many of them belong to each banner. The level of
    /// `block` must be no finer than chunks.
    pub fn census(&self, block: Block) -> Vec<(u16, Census)> {
        debug_assert!(block.zoom() >= Zoom::CHUNKS, "what is finer than a chunk is counted field by field");
        let (left, top, right, bottom) = block.chunk_bounds();
        let mut cells = BTreeMap::<u16, Census>::new();
        let chunk = |cx, cy| ChunkId::new(cx, cy).ok();
        let mut next = chunk(left, top);
        // Row by row, skipping the chunks between the end of one row and the beginning of the next.
        while let Some(from) = next.take() {
            for (&id, counts) in self.chunks.range(from..) {
                if id.cy() >= bottom {
                    break;
                }
                if id.cx() < left {
                    next = chunk(left, id.cy());
                    break;
                }
                if id.cx() >= right {
                    next = chunk(left, id.cy() + 1).filter(|id| id.cy() < bottom);
                    break;
                }
                let field = id.field(0).expect("the first field of a chunk is on the grid");
                *cells.entry(block.offset(field)).or_default() += Census(counts.map(u32::from));
            }
        }
        cells.into_iter().collect()
    }
}

impl Part<PageKey> for Ownership {
    fn restore(checkpoint: &Checkpoint<'_>) -> Result<Self, PageError> {
        builder::restore(checkpoint)
    }

    fn drain_changes(&mut self, pages: &mut PageWriter<'_, PageKey>) {
        for player in std::mem::take(&mut self.dirty) {
            self.has_player_pages = true;
            page::write(pages, PageKey::Estate(player), self.players.get(&player).map(ChunkCounts::chunks));
        }
    }

    fn size(&self) -> Size {
        let list = |estate: &ChunkCounts| match estate {
            ChunkCounts::One(_) => 0,
            ChunkCounts::Many(many) => size_of::<Many>() + many.chunks.capacity() * size_of::<(ChunkId, u16)>(),
        };
        Size {
            // The pages that are left from feature level 1 are not tracked.
            pages: if self.is_in_chunks { 0 } else { self.players.len() },
            bytes: self.players.heap_bytes(list) + btree_bytes::<(ChunkId, [u16; Banner::COUNT])>(self.chunks.len()),
        }
    }

    fn split_off(&mut self, cut: Cut) -> Self {
        let chunks: BTreeMap<_, _> = self.chunks.extract_if(.., |chunk, _| cut.moves_chunk(*chunk)).collect();
        let players = self.players.divide(|_, estate| match estate {
            ChunkCounts::One((chunk, _)) if cut.moves_chunk(chunk) => [None, Some(estate)],
            ChunkCounts::One(_) => [Some(estate), None],
            ChunkCounts::Many(many) => {
                let (moved, kept) = many.chunks.iter().partition(|(chunk, _)| cut.moves_chunk(*chunk));
                [kept, moved].map(ChunkCounts::new)
            }
        });

        let owned = chunks.values().flatten().map(|count| u64::from(*count)).sum();
        self.owned -= owned;
        Self { players, chunks, owned, dirty: BTreeSet::new(), ..*self }
    }

    fn absorb(&mut self, other: Self) {
        if other.has_player_pages {
            // Both checkpoints may have a page for the same player, and may have come from different nodes.
            self.dirty.extend(other.players());
            self.has_player_pages = true;
        }

        for (player, estate) in other.players.sorted() {
            for (chunk, fields) in estate.chunks() {
                self.add(player, *chunk, *fields);
            }
        }
    }

    fn raise(&mut self, level: FeatureLevel) {
        self.is_in_chunks = level >= FeatureLevel::SECOND;
        if self.is_in_chunks {
            // Each of these players' chunks has changed too.
            self.dirty.clear();
        }
    }

    fn reseed(&mut self, secret: u64) {
        self.players.reseed(secret);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use builder::OwnershipBuilder;

    fn name(text: &str) -> PlayerName {
        text.parse().unwrap()
    }

    fn chunk(cx: u32, cy: u32) -> ChunkId {
        ChunkId::new(cx, cy).unwrap()
    }

    /// Scrat (banner 5) has two fields in one chunk and one in the next row, sid (banner 7) one beside and one far away.
    fn some() -> Ownership {
        let mut estates = Ownership::default();
        for (player, at) in [
            ("scrat", chunk(4, 4)),
            ("sid", chunk(5, 4)),
            ("scrat", chunk(4, 4)),
            ("scrat", chunk(3, 5)),
            ("sid", chunk(15_624, 15_624)),
        ] {
            estates.enter(&name(player), at);
        }
        estates
    }

    fn census(estates: &Ownership, level: u8, bx: u32, by: u32) -> Vec<(u16, u32)> {
        let block = Block::new(Zoom::try_from(level).unwrap(), bx, by).unwrap();
        estates.census(block).into_iter().map(|(offset, census)| (offset, census.sum())).collect()
    }

    #[test]
    fn a_player_s_land_is_listed_by_chunk_and_gone_when_it_has_none() {
        let mut estates = some();
        let scrat = name("scrat");
        assert_eq!(estates.chunks_of(&scrat), [(chunk(4, 4), 2), (chunk(3, 5), 1)]);
        assert_eq!((estates.fields_of(&scrat), estates.owned()), (3, 5));
        for at in [chunk(4, 4), chunk(3, 5), chunk(4, 4)] {
            estates.leave(&scrat, at);
        }
        assert_eq!((estates.chunks_of(&scrat), estates.fields_of(&scrat), estates.owned()), (&[][..], 0, 2));
        assert!(estates.players.get(&scrat).is_none() && !estates.chunks.contains_key(&chunk(4, 4)));
    }

    #[test]
    fn a_block_counts_its_own_chunks_at_every_level() {
        let estates = some();
        assert_eq!(census(&estates, 3, 0, 0), [(4 * 64 + 4, 2), (4 * 64 + 5, 1), (5 * 64 + 3, 1)]);
        assert_eq!(census(&estates, 4, 0, 0), [(64, 1), (65, 3)], "four by four chunks to a cell");
        assert_eq!(census(&estates, 3, 1, 0), []);
        assert_eq!(census(&estates, 3, 244, 244), [(8 * 64 + 8, 1)]);
        assert_eq!(census(&estates, 7, 0, 0), [(0, 4), (61 * 64 + 61, 1)]);
        let world = estates.census(Block::new(Zoom::try_from(7).unwrap(), 0, 0).unwrap());
        assert_eq!(world[0].1, Census([0, 0, 0, 0, 0, 3, 0, 1]));
    }

    #[test]
    fn blocks_of_all_levels_add_up_to_all_that_is_owned_however_it_is_spread() {
        let mut estates = Ownership::default();
        let mut seed: u32 = 7;
        for _ in 0..2_000 {
            seed = seed.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
            let at = chunk((seed >> 8) % 300, (seed >> 20) % 300);
            estates.enter(&name(&format!("p{}", seed % 50)), at);
        }
        for level in 3..=Zoom::MOST {
            let blocks = Zoom::try_from(level).unwrap().blocks().min(5);
            let sum: u32 = (0..blocks)
                .flat_map(|by| (0..blocks).map(move |bx| (bx, by)))
                .flat_map(|(bx, by)| census(&estates, level, bx, by))
                .map(|(_, sum)| sum)
                .sum();
            assert_eq!(sum, 2_000, "level {level}");
        }
    }

    #[test]
    fn estates_are_restored_as_they_were_from_either_kind_of_page_and_nonsense_is_refused() {
        let estates = some();
        let [scrat, sid] = ["scrat", "sid"].map(name);
        let restored = |builder: OwnershipBuilder| {
            builder.build().map(|restored| (restored.players, restored.chunks, restored.owned))
        };
        let expected = (estates.players.clone(), estates.chunks.clone(), 5);

        let mut players = OwnershipBuilder::default();
        for player in [sid, scrat] {
            players.add_player(player, estates.chunks_of(&player).to_vec(), |_| false).unwrap();
        }
        assert_eq!(restored(players), Ok(expected.clone()));

        let mut chunks = OwnershipBuilder::default();
        chunks.add_chunk(chunk(15_624, 15_624), &[(sid, 1)]).unwrap();
        chunks.add_chunk(chunk(3, 5), &[(scrat, 1)]).unwrap();
        // The other list of this chunk is out of date.
        let skip = |at: &ChunkId| *at == chunk(5, 4);
        chunks.add_player(sid, vec![(chunk(5, 4), 7)], skip).unwrap();
        chunks.add_chunk(chunk(5, 4), &[(sid, 1)]).unwrap();
        chunks.add_chunk(chunk(4, 4), &[(scrat, 2)]).unwrap();
        assert_eq!(restored(chunks), Ok(expected));

        let refused = |chunks: &[(ChunkId, u16)]| {
            let mut builder = OwnershipBuilder::default();
            builder.add_chunk(chunk(4, 4), &[(scrat, 2)]).unwrap();
            builder.add_player(sid, chunks.to_vec(), |_| false).is_none()
        };
        assert!(refused(&[]) && refused(&[(chunk(1, 1), 0)]) && refused(&[(chunk(1, 1), 4_097)]));
        assert!(refused(&[(chunk(1, 1), 1), (chunk(1, 1), 1)]) && refused(&[(chunk(2, 1), 1), (chunk(1, 1), 1)]));
        assert!(refused(&[(chunk(4, 4), 4_095)]), "more than a chunk has");
        let mut twice = OwnershipBuilder::default();
        twice.add_chunk(chunk(4, 4), &[(sid, 1), (scrat, 1), (sid, 1)]).unwrap();
        assert_eq!(restored(twice), Err(chunk(4, 4)));
    }
}
