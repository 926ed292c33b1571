//! Items that wait for a prepared transaction to release a field, which usually takes milliseconds. A player who has learned of a commit
//! can thus use the field at once, and other players need not retry.
//!
//! A transaction waits only for an earlier one that gives its player the field. In any other conflict the later transaction is refused,
//! so there are no deadlocks.

use crate::clock::{Micros, Mono};
use crate::game::Input;
use crate::log::Item;
use crate::log::proposals::Waiter;

/// After this, the rules refuse a blocked command. A lost commit or abort is resent every 250 ms.
const COMMAND_WAIT: Micros = Micros::from_ms(600);
/// How long a transaction waits for another: longer than an election, and shorter than its own time-out.
const TRANSACTION_WAIT: Micros = Micros::from_secs(2);
/// Beyond this many blocked items, an item is queued at once and the rules refuse it.
const MAX_BLOCKED: usize = 1_024;

#[derive(Debug)]
struct Entry {
    item: Item,
    waiter: Waiter,
    /// Set by the first `take_ready` after the item was added.
    until: Option<Mono>,
}

#[derive(Debug, Default)]
pub(super) struct Blocked {
    items: Vec<Entry>,
}

impl Blocked {
    pub fn has_room(&self) -> bool {
        self.items.len() < MAX_BLOCKED
    }

    pub fn add(&mut self, item: Item, waiter: Waiter) {
        self.items.push(Entry { item, waiter, until: None });
    }

    /// Takes the items that are unblocked or have timed out, in arrival order.
    pub fn take_ready(&mut self, now: Mono, is_blocked: impl Fn(&Item) -> bool) -> Vec<(Item, Waiter)> {
        let is_due = |entry: &mut Entry| {
            let is_command = entry.item.input().and_then(Input::field).is_some();
            let timeout = if is_command { COMMAND_WAIT } else { TRANSACTION_WAIT };
            let until = *entry.until.get_or_insert(now.plus(timeout));
            now >= until || !is_blocked(&entry.item)
        };
        let due = self.items.extract_if(.., is_due);
        due.map(|entry| (entry.item, entry.waiter)).collect()
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        self.items.iter().filter_map(|entry| entry.until).min()
    }

    pub fn len(&self) -> usize {
        self.items.len()
    }

    pub fn clear(&mut self) -> impl Iterator<Item = Waiter> + use<> {
        std::mem::take(&mut self.items).into_iter().map(|entry| entry.waiter)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use intershard::Chore;
    use intershard::Errand;
    use world::{Acorns, Command, ErrandId, FieldId, Millis};

    fn errand(number: u64, chore: Chore) -> Item {
        let id = ErrandId { player: "scrat".parse().unwrap(), number };
        Item::Errand(Box::new(Errand { id, floor: 1, chore, funds: Acorns::ZERO, cause: None }))
    }

    #[test]
    fn items_wait_until_unblocked_or_timed_out() {
        let mut blocked = Blocked::default();
        let due = |blocked: &mut Blocked, now, still_blocked: &[Item]| {
            let due = blocked.take_ready(Mono(now), |item| still_blocked.contains(item));
            due.into_iter().map(|(item, _)| item).collect::<Vec<_>>()
        };
        let field = FieldId::new(1, 1).unwrap();
        let [a, b] = [1, 2].map(|number| errand(number, Chore::Do(Command::Abandon { field }, Millis(0))));
        let c = errand(3, Chore::HoldFields(field.chunk(), Vec::new()));
        let all = [a.clone(), b.clone(), c.clone()];
        for item in all.clone() {
            blocked.add(item, Waiter::Nobody);
        }
        assert_eq!((due(&mut blocked, 5, &all), blocked.next_deadline()), (vec![], Some(Mono(5 + COMMAND_WAIT.0))));
        assert_eq!(due(&mut blocked, 6, &[a.clone(), c.clone()]), [b]);
        assert_eq!(due(&mut blocked, 4 + COMMAND_WAIT.0, &all), []);
        assert_eq!(due(&mut blocked, 5 + COMMAND_WAIT.0, &all), [a]);
        assert_eq!(due(&mut blocked, 4 + TRANSACTION_WAIT.0, &all), []);
        assert_eq!(due(&mut blocked, 5 + TRANSACTION_WAIT.0, &all), [c]);
        assert_eq!((blocked.len(), blocked.next_deadline()), (0, None));
    }
}
