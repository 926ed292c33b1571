//! Builds the programs under test, and runs them as child processes that panic on every failure.

use crate::must;
use harness::Process;
use std::env;
use std::ops::{Deref, DerefMut};
use std::path::PathBuf;
use std::process::{Command, ExitStatus};
use std::sync::LazyLock;
use std::time::Duration;

/// Set by a caller that has just built the programs, and may hold cargo's lock while the tests run.
const ALREADY_BUILT: &str = "ICEFARM_PROGRAMS_BUILT";

/// The `icefarm` program of the current sources.
pub fn icefarm() -> PathBuf {
    static IS_BUILT: LazyLock<bool> = LazyLock::new(|| build("--bin=icefarm"));

    assert!(*IS_BUILT, "icefarm does not compile: see cargo's messages above");
    profile_folder().join("icefarm")
}

/// Another of the workspace's programs or examples. These are built apart from `icefarm`, because the smoke tests need none of them.
pub fn built(name: &str) -> PathBuf {
    const TARGETS: &str = "--bin=icefarm --bin=icefarm-load --example=large_gateway --example=release_* --features=cluster-tests/examples";
    static IS_BUILT: LazyLock<bool> = LazyLock::new(|| build(TARGETS));

    assert!(*IS_BUILT, "the programs under test do not compile: see cargo's messages above");
    profile_folder().join(name)
}

/// Returns whether the build has succeeded. Cargo builds only a package's own programs for its tests, so they would find old ones.
fn build(targets: &str) -> bool {
    if env::var_os(ALREADY_BUILT).is_some() {
        return true;
    }
    let folder = profile_folder();
    let profile = folder.file_name().filter(|name| *name != "debug").unwrap_or("test".as_ref());

    let mut cargo = Command::new(env!("CARGO"));
    cargo.current_dir(env!("CARGO_MANIFEST_DIR"));
    cargo.args(["build", "--workspace"]).args(targets.split(' '));
    cargo.arg("--profile").arg(profile).arg("--target-dir").arg(target_folder());

    // The build script of `ring` watches these variables, which cargo has set for this test.
    for (name, _) in env::vars_os() {
        if name.to_str().is_some_and(|name| name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_")) {
            cargo.env_remove(name);
        }
    }
    must(cargo.status()).success()
}

/// `target/debug`, for this executable in `target/debug/deps` or `target/debug/examples`.
fn profile_folder() -> PathBuf {
    must(env::current_exe()).ancestors().nth(2).expect("cargo has built this executable").to_owned()
}

fn target_folder() -> PathBuf {
    profile_folder().parent().expect("cargo has built this executable").to_owned()
}

/// A file that `cargo xtask test` installs below `target`.
pub fn installed(name: &str) -> PathBuf {
    let path = target_folder().join(name);
    assert!(path.exists(), "{} is missing: run this test through `cargo xtask test [--all] ignored`", path.display());
    path
}

/// The `sdk` or the `icefarm` of the release that introduced feature level `level`.
pub fn released(level: u32, name: &str) -> PathBuf {
    installed(&format!("releases/{level}/{name}"))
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
