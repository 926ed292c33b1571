//! Admits returning players at a pace, so that those who are back keep playing when a whole gateway's clients return at once.
//!
//! The pace follows the lag by itself: the next players are admitted only after a timer and a round trip through the hub, and lost time is
//! never made up. Addresses take turns, because any client can claim to return.

use shares::CallerId;
use std::collections::{HashMap, VecDeque};
use std::num::NonZeroUsize;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::{Notify, oneshot};

pub const TICK: Duration = Duration::from_millis(pacing::RETURN_TICK_MS);
/// A gateway that has admitted nobody for this many ticks admits as many players at once.
const BURST_TICKS: usize = 8;
/// A gateway whose nodes are saturated divides its pace by this.
const SATURATED_DIVISOR: usize = 4;

/// Completes when the player is admitted.
pub type Turn = oneshot::Receiver<()>;

/// The limit on sockets bounds the queue.
#[derive(Debug)]
pub struct ReturnQueue {
    per_tick: usize,
    state: Mutex<State>,
    entered: Notify,
}

#[derive(Debug, Default)]
struct State {
    /// How many players may enter without a wait. It is zero while any wait.
    credit: usize,
    by_address: HashMap<CallerId, VecDeque<oneshot::Sender<()>>>,
    /// The keys of `by_address`, in the order of their next turns.
    rotation: VecDeque<CallerId>,
    waiting: usize,
}

impl ReturnQueue {
    pub fn new(threads: NonZeroUsize) -> Self {
        let per_tick = pacing::RETURNS_PER_TICK * threads.get();
        let state = State { credit: BURST_TICKS * per_tick, ..State::default() };
        Self { per_tick, state: Mutex::new(state), entered: Notify::new() }
    }

    /// Admits a player at once, or returns its place in the queue.
    pub fn enter(&self, from: CallerId) -> Option<Turn> {
        self.entered.notify_one();
        let state = &mut *self.lock();
        if state.credit > 0 {
            state.credit -= 1;
            return None;
        }

        let (admit, turn) = oneshot::channel();
        let of_address = state.by_address.entry(from).or_default();
        if of_address.is_empty() {
            state.rotation.push_back(from);
        }
        of_address.push_back(admit);
        state.waiting += 1;
        Some(turn)
    }

    /// The least time until all who wait now are admitted.
    pub fn backlog(&self) -> Duration {
        TICK * u32::try_from(self.lock().waiting.div_ceil(self.per_tick)).unwrap_or(u32::MAX)
    }

    /// Waits until ticks have an effect, so that an idle gateway has no timer.
    pub async fn needs_ticks(&self) {
        while self.lock().credit >= BURST_TICKS * self.per_tick {
            self.entered.notified().await;
        }
    }

    /// Admits the players of one tick.
    pub fn tick(&self, are_nodes_saturated: bool) {
        let mut turns = if are_nodes_saturated { self.per_tick.div_ceil(SATURATED_DIVISOR) } else { self.per_tick };
        let mut state = self.lock();
        while turns > 0
            && let Some(admit) = state.pop()
        {
            // A client that has given up costs no turn.
            turns -= usize::from(admit.send(()).is_ok());
        }
        state.credit = (state.credit + turns).min(BURST_TICKS * self.per_tick);
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn pop(&mut self) -> Option<oneshot::Sender<()>> {
        let from = self.rotation.pop_front()?;
        let of_address = self.by_address.get_mut(&from)?;
        let admit = of_address.pop_front();
        if of_address.is_empty() {
            self.by_address.remove(&from);
        } else {
            self.rotation.push_back(from);
        }
        self.waiting -= 1;
        admit
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures_util::FutureExt;
    use pacing::RETURNS_PER_TICK;

    fn address(last: u8) -> CallerId {
        CallerId::at([10, 0, 0, last].into())
    }

    /// A queue in which one address has used up the burst, and has `count` players waiting.
    fn crowded(count: usize) -> (ReturnQueue, Vec<Turn>) {
        let queue = ReturnQueue::new(NonZeroUsize::MIN);
        assert!((0..BURST_TICKS * RETURNS_PER_TICK).all(|_| queue.enter(address(1)).is_none()));
        let turns = (0..count).map(|_| queue.enter(address(1)).unwrap()).collect();
        (queue, turns)
    }

    /// Removes the admitted players, and returns their number.
    fn take_admitted(turns: &mut Vec<Turn>) -> usize {
        turns.extract_if(.., |turn| turn.try_recv().is_ok()).count()
    }

    #[test]
    fn a_tick_admits_its_share_and_a_quarter_of_it_while_the_nodes_are_saturated() {
        let (queue, mut turns) = crowded(100 * RETURNS_PER_TICK);
        assert_eq!(queue.backlog(), 100 * TICK);

        queue.tick(false);
        assert_eq!(take_admitted(&mut turns), RETURNS_PER_TICK);
        queue.tick(true);
        assert_eq!(take_admitted(&mut turns), RETURNS_PER_TICK.div_ceil(4));
    }

    #[test]
    fn a_player_does_not_wait_behind_the_backlog_of_another_address() {
        let (queue, _flood) = crowded(10_000);
        let mut turn = queue.enter(address(2)).unwrap();
        queue.tick(false);
        assert!(turn.try_recv().is_ok());
    }

    #[test]
    fn clients_that_gave_up_cost_no_turn_and_leave_no_state() {
        let (queue, turns) = crowded(10_000);
        drop(turns);
        queue.tick(false);
        assert!(queue.enter(address(1)).is_none() && queue.lock().by_address.is_empty());
    }

    #[test]
    fn ticks_stop_once_the_burst_is_restored() {
        let (queue, _) = crowded(0);
        for _ in 0..BURST_TICKS {
            assert!(queue.needs_ticks().now_or_never().is_some());
            queue.tick(false);
        }
        assert!(queue.needs_ticks().now_or_never().is_none());
    }
}
