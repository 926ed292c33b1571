//! What one node can do next, without the interleavings that make no difference.
//!
//! A delivery is *silent* if it changes only the receiver's memory: a vote that does not complete a quorum, for example.
//! No other node can observe it, so it can be postponed until just before the receiver's next visible step. A *move* is
//! therefore some silent deliveries and then one visible step. A move is dropped if one of its silent deliveries can
//! just as well come after the visible step. Neither rule makes a trace longer, so shortest traces are preserved.

use crate::model::machine::{Input, Machine, MessageId, StateId, Transition};
use std::{collections::BTreeSet, rc::Rc};

#[derive(Debug)]
pub struct Move {
    pub silent: Vec<MessageId>,
    /// The state between the silent deliveries and `input`.
    pub before: StateId,
    pub input: Input,
    pub transition: Rc<Transition>,
}

/// The moves from `start`, if the messages of `inbox` can arrive and the `events` can happen. Unless `reduce` is set,
/// every step is a move of its own.
pub fn moves(machine: &mut Machine, start: StateId, inbox: &[MessageId], events: &[Input], reduce: bool) -> Vec<Move> {
    let mut moves = Vec::new();
    let (mut reached, mut seen) = (vec![(start, Vec::new())], BTreeSet::from([start]));
    let mut results = BTreeSet::new();
    let mut next = 0;
    while let Some((before, silent)) = reached.get(next).cloned() {
        next += 1;
        for input in inbox.iter().copied().map(Input::Message).chain(events.iter().copied()) {
            if input == Input::Timeout && machine.state(before).timer.is_none() {
                continue;
            }
            let transition = machine.step(before, input);
            match input {
                Input::Message(message) if is_silent(machine, before, &transition) && reduce => {
                    if seen.insert(transition.next) {
                        reached.push((transition.next, [&silent[..], &[message]].concat()));
                    }
                }
                _ => {
                    // Whether a round may end depends on the deliveries before its end, so none can be postponed.
                    let ends_round = input == Input::Timeout && machine.state(before).round().is_some();
                    let event = Some(input).filter(|input| !matches!(input, Input::Message(_)));
                    let new = results.insert((event, transition.next, transition.sent.clone()));
                    let candidate = Move { silent: silent.clone(), before, input, transition };
                    if ends_round || new && !(0..silent.len()).any(|at| can_postpone(machine, start, &candidate, at)) {
                        moves.push(candidate);
                    }
                }
            }
        }
    }
    moves
}

fn is_silent(machine: &Machine, before: StateId, transition: &Transition) -> bool {
    let (before, after) = (machine.state(before), machine.state(transition.next));
    transition.sent.is_empty()
        && !transition.effects.synced
        && transition.effects.decisions.is_empty()
        && (before.status, before.exclusive) == (after.status, after.exclusive)
}

/// The state after `message`, if its delivery is silent.
fn deliver_silently(machine: &mut Machine, state: StateId, message: MessageId) -> Option<StateId> {
    let transition = machine.step(state, Input::Message(message));
    is_silent(machine, state, &transition).then_some(transition.next)
}

/// Whether the move has the same result if its silent delivery at this index comes last.
fn can_postpone(machine: &mut Machine, start: StateId, candidate: &Move, at: usize) -> bool {
    let mut others = candidate.silent[..at].iter().chain(&candidate.silent[at + 1..]);
    let Some(before) = others.try_fold(start, |state, &message| deliver_silently(machine, state, message)) else {
        return false;
    };
    if candidate.input == Input::Timeout && machine.state(before).timer != machine.state(candidate.before).timer {
        return false;
    }
    let shorter = machine.step(before, candidate.input);
    shorter.sent == candidate.transition.sent
        && deliver_silently(machine, shorter.next, candidate.silent[at]) == Some(candidate.transition.next)
}
