//! Limits each player's share of the request table. A full table refuses every new client, so once it is half full the leader limits
//! the new clients per player.

use super::{RETENTION_MS, RequestTable};
use primitives::{Millis, PlayerName};
use std::collections::BTreeMap;
use wire::Ticket;

/// In one retention period, a player's new clients may take one in this many entries.
const SHARES: usize = 8;

/// Counts each player's new clients in the current retention period.
#[derive(Debug, Default)]
pub(crate) struct Quotas {
    since: Millis,
    taken: BTreeMap<PlayerName, usize>,
}

impl Quotas {
    /// Whether the command with this ticket may be queued. Only a new client of a crowded table counts against its player's quota.
    pub fn admit(&mut self, now: Millis, requests: &RequestTable, ticket: &Ticket) -> bool {
        let capacity = requests.capacity();
        requests.clients() < capacity / 2 || requests.knows(ticket.client) || self.take(now, ticket.player, capacity)
    }

    fn take(&mut self, now: Millis, player: PlayerName, capacity: usize) -> bool {
        if now >= self.since.plus(RETENTION_MS) {
            *self = Self { since: now, taken: BTreeMap::new() };
        }
        let taken = self.taken.entry(player).or_default();
        *taken += 1;
        *taken <= capacity / SHARES
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_player_cannot_fill_the_table() {
        let (scrat, sid) = ("scrat".parse().unwrap(), "sid".parse().unwrap());
        let (mut quotas, now) = (Quotas::default(), Millis(RETENTION_MS));
        assert_eq!((0..800).filter(|_| quotas.take(now, scrat, 800)).count(), 100);
        assert!(quotas.take(now, sid, 800));
        assert!(quotas.take(now.plus(RETENTION_MS), scrat, 800), "the first ones are forgotten");
    }
}
