//! How well the settled players were served during a disturbance.

use super::report::{latency, list};
use generator::common::stats::Summary;
use generator::crowd::tally::Tally;
use serde::Serialize;
use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

#[derive(Debug, Serialize)]
pub struct Service {
    answer: Summary,
    neighbour: Summary,
    lost_sockets: u64,
    errors: BTreeMap<String, u64>,
}

impl Service {
    pub fn new(tally: Tally, time: Duration) -> Self {
        Self {
            answer: Summary::new(&tally.answer, time),
            neighbour: Summary::new(&tally.neighbour, time),
            lost_sockets: tally.lost_sockets,
            errors: tally.errors,
        }
    }

    /// Writes rows of a Markdown table.
    pub fn write_rows(f: &mut fmt::Formatter<'_>, columns: &[&Self]) -> fmt::Result {
        let mut row = |name: &str, cell: fn(&Self) -> String| {
            writeln!(f, "| {name} | {} |", columns.iter().copied().map(cell).collect::<Vec<_>>().join(" | "))
        };
        row("command to answer, p50 / p99", |service| latency(service.answer))?;
        row("command to a neighbour's screen, p50 / p99", |service| latency(service.neighbour))?;
        row("lost sockets", |service| service.lost_sockets.to_string())?;
        row("errors", |service| list(&service.errors))
    }
}
