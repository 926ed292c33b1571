//! One client's outcomes, by request number.

use crate::game;
use crate::game::Outcome;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::collections::{BTreeMap, VecDeque};
use wire::RequestNo;

/// The deque never shrinks while its capacity is at most four times this.
const SHRINK_FLOOR: usize = 32;

/// A sorted deque. Numbers arrive almost in order and leave from the front, and outcomes are large: a change moves one outcome here,
/// but half a node in a B-tree.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Outcomes {
    list: VecDeque<(RequestNo, Outcome)>,
    /// What the outcomes have on the heap.
    payload: usize,
}

impl Outcomes {
    pub fn len(&self) -> usize {
        self.list.len()
    }

    pub fn heap_bytes(&self) -> usize {
        self.list.capacity() * size_of::<(RequestNo, Outcome)>() + self.payload
    }

    pub fn get(&self, number: RequestNo) -> Option<&Outcome> {
        // Fast path: almost every lookup is for a new number.
        let newest = self.list.back().filter(|(newest, _)| number <= *newest)?;
        if newest.0 == number {
            return Some(&newest.1);
        }
        let at = self.list.binary_search_by_key(&number, |(number, _)| *number).ok()?;
        Some(&self.list[at].1)
    }

    pub fn iter(&self) -> impl Iterator<Item = &(RequestNo, Outcome)> {
        self.list.iter()
    }

    pub fn oldest(&self) -> Option<RequestNo> {
        self.list.front().map(|(number, _)| *number)
    }

    /// Inserts or replaces the outcome of `number`.
    pub fn insert(&mut self, number: RequestNo, outcome: Outcome) {
        self.payload += game::heap_bytes(&outcome);
        if self.list.capacity() == 0 {
            // Most clients never have more than one, and the default capacity would take four times the memory.
            self.list.reserve_exact(1);
        }
        if self.list.back().is_none_or(|(newest, _)| *newest < number) {
            return self.list.push_back((number, outcome));
        }
        match self.list.binary_search_by_key(&number, |(number, _)| *number) {
            Ok(at) => self.payload -= game::heap_bytes(&std::mem::replace(&mut self.list[at].1, outcome)),
            Err(at) => self.list.insert(at, (number, outcome)),
        }
    }

    pub fn forget_below(&mut self, floor: RequestNo) {
        // Draining drops the outcomes in place, whereas popping would copy each.
        let answered = self.list.iter().take_while(|(number, _)| *number < floor).count();
        if self.payload > 0 {
            self.payload -= self.list.range(..answered).map(|(_, outcome)| game::heap_bytes(outcome)).sum::<usize>();
        }
        if answered > 0 {
            self.list.drain(..answered);
        }

        if self.list.len().max(SHRINK_FLOOR) < self.list.capacity() / 4 {
            self.list.shrink_to(self.list.len() * 2);
        }
    }
}

/// Serialized as a map, by number.
impl Serialize for Outcomes {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.list.iter().map(|(number, outcome)| (number, outcome)))
    }
}

impl<'de> Deserialize<'de> for Outcomes {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let list: VecDeque<(RequestNo, Outcome)> = BTreeMap::deserialize(deserializer)?.into_iter().collect();
        Ok(Self { payload: list.iter().map(|(_, outcome)| game::heap_bytes(outcome)).sum(), list })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::exactly_once::tests::outcome;

    #[test]
    fn behaves_and_serializes_like_a_map() {
        let (mut outcomes, mut map) = (Outcomes::default(), BTreeMap::new());
        let mut number = 1;
        for step in 0..2_000_u64 {
            number = (number * 5 + step) % 257;
            outcomes.insert(RequestNo(number), outcome(step));
            map.insert(RequestNo(number), outcome(step));
            if step % 64 == 63 {
                let floor = RequestNo(number / 2);
                outcomes.forget_below(floor);
                map.retain(|number, _| *number >= floor);
            }
            assert_eq!(outcomes.oldest(), map.keys().next().copied());
            assert_eq!(outcomes.len(), map.len());
            for asked in (0..257).map(RequestNo) {
                assert_eq!(outcomes.get(asked), map.get(&asked));
            }
        }
        assert_eq!(wire::codec::encode(&outcomes), wire::codec::encode(&map));
        let restored: Outcomes = wire::codec::decode("outcomes", &wire::codec::encode(&map)).unwrap();
        assert_eq!(restored, outcomes);
    }

    #[test]
    fn capacity_shrinks_after_a_burst() {
        let mut outcomes = Outcomes::default();
        for number in 0..10_000 {
            outcomes.insert(RequestNo(number), outcome(1));
        }
        outcomes.forget_below(RequestNo(9_990));
        assert!(outcomes.list.capacity() < 200, "{}", outcomes.list.capacity());
    }
}
