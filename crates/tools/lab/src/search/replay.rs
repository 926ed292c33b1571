//! Turns a path of the search into a trace.

use super::{explorer::Violation, space::Edge};
use crate::{
    Trace,
    model::machine::{Input, Machine},
    run::execution::Execution,
    trace::Condition,
};

pub fn trace(machine: &mut Machine, violation: &Violation) -> Trace {
    let mut execution = Execution::new(machine, violation.liars);
    for edge in &violation.path {
        match edge {
            Edge::Crash(node) => execution.set_condition(*node, Condition::Down),
            Edge::Partition(side) => execution.note_partition(*side),
            Edge::Move(node, step) => {
                for &message in &step.silent {
                    execution.deliver_content(message);
                }
                if step.input == Input::Restart {
                    execution.set_condition(*node, Condition::Down);
                }
                match step.input {
                    Input::Message(message) => execution.deliver_content(message),
                    input => drop(execution.step(*node, input)),
                }
            }
        }
    }
    execution.into_trace()
}
