//! Releases the names that this gateway has reserved for registrations that were then refused or interrupted.
//!
//! The list is volatile. A reservation that it misses still gives way to a lookalike, and only keeps its memory.

use crate::cluster::link::Link;
use client::Failure;
use dashmap::DashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};
use world::PlayerName;

/// Longer than the ten minutes for which a shard protects a reservation.
const RELEASE_AFTER: Duration = Duration::from_mins(11);
const SWEEP_INTERVAL: Duration = Duration::from_mins(1);
/// Further names are not recorded.
const MAX_NAMES: usize = 65_536;

/// The names that may be reserved without an account, each with its latest attempt.
#[derive(Debug, Default)]
pub struct Reservations(DashMap<PlayerName, Instant>);

impl Reservations {
    pub fn begin(&self, name: PlayerName, now: Instant) {
        if self.0.len() < MAX_NAMES || self.0.contains_key(&name) {
            self.0.insert(name, now);
        }
    }

    /// The name has an account, or no reservation.
    pub fn end(&self, name: PlayerName) {
        self.0.remove(&name);
    }

    pub async fn release_unused(self: Arc<Self>, link: Link) {
        let Some(client) = link.client().await else { return };
        loop {
            tokio::time::sleep(SWEEP_INTERVAL).await;
            for name in self.take_due(Instant::now()) {
                match names::release(&client, name).await {
                    // Below feature level 4, a reservation cannot be released.
                    Ok(()) | Err(Failure::Invalid { .. }) => {}
                    Err(_) => self.begin(name, Instant::now()),
                }
            }
        }
    }

    fn take_due(&self, now: Instant) -> Vec<PlayerName> {
        let mut due = Vec::new();
        self.0.retain(|name, attempted| {
            let is_due = *attempted + RELEASE_AFTER <= now;
            due.extend(is_due.then_some(*name));
            !is_due
        });
        due
    }
}

#[test]
fn a_name_is_due_once_unless_it_was_registered_or_tried_again() {
    let [refused, registered, retried] = ["sid", "scrat", "manny"].map(|name| PlayerName::new(name).unwrap());
    let reservations = Reservations::default();
    let start = Instant::now();
    for name in [refused, registered, retried] {
        reservations.begin(name, start);
    }
    reservations.end(registered);
    reservations.begin(retried, start + SWEEP_INTERVAL);

    assert_eq!(reservations.take_due(start + RELEASE_AFTER), [refused]);
    assert_eq!(reservations.take_due(start + 2 * RELEASE_AFTER), [retried]);
}
