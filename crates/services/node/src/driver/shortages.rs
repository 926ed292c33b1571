//! Watches the node's load and memory, and tells the host, the gateway and the players' limits what is short.

use super::Node;
use host::Mono;
use shard::ConnId;
use shares::{CallerId, Resource};
use std::cmp::Reverse;
use wire::memory::{MemoryPressure, MemoryReport};

/// Unread answers may take this part of the memory limit.
const UNREAD_DIVISOR: usize = 16;
/// The state and the buffers of an idle QUIC connection.
const CONNECTION_BYTES: usize = 64 << 10;
/// The node's own QUIC endpoint, and those of its gateway's three clients.
const ENDPOINTS: usize = 4;
/// A record in the host's copy of the access list, with its indices.
const ACCESS_RECORD_BYTES: usize = 200;

impl Node {
    pub(super) fn check_shortages(&mut self, now: Mono) {
        let live = self.live.current().borrow();
        let memory_limit = live.memory_limit;
        let is_busy = self.load.end_window(now, live.overload_lag);
        self.clients.limits_mut().set_rates((&*live).into());
        drop(live);

        let pressure = self.memory.check(memory_limit, &self.gate, self.tap.scarcity());
        self.host.set_memory_pressure(pressure);
        self.tap.scarcity().set_nodes_saturated(self.load.is_saturated());
        if is_busy || pressure >= MemoryPressure::High {
            self.clients.limits_mut().note_shortage(now);
        }
        self.limit_unread_answers(memory_limit / UNREAD_DIVISOR);
    }

    /// Closes the players' connections with the most unread answers, until the others are within `budget`.
    fn limit_unread_answers(&self, budget: usize) {
        let of_player =
            |(conn, bytes): (transport::ConnId, usize)| Some((bytes, conn, self.clients.player(ConnId(conn.0))?));
        let mut unread: Vec<_> = self.transport.unsent_bytes().into_iter().filter_map(of_player).collect();
        unread.sort_unstable_by_key(|(bytes, ..)| Reverse(*bytes));

        let mut total: usize = unread.iter().map(|(bytes, ..)| bytes).sum();
        for (bytes, conn, player) in unread {
            if total <= budget {
                return;
            }
            self.transport.abort_client(conn, "this client reads its answers too slowly");
            self.tap.scarcity().heavy_callers.note(CallerId::Player(player), Resource::UNREAD_ANSWERS);
            total -= bytes;
        }
    }

    pub(super) fn memory_report(&self) -> MemoryReport {
        let unsent: usize = self.transport.unsent_bytes().into_iter().map(|(_, bytes)| bytes).sum();
        let own = [
            ("quic", (self.clients.len() + self.host.reachable().len()) * CONNECTION_BYTES + unsent),
            ("quic_buffers", ENDPOINTS * transport::Tuning::default().receive_buffer_bytes()),
            ("access", self.host.access().len() * ACCESS_RECORD_BYTES),
            ("store", storage::StoreOptions::default().cache_bytes),
        ];
        self.memory.report(&self.gate, self.tap.scarcity(), self.host.memory().into_iter().chain(own))
    }
}
