//! Runs a target under libFuzzer, which keeps the inputs that reach new code, and mutates those further.
//!
//! libFuzzer owns the `main` and the arguments of the instrumented program, so a worker learns its target from the environment.

use crate::random::Random;
use crate::targets::{TARGETS, Target};
use crate::worker::{self, Run};
use std::path::Path;
use std::process::Command;
use std::sync::{Mutex, OnceLock};
use std::time::Duration;
use std::{env, fs, io};

const TARGET: &str = "ICEFARM_FUZZ_TARGET";
const INPUT_FILE: &str = "ICEFARM_FUZZ_INPUT_FILE";
const DICTIONARY: &str = concat!("-dict=", env!("CARGO_MANIFEST_DIR"), "/dictionary.txt");
/// The number of generated inputs in the seed corpus.
const SEEDS: usize = 2_000;

static RUN: OnceLock<Mutex<Run>> = OnceLock::new();

/// Makes `command` a worker that writes each input to `file`. The corpus stays beside that file, for the next run to continue.
pub fn prepare(command: &mut Command, target: &Target, seed: u64, duration: Duration, file: &Path) -> io::Result<()> {
    let [corpus, seeds] = ["corpus", "seeds"].map(|kind| file.with_file_name(kind).join(target.name));
    fs::create_dir_all(&corpus)?;
    fs::create_dir_all(&seeds)?;
    let mut random = Random::new(seed);
    for nth in 0..SEEDS {
        fs::write(seeds.join(nth.to_string()), (target.generate)(&mut random))?;
    }

    command.env(TARGET, target.name).env(INPUT_FILE, file);
    command.args([corpus, seeds]).args(Some(target.regressions()).filter(|folder| folder.exists()));
    // The longest input slightly exceeds the limit of an HTTP body.
    command.args([DICTIONARY, "-max_len=66000", "-timeout=120", "-print_funcs=0"]);
    command.arg(format!("-max_total_time={}", duration.as_secs().max(1)));
    command.arg(format!("-artifact_prefix={}-", file.display()));
    Ok(())
}

/// Sets this process up for [`check`] if it is a worker, and returns whether it is one.
pub fn start_worker() -> io::Result<bool> {
    let target = TARGETS.iter().find(|target| env::var(TARGET).is_ok_and(|name| name == target.name));
    let (Some(target), Some(file)) = (target, env::var_os(INPUT_FILE)) else { return Ok(false) };
    worker::limit_resources()?;
    Ok(RUN.set(Mutex::new(Run::new(target, file.as_ref())?)).is_ok())
}

#[cfg_attr(not(feature = "guided"), expect(dead_code, reason = "only libFuzzer calls it"))]
pub fn check(input: &[u8]) {
    let mut run = RUN.get().expect("the worker has started").lock().expect("a panic aborts");
    run.check(input).expect("the input can be saved");
    // libFuzzer ends the process without notice, so the share of accepted inputs is reported along the way.
    if run.cases() >= 1_024 && run.cases().is_power_of_two() {
        run.report();
    }
}
