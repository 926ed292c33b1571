//! Linearizability of one object's history (Herlihy and Wing 1990): is there an order of all operations in which the
//! object could have executed them one by one, and in which no operation comes before another that had returned before
//! it was invoked?
//!
//! The search is Wing and Gong's (1993) with Lowe's memory (2017, *Testing for linearizability*). It takes any
//! operation that no operation still to be ordered must precede, provided the model allows its answer. It backtracks
//! when it reaches a return whose operation cannot be ordered. It never continues from a configuration (the set of
//! ordered operations and the state) that it has met before. Two observations keep the search small:
//!
//! * an answered operation that fits and does not change the state can be taken at once, with no need to try
//!   alternatives: every order that takes it later also works if it is taken now;
//! * an open operation is worth taking only if it changes the state, and never has to be taken.
//!
//! The problem is NP-complete (Gibbons and Korach 1997), so in the worst case the time is exponential in the number of
//! *concurrent* operations. Histories of hundreds of operations, tens of them at a time, are checked in milliseconds.

mod report;
mod search;

use crate::history::History;
pub use report::Violation;
use std::fmt::Display;

/// A sequential object: which answers each operation may get, and which state it leaves behind.
pub trait Model {
    /// The object's state.
    type State: Clone + Ord + Display;
    /// The operations on the object.
    type Op: Display;
    /// The answers to them.
    type Ret: Display;

    /// The state before the first operation.
    fn initial(&self) -> Self::State;

    /// The state after `op`, if `op` can be answered with `ret` in `state`. For an open operation `ret` is `None`: any
    /// answer is possible, and the returned state must be the weakest that any answer could leave behind.
    fn step(&self, state: &Self::State, op: &Self::Op, ret: Option<&Self::Ret>) -> Option<Self::State>;
}

/// Checks `history`. If it is not linearizable, returns its shortest prefix that has no valid order, with the
/// operations around the place where every attempt got stuck.
pub fn check<M: Model>(model: &M, history: &History<M::Op, M::Ret>) -> Result<(), Violation> {
    let operations = history.operations();
    let mut returns: Vec<_> = operations.iter().filter_map(|op| op.returned.as_ref().map(|&(at, _)| at)).collect();
    returns.sort_unstable();
    returns.dedup();
    let Some(&last) = returns.last() else { return Ok(()) };
    if search::search(model, operations, last).is_ok() {
        return Ok(());
    }
    // Any prefix of a linearizable history is linearizable, so bisection finds the first prefix that is not.
    let first_bad = returns.partition_point(|&at| search::search(model, operations, at).is_ok());
    let until = returns[first_bad];
    match search::search(model, operations, until) {
        Ok(()) => unreachable!("this prefix was found bad before, and the search is deterministic"),
        Err(stuck) => Err(report::violation(operations, until, &stuck)),
    }
}
