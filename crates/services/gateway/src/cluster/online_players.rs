//! Counts the players who have a WebSocket at this gateway. The driver reports the count to the cluster.

use dashmap::DashMap;
use metrics::Gauge;
use std::sync::Arc;
use world::PlayerName;

/// The number of sockets of each player.
#[derive(Debug, Default)]
pub struct OnlinePlayers(DashMap<PlayerName, usize>);

/// Keeps a player counted until it is dropped.
#[derive(Debug)]
pub struct Presence {
    online: Arc<OnlinePlayers>,
    player: PlayerName,
    gauge: Gauge,
}

impl OnlinePlayers {
    pub fn count(&self) -> u64 {
        self.0.len() as u64
    }

    /// Adds a socket of `player`. `gauge` follows the count.
    pub fn enter(self: &Arc<Self>, player: PlayerName, gauge: &Gauge) -> Presence {
        let mut sockets = self.0.entry(player).or_default();
        if *sockets == 0 {
            gauge.increment(1);
        }
        *sockets += 1;
        Presence { online: self.clone(), player, gauge: gauge.clone() }
    }
}

impl Drop for Presence {
    fn drop(&mut self) {
        let gone = self.online.0.remove_if_mut(&self.player, |_, sockets| {
            *sockets -= 1;
            *sockets == 0
        });
        if gone.is_some() {
            self.gauge.decrement(1);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_player_with_two_sockets_counts_once_until_both_have_closed() {
        let online = Arc::<OnlinePlayers>::default();
        let enter = |name| online.enter(PlayerName::new(name).unwrap(), &Gauge::noop());
        let [first, second, _other] = ["sid", "sid", "manny"].map(enter);
        assert_eq!(online.count(), 2);

        drop(first);
        assert_eq!(online.count(), 2);
        drop(second);
        assert_eq!(online.count(), 1);
    }
}
