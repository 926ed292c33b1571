//! What users see during a run: a dashboard on a terminal, or else a line per second. All of it goes to stderr, so that stdout is free for
//! results.

mod dashboard;

use crate::Failure;
use crate::profile::Doing;
use crate::run::results::{Results, Second};
use crate::run::servers::{Figures, Server};
use dashboard::Dashboard;

use std::io::IsTerminal;

/// What there is to show each second.
#[derive(Debug)]
pub struct Look<'a> {
    /// The results of this second.
    pub second: &'a Second,
    /// The results so far.
    pub results: &'a Results,
    /// Whether the warm-up is over.
    pub warm: bool,
    /// The nodes.
    pub servers: &'a [Server],
    /// What each node reported; `None` if it was silent.
    pub figures: &'a [Option<Figures>],
    /// The number of players that are engaged in each action.
    pub doing: [usize; Doing::ALL.len()],
    /// How many players there are.
    pub players: u32,
}

/// Where the progress is shown.
#[derive(Debug)]
pub enum Show {
    /// Nowhere.
    Nowhere,
    /// One line per second.
    Lines,
    /// A dashboard.
    Dashboard(Box<Dashboard>),
}

impl Show {
    /// A dashboard if stderr is a terminal and `plain` is not set; otherwise lines.
    pub fn new(title: &str, seconds: u32, plain: bool) -> Result<Self, Failure> {
        if plain || !std::io::stderr().is_terminal() {
            return Ok(Self::Lines);
        }
        Ok(Self::Dashboard(Box::new(Dashboard::new(title, seconds)?)))
    }

    /// Shows nothing from now on.
    pub fn quiet(&mut self) {
        *self = Self::Nowhere;
    }

    /// Shows a second.
    pub fn second(&mut self, look: &Look<'_>) {
        match self {
            Self::Nowhere => {}
            Self::Lines => eprintln!("{}", line(look)),
            Self::Dashboard(dashboard) => dashboard.second(look),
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

    /// Restores the terminal.
    pub fn close(self) {
        if let Self::Dashboard(dashboard) = self {
            dashboard.close();
        }
    }
}

fn line(look: &Look<'_>) -> String {
    let Second { nth, done, p50_ms, p99_ms, p999_ms, in_flight, .. } = look.second;
    let mut words = vec![
        format!("{nth:>4} s {done:>9}/s"),
        format!("p50 {p50_ms:>8.2} p99 {p99_ms:>8.2} p99.9 {p999_ms:>8.2} ms"),
        format!("in flight {in_flight:>6}"),
    ];
    if look.second.weak_reads > 0 {
        words.push(format!("stale {:>5.2} %", look.second.stale_share * 1e2));
    }
    let groups = look.results.groups.iter().zip(&look.second.groups);
    words.extend(groups.map(|(group, done)| format!("{} {done}/s", group.name)));
    if look.second.errors > 0 {
        words.push(format!("errors {}", look.second.errors));
    }
    if look.results.wrong > 0 {
        words.push(format!("WRONG {}", look.results.wrong));
    }
    let silent = look.servers.iter().zip(look.figures).filter(|(_, figures)| figures.is_none());
    words.extend(silent.map(|(server, _)| format!("{} silent", server.node)));
    if !look.warm {
        words.push("(warm-up)".to_owned());
    }
    words.join("  ")
}

/// The fraction that a part is of the whole; 0 if the whole is 0.
pub fn share(part: u64, whole: u64) -> f64 {
    part as f64 / whole.max(1) as f64
}
