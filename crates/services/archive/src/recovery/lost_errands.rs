//! Finds the purchases, buildings and changes that a player's shard has concluded, and that the field's shard has lost.
//!
//! A concluded errand leaves no record in the player's shard, so this reads the reports in that shard's log, as far as a survivor has it.

use super::assessment::Assessment;
use super::settlement::{Concern, LossReport, note};
use crate::error::Error;
use crate::nodes::Nodes;
use crate::replay::{Replay, decode};
use paxos::Slot;
use placement::ShardId;
use shard::Item;
use std::collections::BTreeMap;
use world::{Outcome, PlayerName};

pub(super) async fn find(
    nodes: &dyn Nodes,
    assessment: &Assessment,
    world: &Replay,
    report: &mut LossReport,
) -> Result<(), Error> {
    let kept: BTreeMap<ShardId, Slot> =
        report.recovered.iter().filter_map(|loss| Some((loss.shard, world.get(loss.shard)?.slot))).collect();
    let is_lost = |(shard, slot): (ShardId, Slot)| kept.get(&shard).is_some_and(|kept| slot > *kept);

    let survey = &assessment.survey;
    for (shard, last, _) in world.shards().filter(|(.., state)| state.causes().iter().any(is_lost)) {
        let mut after = survey.replicas(shard).iter().map(|(_, replica)| replica.first.prev()).min().unwrap_or(last);
        while let values = survey.fetch(nodes, shard, after, last).await
            && !values.is_empty()
        {
            for value in &values {
                let items = decode(shard, after, value)?.map(|batch| batch.items).unwrap_or_default();
                for (player, concern) in items.iter().filter_map(|item| concern(item, is_lost)) {
                    note(report, player, [concern]);
                }
                after = after.next();
            }
        }
    }
    Ok(())
}

fn concern(item: &Item, is_lost: impl Fn((ShardId, Slot)) -> bool) -> Option<(PlayerName, Concern)> {
    let Item::Report(report, shard, slot) = item else { return None };
    let concern = match report.outcome {
        Outcome::Changed(_) => Concern::HalfAChange,
        Outcome::Done { .. } => Concern::LostPurchase,
        _ => return None,
    };
    is_lost((*shard, *slot)).then_some((report.id.player, concern))
}
