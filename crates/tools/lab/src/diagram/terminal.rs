//! A diagram as text. An arrow is drawn in the row of the step in which its message arrives.

use crate::{
    model::{NodeId, index},
    trace::{Condition, Envelope, Fate, Kind, Step, Trace},
};
use std::fmt::Write;

/// The distance between two lifelines.
const LANE: usize = 8;

/// Draws `trace` with box-drawing characters. `★` marks the step at which the value is chosen.
pub fn text(trace: &Trace) -> String {
    let mut conditions: Vec<Condition> = trace.initial.iter().map(|state| state.condition).collect();
    let mut arriving: Vec<Option<&Envelope>> = vec![None; trace.steps.len()];
    let mut undelivered: Vec<Vec<&Envelope>> = vec![Vec::new(); trace.steps.len()];
    for message in &trace.messages {
        match message.fate {
            Fate::Delivered(step) => arriving[step - 1] = Some(message),
            Fate::Lost(step) => undelivered[step - 1].push(message),
            Fate::InFlight => undelivered[message.sent - 1].push(message),
        }
    }
    let names =
        (1..).take(conditions.len()).map(|number| format!("{:LANE$}", NodeId(number))).collect::<Vec<_>>().concat();
    let mut out = format!("step  {}\n", names.trim_end());
    for (at, step) in trace.steps.iter().enumerate() {
        if let (Some(node), Some(state)) = (step.node, &step.state) {
            conditions[index(node)] = state.condition;
        }
        let mut row = lifelines(&conditions);
        if let Some(message) = arriving[at] {
            arrow(&mut row, message);
        }
        match step.node {
            Some(node) => row[index(node) * LANE] = symbol(step),
            None => row.iter_mut().filter(|cell| **cell == ' ').for_each(|cell| *cell = '~'),
        }
        let lie = if arriving[at].is_some_and(|message| message.forged) { " (a lie)" } else { "" };
        push_row(&mut out, &(at + 1).to_string(), &row, &format!("{}{lie}{}", step.text, remarks(step)));
        for message in &undelivered[at] {
            let mut row = lifelines(&conditions);
            let (tip, lost) = (arrow(&mut row, message), message.fate != Fate::InFlight);
            row[tip] = if lost { '×' } else { '?' };
            push_row(
                &mut out,
                "",
                &row,
                &format!("{} ({})", message.label, if lost { "lost" } else { "not delivered" }),
            );
        }
    }
    out
}

fn push_row(out: &mut String, number: &str, row: &[char], text: &str) {
    let _ = writeln!(out, "{number:>4}  {}   {text}", String::from_iter(row));
}

fn lifelines(conditions: &[Condition]) -> Vec<char> {
    let mut row = vec![' '; (conditions.len() - 1) * LANE + 1];
    for (cell, condition) in row.iter_mut().step_by(LANE).zip(conditions) {
        *cell = match condition {
            Condition::Up => '│',
            Condition::Paused => '┊',
            Condition::Down => ' ',
        };
    }
    row
}

/// Draws the arrow up to the cell before its receiver, and returns the position of its tip.
fn arrow(row: &mut [char], message: &Envelope) -> usize {
    let (from, to) = (index(message.from) * LANE, index(message.to) * LANE);
    for cell in &mut row[from.min(to) + 1..from.max(to)] {
        *cell = if *cell == ' ' { '─' } else { '┼' };
    }
    let (tail, tip, head) = if from < to { ('├', to - 1, '>') } else { ('┤', to + 1, '<') };
    row[from] = if row[from] == ' ' { '─' } else { tail };
    row[tip] = head;
    tip
}

fn symbol(step: &Step) -> char {
    match step.kind {
        _ if step.conflict.is_some() => '!',
        _ if step.chosen.is_some() => '★',
        _ if !step.decisions.is_empty() => '◆',
        Kind::Fault => '×',
        Kind::Request | Kind::Receive | Kind::Repair => '●',
        Kind::Timeout | Kind::Detector => '○',
    }
}

fn remarks(step: &Step) -> String {
    let effects = Some(step.effects()).filter(|effects| !effects.is_empty()).map(|effects| format!("  [{effects}]"));
    let chosen = step.chosen.as_ref().map(|value| format!("  ★ {value} is chosen"));
    let conflict = step.conflict.as_ref().map(|conflict| format!("  ! {conflict}"));
    [effects, chosen, conflict].into_iter().flatten().collect()
}
