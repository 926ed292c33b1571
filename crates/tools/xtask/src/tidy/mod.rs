//! `cargo xtask tidy`: the house rules that neither rustc nor clippy can check. The lints are in the root's `Cargo.toml`.
//!
//! | module | rules |
//! |---|---|
//! | [`layers`] | which crates may import which, and what pure crates may depend on |
//! | [`purity`] | pure crates name no clock, thread, environment, file, socket or random order |
//! | [`game_interface`] | `shard` and `host` reach the game only through `shard::game`; `host`, `node` and `client-proto` name no verb |
//! | [`frozen_types`] | only adapters use the frozen types of earlier releases |
//! | [`cycles`] | the top-level modules of the large crates import each other in one direction only |
//! | [`encapsulation`] | a type with `&mut self` methods has no public fields |
//! | [`modules`] | tables of modules list exactly the modules that exist |
//! | [`manual`] | links lead somewhere; every reason of a rejection is explained |
//! | [`builds`] | the simulator has assertions; CI reaches every test; testing one crate does not change the features of its dependencies |
//! | [`commits`] | the subjects of commits |
//! | [`style`] | file lengths, manifests, to-do notes, ignored or sleeping tests, paths that exist only on one machine |
//! | [`tree`] | the input of the rules |
//!
//! Every rule about files is a function from the [`Tree`] to [`Finding`]s, so that its tests can use small, broken trees.

mod builds;
mod commits;
mod cycles;
mod encapsulation;
mod frozen_types;
mod game_interface;
mod layers;
mod manual;
mod modules;
mod purity;
mod style;
pub mod tree;

use crate::{Failure, workspace::Workspace};
use std::fmt;
use tree::Tree;

/// A place where a rule is broken, or nearly broken.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Finding {
    /// The path, relative to the workspace's root.
    path: String,
    /// The line, counted from 1; 0 if the finding is about the whole file or folder.
    line: usize,
    /// What is wrong, and what to do about it.
    problem: String,
    /// Whether this is only a warning.
    warning: bool,
}

impl Finding {
    fn error(path: impl Into<String>, line: usize, problem: impl Into<String>) -> Self {
        Self { path: path.into(), line, problem: problem.into(), warning: false }
    }

    fn warning(path: impl Into<String>, line: usize, problem: impl Into<String>) -> Self {
        Self { warning: true, ..Self::error(path, line, problem) }
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.warning { "warning: " } else { "" })?;
        f.write_str(&self.path)?;
        if self.line > 0 {
            write!(f, ":{}", self.line)?;
        }
        write!(f, ": {}", self.problem)
    }
}

/// Reads the workspace, applies every rule and prints the findings.
pub fn run() -> Result<(), Failure> {
    report(&Workspace::find()?, &Tree::read()?, |_| true)
}

/// Applies every rule, and prints all errors and the warnings about the paths for which `warns` holds.
pub fn report(workspace: &Workspace, tree: &Tree, warns: impl Fn(&str) -> bool) -> Result<(), Failure> {
    let mut findings = check(tree);
    findings.extend(commits::check());
    findings.extend(builds::features(workspace)?);
    for finding in findings.iter().filter(|finding| !finding.warning || warns(&finding.path)) {
        println!("{finding}");
    }
    match findings.iter().filter(|finding| !finding.warning).count() {
        0 => {
            println!("tidy: {} files of {} crates keep the house rules", tree.files.len(), tree.members.len());
            Ok(())
        }
        broken => Err(Failure::Untidy(broken)),
    }
}

fn check(tree: &Tree) -> Vec<Finding> {
    let rules = [
        layers::check,
        purity::check,
        cycles::check,
        game_interface::check,
        encapsulation::check,
        modules::check,
        frozen_types::check,
        game_interface::verbs,
        style::check,
        manual::links,
        manual::reasons,
        builds::assertions,
        builds::reachable_tests,
    ];
    let mut findings: Vec<_> = rules.iter().flat_map(|rule| rule(tree)).collect();
    findings.sort();
    findings.dedup();
    findings
}
