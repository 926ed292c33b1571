//! Repeats the output of failed tests at the end of a run. `cargo test --no-fail-fast` buries it under the later targets, and a CI system
//! may keep only the end of its log.

use crate::Failure;
use crate::workspace::shown;
use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

/// Runs `cargo test`, and passes its output on.
pub fn run(command: &mut Command) -> Result<(), Failure> {
    let program = shown(command);
    let not_run = |source| Failure::Start { program: program.clone(), source };
    let mut child = command.stdout(Stdio::piped()).spawn().map_err(not_run)?;

    let stdout = BufReader::new(child.stdout.take().expect("it is piped"));
    let lines = stdout.split(b'\n').map_while(Result::ok).map(|line| String::from_utf8_lossy(&line).into_owned());
    for line in failures(lines.inspect(|line| println!("{line}"))) {
        eprintln!("{line}");
    }

    let status = child.wait().map_err(not_run)?;
    if status.success() { Ok(()) } else { Err(Failure::Ended { command: program, status }) }
}

/// What libtest prints between a target's `failures:` and its result.
fn failures(lines: impl Iterator<Item = String>) -> Vec<String> {
    let mut is_inside = false;
    let is_wanted = |line: &String| {
        is_inside = line == "failures:" || is_inside && !line.starts_with("test result:");
        is_inside && !line.is_empty()
    };
    lines.filter(is_wanted).collect()
}

#[test]
fn only_the_output_of_failed_tests_is_repeated() {
    let log = "test a ... FAILED\nfailures:\n\na panicked\ntest result: FAILED\ntest b ... ok";
    assert_eq!(failures(log.lines().map(str::to_owned)), ["failures:", "a panicked"]);
}
