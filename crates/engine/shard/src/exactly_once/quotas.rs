//! Limits each player's share of the request table. A full table refuses every new client, so once it is half full the leader limits
//! the new clients per player.

use super::{MAX_CLIENTS, RETENTION_MS, RequestTable};
use primitives::{Millis, PlayerName};
use std::collections::BTreeMap;
use wire::Ticket;

/// Quotas apply from this many clients on.
const QUOTA_THRESHOLD: usize = MAX_CLIENTS / 2;
/// The new clients allowed per player and retention period.
const CLIENTS_PER_PLAYER: usize = MAX_CLIENTS / 8;

/// Counts each player's new clients in the current retention period.
#[derive(Debug, Default)]
pub(crate) struct Quotas {
    since: Millis,
    taken: BTreeMap<PlayerName, usize>,
}

impl Quotas {
    /// Whether the command with this ticket may be queued. Only a new client of a crowded table counts against its player's quota.
    pub fn admit(&mut self, now: Millis, requests: &RequestTable, ticket: &Ticket) -> bool {
        requests.clients() < QUOTA_THRESHOLD || requests.knows(ticket.client) || self.take(now, ticket.player)
    }

    fn take(&mut self, now: Millis, player: PlayerName) -> bool {
        if now >= self.since.plus(RETENTION_MS) {
            *self = Self { since: now, taken: BTreeMap::new() };
        }
        let taken = self.taken.entry(player).or_default();
        *taken += 1;
        *taken <= CLIENTS_PER_PLAYER
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_player_cannot_fill_the_table() {
        let (scrat, sid) = ("scrat".parse().unwrap(), "sid".parse().unwrap());
        let (mut quotas, now) = (Quotas::default(), Millis(RETENTION_MS));
        assert_eq!((0..MAX_CLIENTS).filter(|_| quotas.take(now, scrat)).count(), CLIENTS_PER_PLAYER);
        assert!(quotas.take(now, sid));
        assert!(quotas.take(now.plus(RETENTION_MS), scrat), "the first ones are forgotten");
    }
}
