//! Reconciles the shards that have lost the end of their logs with the others, and reports what may be lost and who is concerned.

use super::assessment::Assessment;
use super::evidence;
use super::salvage::Salvaged;
use crate::audit::{audit_fields, owners_without_camp};
use crate::error::Error;
use crate::replay::Replay;
use land::{Discrepancy, SKIPPED_VERSIONS, chunks_in_trades, players_with_half_a_change, settle_pending};
use paxos::{NodeId, Slot};
use placement::ShardId;
use std::collections::{BTreeMap, BTreeSet};
use world::{Bucket, Millis, PlayerName};

/// What a recovery loses or may lose.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LossReport {
    /// The number of shards of the world.
    pub shards: usize,
    /// The shards without a quorum, by bucket.
    pub recovered: Vec<ShardLoss>,
    /// The players that are known to be concerned. A lost change that no other shard has seen leaves no trace.
    pub players: BTreeMap<PlayerName, BTreeSet<Concern>>,
    /// The acorns that the world holds beyond what was granted and harvested; negative if some are missing.
    pub difference: i128,
    /// The survivors whose program is too old to say which history it belongs to, and which revocations it knows.
    pub unchecked: Vec<NodeId>,
}

pub(super) fn note(report: &mut LossReport, player: PlayerName, concerns: impl IntoIterator<Item = Concern>) {
    for concern in concerns {
        report.players.entry(player).or_default().insert(concern);
    }
}

/// What is left of one shard.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShardLoss {
    /// The shard.
    pub shard: ShardId,
    /// The survivors that have a replica, the most advanced first.
    pub survivors: Vec<NodeId>,
    /// Whether the archive had more than any survivor.
    pub is_from_archive: bool,
    /// The last slot that is known to be chosen.
    pub chosen: Slot,
    /// The log's time at that slot. Later changes may be lost.
    pub chosen_at: Millis,
    /// How many later slots a survivor had accepted. They are kept.
    pub adopted: u64,
    /// The highest slot that another shard has acted on, if it is above `chosen`.
    pub acted_on: Option<Slot>,
    /// Whether that slot is above all that are kept, so that changes are certainly lost.
    pub has_lost_changes: bool,
}

/// How a player is concerned.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Concern {
    /// A command takes effect, although it may not have been acknowledged.
    AdoptedCommand,
    /// Two shards disagreed about the player.
    Settled(Discrepancy),
    /// A change of the player and a second holder has taken effect on only one of them.
    HalfAChange,
    /// The player has paid for a field or a building that is lost.
    LostPurchase,
    /// The player owns land in a chunk without having a camp there.
    LandWithoutCamp,
}

pub(super) fn settle(
    world: &mut Replay,
    assessment: &Assessment,
    salvaged: &BTreeMap<ShardId, Salvaged>,
) -> Result<LossReport, Error> {
    let recovered: BTreeSet<ShardId> = salvaged.keys().copied().collect();
    let mut report = reconcile_shards(world, &recovered)?;
    report.unchecked =
        assessment.survey.nodes().keys().copied().filter(|node| !assessment.evidence.contains_key(node)).collect();

    let mut causes = BTreeMap::<ShardId, Slot>::new();
    for (shard, slot) in world.shards().flat_map(|(.., state)| state.causes().iter()) {
        causes.insert(shard, causes.get(&shard).map_or(slot, |highest| slot.max(*highest)));
    }
    for (shard, salvaged) in world.ranges().into_iter().filter_map(|(shard, _)| salvaged.get_key_value(&shard)) {
        let &Salvaged { is_from_archive, chosen, chosen_at, adopted, ref players } = salvaged;
        for player in players {
            note(&mut report, *player, [Concern::AdoptedCommand]);
        }
        let survivors = assessment.survey.replicas(*shard).iter().map(|(node, _)| *node).collect();
        let acted_on = causes.get(shard).copied().filter(|cause| *cause > chosen);
        let has_lost_changes = acted_on > world.get(*shard).map(|it| it.slot);
        report.recovered.push(ShardLoss {
            shard: *shard,
            survivors,
            is_from_archive,
            chosen,
            chosen_at,
            adopted,
            acted_on,
            has_lost_changes,
        });
    }
    Ok(report)
}

/// Makes a valid world of a partial restore point, whose `silent` shards lack slots that others may have acted on.
pub fn settle_partial(world: &mut Replay, silent: &[ShardId]) -> Result<LossReport, Error> {
    reconcile_shards(world, &silent.iter().copied().collect())
}

fn reconcile_shards(world: &mut Replay, recovered: &BTreeSet<ShardId>) -> Result<LossReport, Error> {
    let audit = audit_fields(world)?;
    let ranges = world.ranges();
    let holder = |bucket: Bucket| ranges[ranges.partition_point(|(_, (first, _))| *first <= bucket) - 1].0;
    let Some(seed) = world.shards().find_map(|(.., state)| Some(state.genesis()?.seed)) else {
        return Ok(LossReport::default());
    };

    let mut report = LossReport { shards: ranges.len(), ..LossReport::default() };
    let home = |player: PlayerName| holder(Bucket::of_player(seed, &player));
    evidence::skip_used_numbers(world, |player| Some(home(player)).filter(|it| recovered.contains(it)), &mut report)?;
    evidence::load_pending(world)?;
    for chunk in chunks_in_trades(&world.lands()) {
        world.load_chunk(holder(Bucket::of_chunk(seed, chunk)), chunk)?;
    }

    let mut parts = world.parts(|shard| recovered.contains(&shard));
    let half_changes = players_with_half_a_change(&mut parts);
    // Trades are settled first: their participants may have applied the next version of a field.
    let reconciliation = settle_pending(&mut parts);
    for part in parts.iter_mut().filter(|part| part.is_recovered) {
        // The lost history may have used the versions and line numbers that an earlier recovery had skipped to.
        let highest = audit.highest_version.max(part.land.parts().chunks.version_floor());
        part.land.skip_versions(highest.saturating_add(SKIPPED_VERSIONS));
    }
    for ended in reconciliation.ended {
        world.get_mut(home(ended.1.player))?.state.conclude(&ended.into());
    }

    for (player, found) in reconciliation.discrepancies {
        note(&mut report, player, found.into_iter().map(Concern::Settled));
    }
    for player in half_changes {
        note(&mut report, player, [Concern::HalfAChange]);
    }
    for (shard, _) in ranges.iter().filter(|(shard, _)| recovered.contains(shard)) {
        for player in owners_without_camp(world, *shard)? {
            note(&mut report, player, [Concern::LandWithoutCamp]);
        }
    }
    Ok(LossReport { difference: reconciliation.difference, ..report })
}
