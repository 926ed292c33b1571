//! Measures the hot pure paths one by one, with nothing around them: nanoseconds for people, instructions for CI.
//!
//! Time depends on the machine and on what else it is doing; the number of instructions hardly does. `--check` counts them with valgrind's
//! callgrind, in a process of its own for each path, and twice: the difference between a short and a longer run is the cost of the
//! operations alone. A path fails if it takes more than [`TOLERANCE`] more than the committed figure. It also fails if it takes that much
//! less, so that the committed figures stay accurate.

use super::args::PathsArgs;
use super::report::figures;
use generator::common::stats::{figure, median};
use generator::{Failure, Missed, Usage, say};
use hot_paths::{Path, Scene};
use std::collections::BTreeMap;
use std::fmt::Write;
use std::path::Path as FilePath;
use std::process::{Command as Program, Stdio};
use std::time::{Duration, Instant};

/// The largest deviation that is accepted, as a fraction of the committed figure. CI counts in the tests' build, which has assertions and
/// little optimization, so the figures show changes and not what a release costs.
const TOLERANCE: f64 = 0.06;
/// The number of operations in each of the two counted runs.
const FEW: u64 = 64;
const MANY: u64 = hot_paths::MOST;
/// The most time that is spent on timing a path, and the number of pieces it is divided into.
const TIME: Duration = Duration::from_millis(60);
const PIECES: u32 = 11;

/// Runs, times or checks the paths, as the arguments say.
pub fn run(args: &PathsArgs) -> Result<(), Failure> {
    if let (Some(path), Some(times)) = (args.path, args.times) {
        Scene::new(path)?.run(times);
        return Ok(());
    }
    if let (Some(path), Some(seconds)) = (args.path, args.seconds) {
        let begun = Instant::now();
        while begun.elapsed() < Duration::from_secs(seconds) {
            // (Claims need fresh land each time.)
            Scene::new(path)?.run(MANY);
        }
        return Ok(());
    }
    let paths: Vec<Path> = args.path.map_or_else(|| Path::ALL.to_vec(), |path| vec![path]);
    match (&args.check, &args.write) {
        (Some(file), _) => check(&paths, file),
        (None, Some(file)) => write(&paths, file),
        (None, None) => time(&paths, args.json),
    }
}

/// Prints the nanoseconds of each path, as a table or as a JSON object.
fn time(paths: &[Path], json: bool) -> Result<(), Failure> {
    let mut figures = BTreeMap::new();
    for path in paths {
        let mut pieces = Vec::new();
        for _ in 0..PIECES {
            // (Claims need fresh land each time.)
            let mut scene = Scene::new(*path)?;
            scene.run(FEW);
            let begun = Instant::now();
            let mut times = 0;
            while times < MANY - FEW && begun.elapsed() < TIME / PIECES {
                scene.run(FEW);
                times += FEW;
            }
            pieces.push(begun.elapsed().as_secs_f64() * 1e9 / figure(times));
        }
        figures.insert(path.name(), median(pieces.into_iter()));
    }
    figures!(ns = figures).print(json)
}

/// The instructions of one operation.
fn instructions(path: Path) -> Result<f64, Failure> {
    let [few, many] = [FEW, MANY].map(|times| counted(path, times));
    Ok((figure(many?) - figure(few?)) / figure(MANY - FEW))
}

/// The instructions of a process that runs `times` operations.
fn counted(path: Path, times: u64) -> Result<u64, Failure> {
    let mut valgrind = Program::new("valgrind");
    valgrind.args(["--tool=callgrind", "--callgrind-out-file=/dev/null", "--"]).arg(std::env::current_exe()?);
    valgrind.args(["paths", "--path", path.name(), "--times", &times.to_string()]);
    let output = valgrind.stdin(Stdio::null()).stdout(Stdio::null()).output();
    let output = output.map_err(|error| format!("valgrind, which counts instructions, cannot be started: {error}"))?;
    let stderr = String::from_utf8_lossy(&output.stderr);
    let count = stderr.lines().find_map(|line| line.split_once("Collected : ")?.1.trim().parse().ok());
    count.ok_or_else(|| format!("valgrind did not count {}: {stderr}", path.name()).into())
}

fn write(paths: &[Path], file: &FilePath) -> Result<(), Failure> {
    let mut text =
        "# Instructions that one operation of each path takes; `cargo run --config .cargo/optimized.toml --bin icefarm-load -- paths --write` makes this file,\n\
        # CI compares. See load/src/bench/paths.rs.\n"
            .to_owned();
    for path in paths {
        let count = instructions(*path)?;
        say!("{:<12} {count:>10.0}", path.name());
        writeln!(text, "{} = {count:.0}", path.name())?;
    }
    let shown = file.display();
    std::fs::write(file, text).map_err(|error| Usage(format!("cannot write {shown}: {error}")))?;
    Ok(())
}

/// Compares the counted instructions with the committed ones.
fn check(paths: &[Path], file: &FilePath) -> Result<(), Failure> {
    let shown = file.display();
    let text = std::fs::read_to_string(file).map_err(|error| Usage(format!("cannot read {shown}: {error}")))?;
    let committed: BTreeMap<String, f64> = toml::from_str(&text).map_err(|error| Usage(format!("{shown}: {error}")))?;
    let mut off = Vec::new();
    say!("{:<12} {:>12} {:>12} {:>8}", "instructions", "committed", "now", "change");
    for path in paths {
        let now = instructions(*path)?;
        let Some(before) = committed.get(path.name()) else {
            off.push(format!("{} has no figure", path.name()));
            continue;
        };
        let change = now / before - 1.0;
        say!("{:<12} {before:>12.0} {now:>12.0} {:>7.1}%", path.name(), change * 1e2);
        if change.abs() > TOLERANCE {
            off.push(format!("{}: {before:.0} and now {now:.0}", path.name()));
        }
    }
    if off.is_empty() {
        return Ok(());
    }
    let what = off.join("; ");
    let why = format!(
        "{what}. If that is meant, `cargo run --config .cargo/optimized.toml --bin icefarm-load -- paths --write {shown}` records it; then say why in the commit"
    );
    Err(Missed(why).into())
}
