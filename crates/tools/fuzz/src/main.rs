//! `cargo xtask fuzz`: feeds generated and mutated inputs to all that reads what clients send, and to the parsers of the log and
//! the archive.
//!
//! | module | content |
//! |---|---|
//! | `random`, `mutate` | seeded choices; mutations of bytes |
//! | `grammar` | MessagePack values that follow the lists in `shard/formats` |
//! | `openapi` | HTTP requests that follow the gateway's OpenAPI document |
//! | `scratch` | files for the parsers that take a path |
//! | `server` | a node with its gateway, in the fuzzer's process |
//! | `targets` | for each parser, its inputs and its properties |
//! | `worker` | runs one target, and limits its memory |
//! | `guided` | runs one target under libFuzzer |
//!
//! Only `--guided` has coverage feedback, which needs a second, instrumented build. Without it, the inputs reach deep code because they
//! begin as valid values, and because checksums and signatures are computed after the mutation.
//!
//! Each target runs in a child process, since a stack overflow or a failed allocation aborts and cannot be caught.
//!
//! The guided corpus, and the input of a target that hangs, are in `target/debug/fuzz-inputs`. A name such as `etcd-13560-...` in
//! `regressions` cites another project's bug.

#![cfg_attr(feature = "guided", no_main)]

mod grammar;
mod guided;
mod mutate;
mod openapi;
mod random;
mod scratch;
mod server;
mod targets;
mod worker;

use clap::Parser;
use clap::builder::PossibleValuesParser;
use std::path::PathBuf;
use std::process::{self, Command};
use std::time::Duration;
use std::{env, fs, io};
use targets::{GUIDED, TARGETS, Target};

#[cfg(feature = "guided")]
libfuzzer_sys::fuzz_target!(init: main(), |input: &[u8]| guided::check(input));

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
    /// Follow coverage, with libFuzzer; only for the targets that a player or a stranger can reach
    #[arg(long, requires = "minutes")]
    guided: bool,
    /// The same seed generates the same inputs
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

/// Returns only in a worker of `--guided`, where libFuzzer then takes over.
fn main() {
    let passed = match guided::start_worker() {
        Ok(true) => return,
        Ok(false) => run(&Options::parse()),
        Err(error) => Err(error),
    };
    let passed = passed.inspect_err(|error| eprintln!("fuzz: {error}")).unwrap_or(false);
    process::exit(i32::from(!passed));
}

/// Returns whether all chosen targets passed.
fn run(options: &Options) -> io::Result<bool> {
    let is_chosen =
        |target: &&Target| options.target.as_deref().is_none_or(|it| it == target.name || it == target.group);
    let mut chosen: Vec<&Target> = TARGETS.iter().filter(is_chosen).collect();
    chosen.retain(|target| !options.guided || GUIDED.contains(&target.name));
    match (&chosen[..], &options.replay, &options.worker) {
        ([], ..) => Err(io::Error::other(format!("--guided has only the targets {}", GUIDED.join(", ")))),
        ([target], Some(file), _) => {
            let input = fs::read(file).map_err(|error| io::Error::other(format!("{}: {error}", file.display())))?;
            let passed = worker::confined(|| {
                worker::replay(target, &input);
                Ok(())
            });
            scratch::remove(process::id());
            passed
        }
        (_, Some(_), _) => Err(io::Error::other("--replay needs one target, not a group")),
        ([target], _, Some(file)) => worker::confined(|| worker::fuzz(target, options.seed, options.minutes, file)),
        _ => {
            let share = options.minutes.map(|all| all / u32::try_from(chosen.len()).expect("there are few targets"));
            chosen.iter().try_fold(true, |passed, target| Ok(supervise(target, options, share)? && passed))
        }
    }
}

/// Runs a target in a child process. Returns whether it passed.
fn supervise(target: &Target, options: &Options, duration: Option<Duration>) -> io::Result<bool> {
    let (name, seed, program) = (target.name, options.seed, env::current_exe()?);
    let folder = program.with_file_name("fuzz-inputs");
    fs::create_dir_all(&folder)?;
    let file = folder.join(format!("{name}-{seed}"));
    let mut command = Command::new(program);
    if let Some(duration) = duration.filter(|_| options.guided) {
        println!("{name}: libFuzzer runs for {} s", duration.as_secs());
        guided::prepare(&mut command, target, seed, duration, &file)?;
    } else {
        command.args([name, "--seed", &seed.to_string(), "--worker"]).arg(&file);
        command.args(duration.map(|duration| format!("--minutes={}", duration.as_secs_f64() / 60.0)));
    }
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
