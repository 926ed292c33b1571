//! Finds the programs under test, and runs them as child processes that panic on every failure.

use crate::must;
use harness::Process;
use std::ops::{Deref, DerefMut};
use std::path::PathBuf;
use std::process::{Command, ExitStatus};
use std::time::Duration;

/// The `icefarm` program that was built together with the tests.
pub fn icefarm() -> PathBuf {
    built("icefarm")
}

/// One of our programs that was built together with the tests.
pub fn built(name: &str) -> PathBuf {
    let tests = std::env::current_exe().expect("this program has a file");
    let folder = tests.ancestors().nth(2).expect("test programs are in a folder of the build's");
    let program = folder.join(name);
    assert!(program.exists(), "{} is not there: run `cargo xtask test build` first", program.display());
    program
}

/// What `cargo xtask test releases` has prepared of the release that introduced feature level `level`: `sdk`, or with `--all` `icefarm`.
pub fn released(level: u32, name: &str) -> PathBuf {
    let path = icefarm().with_file_name("../releases").join(level.to_string()).join(name);
    let missing = |_| panic!("{} is not there: run `cargo xtask test --all releases` first", path.display());
    path.canonicalize().unwrap_or_else(missing)
}

/// Runs a program that must succeed, and returns its stdout.
pub fn run_to_end(name: &str, command: &mut Command) -> String {
    must(Process::run(name, command))
}

/// A child process; killed when dropped.
#[derive(Debug)]
pub struct Program(Process);

impl Program {
    /// Starts a process without stdin. Panics refer to it as `name`.
    pub fn start(name: &str, command: &mut Command) -> Self {
        Self(must(Process::spawn(name, command)))
    }

    /// Waits until the process has ended and all of its output has been read.
    pub fn wait_ended(&mut self, timeout: Duration) -> ExitStatus {
        must(self.0.wait(timeout))
    }

    /// Waits until the process has written `text` to stderr.
    pub fn wait_stderr(&self, text: &str) {
        crate::until_contains(text, || self.stderr());
    }
}

impl Deref for Program {
    type Target = Process;

    fn deref(&self) -> &Process {
        &self.0
    }
}

impl DerefMut for Program {
    fn deref_mut(&mut self) -> &mut Process {
        &mut self.0
    }
}
