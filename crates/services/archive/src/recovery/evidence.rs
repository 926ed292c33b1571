//! Reads the records of errands for a reconciliation. A world has one for each player in each bucket, so only those of the players with
//! something under way stay in memory.

use super::settlement::{Concern, LossReport, note};
use crate::error::Error;
use crate::replay::{Replay, inconsistent};
use land::{LazyPage, UsedNumbers, rows_in_trades};
use placement::ShardId;
use std::collections::BTreeSet;
use world::PlayerName;

/// The activities that are changed between two checkpoints, after which they can be evicted.
const PLAYERS_PER_CHECKPOINT: usize = 4_096;

/// Moves the counters of the recovered shards past every number that any shard knows of. `recovered_home` is the shard of a player's
/// wallet, if that shard is recovered.
pub(super) fn skip_used_numbers(
    world: &mut Replay,
    recovered_home: impl Fn(PlayerName) -> Option<ShardId>,
    report: &mut LossReport,
) -> Result<(), Error> {
    // The store must have every row as it is now.
    world.checkpoint()?;
    let mut used = UsedNumbers::new(|player| recovered_home(player).is_some());
    for (shard, _) in world.ranges() {
        let is_evidence = |page: &LazyPage| match *page {
            LazyPage::Inbox(_, player) => recovered_home(player).is_some(),
            page => matches!(page, LazyPage::Activity(_)),
        };
        world
            .read_pages(shard, world.stored_pages(shard)?.filter(is_evidence), |key, page| used.add_page(key, page))?;
    }

    for players in Vec::from_iter(used.into_players()).chunks(PLAYERS_PER_CHECKPOINT) {
        world.load_rows(players.iter().map(|(player, _)| LazyPage::Activity(*player)))?;
        for &(player, used) in players {
            let Some(shard) = recovered_home(player) else { continue };
            let game = world.get_mut(shard)?.state.game_mut().ok_or_else(|| inconsistent(shard, "it has no land"))?;
            let forgotten = game.land_mut().skip_used_numbers(player, used);
            note(report, player, forgotten.discrepancies.into_iter().map(Concern::Settled));
            note(report, player, forgotten.has_half_a_change.then_some(Concern::HalfAChange));
        }
        world.checkpoint()?;
    }
    Ok(())
}

/// Loads the rows that [`land::settle_pending`] needs. No checkpoint may come in between.
pub(super) fn load_pending(world: &mut Replay) -> Result<(), Error> {
    let mut rows = rows_in_trades(&world.lands());
    rows.extend(world.rows_of_errands());

    let player_of = |row: &LazyPage| match *row {
        LazyPage::Activity(player) | LazyPage::Inbox(_, player) => Some(player),
        LazyPage::Chunk(_)
        | LazyPage::Journal(_)
        | LazyPage::Documents(_)
        | LazyPage::Shared(_)
        | LazyPage::Timers(_)
        | LazyPage::Lines(_) => None,
    };
    let players: BTreeSet<PlayerName> = rows.iter().filter_map(player_of).collect();
    for (shard, _) in world.ranges() {
        let is_needed = |page: &LazyPage| player_of(page).is_some_and(|player| players.contains(&player));
        rows.extend(world.stored_pages(shard)?.filter(is_needed));
    }
    world.load_rows(rows)
}
