//! `cargo xtask fuzz`: feeds generated and mutated inputs to the parsers of frames, tokens, the log and the archive.
//!
//! | module | content |
//! |---|---|
//! | `random`, `mutate` | seeded choices; mutations of bytes |
//! | `grammar` | MessagePack values that follow the lists in `shard/formats` |
//! | `scratch` | files for the parsers that take a path |
//! | `targets` | for each parser, its inputs and its properties |
//! | `worker` | runs one target, and limits its memory |
//!
//! There is no coverage feedback, which would need a second, instrumented build of every crate. The inputs reach deep code because they
//! begin as valid values, and because checksums and signatures are computed after the mutation.
//!
//! Each target runs in a child process, since a stack overflow or a failed allocation aborts and cannot be caught.

mod grammar;
mod mutate;
mod random;
mod scratch;
mod targets;
mod worker;

use clap::Parser;
use clap::builder::PossibleValuesParser;
use std::path::PathBuf;
use std::process::{Command, ExitCode};
use std::time::Duration;
use std::{env, fs, io};
use targets::{TARGETS, Target};

/// Fuzzes our parsers. Without --minutes, it runs the fixed number of cases that CI runs.
#[derive(Debug, Parser)]
#[command(bin_name = "cargo xtask fuzz")]
struct Options {
    /// A target, or a group of targets [default: all]
    #[arg(value_parser = PossibleValuesParser::new(targets::names()))]
    target: Option<String>,
    /// Run this long, shared equally among the targets
    #[arg(long, value_name = "N", value_parser = minutes)]
    minutes: Option<Duration>,
    /// The same seed gives the same inputs
    #[arg(long, value_name = "N", default_value_t = 0)]
    seed: u64,
    /// Check one saved input
    #[arg(long, value_name = "FILE", requires = "target", conflicts_with_all = ["minutes", "seed"])]
    replay: Option<PathBuf>,
    /// Be the child process, which writes each input to this file before it checks it
    #[arg(long, hide = true, requires = "target")]
    worker: Option<PathBuf>,
}

fn minutes(text: &str) -> Result<Duration, &'static str> {
    let duration = text.parse().ok().and_then(|minutes: f64| Duration::try_from_secs_f64(60.0 * minutes).ok());
    duration.ok_or("expected a number that is not negative")
}

fn main() -> ExitCode {
    match run(&Options::parse()) {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("fuzz: {error}");
            ExitCode::FAILURE
        }
    }
}

/// Returns whether all chosen targets passed.
fn run(options: &Options) -> io::Result<bool> {
    let is_chosen =
        |target: &&Target| options.target.as_deref().is_none_or(|it| it == target.name || it == target.group);
    let chosen: Vec<&Target> = TARGETS.iter().filter(is_chosen).collect();
    match (&chosen[..], &options.replay, &options.worker) {
        ([target], Some(file), _) => {
            let input = fs::read(file).map_err(|error| io::Error::other(format!("{}: {error}", file.display())))?;
            worker::confined(|| {
                worker::replay(target, &input);
                Ok(())
            })
        }
        (_, Some(_), _) => Err(io::Error::other("--replay needs one target, not a group")),
        ([target], _, Some(file)) => worker::confined(|| worker::fuzz(target, options.seed, options.minutes, file)),
        _ => {
            let share = options.minutes.map(|all| all / u32::try_from(chosen.len()).expect("there are few targets"));
            chosen.iter().try_fold(true, |passed, target| Ok(supervise(target, options.seed, share)? && passed))
        }
    }
}

/// Runs a target in a child process. Returns whether it passed.
fn supervise(target: &Target, seed: u64, duration: Option<Duration>) -> io::Result<bool> {
    let (name, program) = (target.name, env::current_exe()?);
    let folder = program.with_file_name("fuzz-inputs");
    fs::create_dir_all(&folder)?;
    let file = folder.join(format!("{name}-{seed}"));
    let mut command = Command::new(program);
    command.args([name, "--seed", &seed.to_string(), "--worker"]).arg(&file);
    command.args(duration.map(|duration| format!("--minutes={}", duration.as_secs_f64() / 60.0)));
    let mut child = command.spawn()?;
    let status = child.wait()?;
    scratch::remove(child.id());
    if status.success() {
        fs::remove_file(file)?;
    } else {
        eprintln!("FAILED: target {name}, seed {seed} ({status})");
        eprintln!("replay: cargo xtask fuzz {name} --replay {}\n", file.display());
    }
    Ok(status.success())
}
