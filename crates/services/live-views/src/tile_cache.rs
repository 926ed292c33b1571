//! The cache of one zoomed-out block: the owner counts of its cells, and which cells have changed recently.

use super::frames;
use api_json::TilesAnswer;
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::{Duration, Instant};
use world::{Block, Census};

const MAX_CHANGED_CELLS: usize = 8_192;
/// Only a slow viewer lacks more than one version, and a large gateway watches thousands of blocks for hours.
const MAX_VERSIONS: u64 = 64;
/// Every page that zooms out reads its district, which has thousands of cells in a large world. So that answer is reused for a while.
const MIN_CELLS_TO_REUSE: usize = 256;
const REUSE_MS: u64 = 1_000;

/// Turns reads and changes into frames for viewers at any version.
#[derive(Debug)]
pub struct TileCache {
    block: Block,
    cells: BTreeMap<u16, Census>,
    /// The version that viewers are shown; 0 before the first read.
    version: u64,
    /// Cells that have changed since the last version.
    dirty: BTreeSet<u16>,
    /// Every cell that changed after version `floor`.
    changed: VecDeque<(u64, u16)>,
    floor: u64,
    snapshot: Option<(u64, Bytes)>,
    last: Option<(u64, u64, Bytes)>,
    /// With the time until which its bound holds.
    json: Option<(Instant, Bytes)>,
    bound_ms: Option<u64>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Update {
    /// The viewer is up to date.
    Nothing,
    /// This frame; after it, the viewer has seen this version.
    Frame(Bytes, u64),
    /// The block must be read first.
    Unknown,
}

impl TileCache {
    pub fn new(block: Block) -> Self {
        Self {
            block,
            cells: BTreeMap::new(),
            version: 0,
            dirty: BTreeSet::new(),
            changed: VecDeque::new(),
            floor: 0,
            snapshot: None,
            last: None,
            json: None,
            bound_ms: None,
        }
    }

    pub fn is_known(&self) -> bool {
        self.version > 0
    }

    pub fn cells(&self) -> impl Iterator<Item = (u16, Census)> {
        self.cells.iter().map(|(offset, census)| (*offset, *census))
    }

    /// The block as a [`TilesAnswer`]. The cells have this bound `now`.
    pub fn json(&mut self, now: Instant, bound_ms: Option<u64>) -> Bytes {
        if let Some((_, json)) = self.json.as_ref().filter(|(until, _)| now < *until) {
            return json.clone();
        }

        let reuse_ms = if self.cells.len() >= MIN_CELLS_TO_REUSE { REUSE_MS } else { 0 };
        let answer = TilesAnswer::new(self.cells(), bound_ms.map(|bound| bound + reuse_ms));
        let json = Bytes::from(serde_json::to_vec(&answer).expect("numbers have a JSON form"));
        self.json = Some((now + Duration::from_millis(reuse_ms), json.clone()));
        json
    }

    /// Takes the counts of some cells or, if `is_whole`, of all. Either way, viewers get only the difference.
    pub fn set(&mut self, is_whole: bool, cells: Vec<(u16, Census)>, bound_ms: Option<u64>) {
        self.bound_ms = bound_ms;
        if is_whole && !self.is_known() {
            self.cells = cells.into_iter().filter(|(_, census)| *census != Census::NOBODY).collect();
            (self.version, self.floor) = (1, 1);
            return;
        }

        let emptied = self.cells.keys().take_while(|_| is_whole).map(|offset| (*offset, Census::NOBODY));
        let mut next: BTreeMap<u16, Census> = emptied.collect();
        next.extend(cells);

        for (offset, census) in next {
            let before =
                if census == Census::NOBODY { self.cells.remove(&offset) } else { self.cells.insert(offset, census) };
            if self.is_known() && before.unwrap_or_default() != census {
                self.dirty.insert(offset);
            }
        }
    }

    /// Makes the pending changes a new version. Returns whether there were any.
    pub fn commit_version(&mut self) -> bool {
        if self.dirty.is_empty() {
            return false;
        }
        self.version += 1;
        self.changed.extend(std::mem::take(&mut self.dirty).into_iter().map(|offset| (self.version, offset)));

        while let Some(&(oldest, _)) = self.changed.front()
            && (self.changed.len() > MAX_CHANGED_CELLS || self.version - oldest >= MAX_VERSIONS)
        {
            self.changed.pop_front();
            self.floor = oldest;
        }
        true
    }

    /// About the memory of the cells: in half-full nodes of a tree, here and in the gateway's client.
    pub fn cell_bytes(&self) -> usize {
        4 * self.cells.len() * size_of::<(u16, Census)>()
    }

    pub fn encoded_bytes(&self) -> usize {
        self.snapshot.as_ref().map_or(0, |(_, frame)| frame.len())
            + self.json.as_ref().map_or(0, |(_, json)| json.len())
    }

    pub fn drop_encoded(&mut self) {
        self.snapshot = None;
        self.last = None;
        self.json = None;
    }

