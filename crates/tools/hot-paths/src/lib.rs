//! Microbenchmarks of the hot pure code paths, so that each can be timed and its instructions counted.
//!
//! They have a crate of their own because generic code is compiled where it is called: here it is optimized as in a release, also in the
//! tests' programs.

use bytes::Bytes;
use land::Land;
use paxos::local::Local;
use paxos::{NodeId, Value};
use placement::ShardId;
use std::error::Error;
use std::hint::black_box;
use wire::{
    Answer, AnswerBody, ClientId, Envelope, Level, Receipt, Reply, Request, RequestBody, RequestNo, Rows, Ticket,
};
use world::grid::CHUNK;
use world::{
    Bucket, CharacterId, ChunkId, Command, CropId, FieldId, FieldView, Millis, Outcome, PlayerName, TerrainMap, World,
    WorldSeed,
};

/// The most operations that one scene has room for.
pub const MOST: u64 = 1_088;

/// A path was prepared with values that do not exist in this world.
pub type Malformed = Box<dyn Error>;

/// A path to measure.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Path {
    /// A slot from the proposal until three replicas have it.
    PaxosSlot,
    /// A claim applied.
    Claim,
    /// A crop planted.
    Plant,
    /// A claim's request, encoded and decoded.
    Request,
    /// A claim's answer, encoded and decoded.
    Answer,
    /// 1,024 fields packed.
    Pack,
    /// 1,024 fields unpacked.
    Unpack,
    /// What a field is made of.
    Terrain,
    /// A chunk's place in the hash space.
    Bucket,
}

impl Path {
    /// All paths.
    pub const ALL: [Self; 9] = [
        Self::PaxosSlot,
        Self::Claim,
        Self::Plant,
        Self::Request,
        Self::Answer,
        Self::Pack,
        Self::Unpack,
        Self::Terrain,
        Self::Bucket,
    ];

    /// Its name on the command line and in files.
    pub const fn name(self) -> &'static str {
        match self {
            Self::PaxosSlot => "paxos-slot",
            Self::Claim => "claim",
            Self::Plant => "plant",
            Self::Request => "request",
            Self::Answer => "answer",
            Self::Pack => "pack",
            Self::Unpack => "unpack",
            Self::Terrain => "terrain",
            Self::Bucket => "bucket",
        }
    }

    /// The path of this name.
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|path| path.name() == name)
    }
}

/// Everything that a path needs, prepared before it is measured.
#[derive(Debug)]
pub struct Scene(Prepared);

#[derive(Debug)]
enum Prepared {
    PaxosSlot(Box<Local>, Value),
    Land { land: Box<Land>, player: PlayerName, fields: std::vec::IntoIter<FieldId>, plant: bool },
    Request(Box<Request>),
    Answer(Box<Answer>),
    Pack(Vec<FieldView>),
    Unpack(Rows),
    Terrain(Box<TerrainMap>),
    Bucket(WorldSeed),
}

impl Scene {
    /// Prepares a path.
    pub fn new(path: Path) -> Result<Self, Malformed> {
        let player: PlayerName = "a-player-whose-name-has-32-bytes".parse()?;
        let world = World::ice_age().without_mechanics();
        let (terrain, field) = (TerrainMap::new(world.seed), FieldId::new(640, 640)?);
        let claim = |field| Command::Claim { field, character: CharacterId(0) };
        Ok(Self(match path {
            Path::PaxosSlot => Prepared::PaxosSlot(
                Box::new(Local::new([1, 2, 3].map(NodeId))?),
                Value::Command(Bytes::from(vec![7; 1_024])),
            ),
            Path::Claim | Path::Plant => {
                let mut land = Box::new(Land::new(world.seed, world.rules));
                // (The rules limit how many fields of a chunk one player may own.)
                let fields = land_of(&terrain, MOST, 32)?;
                if path == Path::Plant {
                    for field in &fields {
                        land.apply(Millis(1), &player, &claim(*field));
                    }
                }
                Prepared::Land { land, player, fields: fields.into_iter(), plant: path == Path::Plant }
            }
            Path::Request => {
                let envelope = Envelope::Command(
                    Ticket {
                        client: ClientId(u128::MAX),
                        number: RequestNo(1 << 20),
                        floor: RequestNo(1 << 20),
                        deadline: Millis(1 << 40),
                        player,
                    },
                    claim(field),
                );
                let body = RequestBody::Write { shard: ShardId(64), envelope };
                Prepared::Request(Box::new(Request::new(1 << 20, body)))
            }
            Path::Answer => {
                let mut land = Land::new(world.seed, world.rules);
                let outcome: Outcome = land.apply(Millis(1), &player, &claim(land_of(&terrain, 1, 1)?[0]));
                let receipt = Receipt {
                    shard: ShardId(64),
                    node: NodeId(3),
                    slot: paxos::Slot(1 << 30),
                    level: Level::Strong,
                    bound_ms: Some(0),
                };
                Prepared::Answer(Box::new(Answer::new(1 << 20, AnswerBody::Applied { outcome, receipt })))
            }
            Path::Pack | Path::Unpack => {
                let mut land = Land::new(world.seed, world.rules);
                let fields = land_of(&terrain, 1_024, 1_024)?;
                for (nth, field) in fields.iter().enumerate() {
                    land.apply(Millis(1), &format!("neighbour-{}", nth / 64).parse()?, &claim(*field));
                }
                let views: Vec<FieldView> = land.fields().batch(&fields).collect();
                if path == Path::Pack { Prepared::Pack(views) } else { Prepared::Unpack(views.into_iter().collect()) }
            }
            Path::Terrain => Prepared::Terrain(Box::new(terrain)),
            Path::Bucket => Prepared::Bucket(world.seed),
        }))
    }

