//! `cargo xtask mutants`: mutation testing with cargo-mutants. A mutant that no test notices survives; it calls for a better test or
//! simpler code, or it is accepted with a reason.
//!
//! | module | what it holds |
//! |---|---|
//! | [`suite`] | the crates that are mutated, and the tests that must notice |
//! | [`outcome`] | the outcome of each mutant so far, also over interrupted runs |
//! | [`accepted`] | the survivors that are accepted, and why |
//! | [`report`] | the mutation scores and the survivors |

mod accepted;
mod outcome;
mod report;
mod suite;

use crate::{
    Failure,
    tidy::tree::Tree,
    workspace::{ALL_TESTS, Workspace, capture, succeed, write},
};
use accepted::Accepted;
pub use accepted::LIST;
use outcome::Outcomes;
use report::Report;
use std::{
    env, fs,
    path::{Path, PathBuf},
    process::Command,
};
use suite::Suite;

/// Pinned for all users, because different versions may judge a mutant differently.
const TOOL: &str = "cargo-mutants@27.1.0";
/// A mutant may allocate memory without end. With this many bytes of address space it ends itself before it harms other processes.
const ADDRESS_SPACE: &str = "--as=8000000000";
/// The number of mutants that are tested at once, unless the environment sets it: while one waits for its longest test, another is built.
const JOBS: (&str, &str) = ("CARGO_MUTANTS_JOBS", "2");

/// `mutants [PACKAGE ...]`, `mutants --in-diff [REV]`
pub fn run(arguments: &[String]) -> Result<(), Failure> {
    let (suites, revision) = match arguments {
        [flag] if flag == "--in-diff" => (suite::all(), Some("HEAD")),
        [flag, revision] if flag == "--in-diff" => (suite::all(), Some(revision.as_str())),
        names => (suite::choose(names)?, None),
    };
    let workspace = Workspace::find()?;
    let tree = Tree::read()?;
    let accepted = Accepted::read(&tree)?;
    let folder = workspace.target.join("mutants");
    fs::create_dir_all(&folder).map_err(unwritable(&folder))?;
    let tool = install(&workspace, &folder)?;
    let diff = revision.map(|revision| write_diff(&workspace, &folder, revision)).transpose()?;
    let mut reports = Vec::new();
    for suite in suites {
        let folder = if diff.is_some() { folder.join("in-diff") } else { folder.clone() }.join(suite.package);
        match &diff {
            Some(_) => outcome::begin(&folder)?,
            None => outcome::resume(&folder, &suite.fingerprint(&tree))?,
        }
        for tests in suite.stages() {
            test(&workspace, &tool, suite, tests, &folder, diff.as_deref())?;
            // Records what is settled, which is left out from here on.
            Outcomes::read(&folder)?;
        }
        reports.push(Report::new(suite.package, &Outcomes::read(&folder)?, &accepted, &tree, diff.is_none()));
    }
    report::print(&reports)
}

/// Installs the tool once, among the build output.
fn install(workspace: &Workspace, folder: &Path) -> Result<PathBuf, Failure> {
    let root = folder.join(TOOL);
    let tool = root.join("bin").join("cargo-mutants");
    if !tool.exists() {
        let mut install = workspace.cargo(&["install", "--locked", TOOL, "--root"]);
        succeed(install.arg(&root))?;
    }
    Ok(tool)
}

/// Mutates the suite's package (only in the lines of the diff, if there is one), and runs these tests against each mutant that is not
/// settled. Returns when all mutants have an outcome.
fn test(
    workspace: &Workspace,
    tool: &Path,
    suite: &Suite,
    tests: &[&str],
    folder: &Path,
    diff: Option<&Path>,
) -> Result<(), Failure> {
    println!("\n== {}: one mistake at a time, to be noticed by the tests of {}", suite.package, tests.join(", "));
    let mut command = Command::new("prlimit");
    command.arg(ADDRESS_SPACE).arg("--").arg(tool).arg("mutants").current_dir(&workspace.root);
    command.args(["--package", suite.package, "--iterate", "--output"]).arg(folder);
    if let Some(diff) = diff {
        command.arg("--in-diff").arg(diff);
    }
    for package in tests {
        command.args(["--test-package", package]);
    }
    command.args(ALL_TESTS.map(|flag| format!("--cargo-arg={flag}")));
    command.args(["--", "--"]).args(suite.skipped.iter().flat_map(|name| ["--skip", name]));
    command.envs(suite.environment.iter().copied());
    if env::var_os(JOBS.0).is_none() {
        command.env(JOBS.0, JOBS.1);
    }
    let status = command.status().map_err(|source| Failure::Start { program: "prlimit".to_owned(), source })?;
    match status.code() {
        // All mutants were caught, some were missed, or some timed out.
        Some(0 | 2 | 3) => Ok(()),
        _ => Err(Failure::Ended { command: format!("cargo mutants --package {}", suite.package), status }),
    }
}

/// Writes the changes since `revision` to a file, as the tool expects them.
fn write_diff(workspace: &Workspace, folder: &Path, revision: &str) -> Result<PathBuf, Failure> {
    let diff =
        capture(Command::new("git").current_dir(&workspace.root).args(["diff", "--no-ext-diff", revision, "--"]))?;
    let path = folder.join("changes.diff");
    write(&path, diff.as_bytes())?;
    Ok(path)
}

fn unwritable(path: &Path) -> impl FnOnce(std::io::Error) -> Failure {
    let path = path.to_owned();
    move |source| Failure::Write { path, source }
}
