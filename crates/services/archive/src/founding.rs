//! Turns a restored world into the checkpoints of a new cluster.
//!
//! The shards keep their ids and ranges. Each begins in configuration 1, which names the new disks, so no node of the old cluster can vote.

use crate::audit::Audit;
use crate::checkpoints::FIRST_SHARD;
use crate::error::Error;
use crate::replay::{Replay, inconsistent};
use land::rebuild_estate_index;
use paxos::{Configuration, Incarnation, NodeId, QuorumSystem, Slot};
use placement::directory::HOME;
use placement::homes::HomeSource;
use placement::{
    Allowed, ClusterPolicy, ClusterRecord, Founding, Keyring, Membership, PolicyBook, Residency, SKIPPED_SLOTS, ShardId,
};
use std::collections::{BTreeMap, BTreeSet};
use storage::Pages;
use wire::{Directory, Order};
use world::{FeatureLevel, Millis, RuleBook};

/// No shard chooses this many slots per millisecond. So the first slot also exceeds those of an earlier restore from the same archive.
const SLOTS_PER_MS: u64 = 100;
const CONFIGURATION: u64 = 1;

/// A restored world whose shards are assigned to new nodes.
#[derive(Debug)]
pub struct NewCluster {
    world: Replay,
    members: BTreeMap<ShardId, Vec<NodeId>>,
}

impl NewCluster {
    /// Assigns the shards as `founding` says, except that a restricted shard gets nodes in its allowed `regions`. `disks` has the nodes'
    /// incarnations, and `keyring` a rotation that the cluster inherits.
    pub fn new(
        (mut world, audit): (Replay, &Audit),
        founding: &Founding,
        (disks, regions): (&BTreeMap<NodeId, Incarnation>, &BTreeMap<NodeId, String>),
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
        let record = world.directory().map(|directory| directory.record().clone()).unwrap_or_default();
        let mut members = BTreeMap::new();
        for (nth, info) in map.shards().iter().enumerate() {
            let voters = match record.allowed(info.shard) {
                allowed if allowed.is_restricted() => restricted_voters(founding, regions, allowed, (nth, info.shard))?,
                _ => info.voters.clone(),
            };
            let quorum =
                QuorumSystem::majority(voters.iter().copied()).map_err(|error| inconsistent(info.shard, error))?;
            let incarnations = voters.iter().filter_map(|node| Some((*node, *disks.get(node)?))).collect();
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
            members.insert(info.shard, voters);
        }

        rebuild_estate_index(&mut world.parts(|_| true));
        world.checkpoint()?;
        Ok(Self { world, members })
    }

    /// The feature level that the nodes' data needs.
    pub fn level(&self) -> FeatureLevel {
        self.world.shards().map(|(.., state)| state.level()).fold(FeatureLevel::THIRD, FeatureLevel::max)
    }

    /// The record in the new cluster's directory.
    pub fn record(&self) -> ClusterRecord {
        self.world.directory().map(|directory| directory.record().clone()).unwrap_or_default()
    }

    /// Writes the replicas of `node` into its empty page store.
    pub fn write_to(&mut self, node: NodeId, pages: &mut dyn Pages) -> Result<(), Error> {
        let mut memberships: Vec<_> = self.world.ended().shards().map(|shard| (shard, Membership::ENDED)).collect();
        for (&shard, voters) in &self.members {
            let is_member = voters.contains(&node);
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

/// The voters of the `nth` shard: founders in the `allowed` regions, which take turns. Their order spreads them over zones.
fn restricted_voters(
    founding: &Founding,
    regions: &BTreeMap<NodeId, String>,
    allowed: Allowed<'_>,
    (nth, shard): (usize, ShardId),
) -> Result<Vec<NodeId>, Error> {
    let is_allowed = |node: &NodeId| regions.get(node).is_some_and(|region| allowed.contains(region));
    let nodes: Vec<NodeId> = founding.nodes.iter().copied().filter(is_allowed).collect();
    if nodes.len() < founding.voters {
        return Err(Error::Residency {
            shard,
            regions: allowed.to_string(),
            needed: founding.voters,
            found: nodes.len(),
        });
    }
    Ok(nodes.iter().copied().cycle().skip(nth % nodes.len()).take(founding.voters).collect())
}

impl Replay {
    /// The directory.
    pub(crate) fn directory(&self) -> Option<&Directory> {
        Some(self.shards().find(|(.., state)| state.holds(HOME))?.2.directory())
    }

    /// Applies the restrictions that were set after the point. Going back to an earlier point must not lift or widen them.
    pub(crate) fn restrict_further(&mut self, later: Option<Residency>) -> Result<(), Error> {
        let book = self.policies().cloned().unwrap_or_default();
        let only_in = Residency::extended(later, book.only_in.clone());
        if only_in == book.only_in || self.get_mut(FIRST_SHARD)?.state.level() < FeatureLevel::SEVENTH {
            return Ok(());
        }
        self.apply_policy(ClusterPolicy { book: Some(PolicyBook { only_in, ..book }), ..ClusterPolicy::default() })
    }

    /// Changes the policy as an operator's order would.
    pub fn apply_policy(&mut self, policy: ClusterPolicy) -> Result<(), Error> {
        let state = &mut self.get_mut(FIRST_SHARD)?.state;
        if policy.since() > state.level() {
            return Err(Error::Refused(format!(
                "the policy needs feature level {}, and the world is below it",
                policy.since()
            )));
        }
        let now = state.log_time();
        let applied = state.directory_mut().apply(now, Order::Policy(Box::new(policy)));
        applied.map(drop).map_err(|error| inconsistent(FIRST_SHARD, error))
    }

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
        self.directory()?.record().policy.book.as_ref()
    }
}
