//! Finds the changes that the second holder's land has committed, and that the player's recovered land can no longer complete.

use super::{Reconciler, Reconciliation, WorldPart};
use intershard::{Chore, Site};
use std::collections::BTreeSet;
use world::PlayerName;

/// The players who lose their part of such a change although its errand is pending. Call it before
/// [`settle_pending`](super::settle_pending), which erases the evidence.
pub fn players_with_half_a_change(parts: &mut [WorldPart<'_>]) -> BTreeSet<PlayerName> {
    let world = Reconciler { lands: parts, result: Reconciliation::default() };

    let mut players = BTreeSet::new();
    // The report of an errand that has ended is gone, so the player's part is dropped whatever the other land has decided.
    for errand in world.lands().flat_map(|land| land.parts.activities.errands_after(None)) {
        let received = world.received(errand.chore.site(), errand.id.player);
        if matches!(errand.chore, Chore::Change(..) | Chore::ChangeOther(..))
            && received.is_some_and(|it| it.has_ended(errand.id.number))
        {
            players.insert(errand.id.player);
        }
    }

    players.retain(|player| world.is_recovered(Site::Home(*player)));
    players
}
