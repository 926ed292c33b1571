//! Which gateway serves the players of an *area*, so that a change goes to few gateways.
//!
//! The gateways are ranked by rendezvous hashing (Thaler and Ravishankar 1998), and one that is much fuller than the mean is skipped
//! (bounded loads; Mirrokni and others 2018). Gateways of different releases must agree on the hash.
//!
//! Each gateway ranks the standalone gateways of its region by their addresses, except those that are overloaded or
//! full. It learns their numbers of sockets from the answers to heartbeats. An area that spills over sends further
//! players to the highest-ranked gateway that is not above the mean. Connected players stay where they are.

use world::{Block, Zoom};
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// An area spills over when its gateway has more than this percentage of the mean.
const MAX_PERCENT: u64 = 127;
/// So many sockets are no load. They are about two full areas, so the first areas of a world stay together.
const MIN_LIMIT: u64 = 500;

/// A block of level 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Area(Block);

/// A gateway that takes newcomers.
#[derive(Clone, Copy, Debug)]
pub struct Candidate<'a> {
    /// Unlike its name, it survives a restart.
    pub address: &'a str,
    pub sockets: u64,
}

impl Area {
    /// Finds `area=BX.BY`. It is only a hint, so an invalid one counts as none.
    pub fn in_query(query: &str) -> Option<Self> {
        let (bx, by) = query.split('&').find_map(|pair| pair.strip_prefix("area="))?.split_once('.')?;
        Block::new(Zoom::try_from(1).ok()?, bx.parse().ok()?, by.parse().ok()?).ok().map(Self)
    }

    /// The address of the gateway for one more player; `None` if there are no candidates.
    pub fn choose<'a>(self, candidates: &[Candidate<'a>]) -> Option<&'a str> {
        let seed = u64::from(self.0.bx()) << 32 | u64::from(self.0.by());
        let score = |candidate: &&Candidate<'a>| xxh3_64_with_seed(candidate.address.as_bytes(), seed);
        let first = candidates.iter().max_by_key(score)?;

        let mean = candidates.iter().map(|candidate| candidate.sockets).sum::<u64>() / candidates.len() as u64;
        if first.sockets <= (mean * MAX_PERCENT / 100).max(MIN_LIMIT) {
            return Some(first.address);
        }

        // A second gateway that is nearly full would soon have to spill its own areas.
        Some(candidates.iter().filter(|candidate| candidate.sockets <= mean).max_by_key(score)?.address)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn area(nth: u32) -> Area {
        Area::in_query(&format!("area={}.{}", nth % 50, nth / 50)).unwrap()
    }

    fn gateways(addresses: &str, sockets: u64) -> Vec<Candidate<'_>> {
        addresses.split(' ').map(|address| Candidate { address, sockets }).collect()
    }

    #[test]
    fn a_gateway_that_joins_or_dies_moves_only_its_share_of_the_areas() {
        let four = gateways("d c b a", 10_000);
        let five = [gateways("a b c d", 10_000), gateways("e", 0)].concat();
        let moved: Vec<_> = (0..2_000).map(area).filter(|area| area.choose(&four) != area.choose(&five)).collect();

        assert!(moved.iter().all(|area| area.choose(&five) == Some("e")));
        assert!((340..460).contains(&moved.len()), "{}", moved.len());
    }

    #[test]
    fn an_area_with_half_of_all_players_spills_over_to_its_next_gateways() {
        let mut gateways = gateways("a b c d e f g h", 0);
        for player in 0..8_000 {
            let chosen = area(player % 2 * player).choose(&gateways).unwrap();
            gateways.iter_mut().find(|gateway| gateway.address == chosen).unwrap().sockets += 1;
        }
        assert!(gateways.iter().all(|gateway| gateway.sockets <= 1_300), "{gateways:?}");
    }

    #[test]
    fn a_malformed_area_or_one_outside_the_world_counts_as_none() {
        assert_eq!(Area::in_query("v=2&area=3.1"), Some(area(53)));
        for query in ["", "area=", "area=3", "area=3.1.4", "area=-1.0", "area=4000.0", "subarea=3.1"] {
            assert_eq!(Area::in_query(query), None, "{query}");
        }
    }
}
