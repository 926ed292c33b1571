//! A diagram as text. An arrow is drawn in the row of the step in which its message arrives.

use crate::{
    model::{NodeId, index, list},
    trace::{Condition, Envelope, Fate, Kind, Step, Trace},
};
use std::fmt::Write;

/// The distance between two lifelines.
const LANE: usize = 8;
/// The text of a step continues in the next row if it would pass this column.
const WIDTH: usize = 120;
/// The columns of a row that are neither lifelines nor text.
const MARGINS: usize = 9;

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
    let mut out = format!("step  {}", names.trim_end());
    let _ = match trace.liars.len() {
        0 => writeln!(out),
        1 => writeln!(out, "  the traitor is {}", trace.liars[0]),
        _ => writeln!(out, "  the traitors are {}", list(&trace.liars)),
    };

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
        // An arrow takes one row, so it cannot show how long its message was under way.
        let rescheduled = arriving[at].filter(|message| message.rescheduled);
        let sent = rescheduled.map(|message| format!(" (sent in step {})", message.sent)).unwrap_or_default();
        let text = format!("{}{lie}{sent}{}", step.text, remarks(step));
        let (mut number, mut rest) = ((at + 1).to_string(), text.as_str());
        while !rest.is_empty() {
            let line;
            (line, rest) = split_line(rest, WIDTH - MARGINS - row.len());
            push_row(&mut out, &std::mem::take(&mut number), &row, line);
            row = lifelines(&conditions);
        }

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

/// Splits `text` after the last clause that fits into `width` characters, if it is too long and has such a clause.
fn split_line(text: &str, width: usize) -> (&str, &str) {
    let Some((end, _)) = text.char_indices().nth(width) else { return (text, "") };
    let clause = text[..end].rfind("  ").or_else(|| text[..end].rfind(", ").map(|comma| comma + 1));
    let (line, rest) = text.split_at(clause.unwrap_or(text.len()));
    (line, rest.trim_start())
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
