//! `cargo xtask check`: the inner loop. It formats, lints and tests what differs from a revision, and starts no cluster.

use crate::{
    Failure,
    executables::CLUSTER_TESTS,
    generate, lint, page, run, setup,
    tidy::{
        self,
        tree::{Member, Tree},
    },
    workspace::{Workspace, capture, succeed},
};
use std::{collections::BTreeSet, ops::Range, process::Command, time::Instant};

/// The seeds that the simulator plays.
const SEEDS: Range<u64> = 0..100;
/// Files and folders outside the crates that any crate may depend on. (Crates embed the files in `maps`.)
const SHARED: [&str; 5] = ["Cargo.toml", "Cargo.lock", ".cargo/", "clippy.toml", "maps/"];
/// The crates that define the types of the generated files.
const GENERATING: [&str; 6] = ["primitives", "world", "actions", "api-json", "live-views", "gateway"];

/// `check [--since REV]`
pub fn run(arguments: &[String]) -> Result<(), Failure> {
    let since = match arguments {
        [] => "HEAD",
        [flag, revision] if flag == "--since" => revision,
        _ => return Err(Failure::Usage(format!("check takes only --since REV, not '{}'", arguments.join(" ")))),
    };
    let (begun, workspace, tree) = (Instant::now(), Workspace::find()?, Tree::read()?);
    let files = changed_files(&workspace, since)?;
    let scope = Scope::of(&files, &tree.members);
    match (files.len(), scope.names().join(", ")) {
        (0, _) => println!("nothing differs from {since}; `cargo xtask check --since HEAD~` checks the last commit"),
        (count, crates) if crates.is_empty() => println!("changed since {since}: {count} file(s), no crate"),
        (count, crates) => println!("changed since {since}: {count} file(s), in {crates}"),
    }
    setup::programs()?;
    setup::components()?;
    step("fmt", || lint::format(&workspace))?;
    step("tidy", || tidy::report(&workspace, &tree, |path| files.contains(path)))?;
    if scope.page {
        step("page", || page::refresh(&workspace))?;
    }
    if scope.lints {
        step("clippy", || lint::clippy(&workspace))?;
    }
    if scope.names().iter().any(|name| GENERATING.contains(name)) {
        step("generated", || generate::build(&workspace).and_then(|()| generate::verify(&workspace)))?;
    }
    if !scope.crates.is_empty() {
        step("unit", || test(&workspace, &scope))?;
    }
    if scope.simulated {
        step("sim", || run::build_simulator(&workspace).and_then(|()| run::seeds(&workspace, SEEDS)))?;
    }
    println!(
        "\ncheck passed in {:.1} s; `cargo xtask test` adds real clusters and the browser",
        begun.elapsed().as_secs_f64()
    );
    Ok(())
}

/// Runs the part of the step `name` of `cargo xtask test` that the change concerns.
fn step(name: &str, work: impl FnOnce() -> Result<(), Failure>) -> Result<(), Failure> {
    println!("\n== {name}");
    work()
}

/// Runs the tests of the changed crates, in the build of `cargo xtask test`.
fn test(workspace: &Workspace, scope: &Scope<'_>) -> Result<(), Failure> {
    let targets = scope.test_targets();
    if targets.is_empty() {
        return Ok(());
    }
    succeed(workspace.cargo_for("test", &scope.names()).args(targets).args(["--no-fail-fast", "--", "--quiet"]))
}

/// The files that differ from a revision, untracked ones included, relative to the workspace's root.
fn changed_files(workspace: &Workspace, since: &str) -> Result<BTreeSet<String>, Failure> {
    let git = |arguments: &[&str]| capture(Command::new("git").current_dir(&workspace.root).args(arguments));
    // A renamed file changes the crate that it left, too.
    let tracked = git(&["diff", "-z", "--name-only", "--no-renames", "--relative", "--end-of-options", since, "--"])?;
    let untracked = git(&["ls-files", "-z", "--others", "--exclude-standard"])?;
    Ok(tracked.split_terminator('\0').chain(untracked.split_terminator('\0')).map(str::to_owned).collect())
}

/// What a change concerns.
#[derive(Debug)]
struct Scope<'a> {
    /// The changed crates. Their dependents are linted, but not tested.
    crates: Vec<&'a Member>,
    /// Whether the lints may find anything new.
    lints: bool,
    /// Whether the simulator links a changed crate.
    simulated: bool,
    /// Whether the web page has changed.
    page: bool,
}

impl<'a> Scope<'a> {
    fn of(files: &BTreeSet<String>, members: &'a [Member]) -> Self {
        let touches = |prefix: &str| files.iter().any(|file| file.starts_with(prefix));
        let shared = SHARED.into_iter().any(touches);
        let mut crates: Vec<_> =
            members.iter().filter(|member| shared || touches(&format!("{}/", member.folder))).collect();

        // This crate is nothing but a test of other crates' types.
        if let Some(formats) = members.iter().find(|member| member.name == "formats")
            && crates.iter().any(|changed| formats.siblings.contains(&changed.name))
            && crates.iter().all(|changed| changed.name != formats.name)
        {
            crates.push(formats);
        }

        let simulator = members.iter().find(|member| member.name == "sim");
        let simulated = simulator.is_some_and(|sim| {
            crates.iter().any(|changed| changed.name == sim.name || sim.reaches.contains(&changed.name))
        });
        Self { lints: touches("crates/") || !crates.is_empty(), crates, simulated, page: touches("game-client/") }
    }

    fn names(&self) -> Vec<&'a str> {
        self.crates.iter().map(|member| member.name.as_str()).collect()
    }

    /// The cargo arguments that select the tests of the changed crates.
    fn test_targets(&self) -> BTreeSet<&'a str> {
        let targets = self.crates.iter().flat_map(|member| &member.test_targets).map(String::as_str);
        targets.filter(|target| !CLUSTER_TESTS.contains(&target.trim_start_matches("--test="))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The crates, the test targets, and whether seeds are played and the page is checked.
    fn scope(files: &[&str]) -> (String, String, bool, bool) {
        let tree = Tree::read().unwrap();
        let scope = Scope::of(&files.iter().map(|&file| file.to_owned()).collect(), &tree.members);
        let targets: Vec<_> = scope.test_targets().into_iter().collect();
        (scope.names().join(" "), targets.join(" "), scope.simulated, scope.page)
    }

    #[test]
    fn a_change_in_the_core_runs_that_crate_s_tests_and_seeds() {
        assert_eq!(scope(&["crates/engine/host/src/lib.rs"]), ("host".into(), "--lib".into(), true, false));
    }

    #[test]
    fn a_change_outside_the_simulator_runs_no_seeds_and_no_crate_with_a_longer_name() {
        assert_eq!(scope(&["crates/icefarm/src/main.rs"]), ("icefarm".into(), "--bin=icefarm".into(), false, false));
    }

    #[test]
    fn docs_concern_no_crate_and_the_page_concerns_only_itself() {
        assert_eq!(scope(&["README.md", "docs/runbook.md"]), (String::new(), String::new(), false, false));
        assert_eq!(scope(&["game-client/src/main.ts"]), (String::new(), String::new(), false, true));
    }

    #[test]
    fn a_shared_file_concerns_every_crate_but_starts_no_cluster() {
        let (crates, targets, simulated, _) = scope(&["Cargo.lock"]);
        assert!(simulated && crates.contains("paxos") && crates.contains("cluster-tests"), "{crates}");
        assert_eq!(["scenarios", "cluster", "smoke"].map(|name| targets.contains(name)), [true, false, false]);
    }
}
