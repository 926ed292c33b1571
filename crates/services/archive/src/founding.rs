//! Turns a restored world into the checkpoints of a new cluster.
//!
//! The shards keep their ids and ranges. Each begins in configuration 1, which names the new disks, so no node of the old cluster can vote.

use crate::audit::Audit;
use crate::error::Error;
use crate::replay::{Replay, inconsistent};
use land::rebuild_estate_index;
use paxos::{Configuration, Incarnation, NodeId, QuorumSystem, Slot};
use placement::directory::HOME;
use placement::homes::HomeSource;
use placement::{Founding, Keyring, Membership, PolicyBook, SKIPPED_SLOTS, ShardId, ShardMap};
use std::collections::{BTreeMap, BTreeSet};
use storage::Pages;
use world::{FeatureLevel, Millis, RuleBook};

/// No shard chooses this many slots per millisecond. So the first slot also exceeds those of an earlier restore from the same archive.
const SLOTS_PER_MS: u64 = 100;
const CONFIGURATION: u64 = 1;

/// A restored world whose shards are assigned to new nodes.
#[derive(Debug)]
pub struct NewCluster {
    world: Replay,
    map: ShardMap,
}

impl NewCluster {
    /// Assigns the shards as `founding` says, to disks of these incarnations. `keyring` has a rotation that the cluster inherits.
    pub fn new(
        (mut world, audit): (Replay, &Audit),
        founding: &Founding,
        disks: &BTreeMap<NodeId, Incarnation>,
        keyring: &Keyring,
        now: Millis,
    ) -> Result<Self, Error> {
        let mut map = founding.map().map_err(|error| Error::Refused(error.to_string()))?;
        let ended = world.ended().clone();
        ended.shards().for_each(|shard| _ = map.end(shard));
        world.shards().for_each(|(shard, ..)| _ = map.learn(shard));
        // Sessions of the old cluster wait until a replica has applied their slots.
        let highest = world.shards().map(|(_, slot, _)| slot.0).max().unwrap_or(0);
        let slot = Slot((highest + SKIPPED_SLOTS).max(now.0 * SLOTS_PER_MS));
        let has_timers = world.has_timers();
        for info in map.shards() {
            let quorum =
                QuorumSystem::majority(info.voters.iter().copied()).map_err(|error| inconsistent(info.shard, error))?;
            let incarnations = info.voters.iter().filter_map(|node| Some((*node, *disks.get(node)?))).collect();
            let shard = world.get_mut(info.shard)?;
            shard.slot = slot;
            shard.state.begin_history(
                slot,
                Configuration { number: CONFIGURATION, quorum, standbys: BTreeSet::new(), incarnations },
            );
            shard.state.clear_causes();
            // Clients remember the versions and numbers of what came after the restore point.
            if let Some(game) = shard.state.game_mut() {
                game.land_mut().skip_lost_numbers(now, audit.highest_version);
                // A copy must not call the production server.
                if has_timers {
                    game.land_mut().hold_timers();
                }
            }
            if shard.state.holds(HOME) {
                let directory = shard.state.directory_mut();
                *directory = directory.restored(ended.clone(), keyring.clone());
            }
            // The job that would merge a frozen shard is dropped with the old directory.
            shard.state.thaw();
        }

        rebuild_estate_index(&mut world.parts(|_| true));
        world.checkpoint()?;
        Ok(Self { world, map })
    }

    /// The feature level that the nodes' data needs.
    pub fn level(&self) -> FeatureLevel {
        self.world.shards().map(|(.., state)| state.level()).fold(FeatureLevel::THIRD, FeatureLevel::max)
    }

    /// Writes the replicas of `node` into its empty page store.
    pub fn write_to(&mut self, node: NodeId, pages: &mut dyn Pages) -> Result<(), Error> {
        let mut memberships: Vec<_> = self.world.ended().shards().map(|shard| (shard, Membership::ENDED)).collect();
        for info in self.map.shards() {
            let (shard, is_member) = (info.shard, info.voters.contains(&node));
            // A node learns of a child shard from its membership, even if it has no replica.
            memberships.push((shard, if is_member { Membership::Joined(CONFIGURATION) } else { Membership::Left(0) }));
            let mut before = None;
            while is_member && let Some(part) = self.world.part(shard, before.as_ref())? {
                if !pages.stage(shard, part.slot, part.after.as_deref(), &part.pages)? {
                    return Err(inconsistent(shard, "the new store refuses its pages"));
                }
                if part.last {
                    pages.install(shard, part.slot, &part.head)?;
                }
                before = Some(part);
            }
        }
        Ok(pages.set_memberships(&memberships)?)
    }
}

impl Replay {
    /// The latest rules that any shard has.
    pub fn rules(&self) -> Option<&RuleBook> {
        self.lands().into_iter().map(land::Land::rules).max_by_key(|rules| rules.version)
    }

    /// Whether any player has a timer, or is about to. A new cluster then holds all timers.
    pub fn has_timers(&self) -> bool {
        self.lands().iter().any(|land| land.has_timers())
    }

    /// The homes that operators have chosen. A new cluster drops them, because it may have other regions.
    pub fn pinned_homes(&self) -> BTreeMap<ShardId, &str> {
        let homes =
            self.shards().filter(|(.., state)| state.holds(HOME)).flat_map(|(.., state)| state.directory().homes());
        let pinned = homes.filter(|(_, home)| home.chosen == HomeSource::Operator);
        pinned.map(|(shard, home)| (*shard, home.region.as_str())).collect()
    }

    /// The shards that operators have pinned. A new cluster drops the pins, because it places every shard anew.
    pub fn pinned_shards(&self) -> BTreeSet<ShardId> {
        let homes = self.shards().filter(|(.., state)| state.holds(HOME));
        homes.flat_map(|(.., state)| state.directory().pinned()).copied().collect()
    }

    /// The policy in force.
    pub fn policies(&self) -> Option<&PolicyBook> {
        self.shards().find(|(.., state)| state.holds(HOME))?.2.directory().record().policy.book.as_ref()
    }
}
