//! What the benchmarks have printed, and where. A file of reports has one JSON object in each line.

use super::runs::Run;
use crate::Failure;
use crate::workspace::{self, Workspace, capture};
use serde_json::{Value, json};
use std::path::Path;
use std::process::Command;
use std::time::Duration;

/// What was measured on what. Figures are comparable only if this is the same.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Origin {
    /// The beginning of the SHA-256 of `icefarm`.
    pub build: String,
    /// The cores, the processor and the kernel, in words.
    pub machine: String,
}

/// The result of one run.
#[derive(Clone, Debug)]
pub struct Report {
    pub run: String,
    pub command: String,
    pub origin: Origin,
    pub seconds: u64,
    pub result: Value,
}

impl Origin {
    /// The optimized program that is built now, on this machine.
    pub fn here(workspace: &Workspace) -> Result<Self, Failure> {
        let sum = capture(Command::new("sha256sum").arg(workspace.program("icefarm")))?;

        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        let cpus = workspace::read(Path::new("/proc/cpuinfo"))?;
        let cpu = cpus.lines().find_map(|line| Some(line.strip_prefix("model name")?.split_once(':')?.1.trim()));
        let kernel = workspace::read(Path::new("/proc/sys/kernel/osrelease"))?;
        let kernel = kernel.trim().split('-').next().unwrap_or_default();

        let machine = format!("{cores} cores ({}, Linux {kernel})", cpu.unwrap_or(std::env::consts::ARCH));
        Ok(Self { build: sum.chars().take(12).collect(), machine })
    }
}

impl Report {
    /// The report of a run that has printed `output`.
    pub fn new(run: &Run, origin: &Origin, took: Duration, output: &str) -> Result<Self, Failure> {
        let result = serde_json::from_str(output).map_err(|error| Failure::Malformed {
            path: run.command(),
            problem: format!("it printed no JSON: {error}"),
        })?;
        Ok(Self {
            run: run.name.to_owned(),
            command: run.command(),
            origin: origin.clone(),
            seconds: took.as_secs(),
            result,
        })
    }

    /// Whether this is the report of `run`, with its present arguments.
    pub fn is_of(&self, run: &Run) -> bool {
        self.run == run.name && self.command == run.command()
    }

    fn parse(line: &str) -> Option<Self> {
        let report: Value = serde_json::from_str(line).ok()?;
        let text = |key: &str| report[key].as_str().map(str::to_owned);
        Some(Self {
            run: text("run")?,
            command: text("command")?,
            origin: Origin { build: text("build")?, machine: text("machine")? },
            seconds: report["seconds"].as_u64()?,
            result: report.get("result")?.clone(),
        })
    }
}

pub fn read(path: &Path) -> Result<Vec<Report>, Failure> {
    let malformed =
        |nth| Failure::Malformed { path: path.display().to_string(), problem: format!("line {nth} is no report") };
    (1..)
        .zip(workspace::read(path)?.lines())
        .map(|(nth, line)| Report::parse(line).ok_or_else(|| malformed(nth)))
        .collect()
}

pub fn write(path: &Path, reports: &[Report]) -> Result<(), Failure> {
    let line = |Report { run, command, origin: Origin { build, machine }, seconds, result }: &Report| {
        let report = json!({
            "run": run, "command": command, "build": build, "machine": machine, "seconds": seconds, "result": result,
        });
        report.to_string() + "\n"
    };
    workspace::write(path, reports.iter().map(line).collect::<String>().as_bytes())
}
