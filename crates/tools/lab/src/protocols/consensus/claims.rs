//! The state machine that Multi-Paxos and Raft replicate: the first claim to a field in the log gets that field.

use crate::model::{Player, Status};

/// Whether one of `claims` is for the field that `player` wants.
pub fn is_claimed(claims: &[Player], player: Player) -> bool {
    claims.iter().any(|claim| claim.is_rival_of(player))
}

/// Adds `player` to `owners` if the field is free. Returns whether it was.
pub fn apply(owners: &mut Vec<Player>, player: Player) -> bool {
    let is_free = !is_claimed(owners, player);
    owners.extend(is_free.then_some(player));
    is_free
}

/// The first claim to each field, in the order of the log.
pub fn owners(log: impl Iterator<Item = Player>) -> Vec<Player> {
    let mut owners = Vec::new();
    for player in log {
        apply(&mut owners, player);
    }
    owners
}

/// A node waits while it knows of a claim to a field that has no owner.
pub fn status(owners: &[Player], mut known: impl Iterator<Item = Player>) -> Status {
    let waits = known.any(|player| !is_claimed(owners, player));
    Status::of(!waits && !owners.is_empty(), waits)
}
