//! Permits for connections. A connection counts for its address until its greeting names a player.
//!
//! A player may share its address with the caller who has filled the pool. So a full pool still lets a few connections greet.

use super::{CallerId, Permit, Pool, Resource, Scarcity};
use std::net::IpAddr;
use std::sync::Arc;

/// The permits of one kind of connection.
#[derive(Debug)]
pub struct Connections {
    open: Arc<Pool>,
    greeting: Arc<Pool>,
}

impl Connections {
    /// How many connections may greet beyond the capacity.
    pub const MAX_GREETING: usize = 256;

    /// Permits for `capacity` connections.
    pub fn new(resource: Resource, capacity: usize, scarcity: &Arc<Scarcity>) -> Self {
        let pool = |capacity| Pool::new(resource, capacity, scarcity.clone());
        Self { open: pool(capacity), greeting: pool(Self::MAX_GREETING) }
    }

    /// Whether a further connection would displace another, or be refused.
    pub fn is_full(&self) -> bool {
        self.open.free() == 0
    }

    /// Whether a player who has no connection would get one.
    pub fn has_room_for_player(&self) -> bool {
        !self.is_full() || self.open.largest_above(1).is_some()
    }

    /// The permit with which a new connection may greet. It may displace a silent one even of the same address.
    pub fn arrive(&self, from: IpAddr) -> Option<Permit> {
        let caller = CallerId::at(from);
        self.open
            .take_free(caller)
            .or_else(|| self.greeting.take_free(caller))
            .or_else(|| self.greeting.displace(caller, 0))
    }

    /// Exchanges that permit for a lasting one of `caller`.
    pub fn settle(&self, greeting: Permit, caller: CallerId) -> Option<Permit> {
        drop(greeting);
        self.open.take(caller)
    }

    /// Like [`Connections::settle`], but displaces nobody.
    pub fn settle_if_free(&self, greeting: Permit, caller: CallerId) -> Option<Permit> {
        drop(greeting);
        self.open.take_free(caller)
    }
}
