//! The hand of the clock (second-chance) algorithm, by which the parts evict pages. Each part keeps its own reference bits.

use std::collections::BTreeMap;
use std::ops::Bound;

/// The key at which the last eviction stopped.
#[derive(Clone, Copy, Debug)]
pub struct ClockHand<K>(Option<K>);

impl<K> Default for ClockHand<K> {
    fn default() -> Self {
        Self(None)
    }
}

impl<K: Copy + Ord> ClockHand<K> {
    /// Moves to the next of `pages`, or from the last to the first.
    pub fn advance<'a, V>(&mut self, pages: &'a BTreeMap<K, V>) -> Option<(K, &'a V)> {
        let after = (self.0.map_or(Bound::Unbounded, Bound::Excluded), Bound::Unbounded);
        let (&key, page) = pages.range(after).next().or_else(|| pages.first_key_value())?;
        self.0 = Some(key);
        Some((key, page))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_hand_continues_after_an_evicted_page_and_wraps_around() {
        let mut pages = BTreeMap::from([(1, 'a'), (2, 'b'), (3, 'c')]);
        let mut hand = ClockHand::default();
        assert_eq!(hand.advance(&pages), Some((1, &'a')));
        assert_eq!(hand.advance(&pages), Some((2, &'b')));

        pages.remove(&2);
        assert_eq!(hand.advance(&pages), Some((3, &'c')));
        assert_eq!(hand.advance(&pages), Some((1, &'a')));

        pages.clear();
        assert_eq!(hand.advance(&pages), None);
    }
}
