//! The subscriptions that all gateways of the world have at one node. Each gateway is a link of its own.
//!
//! In a large cluster a node has one chunk of a zoomed-out block, and one chunk of a screen. So each village here lies in a block of its
//! own, and each look at a chunk arrives alone.

use super::habits::{LINGER, PAN_CHUNKS, PANS, Pace, RETURNS, SCREEN_CHUNKS, ZOOM_CHUNKS, ZOOMS, count};
use super::villages::Villages;
use client::{Client, LandStream, ReadOptions};
use futures_util::stream::{FuturesUnordered, StreamExt};
use generator::Failure;
use generator::population::rng::Rng;
use std::collections::{BTreeSet, HashMap, VecDeque};
use std::time::Instant;
use wire::stream::{Position, Topic};
use world::{Block, ChunkId, Rect, Zoom};

/// Villages that are this many chunks apart share no block of the first zoom level.
pub const SPACING: usize = 4;
/// A returning page reads its own chunk twice, and then its screen.
const CHUNK_LOOKS: f64 = PANS * PAN_CHUNKS + RETURNS * (2.0 + SCREEN_CHUNKS);
const LOOKS: f64 = CHUNK_LOOKS + ZOOMS * ZOOM_CHUNKS;

/// One gateway's part of the viewers.
pub struct Viewers<'a> {
    link: &'a Client,
    villages: &'a Villages,
    /// The node serves the land and the wallets of this many of the villages' players.
    served: u32,
    /// This gateway's part of those.
    players: f64,
    stream: LandStream,
    rng: Rng,
    /// The looks at each block or chunk, and when they end. Those at homes never do.
    looks: HashMap<Block, u32>,
    ends: VecDeque<(Instant, Block)>,
    wallets: Vec<client::Following>,
}

impl<'a> Viewers<'a> {
    /// Subscribes to what the `nth` of the gateways watches all the time.
    pub async fn open(links: &'a [Client], nth: usize, villages: &'a Villages, served: u32) -> Result<Self, Failure> {
        let (link, rng) = (&links[nth], Rng::new(1, u32::try_from(nth)?, 0));
        let (players, (looks, ends, wallets)) = (f64::from(served) / links.len() as f64, Default::default());
        let mut this = Self { link, villages, served, players, stream: link.land_stream(), rng, looks, ends, wallets };

        for player in (nth..served as usize).step_by(links.len()) {
            let mut wallet = link.player(villages.name(player).as_str())?.follow();
            wallet.next().await?;
            this.wallets.push(wallet);
        }
        for _ in 0..count(players * SCREEN_CHUNKS) {
            let (chunk, seen) = read(link, this.any_home().chunk()).await?;
            this.looks.insert(Block::of_chunk(chunk), 1);
            this.stream.subscribe(Topic::Chunk(chunk), seen);
        }

        // A gateway watches three coarse levels. One stands for them, because this node counts three times its share of the changes.
        let districts: BTreeSet<_> =
            (0..villages.players()).map(|it| Block::of(zoom(4), villages.field(it, 0))).collect();
        for block in districts {
            this.stream.subscribe(Topic::Tiles(block), None);
        }
        Ok(this)
    }

    /// Pans and zooms until the future is dropped.
    pub async fn watch(mut self) -> Result<(), Failure> {
        let (rate, mut reads) = (self.players * LOOKS, FuturesUnordered::new());
        tokio::time::sleep(LINGER.mul_f64(self.rng.unit() / 12.0)).await;
        let mut pace = Pace::new(rate);
        loop {
            tokio::select! {
                _ = self.stream.next() => {}
                Some(result) = reads.next() => {
                    let (chunk, seen) = result?;
                    self.stream.subscribe(Topic::Chunk(chunk), seen);
                }
                _ = pace.next() => reads.extend(self.look().map(|chunk| read(self.link, chunk))),
            }
        }
    }

    /// Begins a look, and ends those that are over. Returns the chunk that must be read first.
    fn look(&mut self) -> Option<ChunkId> {
        let now = Instant::now();
        while let Some((_, block)) = self.ends.pop_front_if(|(end, _)| *end <= now) {
            if *self.looks.entry(block).and_modify(|looks| *looks -= 1).or_default() == 0 {
                self.stream.unsubscribe(block.as_chunk().map_or(Topic::Tiles(block), Topic::Chunk));
            }
        }

        let level = zoom(usize::from(self.rng.unit() * LOOKS > CHUNK_LOOKS));
        let block = Block::of(level, self.any_home());
        self.ends.push_back((now + LINGER, block));
        let is_new = *self.looks.entry(block).and_modify(|looks| *looks += 1).or_insert(1) == 1;
        if is_new && level != Zoom::FIELDS {
            self.stream.subscribe(Topic::Tiles(block), None);
        }
        block.as_chunk().filter(|_| is_new)
    }

    fn any_home(&mut self) -> world::FieldId {
        self.villages.field(self.rng.below(self.served) as usize, 0)
    }
}

fn zoom(level: usize) -> Zoom {
    let mut levels = std::iter::once(Zoom::FIELDS).chain(Zoom::all());
    levels.find(|zoom| usize::from(zoom.level()) == level).expect("there is such a level")
}

async fn read(link: &Client, chunk: ChunkId) -> Result<(ChunkId, Option<Position>), Failure> {
    let view = link.touched(Rect::of_chunk(chunk), ReadOptions::eventual()).await?;
    Ok((chunk, view.receipts.first().map(|receipt| (receipt.shard, receipt.slot))))
}
