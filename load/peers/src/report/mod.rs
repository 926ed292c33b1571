//! The race's samples, `race.json`, and the reports that are made from them.

mod goals;
mod html;
mod summary;
mod table;

use crate::Failure;
use crate::cli::{RunArgs, ShowArgs};
use crate::common::hardware::{Hardware, hardware};
use crate::common::stats::Estimate;
use crate::consensus::Library;
use crate::floors::Floor;
use crate::meter::Measured;
use crate::rounds::version;
use crate::work::{Peer, Work};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fmt::Write;
use std::fs;
use std::path::{Path, PathBuf};

/// The system that was measured.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum System {
    /// A database, or ours.
    Peer(Peer),
    /// A floor that no system can beat.
    Floor(Floor),
    /// A consensus library alone.
    Core(Library),
}

impl System {
    /// The title shown in reports.
    pub fn title(self) -> &'static str {
        match self {
            Self::Peer(peer) => peer.title(),
            Self::Floor(floor) => floor.title(),
            Self::Core(library) => library.title(),
        }
    }
}

/// What was measured.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Subject {
    /// A peer's work.
    Work(Work),
    /// A floor that no system can beat.
    Floor,
    /// Commands decided by three nodes in one thread.
    Core,
}

impl Subject {
    /// The title shown in reports.
    pub fn title(self) -> &'static str {
        match self {
            Self::Work(work) => work.title(),
            Self::Floor => "Floors of this machine",
            Self::Core => "Consensus alone: one thread, memory, 16 B",
        }
    }
}

/// One measurement.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Sample {
    /// The round, counted from 1.
    pub round: u32,
    /// The system that was measured.
    pub runner: System,
    /// What it did.
    pub subject: Subject,
    /// Operations in flight.
    pub in_flight: usize,
    /// The result.
    #[serde(flatten)]
    pub measured: Measured,
}

/// A race: what `race.json` holds.
#[derive(Debug, Serialize, Deserialize)]
pub struct Race {
    /// The number of rounds that were asked for.
    pub rounds: u32,
    /// The number of rounds that came to their end; `null` in older races.
    #[serde(default)]
    pub finished: Option<u32>,
    /// The length of each measurement in seconds.
    pub seconds: u64,
    /// The machine that the race ran on.
    pub machine: String,
    /// The versions of the programs that ran.
    pub versions: BTreeMap<String, String>,
    /// Every sample as it was measured.
    pub samples: Vec<Sample>,
}

impl Race {
    /// A race with `finished` complete rounds and these samples, run on this machine.
    pub fn new(args: &RunArgs, finished: u32, samples: Vec<Sample>) -> Self {
        let ask = |program: &Path, arguments: &[&str]| version(program, arguments).unwrap_or_else(|| "?".to_owned());
        let versions = args.peers.iter().map(|peer| {
            let version = match peer {
                Peer::Ours => ask(&args.icefarm, &["--version"]),
                Peer::Etcd => ask(Path::new("etcd"), &["--version"]),
                Peer::Zookeeper => ask(Path::new("dpkg-query"), &["-W", "zookeeper"]),
                Peer::Redis | Peer::RedisReplicated => ask(Path::new("redis-server"), &["--version"]),
                Peer::Postgres => ask(Path::new("dpkg-query"), &["-W", "postgresql-15"]),
            };
            (peer.title().to_owned(), version)
        });
        let Hardware { cpu, cores, kernel, .. } = hardware();
        let machine = format!("{cores} cores, {cpu}, Linux {kernel}");
        let (rounds, versions) = (args.rounds, versions.collect());
        Self { rounds, finished: Some(finished), seconds: args.seconds, machine, versions, samples }
    }

    /// Reads an earlier race.
    pub fn read(path: &Path) -> Result<Self, Failure> {
        let shown = path.display();
        let text = fs::read_to_string(path).map_err(|error| format!("{shown}: {error}"))?;
        serde_json::from_str(&text).map_err(|error| format!("{shown} is no race: {error}").into())
    }

    /// Whether all rounds came to their end.
    fn is_whole(&self) -> bool {
        self.finished.is_none_or(|finished| finished >= self.rounds)
    }

    /// A file of this race. One that ended early must not replace the last whole one.
    fn file(&self, folder: &Path, extension: &str) -> PathBuf {
        folder.join(if self.is_whole() { "race" } else { "unfinished" }).with_extension(extension)
    }

    /// The number and length of the rounds, in words.
    fn rounds_in_words(&self) -> String {
        match self.rounds {
            rounds if !self.is_whole() => {
                format!(
                    "ended early, after {} of {rounds} rounds of {} s",
                    self.finished.unwrap_or_default(),
                    self.seconds
                )
            }
            1 => format!("1 round of {} s", self.seconds),
            rounds => format!("{rounds} rounds of {} s each", self.seconds),
        }
    }

