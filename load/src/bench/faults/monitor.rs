//! What an operator sees of a fault: the warnings of `admin status`, and each gateway's `/readyz` and `/metrics`.

use super::stage::{Gateway, Stage};
use futures_util::future::join_all;
use generator::Failure;
use harness::Process;
use serde::Serialize;
use std::cell::{Cell, RefCell};
use std::fs;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;
use tokio::time::{Instant, MissedTickBehavior, interval, sleep};

const POLL_INTERVAL: Duration = Duration::from_secs(1);
const SCRAPE_INTERVAL_S: u64 = 5;
/// How often `admin status` is checked for its end.
const EXIT_INTERVAL: Duration = Duration::from_millis(20);
/// Further warnings are left out of the report.
const MAX_WARNINGS: usize = 20;

/// A line of `admin status`, when it first appeared.
#[derive(Clone, Debug, Serialize)]
pub struct Warning {
    pub at_s: f64,
    pub text: String,
}

/// The polls of one gateway's `/readyz`.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Readiness {
    pub polls: u32,
    pub unready: u32,
    /// The first answer that was not 200.
    pub first: Option<Warning>,
}

#[derive(Debug, Default)]
pub struct Signs {
    pub warnings: Vec<Warning>,
    /// In the order of the gateways.
    pub readiness: Vec<Readiness>,
}

pub struct Monitor {
    gateways: Vec<Gateway>,
    status: RefCell<Command>,
    /// What `admin status` printed before the fault.
    healthy: String,
    scrapes: PathBuf,
    signs: RefCell<Signs>,
}

impl Monitor {
    /// Notes what `admin status` says of the healthy cluster.
    pub async fn new(stage: &Stage) -> Result<Self, Failure> {
        let gateways = stage.gateways();
        let signs = Signs { warnings: Vec::new(), readiness: vec![Readiness::default(); gateways.len()] }.into();
        let (status, scrapes) = (stage.status_command().into(), stage.data().join("scrapes"));
        let monitor = Self { gateways, status, healthy: String::new(), scrapes, signs };
        Ok(Self { healthy: monitor.status().await?, ..monitor })
    }

    /// Polls until the future is dropped. Times count from `began`.
    pub async fn watch(&self, began: &Cell<Instant>) -> Result<(), Failure> {
        tokio::try_join!(self.watch_status(began), self.watch_readiness(began)).map(drop)
    }

    /// Writes each gateway's `/metrics` to `scrapes/GATEWAY-SECOND.txt` until the future is dropped. A failed scrape leaves no file.
    pub async fn keep_scrapes(&self) -> Result<(), Failure> {
        fs::create_dir(&self.scrapes)?;
        let mut ticks = interval(Duration::from_secs(SCRAPE_INTERVAL_S));
        for second in (0..).map(|nth| nth * SCRAPE_INTERVAL_S) {
            ticks.tick().await;
            let responses = join_all(self.gateways.iter().map(|gateway| gateway.get("/metrics"))).await;
            for (gateway, response) in self.gateways.iter().zip(responses) {
                if let Some(response) = response.ok().filter(|response| response.status == 200) {
                    fs::write(self.scrapes.join(format!("{}-{second}.txt", gateway.name)), response.body)?;
                }
            }
        }
        Ok(())
    }

    pub fn finish(self) -> Signs {
        self.signs.into_inner()
    }

    async fn watch_status(&self, began: &Cell<Instant>) -> Result<(), Failure> {
        loop {
            let printed = self.status().await?;
            note_warnings(&mut self.signs.borrow_mut().warnings, &self.healthy, &printed, began.get().elapsed());
            sleep(POLL_INTERVAL).await;
        }
    }

    async fn watch_readiness(&self, began: &Cell<Instant>) -> Result<(), Failure> {
        let mut ticks = interval(POLL_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            ticks.tick().await;
            let at_s = began.get().elapsed().as_secs_f64();
            let responses = join_all(self.gateways.iter().map(|gateway| gateway.get("/readyz"))).await;
            for (readiness, response) in self.signs.borrow_mut().readiness.iter_mut().zip(responses) {
                readiness.polls += 1;
                let text = match response {
                    Ok(response) if response.status == 200 => continue,
                    Ok(response) => response.to_string().trim_end().to_owned(),
                    Err(error) => error.to_string(),
                };
                readiness.unready += 1;
                readiness.first.get_or_insert(Warning { at_s, text });
            }
        }
    }

    /// All that `admin status` prints, whether it succeeds or not. The players go on meanwhile.
    async fn status(&self) -> Result<String, Failure> {
        let mut process = Process::spawn("`icefarm admin status`", &mut self.status.borrow_mut())?;
        while process.check_running().is_ok() {
            sleep(EXIT_INTERVAL).await;
        }
        process.wait(Duration::ZERO)?;
        Ok(process.stdout() + &process.stderr())
    }
}

/// Adds the warnings in `printed` that are new, apart from their numbers. A warning is an indented line, or has a heading that the
/// `healthy` status lacks.
fn note_warnings(warnings: &mut Vec<Warning>, healthy: &str, printed: &str, at: Duration) {
    // Digits that follow a letter are part of a name, such as n2.
    let words = |line: &str| -> Vec<String> {
        let words = line.split_whitespace().filter(|word| !word.starts_with(|first: char| first.is_ascii_digit()));
        words.map(str::to_owned).collect()
    };
    let is_routine = |line: &str| match line.split(' ').next() {
        Some("") | None => healthy.lines().any(|known| words(known) == words(line)),
        heading => healthy.lines().any(|known| known.split(' ').next() == heading),
    };
    for line in printed.lines().filter(|line| !line.is_empty() && !is_routine(line)) {
        if warnings.len() < MAX_WARNINGS && warnings.iter().all(|known| words(&known.text) != words(line)) {
            warnings.push(Warning { at_s: at.as_secs_f64(), text: line.trim().to_owned() });
        }
    }
}

#[test]
fn status_lines_are_warnings_once_unless_they_are_routine_or_were_there_before() {
    let healthy = "nodes   3 of 3 up\nshards  16 have a leader (n1 leads 16)\n        6 shards are pinned\n";
    let sick = |node, seconds| {
        format!(
            "nodes   2 of 3 up\n        {node} is silent for {seconds} s\n        7 shards are pinned\ndisks   one hangs\n"
        )
    };
    let mut warnings = Vec::new();
    for (at, printed) in (0..).zip([healthy.to_owned(), sick("n1", 2), sick("n1", 3), sick("n2", 1)]) {
        note_warnings(&mut warnings, healthy, &printed, Duration::from_secs(at));
    }
    let noted: Vec<_> = warnings.iter().map(|Warning { at_s, text }| format!("{at_s}: {text}")).collect();
    assert_eq!(noted, ["1: n1 is silent for 2 s", "1: disks   one hangs", "3: n2 is silent for 1 s"]);
}
