//! Compares three ways to distribute chunks over shards under the same load: players who live in cities.
//!
//! The goals conflict: a hot city should spread over all shards, a view of the surroundings should involve few of them, and a node that
//! joins should get its share in few moves. No cluster is started: the seed decides where each player lives.

use super::args::PartitionsArgs;
use super::report::{Figures, figures};
use generator::common::stats::{figure, median, percentile};
use generator::population::home::Map;
use generator::profile::{Changes, Profile};
use generator::report::plots::{Series, by_rank};
use generator::{Failure, Usage};
use paxos::NodeId;
use placement::partition::fan_out;
use placement::{Partitioner, ShardMap};
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use world::grid::GRID;
use world::{ChunkId, FieldId, Rect, TerrainMap, WorldSeed};

/// The number of views whose fan-out is counted.
const VIEWS: u32 = 10_000;
/// A node that joins has its share when it has this fraction of it.
const ENOUGH: f64 = 0.95;

/// What it takes until a node that joins has its share.
#[derive(Clone, Copy, Debug, Serialize)]
struct Joining {
    shards_moved: usize,
    /// The fraction of the total load that moved.
    load_moved: f64,
    /// The fullest node's load afterwards, relative to the mean.
    nodes_max_to_mean: f64,
}

/// Compares the partitioners and prints the result.
pub fn run(args: &PartitionsArgs) -> Result<(), Failure> {
    let world = world::World::ice_age().without_mechanics();
    let day = Profile::parse("day", include_str!("../../profiles/day.toml"))?;
    let changes = Changes { players: Some(args.players), ..Changes::default() };
    let profile = day.changed(&changes).map_err(Usage)?;
    let nodes: Vec<NodeId> = (1..=args.nodes).map(NodeId).collect();
    let map = ShardMap::initial(args.shards, &nodes, 1).map_err(|error| Usage(error.to_string()))?;
    let demand = Demand::new(&profile, world.seed, args)?;

    let names = Partitioner::ALL.map(|partitioner| partitioner.to_string());
    let mut partitioners = Vec::new();
    let mut series = Vec::new();
    for (partitioner, name) in Partitioner::ALL.into_iter().zip(&names) {
        let (row, ranked) = demand.row(partitioner, &map);
        partitioners.push(row);
        series.push(Series { name, points: (1..).map(figure).zip(ranked).collect() });
    }

    let svg = by_rank("shards, fullest first", "load, to the mean", &series)?;
    let out = args.out.display();
    fs::write(&args.out, svg).map_err(|error| Usage(format!("no picture can be written to {out}: {error}")))?;
    figures!(players = args.players, shards = args.shards, nodes = args.nodes, partitioners, picture = out.to_string())
        .print(args.json)
}

/// Where the players live, and what they look at.
struct Demand {
    seed: WorldSeed,
    load: BTreeMap<ChunkId, u64>,
    views: Vec<Rect>,
}

impl Demand {
    fn new(profile: &Profile, seed: WorldSeed, args: &PartitionsArgs) -> Result<Self, Failure> {
        let (terrain, map) = (TerrainMap::new(seed), Map::new(&profile.players, args.seed)?);
        let (mut load, mut views) = (BTreeMap::new(), Vec::new());
        for player in 0..args.players {
            let home = map.home(player, &terrain).field(0);
            *load.entry(home.chunk()).or_default() += 1;
            if player.is_multiple_of((args.players / VIEWS).max(1)) {
                views.push(around(home, args.view)?);
            }
        }
        Ok(Self { seed, load, views })
    }