    /// What to send to a viewer that has version `seen`.
    pub fn update(&mut self, seen: Option<u64>) -> Update {
        if self.version == 0 {
            return Update::Unknown;
        }
        let version = self.version;
        let frame = match seen {
            Some(seen) if seen >= version => return Update::Nothing,
            Some(seen) if seen >= self.floor => match &self.last {
                Some((from, to, frame)) if (*from, *to) == (seen, version) => frame.clone(),
                _ => {
                    let from = self.changed.partition_point(|(version, _)| *version <= seen);
                    let cells: BTreeSet<u16> = self.changed.range(from..).map(|(_, offset)| *offset).collect();
                    let cells =
                        cells.into_iter().map(|cell| (cell, self.cells.get(&cell).copied().unwrap_or_default()));
                    let frame = frames::tiles(self.block, false, self.bound_ms, cells);
                    self.last = Some((seen, version, frame.clone()));
                    frame
                }
            },
            _ => match &self.snapshot {
                Some((of, frame)) if *of == version => frame.clone(),
                _ => {
                    let frame = frames::tiles(self.block, true, self.bound_ms, self.cells());
                    self.snapshot = Some((version, frame.clone()));
                    frame
                }
            },
        };
        Update::Frame(frame, version)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use world::Zoom;

    fn tiles(cells: &[(u16, u32)]) -> TileCache {
        let mut tiles = TileCache::new(Block::new(Zoom::CHUNKS, 0, 0).unwrap());
        set(&mut tiles, true, cells);
        tiles
    }

    fn set(tiles: &mut TileCache, is_whole: bool, cells: &[(u16, u32)]) {
        tiles.set(
            is_whole,
            cells.iter().map(|&(offset, count)| (offset, Census([count, 0, 0, 0, 0, 0, 0, 0]))).collect(),
            None,
        );
    }

    /// Whether the frame is the whole block, and the offset and sum of each cell.
    fn decode(update: Update) -> (bool, Vec<(u32, u32)>) {
        let Update::Frame(frame, _) = update else { panic!("{update:?}") };
        let raw: (u8, u8, u32, u32, bool, Option<u64>, Vec<Vec<u32>>) = rmp_serde::from_slice(&frame).expect("tiles");
        let sum = |row: &Vec<u32>| (row[0], row[1..].chunks(2).map(|pair| pair[1]).sum());
        (raw.4, raw.6.iter().map(sum).collect())
    }

    #[test]
    fn viewers_get_a_delta_or_a_snapshot() {
        let mut tiles = tiles(&[(0, 1), (9, 2)]);
        assert_eq!(decode(tiles.update(None)), (true, vec![(0, 1), (9, 2)]));
        assert!(!tiles.commit_version());
        set(&mut tiles, false, &[(0, 0), (1, 1)]);
        assert_eq!(tiles.update(Some(1)), Update::Nothing, "the version is not committed yet");
        assert!(tiles.commit_version());
        assert_eq!(decode(tiles.update(Some(1))), (false, vec![(0, 0), (1, 1)]));
        set(&mut tiles, false, &[(1, 2)]);
        tiles.commit_version();
        assert_eq!(decode(tiles.update(Some(2))), (false, vec![(1, 2)]));
        assert_eq!(decode(tiles.update(Some(1))), (false, vec![(0, 0), (1, 2)]));
        assert_eq!(decode(tiles.update(None)), (true, vec![(1, 2), (9, 2)]));
        assert_eq!(tiles.update(Some(3)), Update::Nothing);
    }

    #[test]
    fn the_json_of_a_large_block_is_reused_for_as_long_as_its_bound_allows() {
        let mut tiles = tiles(&(0..300).map(|cell| (cell, 1)).collect::<Vec<_>>());
        let now = Instant::now();
        let first = tiles.json(now, Some(5));
        assert!(first.starts_with(br#"{"outcome":"ok","bound_ms":1005,"#));

        set(&mut tiles, false, &[(0, 2)]);
        assert_eq!(tiles.json(now + Duration::from_millis(999), Some(5)), first);
        assert_ne!(tiles.json(now + Duration::from_secs(1), Some(5)), first);
    }

    #[test]
    fn a_viewer_below_the_floor_gets_a_snapshot() {
        let mut tiles = tiles(&[]);
        for count in 1..=u32::try_from(MAX_VERSIONS + 1).unwrap() {
            set(&mut tiles, false, &[(0, count)]);
            tiles.commit_version();
        }
        assert!(decode(tiles.update(Some(1))).0);
        assert!(!decode(tiles.update(Some(tiles.version - 1))).0);
    }

    #[test]
    fn viewers_get_only_the_difference_of_a_recount() {
        let mut tiles = tiles(&[(0, 1), (5, 1), (9, 2)]);
        set(&mut tiles, true, &[(0, 4), (9, 2)]);
        tiles.commit_version();
        assert_eq!(decode(tiles.update(Some(1))), (false, vec![(0, 4), (5, 0)]));
    }
}
