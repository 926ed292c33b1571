//! How much of the request table a player may take. A full table refuses every new client, whoever plays there, so in a crowded one the
//! leader lets no player bring more than a part of what fits in.

use super::{MAX_CLIENTS, RETENTION_MS, Requests};
use primitives::{Millis, PlayerName};
use std::collections::BTreeMap;
use wire::Ticket;

/// From so many clients on, a table is crowded.
const CROWDED: usize = MAX_CLIENTS / 2;
/// The new clients that a player may bring to a crowded table, until the first of them are forgotten.
const SHARE: usize = MAX_CLIENTS / 8;

/// The new clients that each player has brought lately.
#[derive(Debug, Default)]
pub(crate) struct Quotas {
    since: Millis,
    taken: BTreeMap<PlayerName, usize>,
}

impl Quotas {
    /// Whether the command with this ticket may be queued. Only a new client of a crowded table counts against its player's quota.
    pub fn admit(&mut self, now: Millis, requests: &Requests, ticket: &Ticket) -> bool {
        requests.clients() < CROWDED || requests.knows(ticket.client) || self.take(now, ticket.player)
    }

    /// `player` brings another client at log time `now`. Returns whether it may.
    fn take(&mut self, now: Millis, player: PlayerName) -> bool {
        if now >= self.since.plus(RETENTION_MS) {
            *self = Self { since: now, taken: BTreeMap::new() };
        }
        let taken = self.taken.entry(player).or_default();
        *taken += 1;
        *taken <= SHARE
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_player_who_brings_thousands_of_clients_leaves_room_for_others() {
        let (scrat, sid) = ("scrat".parse().unwrap(), "sid".parse().unwrap());
        let (mut quotas, now) = (Quotas::default(), Millis(RETENTION_MS));
        assert_eq!((0..MAX_CLIENTS).filter(|_| quotas.take(now, scrat)).count(), SHARE);
        assert!(quotas.take(now, sid));
        assert!(quotas.take(now.plus(RETENTION_MS), scrat), "the first ones are forgotten");
    }
}