    /// Runs `times` operations, at most [`MOST`] in all.
    // A function of its own, so that the instructions do not depend on the caller and flame graphs can find it.
    #[inline(never)]
    pub fn run(&mut self, times: u64) {
        match &mut self.0 {
            Prepared::PaxosSlot(local, value) => {
                for _ in 0..times {
                    black_box(local.propose(value.clone()).is_ok());
                    while !local.is_quiet() {
                        local.turn(|_, slot, _| _ = black_box(slot));
                    }
                }
            }
            Prepared::Land { land, player, fields, plant } => {
                // (No field is used twice: a repeated command would take another path.)
                for (nth, field) in (0..times).zip(fields) {
                    let claim = Command::Claim { field, character: CharacterId(0) };
                    let command = if *plant { Command::Plant { field, crop: CropId(0) } } else { claim };
                    black_box(land.apply(Millis(2 + nth), player, &command));
                }
            }
            Prepared::Request(request) => (0..times).for_each(|_| {
                let bytes = wire::codec::encode(black_box(std::slice::from_ref(&**request)));
                black_box(Request::decode_list(&bytes).is_ok());
            }),
            Prepared::Answer(answer) => (0..times).for_each(|_| {
                let bytes = wire::codec::encode(black_box(std::slice::from_ref(&**answer)));
                black_box(Answer::decode_list(&bytes).is_ok());
            }),
            Prepared::Pack(views) => (0..times).for_each(|_| {
                let rows: Rows = black_box(&*views).iter().cloned().collect();
                black_box(Reply::View(rows).fields());
            }),
            Prepared::Unpack(rows) => (0..times).for_each(|_| {
                black_box(Vec::<FieldView>::try_from(black_box(&*rows)).map_or(0, |fields| fields.len()));
            }),
            Prepared::Terrain(terrain) => {
                let fields = (0..times).map(|nth| FieldId::try_from((nth % 1_000) << 20 | (nth * 7_919 % 1_000_000)));
                fields.flatten().for_each(|field| _ = black_box(terrain.at(field)));
            }
            Prepared::Bucket(seed) => {
                let chunks = (0..times).filter_map(|nth| ChunkId::new(u32::try_from(nth % 15_625).ok()?, 7).ok());
                chunks.for_each(|chunk| _ = black_box(Bucket::of_chunk(*seed, chunk)));
            }
        }
    }
}

/// Finds `count` claimable fields, at most `per_chunk` in each chunk.
fn land_of(terrain: &TerrainMap, count: u64, per_chunk: usize) -> Result<Vec<FieldId>, Malformed> {
    let mut fields = Vec::new();
    for cx in 0..15_625 {
        let chunk = ChunkId::new(cx, 7_812)?;
        let here = (0..u16::try_from(CHUNK * CHUNK)?).filter_map(|offset| chunk.field(offset));
        fields.extend(here.filter(|field| terrain.at(*field).claimable()).take(per_chunk));
        if fields.len() as u64 >= count {
            break;
        }
    }
    fields.truncate(usize::try_from(count)?);
    Ok(fields)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_path_does_what_it_says_as_often_as_it_is_told() {
        for path in Path::ALL {
            let mut scene = Scene::new(path).unwrap();
            scene.run(3);
            if let Prepared::Land { land, plant, fields, .. } = &scene.0 {
                assert_eq!(fields.len() as u64, MOST - 3);
                assert_eq!(land.parts().ownership.owned(), if *plant { MOST } else { 3 }, "{path:?}");
                let done = land_of(&TerrainMap::new(land.seed()), 3, 32).unwrap();
                assert!(done.iter().all(|field| land.field(*field).crop.is_some() == *plant), "{path:?}");
            }
        }
    }

    #[test]
    fn every_path_is_found_by_its_name() {
        assert!(Path::ALL.iter().all(|path| Path::named(path.name()) == Some(*path)));
        assert_eq!(Path::named("claims"), None);
    }
}
