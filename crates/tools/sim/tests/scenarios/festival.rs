//! The festival: a few dozen chunks suddenly get half of all commands, and no operator steps in.

use crate::harness::*;
use paxos::NodeId;
use placement::ShardId;
use placement::splits::SplitLimits;
use sim::player::Operation;
use sim::random::Random;
use std::collections::{BTreeMap, BTreeSet};
use world::{Command, FieldId};

/// What every three nodes add: shards, hot chunks, and the commands a second of the ordinary players and again of the festival.
const SHARDS: u32 = 16;
const HOT_CHUNKS: u32 = 9;
const RATE: u32 = 80;
const STEPS_PER_SECOND: u64 = 10;

struct Festival {
    cluster: Cluster,
    nodes: u32,
    random: Random,
    /// One field in each chunk.
    everywhere: Vec<FieldId>,
    /// The leaders that each shard has had, in order.
    leaders: BTreeMap<ShardId, Vec<NodeId>>,
}

impl Festival {
    fn new(seed: u64, nodes: u32) -> Self {
        let cluster = managed_cluster_of(quiet(seed, nodes, 3, nodes / 3 * SHARDS).with(|plan| {
            plan.policy.split = SplitLimits { fields: None, per_s: Some(20) };
            plan.limits.max_events = u64::MAX;
        }));
        let pools = cluster.pools().iter();
        let everywhere = pools.flat_map(|pool| (0..8).filter_map(|nth| pool.field(nth))).collect();
        Self { cluster, nodes, random: Random::new(seed), everywhere, leaders: BTreeMap::new() }
    }

    /// Sends `per_s` commands a second to each of the `places`. Returns the commands of the busiest leader over those of the mean.
    fn play(&mut self, places: &[&[FieldId]], per_s: u64, seconds: u64) -> f64 {
        let mut commands = BTreeMap::<NodeId, u32>::new();
        for _ in 0..seconds * STEPS_PER_SECOND {
            self.note_leaders();
            let picks = places.iter().flat_map(|fields| (0..per_s / STEPS_PER_SECOND).map(move |_| *fields));
            let fields: Vec<FieldId> = picks.map(|fields| *self.random.pick(fields)).collect();
            for field in &fields {
                if let Some(leader) = self.leaders.get(&shard_of(&self.cluster, *field)).and_then(|it| it.last()) {
                    *commands.entry(*leader).or_default() += 1;
                }
            }

            // Nobody owns the fields, so the commands cause no other log item.
            let harvests = fields.iter().map(|&field| Operation::Command(Command::Harvest { field }));
            assert_eq!(self.cluster.begin_all(0, harvests).len(), fields.len(), "the client is stuck");
            self.cluster.run_for(SECOND / STEPS_PER_SECOND);
        }
        assert_no_violation(&self.cluster);

        let busiest = commands.values().copied().max().unwrap_or(0);
        f64::from(busiest * self.nodes) / f64::from(commands.values().sum::<u32>())
    }

    fn note_leaders(&mut self) {
        for machine in self.cluster.machines() {
            for shard in machine.led().filter(|shard| self.cluster.leader(*shard) == Some(machine.id())) {
                let leaders = self.leaders.entry(shard).or_default();
                if leaders.last() != Some(&machine.id()) {
                    leaders.push(machine.id());
                }
            }
        }
    }

    fn shards(&self) -> usize {
        self.cluster.map().shards().len()
    }

    fn handovers(&self) -> usize {
        self.leaders.values().map(|leaders| leaders.len() - 1).sum()
    }
}

fn celebrate(seed: u64, nodes: u32, minutes: u64) {
    let mut festival = Festival::new(seed, nodes);
    let founded = festival.shards();
    let rate = u64::from(nodes / 3 * RATE);
    let everywhere = festival.everywhere.clone();
    let hot: Vec<FieldId> = (0..nodes / 3 * HOT_CHUNKS).map(|_| *festival.random.pick(&everywhere)).collect();
    festival.play(&[&everywhere], rate, 60);
    festival.leaders.clear();

    let onset = festival.play(&[&everywhere, &hot], rate, 15);
    festival.play(&[&everywhere, &hot], rate, 5 * 60 - 15);
    let handovers = festival.handovers();
    let ratios: Vec<f64> = (5..minutes).map(|_| festival.play(&[&everywhere, &hot], rate, 60)).collect();

    let shards = festival.shards();
    println!("seed {seed}: {onset:.2} at first, then {ratios:.2?}; {shards} shards, {handovers} handovers");
    assert!(onset > 1.4 && shards > founded, "this festival is too mild: {onset}, {shards} shards");
    assert!(ratios.iter().all(|ratio| *ratio <= 1.3), "{ratios:?}");
    // The commands are random, so a node that is just below the planner's limit may still cross it once.
    assert!(festival.handovers() <= handovers + 2, "the load is steady: {} handovers", festival.handovers());
    for (shard, leaders) in &festival.leaders {
        assert_eq!(leaders.iter().collect::<BTreeSet<_>>().len(), leaders.len(), "shard {shard}: {leaders:?}");
    }

    festival.play(&[&everywhere], STEPS_PER_SECOND, 9 * 60);
    assert_eq!(festival.shards(), shards, "a pause of the festival merges nothing");
    festival.play(&[&everywhere], STEPS_PER_SECOND, 4 * 60);
    assert_eq!(festival.shards(), founded);
    recover_and_check(&mut festival.cluster);
}

#[test]
fn a_festival_is_spread_over_the_nodes_within_five_minutes_and_leaves_no_shard_behind() {
    celebrate(1, 6, 6);
}

mod extended {
    /// `SIM_SEED` chooses other chunks.
    #[test]
    #[ignore = "takes a long time"]
    fn nothing_moves_back_on_twelve_nodes_while_a_festival_lasts_for_twenty_minutes() {
        super::celebrate(std::env::var("SIM_SEED").map_or(1, |seed| seed.parse().unwrap()), 12, 20);
    }
}
