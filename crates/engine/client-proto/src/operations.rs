//! The operations under way, the numbers of commands among them, and the outcomes that wait to be polled.
//!
//! Invariant: every operation has one outcome, and its number leaves the window with it.

use crate::api::{Failure, OpId, Success};
use crate::details::Details;
use crate::scatter_gather::Gather;
use crate::slab::{Key, Slab};
use crate::timers::{Now, TimerQueue};
use crate::window::Window;
use std::collections::VecDeque;
use std::time::Duration;
use wire::RequestNo;

/// The outcome of an operation.
type Outcome = Result<Success, Failure>;

#[derive(Debug)]
struct Op {
    /// The number, if this is a command.
    number: Option<RequestNo>,
    parts: OpParts,
    began: Now,
    /// Allocated only if there are any.
    details: Option<Box<Details>>,
    /// Whether the outcome is waiting to be polled.
    done: bool,
}

impl Op {
    fn into_details(self) -> Details {
        self.details.map(|details| *details).unwrap_or_default()
    }
}

/// The parts that an operation consists of.
#[derive(Debug)]
pub(crate) enum OpParts {
    One(Key),
    Many(Box<Gather>),
    /// A read under an SLA, whose legs are operations of their own.
    Legs,
}

impl OpParts {
    fn parts(&self) -> &[Key] {
        match self {
            Self::One(part) => std::slice::from_ref(part),
            Self::Many(gathering) => gathering.parts(),
            Self::Legs => &[],
        }
    }
}

/// The table of operations in flight.
#[derive(Debug)]
pub(crate) struct Operations {
    slab: Slab<Op>,
    window: Window,
    /// When each operation ends, whatever happens.
    timeouts: TimerQueue<Key>,
    outcomes: VecDeque<(Key, Outcome)>,
}

impl Operations {
    pub fn new() -> Self {
        Self { slab: Slab::new(), window: Window::new(), timeouts: TimerQueue::new(), outcomes: VecDeque::new() }
    }

    /// How many operations are under way, or have an outcome that has not been polled.
    pub fn len(&self) -> usize {
        self.slab.len()
    }

    /// The numbers of this client's commands.
    pub fn window(&self) -> &Window {
        &self.window
    }

    /// The number for the next command.
    pub fn next_number(&mut self) -> RequestNo {
        self.window.open()
    }

    /// The key of the next operation; its parts need it.
    #[inline]
    pub fn next_key(&self) -> Key {
        self.slab.next_key()
    }

    /// Adds an operation, which ends after `timeout` at the latest.
    #[inline]
    pub fn begin(&mut self, number: Option<RequestNo>, parts: OpParts, began: Now, timeout: Duration) -> OpId {
        let key = self.slab.insert(Op { number, parts, began, details: None, done: false });
        let slab = &self.slab;
        self.timeouts.push(began.plus(timeout), key, |key| is_under_way(slab, key));
        OpId { slot: key.index, generation: key.generation }
    }

    /// When an operation began.
    #[inline]
    pub fn began(&self, key: Key) -> Option<Now> {
        self.slab.get(key).map(|op| op.began)
    }

    /// The number of a command.
    pub fn number(&self, op: OpId) -> Option<RequestNo> {
        self.slab.get(Key { index: op.slot, generation: op.generation })?.number
    }

    /// Gives a command another number. The one that it had will never be applied.
    pub fn renumber(&mut self, key: Key) -> RequestNo {
        let op = self.slab.get_mut(key).expect("an operation outlives its parts");
        if let Some(number) = op.number {
            self.window.close(number);
        }
        let number = self.window.open();
        op.number = Some(number);
        number
    }

    /// The parts of an operation.
    pub fn parts(&self, key: Key) -> &[Key] {
        self.slab.get(key).map_or(&[], |op| op.parts.parts())
    }

    /// What has been gathered for a read of several parts; `None` if the operation has only one.
    pub fn gathering(&mut self, key: Key) -> Option<&mut Gather> {
        match &mut self.slab.get_mut(key).expect("an operation outlives its parts").parts {
            OpParts::One(_) | OpParts::Legs => None,
            OpParts::Many(gathering) => Some(gathering),
        }
    }

    /// The details of an operation's outcome so far.
    pub fn details(&mut self, key: Key) -> &mut Details {
        self.slab.get_mut(key).expect("an operation outlives its parts").details.get_or_insert_default()
    }

    /// Ends a read without an outcome, and returns its details.
    pub fn discard(&mut self, key: Key) -> Details {
        self.slab.remove(key).expect("an operation ends once").into_details()
    }

    /// The operations under way.
    pub fn under_way(&self) -> Vec<Key> {
        self.slab.iter().filter(|(_, op)| !op.done).map(|(key, _)| key).collect()
    }

    /// Replaces an operation's parts, and forgets the details that the old ones have added.
    pub fn replace_parts(&mut self, key: Key, parts: OpParts) {
        let op = self.slab.get_mut(key).expect("an operation outlives its parts");
        (op.parts, op.details) = (parts, None);
    }

    /// Ends an operation.
    pub fn finish(&mut self, key: Key, outcome: Outcome) {
        let op = self.slab.get_mut(key).expect("an operation ends once");
        debug_assert!(!op.done, "an operation ends once");
        op.done = true;
        if let Some(number) = op.number {
            self.window.close(number);
        }
        self.outcomes.push_back((key, outcome));
    }

    /// Gives out an outcome, and forgets its operation.
    pub fn poll(&mut self) -> Option<(OpId, Outcome, Details)> {
        let (key, outcome) = self.outcomes.pop_front()?;
        let op = self.slab.remove(key).expect("an operation is removed when its outcome is given out");
        Some((OpId { slot: key.index, generation: key.generation }, outcome, op.into_details()))
    }

    /// Gives out all outcomes, in order.
    pub fn drain(&mut self, mut each: impl FnMut(OpId, Outcome, Details)) {
        let slab = &mut self.slab;
        self.outcomes.drain(..).for_each(|(key, outcome)| {
            let op = slab.remove(key).expect("an operation is removed when its outcome is given out");
            each(OpId { slot: key.index, generation: key.generation }, outcome, op.into_details());
        });
    }

    /// When the next operation times out.
    pub fn next_timeout(&mut self) -> Option<Now> {
        let slab = &self.slab;
        self.timeouts.next(|key| is_under_way(slab, key))
    }

    /// Takes an operation that has timed out.
    pub fn next_timed_out(&mut self, now: Now) -> Option<Key> {
        while let Some(key) = self.timeouts.pop_due(now) {
            if is_under_way(&self.slab, key) {
                return Some(key);
            }
        }
        None
    }
}

fn is_under_way(ops: &Slab<Op>, key: Key) -> bool {
    ops.get(key).is_some_and(|op| !op.done)
}
