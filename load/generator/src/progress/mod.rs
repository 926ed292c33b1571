//! Shows the progress of a run on stderr: a dashboard on a terminal, or else a line per second.

mod dashboard;

use crate::Failure;
use crate::profile::ActionKind;
use crate::run::results::{Results, Second};
use crate::run::servers::{Metrics, Server};
use dashboard::Dashboard;
use std::io::IsTerminal;

/// What there is to show each second.
#[derive(Debug)]
pub struct Snapshot<'a> {
    /// The results of this second.
    pub second: &'a Second,
    /// The results so far.
    pub results: &'a Results,
    /// Whether the warm-up is over.
    pub warm: bool,
    /// The nodes.
    pub servers: &'a [Server],
    /// What each node reported; `None` if it was silent.
    pub metrics: &'a [Option<Metrics>],
    /// The number of players that are engaged in each action.
    pub by_kind: [usize; ActionKind::ALL.len()],
    /// How many players there are.
    pub players: u32,
}

/// Where the progress is shown.
#[derive(Debug)]
pub enum Progress {
    /// Nowhere.
    Nowhere,
    /// One line per second.
    Lines,
    /// A dashboard.
    Dashboard(Box<Dashboard>),
}

impl Progress {
    /// A dashboard if stderr is a terminal and `plain` is not set; otherwise lines.
    pub fn new(title: &str, seconds: u32, plain: bool) -> Result<Self, Failure> {
        if plain || !std::io::stderr().is_terminal() {
            return Ok(Self::Lines);
        }
        Ok(Self::Dashboard(Box::new(Dashboard::new(title, seconds)?)))
    }

    /// Shows a second.
    pub fn second(&mut self, snapshot: &Snapshot<'_>) {
        match self {
            Self::Nowhere => {}
            Self::Lines => eprintln!("{}", line(snapshot)),
            Self::Dashboard(dashboard) => dashboard.second(snapshot),
        }
    }

    /// Shows an event.
    pub fn event(&mut self, what: &str) {
        match self {
            Self::Nowhere => {}
            Self::Lines => eprintln!("     {what}"),
            Self::Dashboard(dashboard) => dashboard.event(what),
        }
    }
}

fn line(snapshot: &Snapshot<'_>) -> String {
    let Second { nth, done, p50_ms, p99_ms, p999_ms, in_flight, .. } = snapshot.second;
    let mut words = vec![
        format!("{nth:>4} s {done:>9}/s"),
        format!("p50 {p50_ms:>8.2} p99 {p99_ms:>8.2} p99.9 {p999_ms:>8.2} ms"),
        format!("in flight {in_flight:>6}"),
    ];
    words.extend(snapshot.second.online.map(|online| format!("online {online}")));
    if snapshot.second.weak_reads > 0 {
        words.push(format!("stale {:>5.2} %", snapshot.second.stale_share * 1e2));
    }
    let groups = snapshot.results.groups.iter().zip(&snapshot.second.groups);
    words.extend(groups.map(|(group, done)| format!("{} {done}/s", group.name)));
    if snapshot.second.errors > 0 {
        words.push(format!("errors {}", snapshot.second.errors));
    }
    if snapshot.results.wrong > 0 {
        words.push(format!("WRONG {}", snapshot.results.wrong));
    }
    let silent = snapshot.servers.iter().zip(snapshot.metrics).filter(|(_, metrics)| metrics.is_none());
    words.extend(silent.map(|(server, _)| format!("{} silent", server.node)));
    if !snapshot.warm {
        words.push("(warm-up)".to_owned());
    }
    words.join("  ")
}

/// The fraction that a part is of the whole; 0 if the whole is 0.
pub fn share(part: u64, whole: u64) -> f64 {
    part as f64 / whole.max(1) as f64
}
