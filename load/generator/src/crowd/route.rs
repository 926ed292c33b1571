//! Which gateway a page tries next, and when. `docs/protocol.md` has the rules.

use crate::population::rng::Rng;
use crate::protocol::socket::Peer;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The pages of a dead gateway spread their first attempts over this time.
const SPREAD: Duration = Duration::from_secs(1);
/// The pause between two rounds of attempts doubles within these bounds.
const FIRST_BACKOFF: Duration = Duration::from_millis(250);
const LONGEST_BACKOFF: Duration = Duration::from_secs(30);
const MOST_LEARNED: usize = 32;

/// A round tries the gateways in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Tier {
    OwnRegion,
    Backup,
    UnknownRegion,
    OtherRegion,
}

#[derive(Debug)]
pub struct Route {
    configured: Arc<[String]>,
    /// The latest come last.
    learned: Vec<(String, Tier)>,
    /// The region of the first welcome.
    region: Option<String>,
    current: String,
    tried: BTreeSet<String>,
    /// Until when each gateway has asked not to be tried.
    holds: BTreeMap<String, Instant>,
    backoff: Duration,
    /// A page that has not lost a socket avoids the nodes' gateways, or an overloaded gateway would be measured without its load.
    uses_backups: bool,
    avoids_backups: bool,
    rng: Rng,
}

impl Route {
    /// Neighbours begin at different gateways. `configured` must not be empty.
    pub fn new(configured: Arc<[String]>, player: u32) -> Self {
        Self {
            current: configured[player as usize % configured.len()].clone(),
            configured,
            learned: Vec::new(),
            region: None,
            tried: BTreeSet::new(),
            holds: BTreeMap::new(),
            backoff: FIRST_BACKOFF,
            uses_backups: false,
            avoids_backups: false,
            rng: Rng::new(0, player, 1),
        }
    }

    /// `host:port` of the gateway that is in use, or being tried.
    pub fn current(&self) -> &str {
        &self.current
    }

    /// Keeps the page away from the nodes' gateways even after a loss.
    pub fn avoid_backups(&mut self) {
        self.avoids_backups = true;
    }

    pub fn move_to(&mut self, gateway: &str) {
        gateway.clone_into(&mut self.current);
    }

    pub fn was_welcomed(&self) -> bool {
        self.region.is_some()
    }

    pub fn handle_welcome(&mut self, region: &str, peers: &[Peer]) {
        self.region.get_or_insert_with(|| region.to_owned());
        self.learn(peers);
        self.tried.clear();
        self.backoff = FIRST_BACKOFF;
    }

    pub fn learn(&mut self, peers: &[Peer]) {
        for peer in peers {
            let tier = match &self.region {
                Some(own) if *own != peer.region => Tier::OtherRegion,
                _ if peer.backup => Tier::Backup,
                Some(_) => Tier::OwnRegion,
                None => Tier::UnknownRegion,
            };
            let host = peer.http.trim_start_matches("http://");
            self.learned.retain(|(known, _)| known != host);
            self.learned.push((host.to_owned(), tier));
        }
        self.learned.drain(..self.learned.len().saturating_sub(MOST_LEARNED));
    }

    /// Honours the current gateway's `retry_after`.
    pub fn hold(&mut self, until: Instant) {
        self.holds.insert(self.current.clone(), until);
    }

    /// Like [`Self::advance`], after the loss of an open socket. A gateway that stops spreads its pages itself.
    pub fn handle_loss(&mut self, now: Instant, is_stopping: bool) -> Instant {
        self.uses_backups = !self.avoids_backups;
        let delay = if is_stopping { Duration::ZERO } else { SPREAD.mul_f64(self.rng.unit()) };
        self.advance(now + delay)
    }

    /// Gives the current gateway up for this round and chooses another. Returns when to try it.
    pub fn advance(&mut self, mut at: Instant) -> Instant {
        self.tried.insert(self.current.clone());
        loop {
            self.holds.retain(|_, until| *until > at);
            if let Some(next) = self.choose() {
                self.current = next;
                return at;
            }

            self.tried.clear();
            at += self.backoff.mul_f64(f64::midpoint(1.0, self.rng.unit()));
            self.backoff = LONGEST_BACKOFF.min(2 * self.backoff);
        }
    }

    fn choose(&mut self) -> Option<String> {
        let learned = self.learned.iter().map(|(host, tier)| (host, *tier));
        let learned =
            learned.filter(|(host, tier)| *tier != Tier::Backup || self.uses_backups || self.configured.contains(host));
        let unlearned = self.configured.iter().filter(|host| self.learned.iter().all(|(known, _)| known != *host));

        learned
            .chain(unlearned.map(|host| (host, Tier::UnknownRegion)))
            .filter(|(host, _)| !self.tried.contains(*host) && !self.holds.contains_key(*host))
            .min_by_key(|(_, tier)| (*tier, self.rng.next_u64()))
            .map(|(host, _)| host.clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_round_goes_by_tier_and_the_next_one_waits_and_skips_held_gateways() {
        let peer = |host, region: &str, backup| Peer { http: format!("http://{host}"), region: region.into(), backup };
        let mut route = Route::new(["first".to_owned(), "configured".to_owned()].into(), 0);
        route.handle_welcome("a", &[peer("far", "b", false), peer("backup", "a", true), peer("near", "a", false)]);
        let now = Instant::now();

        assert_eq!((route.handle_loss(now, true), route.current()), (now, "near"));
        route.hold(now + Duration::from_mins(1));
        for expected in ["backup", "configured", "far"] {
            assert_eq!((route.advance(now), route.current()), (now, expected));
        }
        assert_eq!((route.advance(now) > now, route.current()), (true, "backup"));
    }
}