    /// The results of one partitioner, and the load of each shard relative to the mean, fullest first.
    fn row(&self, partitioner: Partitioner, map: &ShardMap) -> (Figures, Vec<f64>) {
        let mut shards = vec![0_u64; map.shards().len()];
        for (chunk, load) in &self.load {
            let shard = partitioner.shard(self.seed, *chunk, map);
            shards[shard.0 as usize - 1] += load;
        }
        let leader = |index: usize| map.shards()[index].voters[0];
        let mut nodes: BTreeMap<NodeId, Vec<u64>> = BTreeMap::new();
        for (index, load) in shards.iter().enumerate() {
            nodes.entry(leader(index)).or_default().push(*load);
        }
        let mean = figure(shards.iter().sum()) / figure(shards.len() as u64);
        let mut ranked: Vec<f64> = shards.iter().map(|load| figure(*load) / mean).collect();
        ranked.sort_by(|a, b| b.total_cmp(a));
        let fan = |count: &dyn Fn(Rect) -> usize| spread(self.views.iter().map(|look| figure(count(*look) as u64)));
        let nodes_of = |look: Rect| {
            let shards = look.chunks().map(|chunk| partitioner.shard(self.seed, chunk, map));
            shards.map(|shard| leader(shard.0 as usize - 1)).collect::<BTreeSet<_>>().len()
        };

        let row = figures!(
            partitioner,
            shards_max_to_mean = ranked[0],
            nodes_max_to_mean = max_to_mean(nodes.values()),
            shards_in_view = fan(&|look| fan_out(partitioner, self.seed, map, look)),
            nodes_in_view = fan(&nodes_of),
            joining = join(nodes.into_values().collect()),
        );
        (row, ranked)
    }
}

fn spread(counts: impl Iterator<Item = f64>) -> Figures {
    let counts: Vec<f64> = counts.collect();
    figures!(median = median(counts.iter().copied()), p99 = percentile(counts.into_iter(), 99))
}

/// A screen around a field, shifted where necessary to fit the grid.
fn around(field: FieldId, (w, h): (u32, u32)) -> Result<Rect, Failure> {
    let corner = |at: u32, size: u32| at.saturating_sub(size / 2).min(GRID - size);
    Ok(Rect::new(FieldId::new(corner(field.x(), w), corner(field.y(), h))?, w, h)?)
}

fn max_to_mean<'a>(nodes: impl Iterator<Item = &'a Vec<u64>>) -> f64 {
    let loads: Vec<u64> = nodes.map(|shards| shards.iter().sum()).collect();
    let mean = figure(loads.iter().sum()) / figure(loads.len() as u64);
    figure(loads.into_iter().max().unwrap_or_default()) / mean
}

/// Adds a node that keeps taking shards from whichever node is fullest: each time the largest shard that does not make the new node the
/// fullest. It stops when it has its share, or when no shard is small enough.
fn join(mut nodes: Vec<Vec<u64>>) -> Joining {
    let all: u64 = nodes.iter().flatten().sum();
    let share = figure(all) / figure(nodes.len() as u64 + 1);
    for shards in &mut nodes {
        shards.sort_unstable();
    }
    let (mut taken, mut new): (Vec<u64>, u64) = (Vec::new(), 0);
    while figure(new) < ENOUGH * share {
        let Some(fullest) = nodes.iter_mut().max_by_key(|shards| shards.iter().sum::<u64>()) else { break };
        let most: u64 = fullest.iter().sum();
        let fits = |load: &u64| new + load <= most - load && figure(new + load) <= share / ENOUGH;
        let Some(place) = fullest.iter().rposition(fits) else { break };
        let load = fullest.remove(place);
        if load == 0 {
            break;
        }
        new += load;
        taken.push(load);
    }
    let shards_moved = taken.len();
    nodes.push(taken);
    Joining { shards_moved, load_moved: figure(new) / figure(all.max(1)), nodes_max_to_mean: max_to_mean(nodes.iter()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_that_joins_takes_its_share_and_no_more_and_nothing_that_would_make_it_the_fullest() {
        let even = join(vec![vec![10; 10]; 4]);
        assert_eq!(even.shards_moved, 8, "a fifth of 400");
        assert!((even.load_moved - 0.2).abs() < 1e-9 && even.nodes_max_to_mean < 1.06, "{even:?}");
        // One shard has nearly all of the load: moving it would only move the problem.
        let hot = join(vec![vec![1, 1, 900], vec![1, 1, 1]]);
        assert!(hot.load_moved < 0.01 && hot.nodes_max_to_mean > 2.9, "{hot:?}");
        assert_eq!(join(vec![vec![0, 0]]).shards_moved, 0, "nothing to share");
    }

    #[test]
    fn view_fits_the_grid() {
        let corner = FieldId::new(0, GRID - 1).unwrap();
        let rect = around(corner, (240, 135)).unwrap();
        assert_eq!((rect.corner().x(), rect.corner().y()), (0, GRID - 135));
    }
}