    /// Our goals, and how close we are to them, as a table.
    pub fn goals_in_markdown(&self) -> String {
        let mut table = format!(
            "{}; {}. Medians of the ratios within a round; in brackets what the median lies between.\n\n\
             | | ratio | goal | |\n|---|---|---|---|\n",
            self.rounds_in_words(),
            self.machine
        );
        for goal in goals::goals(self) {
            let (Estimate { median, low, high }, sign) = (goal.ratio, if goal.at_most { "<=" } else { ">=" });
            let met = if goal.is_met() { "met" } else { "**missed**" };
            let _ = writeln!(
                table,
                "| {} | {median:.2} [{low:.2}, {high:.2}] | {sign} {} | {met} |",
                goal.what, goal.target
            );
        }
        table
    }

    /// Every runner's figure for a subject at a depth, in the order in which they are reported.
    fn of(&self, subject: Subject, in_flight: usize, figure: fn(&Measured) -> f64) -> Vec<(System, Estimate)> {
        let mut by_runner: BTreeMap<System, Vec<f64>> = BTreeMap::new();
        for sample in self.samples.iter().filter(|sample| (sample.subject, sample.in_flight) == (subject, in_flight)) {
            by_runner.entry(sample.runner).or_default().push(figure(&sample.measured));
        }
        by_runner.into_iter().map(|(runner, figures)| (runner, Estimate::of(figures))).collect()
    }

    /// The subjects and depths that have samples.
    fn sections(&self) -> Vec<(Subject, Vec<usize>)> {
        let mut sections: BTreeMap<Subject, Vec<usize>> = BTreeMap::new();
        for sample in &self.samples {
            let depths = sections.entry(sample.subject).or_default();
            if !depths.contains(&sample.in_flight) {
                depths.push(sample.in_flight);
            }
        }
        sections.values_mut().for_each(|depths| depths.sort_unstable());
        sections.into_iter().collect()
    }

    /// One runner's sample from one round.
    fn sample(&self, round: u32, runner: System, subject: Subject, in_flight: usize) -> Option<&Measured> {
        let found = self.samples.iter().find(|sample| {
            (sample.round, sample.runner, sample.subject, sample.in_flight) == (round, runner, subject, in_flight)
        });
        found.map(|sample| &sample.measured)
    }
}

/// Writes `race.json` and `race.html`, and prints the table or a summary. If nothing was measured, what is there stays.
pub fn write(race: &Race, folder: &Path, as_json: bool) -> Result<(), Failure> {
    if race.samples.is_empty() {
        eprintln!("race: nothing was measured, so there is no report");
        return Ok(());
    }
    put(&race.file(folder, "json"), &serde_json::to_string_pretty(race)?)?;
    if !as_json {
        return present(race, folder);
    }

    put(&race.file(folder, "html"), &html::page(race))?;
    say!("{}", summary::summary(race));
    Ok(())
}

/// Prints the table, and writes the page.
fn present(race: &Race, folder: &Path) -> Result<(), Failure> {
    let page = race.file(folder, "html");
    put(&page, &html::page(race))?;
    say!("{}", table::table(race));
    say!("the same as a page: {}", page.display());
    Ok(())
}

fn put(path: &Path, text: &str) -> Result<(), Failure> {
    fs::write(path, text).map_err(|error| format!("{}: {error}", path.display()).into())
}

/// Shows the table of an earlier race, and writes its page. (A `race.json` beside it may be another race's.)
pub fn show(args: &ShowArgs) -> Result<(), Failure> {
    present(&Race::read(&args.file)?, args.file.parent().unwrap_or(Path::new(".")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_race_that_ended_early_leaves_the_last_whole_one_as_it_is() {
        let folder = harness::TempDir::new("race-report").unwrap();
        let race = |finished, samples| {
            let (machine, versions) = (String::new(), BTreeMap::new());
            Race { rounds: 2, finished: Some(finished), seconds: 1, machine, versions, samples }
        };
        let (runner, measured) = (System::Peer(Peer::Ours), Measured::rate(1.0));
        let sample = Sample { round: 1, runner, subject: Subject::Work(Work::Claims), in_flight: 1, measured };
        for race in [race(2, vec![sample]), race(1, vec![sample]), race(0, Vec::new()), race(2, Vec::new())] {
            write(&race, folder.path(), false).unwrap();
        }
        let [whole, early] =
            ["race.json", "unfinished.json"].map(|name| Race::read(&folder.path().join(name)).unwrap());

        assert_eq!((whole.finished, whole.samples.len()), (Some(2), 1));
        assert_eq!((early.finished, early.samples.len()), (Some(1), 1));
        assert_eq!(early.rounds_in_words(), "ended early, after 1 of 2 rounds of 1 s");
    }
}
