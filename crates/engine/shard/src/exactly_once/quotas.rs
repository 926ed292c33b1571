//! Shares a crowded request table among players. The table evicts no unexpired outcome, so the leader refuses its largest holders.
//!
//! A player may add an eighth of the room that is *left* (the dynamic threshold of Choudhury and Hahne). However many players are greedy,
//! they leave room for one who has added little.

use super::{RETENTION_MS, RequestTable};
use primitives::{Millis, PlayerName};
use std::collections::BTreeMap;
use wire::Ticket;

const SHARES: usize = 8;
/// Room is counted in entries. A larger outcome counts as several.
const ENTRY_BYTES: usize = 256;
const MAX_OUTCOME_BYTES: usize = 128 << 20;
/// The most room that a table has while a member of the shard is short of memory.
const ROOM_UNDER_PRESSURE: usize = 16_384;

#[derive(Debug, Default)]
pub(crate) struct Quotas {
    is_memory_short: bool,
    since: Millis,
    /// The entries that each player has added to a crowded table in this retention period, and in the one before.
    current: BTreeMap<PlayerName, usize>,
    previous: BTreeMap<PlayerName, usize>,
}

impl Quotas {
    pub fn set_memory_short(&mut self, is_short: bool) {
        self.is_memory_short = is_short;
    }

    /// Whether the command with this ticket may be queued. Its outcome will keep a result of `result_bytes`.
    pub fn admit(&mut self, now: Millis, requests: &RequestTable, ticket: &Ticket, result_bytes: usize) -> bool {
        self.expire(now);
        self.scarce_room(requests).is_none_or(|room| {
            let added = requests
                .replaced_bytes(ticket)
                .map_or(ENTRY_BYTES + result_bytes, |old| result_bytes.saturating_sub(old));
            let entries = added / ENTRY_BYTES;
            entries == 0 || self.take(ticket.player, entries, room)
        })
    }

    /// The free entries of a table that is at least half full.
    fn scarce_room(&self, requests: &RequestTable) -> Option<usize> {
        let clients = requests.capacity().saturating_sub(requests.clients());
        let bytes = MAX_OUTCOME_BYTES.saturating_sub(requests.outcome_bytes + requests.first_requests.value_bytes());
        let room = clients.min(bytes / ENTRY_BYTES);

        if self.is_memory_short {
            return Some(room.min(ROOM_UNDER_PRESSURE));
        }
        (clients <= requests.capacity() / 2 || bytes <= MAX_OUTCOME_BYTES / 2).then_some(room)
    }

    fn expire(&mut self, now: Millis) {
        if now >= self.since.plus(RETENTION_MS) {
            self.previous = std::mem::take(&mut self.current);
            if now >= self.since.plus(2 * RETENTION_MS) {
                self.previous.clear();
            }
            self.since = now;
        }
    }

    fn take(&mut self, player: PlayerName, entries: usize, room: usize) -> bool {
        let current = self.current.entry(player).or_default();
        let has_share = *current + self.previous.get(&player).unwrap_or(&0) <= room / SHARES;
        if has_share {
            *current += entries;
        }
        has_share
    }
}
