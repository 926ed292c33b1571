//! The subscriptions that all gateways of the world have at one node. Each gateway is a link of its own.
//!
//! In a large cluster a node has one chunk of a zoomed-out block, and one chunk of a screen. So each village here lies in a block of its
//! own, and each look at a chunk arrives alone.

use super::habits::{LINGER, Pace, READS, TILE_SUBSCRIPTIONS, gateways_per_block, gateways_per_change};
use super::villages::Villages;
use client::{Client, FollowedChannel, LandStream, ReadOptions};
use futures_util::stream::{FuturesUnordered, StreamExt};
use generator::Failure;
use generator::crowd::{MAIL, TOWN, VILLAGERS};
use generator::population::rng::Rng;
use std::collections::{BTreeSet, HashMap, VecDeque};
use std::time::{Duration, Instant};
use wire::stream::{Position, Topic};
use world::document::Reader;
use world::{Block, Bucket, ChannelAddress, ChannelHolder, ChunkId, FieldId, Rect, Zoom};

/// Villages that are this many chunks apart share no block of the first zoom level.
pub const SPACING: usize = 4;
const LOOKS: f64 = READS + TILE_SUBSCRIPTIONS;

/// The gateway of a player. Neighbours share it.
pub fn gateway_of(player: usize, gateways: u32) -> usize {
    player / VILLAGERS as usize % gateways as usize
}

/// One gateway's part of the viewers.
pub struct Viewers<'a> {
    link: &'a Client,
    /// A field of each village whose shard the node leads.
    served: Vec<FieldId>,
    /// This gateway's part of their players.
    players: f64,
    stream: LandStream,
    rng: Rng,
    /// The looks at each block or chunk, and when they end. Those at homes never do.
    looks: HashMap<Block, u32>,
    ends: VecDeque<(Instant, Block)>,
    wallets: Vec<client::Following>,
    channels: Vec<FollowedChannel>,
}

impl<'a> Viewers<'a> {
    /// Subscribes to what the `nth` of the gateways watches all the time.
    pub async fn open(
        links: &'a [Client],
        nth: usize,
        villages: &Villages,
        leads: &dyn Fn(Bucket) -> bool,
    ) -> Result<Self, Failure> {
        let link = &links[nth];
        let gateways = u32::try_from(links.len())?;
        let mut this = Self {
            link,
            served: Vec::new(),
            players: 0.0,
            stream: link.land_stream(),
            rng: Rng::new(1, u32::try_from(nth)?, 0),
            looks: HashMap::new(),
            ends: VecDeque::new(),
            wallets: Vec::new(),
            channels: Vec::new(),
        };

        // The first subscription sets the phase of a client's heartbeats, and real gateways have not started together.
        tokio::time::sleep(Duration::from_secs_f64(nth as f64 / f64::from(gateways))).await;

        let own = (0..villages.players()).filter(|player| gateway_of(*player, gateways) == nth);
        for name in own.map(|player| villages.name(player)).filter(|name| leads(Bucket::of_player(link.seed(), name))) {
            let mut wallet = link.player(name.as_str())?.follow();
            wallet.next().await?;
            this.wallets.push(wallet);
            this.listen(MAIL, ChannelHolder::Player(name)).await?;
        }

        for player in (0..villages.players()).step_by(VILLAGERS as usize) {
            let home = villages.field(player, 0);
            if !leads(Bucket::of_chunk(link.seed(), home.chunk())) {
                continue;
            }
            this.served.push(home);
            this.players += f64::from(VILLAGERS) / f64::from(gateways);

            // The village's own gateway has rank 1, and the others a random one.
            let rank =
                if gateway_of(player, gateways) == nth { 1.0 } else { 1.0 + this.rng.unit() * f64::from(gateways - 1) };
            if rank <= gateways_per_change(gateways) {
                let (chunk, seen) = read(link, home.chunk()).await?;
                this.looks.insert(Block::of_chunk(chunk), 1);
                this.stream.subscribe(Topic::Chunk(chunk), seen);
                this.listen(TOWN, ChannelHolder::Chunk(chunk)).await?;
            }
            if rank <= gateways_per_block(gateways) {
                this.looks.insert(Block::of(zoom(1), home), 1);
                this.stream.subscribe(Topic::Tiles(Block::of(zoom(1), home)), None);
            }
        }

        // A gateway watches three coarse levels. One stands for them, because this node counts three times its share of the changes.
        let districts: BTreeSet<_> =
            (0..villages.players()).map(|it| Block::of(zoom(4), villages.field(it, 0))).collect();
        for block in districts {
            this.stream.subscribe(Topic::Tiles(block), None);
        }
        Ok(this)
    }

    async fn listen(&mut self, name: &str, holder: ChannelHolder) -> Result<(), Failure> {
        let mut channel = self.link.follow_channel(ChannelAddress { name: name.parse()?, holder }, 0, Reader::Service);
        channel.next().await?;
        self.channels.push(channel);
        Ok(())
    }

    /// Pans and zooms until the future is dropped.
    pub async fn watch(mut self) -> Result<(), Failure> {
        if self.served.is_empty() {
            return Ok(());
        }

        let rate = self.players * LOOKS;
        let mut reads = FuturesUnordered::new();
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

        let level = zoom(usize::from(self.rng.unit() * LOOKS > READS));
        let block = Block::of(level, self.served[self.rng.below(self.served.len().try_into().ok()?) as usize]);
        self.ends.push_back((now + LINGER, block));
        let is_new = *self.looks.entry(block).and_modify(|looks| *looks += 1).or_insert(1) == 1;
        if is_new && level != Zoom::FIELDS {
            self.stream.subscribe(Topic::Tiles(block), None);
        }
        block.as_chunk()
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
